// The one type in which the C interface gives all results of ringfort::Client.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "ringfort/c.h"
#include "ringfort/client.h"

struct ringfort_answer {
  ringfort::Status status = {};
  ringfort::Key key = {};
  std::string value = {};
  ringfort::Version version = 0;
  ringfort::TimeToLive ttl = std::nullopt;
  std::vector<std::int64_t> counters = {};
  std::vector<ringfort_answer> parts = {};
  std::optional<ringfort::ScanRange> rest = std::nullopt;
  std::string resume = {};
};

namespace ringfort::sdk {

ringfort_answer AnswerOf(Status status);
ringfort_answer AnswerOf(Result<Found> found);
ringfort_answer AnswerOf(const Result<Version>& written);
ringfort_answer AnswerOf(const Result<std::int64_t>& counter);
ringfort_answer AnswerOf(Result<BatchResult> written);
ringfort_answer AnswerOf(Result<ScanPage> page);
ringfort_answer AnswerOf(Result<ScanAllPage> page);

template <typename T>
ringfort_answer AnswerOf(std::vector<Result<T>> results) {
  ringfort_answer answer;
  answer.parts.reserve(results.size());
  for (Result<T>& result : results) answer.parts.push_back(AnswerOf(std::move(result)));
  return answer;
}

}  // namespace ringfort::sdk

#include "sdk/c_answer.h"

namespace ringfort::sdk {
namespace {

std::vector<ringfort_answer> PartsOf(std::vector<ScanEntry>* entries) {
  std::vector<ringfort_answer> parts;
  parts.reserve(entries->size());
  for (ScanEntry& entry : *entries) {
    parts.push_back({.key = std::move(entry.key),
                     .value = std::move(entry.value),
                     .version = entry.version,
                     .ttl = entry.ttl});
  }
  return parts;
}

}  // namespace

ringfort_answer AnswerOf(Status status) {
  return {.status = std::move(status)};
}

ringfort_answer AnswerOf(Result<Found> found) {
  if (!found.ok()) return AnswerOf(found.status());
  return {.value = std::move(found->value), .version = found->version, .ttl = found->ttl};
}

ringfort_answer AnswerOf(const Result<Version>& written) {
  if (!written.ok()) return AnswerOf(written.status());
  return {.version = *written};
}

ringfort_answer AnswerOf(const Result<std::int64_t>& counter) {
  if (!counter.ok()) return AnswerOf(counter.status());
  return {.counters = {*counter}};
}

ringfort_answer AnswerOf(Result<BatchResult> written) {
  if (!written.ok()) return AnswerOf(written.status());
  ringfort_answer answer{.version = written->version, .counters = std::move(written->counters)};
  for (std::optional<Found>& found : written->previous) {
    answer.parts.push_back(found ? AnswerOf(Result<Found>(*std::move(found)))
                                 : AnswerOf(Status(Code::kNotFound, "there was no entry")));
  }
  return answer;
}

ringfort_answer AnswerOf(Result<ScanPage> page) {
  if (!page.ok()) return AnswerOf(page.status());
  return {.parts = PartsOf(&page->entries), .rest = std::move(page->rest)};
}

ringfort_answer AnswerOf(Result<ScanAllPage> page) {
  if (!page.ok()) return AnswerOf(page.status());
  return {.parts = PartsOf(&page->entries),
          .resume = page->more ? std::move(page->resume) : std::string()};
}

}  // namespace ringfort::sdk

namespace {

ringfort_bytes BytesOf(const std::string& text) {
  return {text.data(), text.size()};
}

ringfort_key BytesOf(const ringfort::Key& key) {
  return {BytesOf(key.shard_key), BytesOf(key.sort_key)};
}

}  // namespace

int ringfort_answer_code(const ringfort_answer* answer) {
  return static_cast<int>(answer->status.code());
}

const char* ringfort_answer_message(const ringfort_answer* answer) {
  return answer->status.message().c_str();
}

int ringfort_answer_effect(const ringfort_answer* answer) {
  return static_cast<int>(answer->status.effect());
}

std::uint32_t ringfort_answer_retry_after_ms(const ringfort_answer* answer) {
  return static_cast<std::uint32_t>(answer->status.retry_after().count());
}

std::uint64_t ringfort_answer_version(const ringfort_answer* answer) {
  return answer->version;
}

std::uint64_t ringfort_answer_ttl_ms(const ringfort_answer* answer) {
  return answer->ttl ? static_cast<std::uint64_t>(answer->ttl->count()) : 0;
}

ringfort_bytes ringfort_answer_value(const ringfort_answer* answer) {
  return BytesOf(answer->value);
}

ringfort_key ringfort_answer_key(const ringfort_answer* answer) {
  return BytesOf(answer->key);
}

std::size_t ringfort_answer_counter_count(const ringfort_answer* answer) {
  return answer->counters.size();
}

std::int64_t ringfort_answer_counter(const ringfort_answer* answer, std::size_t index) {
  return answer->counters.at(index);
}

std::size_t ringfort_answer_part_count(const ringfort_answer* answer) {
  return answer->parts.size();
}

const ringfort_answer* ringfort_answer_part(const ringfort_answer* answer, std::size_t index) {
  return &answer->parts.at(index);
}

int ringfort_answer_rest(const ringfort_answer* answer, ringfort_range* rest) {
  if (!answer->rest) return 0;
  const ringfort::ScanRange& range = *answer->rest;
  *rest = {BytesOf(range.begin), range.end ? BytesOf(*range.end) : ringfort_bytes{nullptr, 0},
           BytesOf(range.prefix), range.reverse ? 1 : 0};
  return 1;
}

ringfort_bytes ringfort_answer_resume(const ringfort_answer* answer) {
  return BytesOf(answer->resume);
}

#include "rocks/family_name.h"

#include <charconv>
#include <system_error>

namespace ringfort::rocks {
namespace {

template <typename Number>
bool TakeNumber(std::string_view prefix, std::string_view* text, Number* number) {
  if (!text->starts_with(prefix)) return false;
  text->remove_prefix(prefix.size());
  const auto [end, error] = std::from_chars(text->data(), text->data() + text->size(), *number);
  if (error != std::errc()) return false;
  text->remove_prefix(static_cast<std::size_t>(end - text->data()));
  return true;
}

}  // namespace

std::string FamilyName(storage::ShardStore::Name name) {
  return "shard-" + std::to_string(name.shard.value()) + "-gen-" +
         std::to_string(name.generation.value());
}

std::optional<storage::ShardStore::Name> ParseFamilyName(std::string_view text) {
  ShardId::rep shard = 0;
  storage::Generation::rep generation = 0;
  if (!TakeNumber("shard-", &text, &shard) || !TakeNumber("-gen-", &text, &generation) ||
      !text.empty()) {
    return std::nullopt;
  }
  return storage::ShardStore::Name{ShardId(shard), storage::Generation(generation)};
}

}  // namespace ringfort::rocks

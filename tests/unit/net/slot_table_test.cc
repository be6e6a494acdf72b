#include "net/slot_table.h"

#include <gtest/gtest.h>

#include <map>
#include <set>
#include <vector>

#include "base/random.h"

namespace ringfort::net {
namespace {

// Against a std::map, which cannot be wrong.
TEST(SlotTableTest, DoesWhatAMapDoes) {
  const std::uint64_t seed = 7;
  Random random(seed);
  SlotTable<int> table;
  std::map<std::uint64_t, int> twin;
  std::set<std::uint64_t> ever;
  for (int step = 0; step < 20'000; ++step) {
    if (twin.empty() || random.OneIn(2)) {
      const std::uint64_t ticket = table.Insert(step);
      EXPECT_NE(ticket, 0U);
      EXPECT_TRUE(ever.insert(ticket).second) << "a ticket twice, seed " << seed;
      twin.emplace(ticket, step);
    } else {
      auto one = ever.lower_bound(random.Next() % (*ever.rbegin() + 1));
      const auto known = twin.find(*one);
      const std::optional<int> taken = table.Take(*one);
      ASSERT_EQ(taken.has_value(), known != twin.end());
      if (known != twin.end()) {
        EXPECT_EQ(*taken, known->second);
        twin.erase(known);
      }
    }
    ASSERT_EQ(table.size(), twin.size());
  }
  EXPECT_EQ(table.Find(0), nullptr);
  EXPECT_EQ(table.TakeAll().size(), twin.size());
  EXPECT_EQ(table.size(), 0U);
  for (std::uint64_t ticket : ever) EXPECT_EQ(table.Find(ticket), nullptr);
}

TEST(SlotTableTest, TicketsStayUniqueWhereItFreesItsSlots) {
  SlotTable<int> table;
  std::set<std::uint64_t> ever;
  for (int round = 0; round < 3; ++round) {
    std::vector<std::uint64_t> tickets;
    while (tickets.size() <= SlotTable<int>::kKeptSlotsMax) tickets.push_back(table.Insert(0));
    for (const std::uint64_t ticket : tickets) ASSERT_TRUE(ever.insert(ticket).second);
    ASSERT_TRUE(table.Take(tickets.back()));  // That slot is used more often than the others.
    tickets.back() = table.Insert(0);
    ASSERT_TRUE(ever.insert(tickets.back()).second);
    for (const std::uint64_t ticket : tickets) ASSERT_TRUE(table.Take(ticket));
  }
}

}  // namespace
}  // namespace ringfort::net

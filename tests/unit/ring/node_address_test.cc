#include "ring/node_address.h"

#include <gtest/gtest.h>

namespace ringfort::ring {
namespace {

TEST(NodeAddressTest, WhatStandsForAllAddressesIsNotDialed) {
  for (const char* host : {"0.0.0.0", "0", "0.0", "0x0", "000.0.0.0", "[::]", "[::0]", "[0:0::0]",
                           "[::ffff:0.0.0.0]", "[::%eth0]"}) {
    const std::string address = std::string(host) + ":7101";
    EXPECT_FALSE(WhyNoAddress(address)) << host;
    EXPECT_TRUE(IsForAll(address)) << host;
    EXPECT_TRUE(WhyNotDialed(address)) << host;
  }
}

// An address is stored in the map as it was written.
TEST(NodeAddressTest, ZerosBeforeThePortDoNotMakeItLong) {
  EXPECT_FALSE(WhyNoAddress("host:07101"));
  EXPECT_TRUE(WhyNoAddress("host:" + std::string(1'000'000, '0') + "7101"));
}

TEST(NodeAddressTest, OthersAre) {
  for (const char* host : {"127.0.0.1", "10.0.0.0", "0.0.0.1", "[::1]", "[fe80::1%eth0]",
                           "[::ffff:10.0.0.1]", "zero", "0.example", "a-b_c.example", "db0"}) {
    EXPECT_FALSE(WhyNotDialed(std::string(host) + ":7101")) << host;
  }
}

}  // namespace
}  // namespace ringfort::ring

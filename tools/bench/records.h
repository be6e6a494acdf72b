// The keys and values of a load, each made from a number, and whether what was read is right.
// Thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "ringfort/calls.h"
#include "tools/bench/load.h"

namespace ringfort::bench {

/// Numbers from options.keys on are inserted during the run. Where keys are grouped, each of those
/// lies behind a loaded key of any group, as YCSB's hashed keys do: so scans meet it.
Key KeyOf(std::uint64_t number, const LoadOptions& options);

/// The size of that key's value. Where sizes vary, one value in n has n times value_bytes or more:
/// a Pareto distribution of shape 1, cut at value_bytes_max. Values of real stores have such a tail
/// (Atikoglu et al., Workload Analysis of a Large-Scale Key-Value Store, 2012, section 5).
std::size_t ValueBytesOf(std::uint64_t key, const LoadOptions& options);
/// Of all keys, as that distribution expects it.
std::size_t MeanValueBytes(const LoadOptions& options);

/// A value begins with the number of its key. The rest does not compress, also not beside other
/// values, so that the disk sees the load that is asked for. Keeps the size.
void FillValue(std::uint64_t key, std::string* value);

/// It may be longer than this run would write it.
[[nodiscard]] bool IsValueOf(std::uint64_t key, std::string_view value, const LoadOptions& options);
/// Of a scan that begins at that key and ends with its group. Inserted keys may be missing: an
/// insert may fail. They may also be those of another run.
[[nodiscard]] bool IsPageFrom(std::uint64_t key, const ScanPage& page, const LoadOptions& options);

}  // namespace ringfort::bench

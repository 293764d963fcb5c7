// The page format of etcd's database file (bbolt, version 2), little-endian throughout. Shared by
// writer and reader.
#pragma once

#include <cstddef>
#include <cstdint>

namespace keelson::bbolt {

// Of the files that we write. bbolt's pages are as large as those of the machine that wrote the
// file: 16 or 64 KiB on ARM64 and POWER.
inline constexpr size_t kPageSize = 4096;
inline constexpr size_t kMinPageSize = 1024, kMaxPageSize = 65536;
inline constexpr size_t kPageHeaderSize = 16;    // id u64, flags u16, count u16, overflow u32
inline constexpr size_t kElementSize = 16;       // of a leaf and of a branch alike
inline constexpr size_t kBucketHeaderSize = 16;  // root pgid u64, sequence u64
inline constexpr size_t kMetaSize = 64;
// The end of a meta page, which bbolt leaves unused: a mark and a checksum (see Layout::sum).
// Another program that changes the file writes a meta page without them.
inline constexpr size_t kSumSize = 8;
inline constexpr uint32_t kFileSumMark = 0x6D75734B;  // "Ksum"
inline constexpr uint32_t kTreeSumMark = 0x6572744B;  // "Ktre"

inline constexpr uint16_t kBranchFlag = 0x01;
inline constexpr uint16_t kLeafFlag = 0x02;
inline constexpr uint16_t kMetaFlag = 0x04;
inline constexpr uint32_t kBucketElement = 0x01;  // leaf element flag: the value is a bucket

inline constexpr uint32_t kMagic = 0xED0CDAED;
inline constexpr uint32_t kVersion = 2;
inline constexpr uint64_t kNoFreelist = ~uint64_t{0};  // etcd opens with NoFreelistSync

inline constexpr size_t kMaxKeySize = 32768;
inline constexpr size_t kMaxValueSize = (size_t{1} << 31) - 2;
inline constexpr size_t kMaxPageCount = 0xFFFE;  // elements of one page
// Of the leaves that we write, unless one row is larger. A leaf is padded to whole pages, which
// would waste a quarter of a small one with rows of 4 KiB. bbolt splits it when it first changes
// it.
inline constexpr size_t kLeafLimit = 16 * kPageSize;
// A bucket whose leaf image is at most this large lives inside its parent's leaf.
inline constexpr size_t kMaxInlineBucket = kPageSize / 4;

}  // namespace keelson::bbolt

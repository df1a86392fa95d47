#include "platform/rocksdb/crc32c.hpp"

#include <array>
#include <cstring>
#include <limits>

#ifdef __x86_64__
#include <nmmintrin.h>
#endif

namespace quorate::storage {

namespace {

// A checksum is a polynomial modulo Castagnoli's. Its highest bit is the coefficient of x^0.
constexpr std::uint32_t crc_one = 0x8000'0000;

constexpr std::uint32_t crc_times_x(std::uint32_t value) {
  return (value >> 1) ^ ((value & 1) * 0x82f6'3b78);
}

constexpr std::uint32_t crc_product(std::uint32_t left, std::uint32_t right) {
  std::uint32_t product = 0;
  for (; left != 0; left <<= 1, right = crc_times_x(right))
    product ^= (left >> 31) * right;
  return product;
}

/// Element `n` is the factor that moves a checksum past 2^n bytes.
constexpr auto crc_shifts = [] {
  std::array<std::uint32_t, std::numeric_limits<std::size_t>::digits> shifts{crc_one >> 8};
  for (std::size_t n = 1; n < shifts.size(); ++n)
    shifts[n] = crc_product(shifts[n - 1], shifts[n - 1]);
  return shifts;
}();

constexpr auto crc_of_byte = [] {
  std::array<std::uint32_t, 256> table{};
  for (std::uint32_t byte = 0; byte < table.size(); ++byte)
    table[byte] = crc_product(crc_shifts[0], byte);
  return table;
}();

#ifdef __x86_64__
[[gnu::target("sse4.2")]] std::uint32_t extend_crc32c_by_instruction(std::uint32_t crc,
                                                                     const char* bytes,
                                                                     std::size_t size) noexcept {
  std::uint64_t sum = ~crc;
  for (; size >= sizeof sum; size -= sizeof sum, bytes += sizeof sum) {
    std::uint64_t next = 0;
    std::memcpy(&next, bytes, sizeof next);
    sum = _mm_crc32_u64(sum, next);
  }
  auto out = static_cast<std::uint32_t>(sum);
  for (; size > 0; --size, ++bytes)
    out = _mm_crc32_u8(out, static_cast<unsigned char>(*bytes));
  return ~out;
}
#endif

} // namespace

std::uint32_t extend_crc32c(std::uint32_t crc, std::string_view bytes) noexcept {
#ifdef __x86_64__
  if (__builtin_cpu_supports("sse4.2"))
    return extend_crc32c_by_instruction(crc, bytes.data(), bytes.size());
#endif
  return extend_crc32c_by_table(crc, bytes);
}

std::uint32_t extend_crc32c_by_table(std::uint32_t crc, std::string_view bytes) noexcept {
  crc = ~crc;
  for (const char byte : bytes)
    crc = (crc >> 8) ^ crc_of_byte[(crc ^ static_cast<unsigned char>(byte)) & 0xff];
  return ~crc;
}

std::uint32_t combine_crc32c(std::uint32_t first, std::uint32_t second,
                             std::size_t second_size) noexcept {
  for (std::size_t n = 0; second_size != 0; ++n, second_size >>= 1)
    if ((second_size & 1) != 0)
      first = crc_product(crc_shifts[n], first);
  return first ^ second;
}

} // namespace quorate::storage

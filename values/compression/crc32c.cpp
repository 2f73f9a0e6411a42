#include "values/compression/crc32c.hpp"

#include <boost/crc.hpp>
#include <cstddef>
#include <initializer_list>

#include "values/little_endian.hpp"

#ifdef __aarch64__
#include <arm_acle.h>
#include <sys/auxv.h>
#define WEIR_CRC_TARGET gnu::target("+crc")
#elif defined(__x86_64__)
#define WEIR_CRC_TARGET gnu::target("sse4.2")
#endif

namespace weir::values {
namespace {

#ifdef __aarch64__
bool has_crc_instruction() {
  return (::getauxval(AT_HWCAP) & HWCAP_CRC32) != 0;
}
[[WEIR_CRC_TARGET]] inline std::uint64_t crc_add_word(std::uint64_t crc, std::uint64_t word) {
  return __crc32cd(static_cast<std::uint32_t>(crc), word);
}
[[WEIR_CRC_TARGET]] inline std::uint32_t crc_add_byte(std::uint32_t crc, unsigned char byte) {
  return __crc32cb(crc, byte);
}
#elif defined(__x86_64__)
bool has_crc_instruction() {
  return __builtin_cpu_supports("sse4.2");
}
[[WEIR_CRC_TARGET]] inline std::uint64_t crc_add_word(std::uint64_t crc, std::uint64_t word) {
  return __builtin_ia32_crc32di(crc, word);
}
[[WEIR_CRC_TARGET]] inline std::uint32_t crc_add_byte(std::uint32_t crc, unsigned char byte) {
  return __builtin_ia32_crc32qi(crc, byte);
}
#endif

#ifdef WEIR_CRC_TARGET
/// The product of two polynomials modulo that of the checksum. As in a checksum, the highest bit is x^0.
constexpr std::uint32_t crc_product(std::uint32_t left, std::uint32_t right) {
  constexpr std::uint32_t kPolynomial = 0x82f63b78;
  std::uint32_t product = 0;
  for (; left != 0; left <<= 1U) {
    product ^= right & (0 - (left >> 31U));
    right = (right >> 1U) ^ (kPolynomial & (0 - (right & 1U)));
  }
  return product;
}

/// Long enough for the two products that join three stripes not to count.
constexpr std::size_t kStripeBytes = 8192;
/// x^(8 * kStripeBytes). To multiply by it is to append a stripe of zeros.
constexpr std::uint32_t kPastStripe = [] {
  std::uint32_t power = 1U << 30U;
  for (std::size_t bits = 1; bits < 8 * kStripeBytes; bits *= 2) { power = crc_product(power, power); }
  return power;
}();

/// The instruction takes three cycles, and another can begin in each. So it works on three stripes at a time.
[[WEIR_CRC_TARGET]] std::uint32_t crc32c_by_instruction(std::string_view bytes) {
  std::uint64_t wide = UINT32_MAX;
  for (; bytes.size() >= 3 * kStripeBytes; bytes.remove_prefix(3 * kStripeBytes)) {
    std::uint64_t second = 0;
    std::uint64_t third = 0;
    for (const char* at = bytes.data(); at != bytes.data() + kStripeBytes; at += sizeof wide) {
      wide = crc_add_word(wide, little_endian::load<std::uint64_t>(at));
      second = crc_add_word(second, little_endian::load<std::uint64_t>(at + kStripeBytes));
      third = crc_add_word(third, little_endian::load<std::uint64_t>(at + (2 * kStripeBytes)));
    }
    for (const std::uint64_t next : {second, third}) {
      wide = crc_product(static_cast<std::uint32_t>(wide), kPastStripe) ^ next;
    }
  }
  while (bytes.size() >= sizeof wide) { wide = crc_add_word(wide, little_endian::take<std::uint64_t>(bytes)); }
  auto crc = static_cast<std::uint32_t>(wide);
  for (const char byte : bytes) { crc = crc_add_byte(crc, static_cast<unsigned char>(byte)); }
  return ~crc;
}
#endif

}  // namespace

std::uint32_t crc32c(std::string_view bytes) {
#ifdef WEIR_CRC_TARGET
  if (has_crc_instruction()) { return crc32c_by_instruction(bytes); }
#endif
  boost::crc_optimal<32, 0x1edc6f41, 0xffffffff, 0xffffffff, true, true> crc;
  crc.process_bytes(bytes.data(), bytes.size());
  return static_cast<std::uint32_t>(crc.checksum());
}

}  // namespace weir::values

#include "values/compression/crc32c.hpp"

#include <boost/crc.hpp>

#include "values/little_endian.hpp"

namespace weir::values {
namespace {

#ifdef __x86_64__
/// Some twenty times as fast as a table.
[[gnu::target("sse4.2")]] std::uint32_t crc32c_by_instruction(std::string_view bytes) {
  std::uint64_t wide = UINT32_MAX;
  while (bytes.size() >= sizeof wide) {
    wide = __builtin_ia32_crc32di(wide, little_endian::take<std::uint64_t>(bytes));
  }
  auto crc = static_cast<std::uint32_t>(wide);
  for (const char byte : bytes) { crc = __builtin_ia32_crc32qi(crc, static_cast<unsigned char>(byte)); }
  return ~crc;
}
#endif

}  // namespace

std::uint32_t crc32c(std::string_view bytes) {
#ifdef __x86_64__
  if (__builtin_cpu_supports("sse4.2")) { return crc32c_by_instruction(bytes); }
#endif
  boost::crc_optimal<32, 0x1edc6f41, 0xffffffff, 0xffffffff, true, true> crc;
  crc.process_bytes(bytes.data(), bytes.size());
  return static_cast<std::uint32_t>(crc.checksum());
}

}  // namespace weir::values

#include "storage/packs/id_digest.hpp"

// The EVP interface allocates for each digest, which takes longer than hashing an id.
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/sha.h>

#include <cstdint>
#include <cstring>

#include "values/little_endian.hpp"
#include "values/partition_name.hpp"

namespace weir::storage::packs {

IdDigest id_digest(std::string_view topic, std::string_view source, std::string_view id) {
  SHA256_CTX context;
  SHA256_Init(&context);
  for (const std::string_view text : {values::whole_topic(topic), source, id}) {
    std::array<char, sizeof(std::uint16_t)> size{};
    little_endian::store(size.data(), static_cast<std::uint16_t>(text.size()));
    SHA256_Update(&context, size.data(), size.size());
    SHA256_Update(&context, text.data(), text.size());
  }
  std::array<unsigned char, SHA256_DIGEST_LENGTH> whole{};
  SHA256_Final(whole.data(), &context);
  IdDigest digest{};
  std::memcpy(digest.data(), whole.data(), digest.size());
  return digest;
}

}  // namespace weir::storage::packs

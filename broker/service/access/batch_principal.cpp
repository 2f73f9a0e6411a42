#include "broker/service/access/batch_principal.hpp"

#include <string>
#include <utility>

#include "values/principal.hpp"
#include "values/secret.hpp"
#include "wire/entry_limits.hpp"

namespace weir::broker {
namespace {

/// A renewed token has the same name. It is a digest, so that no pack keeps the name of a person.
std::uint64_t principal_digest(const Identity& identity) {
  // Stored batches have the digest of exactly this text.
  const std::string text =
      identity.is_signed ? "jwt:jwt:" + values::subject_of(identity.name) : "token:" + identity.name;
  const values::Digest digest = values::sha256(text);
  std::uint64_t number = 0;
  for (std::size_t i = 0; i < sizeof number; ++i) { number = (number << 8U) | digest[i]; }
  return number;
}

}  // namespace

Decision set_principal(const Caller& caller, wire::PublishView& request) {
  if (!request.is_batch()) { return {}; }
  const wire::RequestView batch = request.request(0);
  const std::uint64_t principal = caller && !batch.request_id.empty() ? principal_digest(*caller) : 0;
  if (batch.principal == principal) { return {}; }
  raft::Bytes bytes = wire::with_principal(request, principal);
  if (bytes.size() <= wire::kEntryBytesMax) {
    request = wire::PublishView::verify(std::move(bytes)).value();
  } else if (batch.principal != 0) {
    return std::unexpected(too_large("the batch is too large; send fewer events"));
  }
  // A batch that fills its entry to the last bytes stays without a principal, so its key counts for everybody.
  return {};
}

}  // namespace weir::broker

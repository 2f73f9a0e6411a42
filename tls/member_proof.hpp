// How members prove to each other that they belong to the cluster, before anything of Raft is read: by a secret that
// all of them share, or by certificates that carry their names (docs/design/consensus.md#proof). Immutable; shared by
// threads.
#pragma once

#include <boost/system/error_code.hpp>
#include <cstddef>
#include <expected>
#include <memory>
#include <string>

#include "tls/certificate_report.hpp"
#include "values/input_error.hpp"

namespace weir::tls {

class Stream;

/// Either `secret`, or the three files of certificates. All empty: members prove nothing.
struct MemberFiles {
  std::string secret = {};
  std::string certificate = {};
  std::string key = {};
  std::string authority = {};
  /// This node's name, which its certificate must carry. See MemberProof::report(). Empty: not checked.
  std::string node = {};
};

class MemberProof {
 public:
  virtual ~MemberProof() = default;

  /// How many proofs a caller can try: two while a secret is exchanged, otherwise one.
  [[nodiscard]] virtual std::size_t count() const = 0;
  /// Encrypts the connection that this node, `own`, has opened to `member`, with proof number `which` of count().
  virtual void encrypt_as_caller(Stream& stream, const std::string& own, const std::string& member,
                                 std::size_t which) const = 0;
  /// Encrypts a connection that somebody has opened to this node. async_handshake() fails if it is no member.
  virtual void encrypt_as_callee(Stream& stream, const std::string& own) const = 0;
  /// Both sides ask this after the handshake. The error says whom the other side has proved to be instead.
  [[nodiscard]] virtual std::expected<void, std::string> proves(const Stream& stream,
                                                                const std::string& member) const = 0;
  /// Says for the log why async_handshake() ended with `code`, for which is_refusal() holds.
  [[nodiscard]] virtual std::string why_refused(const Stream& stream, const boost::system::error_code& code) const = 0;
  /// What other members will think of this node's certificate, if it has one.
  [[nodiscard]] virtual CertificateReport report() const { return {}; }
};

using SharedProof = std::shared_ptr<const MemberProof>;

/// Reads the files. Null if none is named. The error names the file and what to do, and never repeats a secret.
[[nodiscard]] std::expected<SharedProof, values::InputError> read_member_proof(const MemberFiles& files);

/// A warning about files that every user of this machine may read; empty if there is none.
[[nodiscard]] std::string remark_on(const MemberFiles& files);

}  // namespace weir::tls

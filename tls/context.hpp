// The certificates, keys and rules with which one side encrypts its connections. Immutable, so that all threads can
// share one; connections that exist keep theirs when another takes its place.
#pragma once

#include <expected>
#include <memory>
#include <string>

#include "values/input_error.hpp"

struct ssl_ctx_st;

namespace weir::tls {

class Context {
 public:
  /// Takes over what SSL_CTX_new returned.
  explicit Context(ssl_ctx_st* context);

  [[nodiscard]] ssl_ctx_st* native() const { return context_.get(); }

 private:
  struct Free {
    void operator()(ssl_ctx_st* context) const;
  };
  std::unique_ptr<ssl_ctx_st, Free> context_;
};

using SharedContext = std::shared_ptr<const Context>;

/// What all contexts have in common: TLS 1.2 or later, little memory for idle connections.
[[nodiscard]] SharedContext bare_context();

/// Has the context show a certificate. Both files are PEM; the certificate's file also holds the certificates between
/// it and the authority's, if there are any. Fails unless the two complete a handshake. The error names the file and
/// what is wrong with it.
[[nodiscard]] std::expected<void, values::InputError> show_certificate(const Context& context,
                                                                       const std::string& certificate_file,
                                                                       const std::string& key_file);

/// Has the context accept the certificates in `ca_file`, and those that they have signed. None needs to be a root.
[[nodiscard]] std::expected<void, values::InputError> trust_authority(const Context& context,
                                                                      const std::string& ca_file);

/// For a server that shows a certificate (see show_certificate) and speaks HTTP/1.1 or 1.0.
[[nodiscard]] std::expected<SharedContext, values::InputError> server_context(const std::string& certificate_file,
                                                                              const std::string& key_file);

/// For clients, which ask servers for a certificate of their name. It must be signed by an authority in `ca_file`, or
/// by one that this machine trusts if that is empty.
[[nodiscard]] std::expected<SharedContext, values::InputError> client_context(const std::string& ca_file);

}  // namespace weir::tls

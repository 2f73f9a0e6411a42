#include "tls/context.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <cerrno>
#include <fstream>
#include <string_view>
#include <system_error>

#include "tls/tls_error.hpp"
#include "values/secret.hpp"
#include "values/text_file.hpp"

namespace weir::tls {
namespace {

using Failed = std::unexpected<values::InputError>;

/// As ALPN writes it: its length, then the name.
constexpr std::string_view kHttp11 = "\x08http/1.1";
/// What a server accepts, in its order of preference.
constexpr std::string_view kServedProtocols = "\x08http/1.1\x08http/1.0";

constexpr std::streamsize kPemBytesMax = std::streamsize{1} << 20U;

/// A file that cannot be read has no TLS error, but one of the system.
Failed failed(const std::string& file, const std::string& what) {
  // What follows the system's error in the queue differs between versions of OpenSSL.
  const unsigned long first = ERR_peek_error();
  const int system_error = ERR_SYSTEM_ERROR(first) ? ERR_GET_REASON(first) : errno;
  const unsigned long last = ERR_peek_last_error();
  const bool is_unreadable =
      ERR_SYSTEM_ERROR(first) || ERR_GET_LIB(last) == ERR_LIB_SYS || ERR_GET_REASON(last) == ERR_R_SYS_LIB;
  if (is_unreadable) {
    ERR_clear_error();
    return Failed(values::unreadable_file(file, system_error));
  }
  // To OpenSSL, a read that fails looks like the end of the file, and UTF-16 like a file without PEM.
  std::ifstream again(file, std::ios::binary);
  std::string start(2, ' ');
  if (again.read(start.data(), std::ssize(start)).ignore(kPemBytesMax).bad()) {
    const int read_error = errno;
    ERR_clear_error();
    return Failed(values::unreadable_file(file, read_error));
  }
  if (const auto text = values::check_lines(start); !text) {
    ERR_clear_error();
    return Failed(file + ": " + text.error());
  }
  return Failed(values::shown_file_name(file) + ' ' + what + ": " + take_error().message());
}

int select_http(SSL* /*connection*/, const unsigned char** chosen, unsigned char* chosen_size,
                const unsigned char* offered, unsigned offered_size, void* /*unused*/) {
  const auto* known = reinterpret_cast<const unsigned char*>(kServedProtocols.data());
  unsigned char* found = nullptr;
  const int result = SSL_select_next_proto(&found, chosen_size, known, static_cast<unsigned>(kServedProtocols.size()),
                                           offered, offered_size);
  *chosen = found;
  return result == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_ALERT_FATAL;
}

/// Runs a handshake in memory. OpenSSL loads keys with which it cannot serve, such as those of unusual curves.
bool completes_handshake(const Context& context) {
  using Session = std::unique_ptr<SSL, decltype(&SSL_free)>;
  constexpr int kRoundsMax = 16;  // a round carries 17 KiB, and a chain has at most 100 KiB
  const Session client(SSL_new(bare_context()->native()), &SSL_free);
  const Session server(SSL_new(context.native()), &SSL_free);
  BIO* client_end = nullptr;
  BIO* server_end = nullptr;
  if (!client || !server || BIO_new_bio_pair(&client_end, 0, &server_end, 0) != 1) { throw std::bad_alloc(); }
  SSL_set_bio(client.get(), client_end, client_end);
  SSL_set_bio(server.get(), server_end, server_end);
  for (int round = 0; round < kRoundsMax; ++round) {
    if (SSL_connect(client.get()) == 1) { return true; }
    if (SSL_get_error(server.get(), SSL_accept(server.get())) == SSL_ERROR_SSL) { break; }
  }
  return false;
}

}  // namespace

void Context::Free::operator()(ssl_ctx_st* context) const {
  SSL_CTX_free(context);
}

Context::Context(ssl_ctx_st* context) : context_(context) {}

SharedContext bare_context() {
  auto context = std::make_shared<const Context>(SSL_CTX_new(TLS_method()));
  SSL_CTX* native = context->native();
  if (native == nullptr) { throw std::bad_alloc(); }
  SSL_CTX_set_min_proto_version(native, TLS1_2_VERSION);
  // A write that has to wait goes on from a buffer of its own choice, and frees what an idle connection does not need.
  SSL_CTX_set_mode(native,
                   SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_options(native, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
  // OpenSSL prefers AES-256, which takes half as long again as AES-128. Clients without instructions for AES get
  // ChaCha20 if they ask for it first.
  SSL_CTX_set_ciphersuites(native, "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256");
  SSL_CTX_set_options(native, SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
  // Every trusted certificate is a trust anchor, as for curl: a root, an intermediate CA, or the peer's own.
  X509_STORE_set_flags(SSL_CTX_get_cert_store(native), X509_V_FLAG_PARTIAL_CHAIN);
  // A record is then read with one system call instead of two.
  SSL_CTX_set_read_ahead(native, 1);
  return context;
}

std::expected<void, values::InputError> show_certificate(const Context& context, const std::string& certificate_file,
                                                         const std::string& key_file) {
  SSL_CTX* native = context.native();
  ERR_clear_error();
  if (SSL_CTX_use_certificate_chain_file(native, certificate_file.c_str()) != 1) {
    return failed(certificate_file, "holds no certificate that can be used");
  }
  const X509* certificate = SSL_CTX_get0_certificate(native);
  // OpenSSL would ask for a passphrase at the terminal, and a broker that reads its files again would wait for it.
  bool has_passphrase = false;
  SSL_CTX_set_default_passwd_cb_userdata(native, &has_passphrase);
  SSL_CTX_set_default_passwd_cb(native, [](char* /*buffer*/, int /*size*/, int /*writes*/, void* asked) {
    *static_cast<bool*>(asked) = true;
    return -1;
  });
  const bool is_loaded = SSL_CTX_use_PrivateKey_file(native, key_file.c_str(), SSL_FILETYPE_PEM) == 1;
  SSL_CTX_set_default_passwd_cb_userdata(native, nullptr);
  if (has_passphrase) {
    ERR_clear_error();
    return Failed(key_file + " has a passphrase; write the key without one: openssl pkey -in " + key_file +
                  " -out NEW_FILE");
  }
  // A context has a slot for each key algorithm, and loading compares a key only with the certificate in its own slot.
  if (!is_loaded || X509_check_private_key(certificate, SSL_CTX_get0_privatekey(native)) != 1) {
    return failed(key_file, "holds no key that fits " + certificate_file);
  }
  if (!completes_handshake(context)) {
    return failed(key_file, "holds a key that TLS cannot use (use RSA, P-256, P-384 or Ed25519)");
  }
  ERR_clear_error();
  return {};
}

std::expected<void, values::InputError> trust_authority(const Context& context, const std::string& ca_file) {
  ERR_clear_error();
  if (SSL_CTX_load_verify_file(context.native(), ca_file.c_str()) != 1) {
    return failed(ca_file, "holds no certificate of an authority");
  }
  return {};
}

std::expected<SharedContext, values::InputError> server_context(const std::string& certificate_file,
                                                                const std::string& key_file) {
  SharedContext context = bare_context();
  if (auto shown = show_certificate(*context, certificate_file, key_file); !shown) {
    return std::unexpected(shown.error());
  }
  SSL_CTX_set_alpn_select_cb(context->native(), select_http, nullptr);
  return context;
}

std::expected<SharedContext, values::InputError> client_context(const std::string& ca_file) {
  SharedContext context = bare_context();
  SSL_CTX* native = context->native();
  if (ca_file.empty()) {
    SSL_CTX_set_default_verify_paths(native);
  } else if (auto trusted = trust_authority(*context, ca_file); !trusted) {
    return std::unexpected(trusted.error());
  }
  SSL_CTX_set_verify(native, SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_alpn_protos(native, reinterpret_cast<const unsigned char*>(kHttp11.data()),
                          static_cast<unsigned>(kHttp11.size()));
  return context;
}

}  // namespace weir::tls

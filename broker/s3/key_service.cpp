#include "broker/s3/key_service.hpp"

#include <chrono>
#include <condition_variable>
#include <mutex>

namespace weir::broker::s3 {
namespace {

/// For all attempts. STS may have to ask the identity provider first.
constexpr std::chrono::seconds kKeyServiceTimeout{15};
/// A session token has a few KiB.
constexpr std::size_t kKeyDocumentBytesMax = std::size_t{64} << 10U;
/// The pause doubles, so together they wait for 0.7 s.
constexpr int kKeyServiceRetries = 3;
constexpr std::chrono::milliseconds kKeyServiceFirstPause{100};

std::expected<KeyDocument, std::string> ask_once(const outgoing::Server& server, const outgoing::Request& request,
                                                 outgoing::Timer& timer) {
  outgoing::Client client(server, 0);
  auto response = client.send(request, timer);
  if (!response) { return std::unexpected(response.error().text); }
  auto text = response->read_all(kKeyDocumentBytesMax);
  if (!text) { return std::unexpected(text.error().text); }
  return KeyDocument{.status = response->head().status, .text = *std::move(text)};
}

/// STS sends the last two with the status 400.
bool is_busy(const KeyDocument& document) {
  return document.status >= 500 || document.status == 429 ||
         (document.status == 400 &&
          (document.text.contains(">Throttling<") || document.text.contains(">IDPCommunicationError<")));
}

}  // namespace

std::expected<KeyDocument, std::string> ask_key_service(const outgoing::Server& server,
                                                        const outgoing::Request& request, const std::stop_token& stop) {
  outgoing::Timer timer({.total = kKeyServiceTimeout}, stop);
  for (int retry = 0;; ++retry) {
    auto document = ask_once(server, request, timer);
    if ((document && !is_busy(*document)) || retry == kKeyServiceRetries || timer.is_over()) { return document; }
    std::mutex mutex;
    std::unique_lock lock(mutex);
    std::condition_variable_any().wait_for(lock, stop, kKeyServiceFirstPause * (1 << retry), [] { return false; });
    timer.begin_attempt();
  }
}

}  // namespace weir::broker::s3

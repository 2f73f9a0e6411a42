#include "broker/http/websocket/permessage_deflate.hpp"

#include <zlib.h>

#include <algorithm>
#include <set>
#include <span>
#include <vector>

#include "broker/http/message/request.hpp"
#include "broker/http/websocket/deflater.hpp"

namespace weir::broker::http {

namespace {

/// §7.1.2: 8 to 15, without leading zeros.
std::optional<int> window_bits_in(std::string_view text) {
  for (int bits = 8; bits <= MAX_WBITS; ++bits) {
    if (text == std::to_string(bits)) { return bits; }
  }
  return std::nullopt;
}

/// Splits without regard to quotes: no valid value of this extension contains a separator.
std::vector<std::string_view> header_parts(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  for (std::size_t begin = 0; begin <= text.size();) {
    const std::size_t end = std::min(text.find(separator, begin), text.size());
    parts.push_back(trim(text.substr(begin, end - begin)));
    begin = end + 1;
  }
  return parts;
}

struct DeflateOffer {
  std::optional<int> server_window_bits;  ///< if the client limits them
};

/// nullopt: §7 requires that the offer be declined.
std::optional<DeflateOffer> parse_offer(std::span<const std::string_view> parameters) {
  DeflateOffer offer;
  std::set<std::string> seen;
  for (const std::string_view parameter : parameters) {
    const std::size_t equals = parameter.find('=');
    const bool is_bare = equals == std::string_view::npos;
    const std::string name = to_lower(trim(parameter.substr(0, equals)));
    std::string_view value = is_bare ? "" : trim(parameter.substr(equals + 1));
    if (value.size() >= 2 && value.starts_with('"') && value.ends_with('"')) {
      value = value.substr(1, value.size() - 2);
    }
    bool is_valid = is_bare && (name == "server_no_context_takeover" || name == "client_no_context_takeover");
    if (name == "client_max_window_bits") { is_valid = is_bare || window_bits_in(value).has_value(); }
    if (name == "server_max_window_bits") {
      offer.server_window_bits = window_bits_in(value);
      is_valid = offer.server_window_bits.has_value();
    }
    if (!is_valid || !seen.insert(name).second) { return std::nullopt; }
  }
  return offer;
}

class MessageInflater {
 public:
  using Fed = std::expected<void, values::DecompressError>;

  MessageInflater(std::size_t bytes_max, const values::ReserveOutput& reserve)
      : bytes_max_(bytes_max), reserve_(reserve), is_open_(inflateInit2(&stream_, -MAX_WBITS) == Z_OK) {}
  ~MessageInflater() { inflateEnd(&stream_); }
  MessageInflater(const MessageInflater&) = delete;
  MessageInflater& operator=(const MessageInflater&) = delete;

  Fed feed(std::string_view input) {
    constexpr int kAtBlockBoundary = 128;
    stream_.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(input.data()));
    stream_.avail_in = static_cast<uInt>(input.size());
    while (stream_.avail_in > 0 || (!is_complete_ && size_ == out_.size())) {
      if (!is_open_ || !make_room()) { return std::unexpected(values::DecompressError::no_memory); }
      stream_.next_out = reinterpret_cast<Bytef*>(out_.data() + size_);
      stream_.avail_out = static_cast<uInt>(out_.size() - size_);
      const int result = inflate(&stream_, Z_NO_FLUSH);
      size_ = out_.size() - stream_.avail_out;
      if (size_ > bytes_max_) { return std::unexpected(values::DecompressError::too_long); }
      if (result == Z_MEM_ERROR) { return std::unexpected(values::DecompressError::no_memory); }
      if (result == Z_DATA_ERROR) { return std::unexpected(values::DecompressError::malformed); }
      is_complete_ = result == Z_STREAM_END || (stream_.data_type & kAtBlockBoundary) != 0;
      // §7.2.1: more blocks may follow a final one, and refer to it.
      if (result == Z_STREAM_END) { inflateResetKeep(&stream_); }
    }
    return {};
  }

  /// True if the input so far ends with a whole block.
  [[nodiscard]] bool is_complete() const { return is_complete_; }
  [[nodiscard]] std::string take() {
    out_.resize(size_);
    return std::move(out_);
  }

 private:
  bool make_room() {
    constexpr std::size_t kFirstBytes = 1024;
    if (size_ < out_.size()) { return true; }
    // One byte beyond the limit tells a message that is too long from one that just fits.
    const std::size_t size = std::min(std::max(2 * size_, kFirstBytes), bytes_max_ + 1);
    if (!reserve_(size)) { return false; }
    out_.resize(size);
    return true;
  }

  std::size_t bytes_max_;
  const values::ReserveOutput& reserve_;
  z_stream stream_{};
  bool is_open_;
  bool is_complete_ = true;
  std::string out_;
  std::size_t size_ = 0;  ///< how much of out_ is written
};

}  // namespace

std::optional<DeflateAgreement> negotiate_deflate(std::string_view offers) {
  for (const std::string_view offer : header_parts(offers, ',')) {
    const auto parts = header_parts(offer, ';');
    if (!equal_ignoring_case(parts.front(), "permessage-deflate")) { continue; }
    const auto parsed = parse_offer(std::span(parts).subspan(1));
    if (!parsed) { continue; }
    DeflateAgreement agreement{.response = "permessage-deflate; server_no_context_takeover; client_no_context_takeover",
                               .packing = Packing::deflate};
    // §7.1.2.1 allows this parameter without an offer of it, but some clients then refuse the connection.
    if (const auto bits = parsed->server_window_bits) {
      agreement.response += "; server_max_window_bits=" + std::to_string(std::min(*bits, Deflater::kWindowBits));
      if (*bits < Deflater::kWindowBits) { agreement.packing = Packing::none; }
    }
    return agreement;
  }
  return std::nullopt;
}

std::expected<std::string, values::DecompressError> inflate_message(std::string_view payload, std::size_t bytes_max,
                                                                    const values::ReserveOutput& reserve) {
  // §7.2.2. Senders that end with a final block often leave out the empty block to which these bytes belong.
  constexpr std::string_view kEmptyBlockEnd("\0\0\xff\xff", 4);
  MessageInflater inflater(bytes_max, reserve);
  auto fed = inflater.feed(payload);
  if (fed && !inflater.is_complete()) { fed = inflater.feed(kEmptyBlockEnd); }
  if (!fed) { return std::unexpected(fed.error()); }
  if (!inflater.is_complete()) { return std::unexpected(values::DecompressError::truncated); }
  return inflater.take();
}

}  // namespace weir::broker::http

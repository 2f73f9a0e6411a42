// Reads or writes a message of Kafka's protocol. Each message describes itself once, in `void fields(Fields& f)`, by
// naming its members in their order: `f(a, b); f.since(3, c);`. An object belongs to one thread at a time.
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/kafka/protocol/bytes.hpp"
#include "broker/kafka/protocol/error.hpp"

namespace weir::broker::kafka {

/// A request's kind. Each request type has one as `kApi`.
struct Api {
  std::int16_t key = 0;
  std::string_view name;
  std::int16_t oldest = 0;
  std::int16_t newest = 0;
  /// From this version on, lengths are varints, and each structure ends with tagged fields.
  std::int16_t flexible = INT16_MAX;
};

struct Version {
  std::int16_t number = 0;
  bool is_flexible = false;
  std::int16_t api_key = -1;  ///< if it is known, errors are written as for_version() has them
};

using NullableText = std::optional<std::string>;
[[nodiscard]] inline NullableText unless_empty(std::string text) {
  return text.empty() ? std::nullopt : NullableText(std::move(text));
}
/// Unlike a text, its length has 32 bits.
struct Blob {
  /// Copying this much takes longer than two further writes to a socket.
  static constexpr std::size_t kLargeBytesMin = std::size_t{256} << 10U;

  std::string bytes;
  /// Whether it is better sent as it is. The memory budget counts it by its size, so it must not hold much more.
  [[nodiscard]] bool is_large() const { return bytes.size() >= kLargeBytesMin && bytes.size() >= bytes.capacity() / 2; }
};
/// A Blob that stays in the frame of its request.
struct BlobView {
  std::string_view bytes;
};
/// The size of a Blob or the count of an array, read without what follows. Null is 0.
struct Length {
  std::size_t value = 0;
};
struct Uuid {
  std::int64_t high = 0;
  std::int64_t low = 0;
};
/// An array that weir sends empty, or a number of elements that it makes one by one.
template <class Element>
struct Generated {
  std::size_t count = 0;
  std::function<Element(std::size_t)> make = nullptr;
};
using EmptyArray = Generated<std::int32_t>;

/// Enough to name each partition of a large cluster. A request with more is not decoded.
inline constexpr std::size_t kElementsMax = 250'000;

class Fields {
 public:
  /// Asked before memory is taken for an array. False ends the reading.
  using Reserve = std::function<bool(std::size_t bytes)>;

  /// For reading.
  Fields(Version version, std::string_view in, Reserve reserve)
      : version_(version), in_(in), reserve_(std::move(reserve)) {}
  /// For writing: appends to `out`.
  Fields(Version version, std::string& out) : version_(version), in_({}), out_(&out) {}
  /// The same, but a large Blob is not copied: what `out` has so far, and then the Blob's bytes, move into `pieces`.
  Fields(Version version, std::string& out, std::vector<std::string>& pieces)
      : version_(version), in_({}), out_(&out), pieces_(&pieces) {}

  /// False if what was read is malformed. Bytes behind its end are ignored, as some versions of librdkafka send them.
  template <class Message>
  bool message(Message& whole) {
    field(whole);
    return in_.intact();
  }
  /// Reads fields that are no whole structure. Returns how many bytes they took; nothing if they are cut or malformed.
  template <class Part>
  [[nodiscard]] std::optional<std::size_t> part(Part& some) {
    const std::size_t before = in_.rest().size();
    some.fields(*this);
    return in_.intact() ? std::optional(before - in_.rest().size()) : std::nullopt;
  }
  /// Whether kElementsMax has ended the reading.
  [[nodiscard]] bool has_too_many_elements() const { return elements_ > kElementsMax; }
  /// Skips the tagged fields that stand here, or writes none.
  void tags();

  void operator()(auto&... values) { (field(values), ...); }
  void within(int oldest, int newest, auto&... values) {
    if (version_.number >= oldest && version_.number <= newest) { (field(values), ...); }
  }
  void since(int oldest, auto&... values) { within(oldest, INT16_MAX, values...); }
  void until(int newest, auto&... values) { within(0, newest, values...); }

 private:
  /// What an element may cause in the response, besides its own size.
  static constexpr std::size_t kBytesPerElement = 192;
  static constexpr std::int64_t kNull = -1;
  enum class Width : std::uint8_t { text = 1, wide = 2 };

  template <std::signed_integral T>
  void field(T& value) {
    if (out_ == nullptr) {
      value = in_.number<T>();
    } else {
      append_number(*out_, value);
    }
  }
  void field(bool& value);
  void field(Error& value);
  void field(std::string& value);
  void field(NullableText& value);
  void field(Blob& value);
  void field(BlobView& value);
  void field(Length& value);
  void field(Uuid& value);
  template <class Structure>
    requires requires(Structure structure, Fields& f) { structure.fields(f); }
  void field(Structure& value) {
    value.fields(*this);
    tags();
  }
  template <class Element>
  void field(std::vector<Element>& values) {
    elements(values, length(static_cast<std::int64_t>(values.size()), Width::wide));
  }
  template <class Element>
  void field(std::optional<std::vector<Element>>& values) {
    const std::int64_t count = length(values ? static_cast<std::int64_t>(values->size()) : kNull, Width::wide);
    if (count != kNull) { elements(values ? *values : values.emplace(), count); }
  }
  template <class Element>
  void field(Generated<Element>& values) {
    length(static_cast<std::int64_t>(values.count), Width::wide);
    for (std::size_t i = 0; i < values.count; ++i) {
      Element element = values.make(i);
      field(element);
    }
  }
  template <class Element>
  void elements(std::vector<Element>& values, std::int64_t count) {
    if (out_ == nullptr) { values.resize(admit(count, sizeof(Element))); }
    for (Element& value : values) { field(value); }
  }

  /// Writes `value` and returns it, or returns what it has read. That is at least kNull.
  std::int64_t claimed_length(std::int64_t value, Width width);
  /// The same, but it is at most as many bytes as are left.
  std::int64_t length(std::int64_t value, Width width);
  /// Writes `value`, or returns what it has read; nullopt for null.
  std::optional<std::string_view> sized(std::optional<std::string_view> value, Width width);
  /// How many elements to read: `count`, or 0 if they are refused.
  [[nodiscard]] std::size_t admit(std::int64_t count, std::size_t element_bytes);

  Version version_;
  ByteReader in_;
  Reserve reserve_ = nullptr;
  std::size_t elements_ = 0;
  std::string* out_ = nullptr;
  std::vector<std::string>* pieces_ = nullptr;
};

/// Most messages list topics, each with its partitions.
template <class Partition>
struct TopicOf {
  std::string name = {};
  std::vector<Partition> partitions = {};
  void fields(Fields& f) { f(name, partitions); }
};
template <class Partition>
using Topics = std::vector<TopicOf<Partition>>;

}  // namespace weir::broker::kafka

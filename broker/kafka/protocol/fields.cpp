#include "broker/kafka/protocol/fields.hpp"

#include <algorithm>

namespace weir::broker::kafka {

void Fields::tags() {
  if (!version_.is_flexible) { return; }
  if (out_ != nullptr) { return values::append_varint(*out_, 0); }
  for (std::uint64_t left = in_.unsigned_varint(); left > 0 && in_.intact(); --left) {
    static_cast<void>(in_.unsigned_varint());
    static_cast<void>(in_.take(in_.unsigned_varint()));
  }
}

void Fields::field(bool& value) {
  auto number = static_cast<std::int8_t>(value);
  field(number);
  value = number != 0;
}

void Fields::field(Error& value) {
  std::int16_t number = std::to_underlying(for_version(value, version_.api_key, version_.number));
  field(number);
  if (out_ == nullptr) { value = Error{number}; }
}

void Fields::field(std::string& value) {
  const auto text = sized(value, Width::text);
  if (out_ == nullptr) { value = text.value_or(""); }
}

void Fields::field(NullableText& value) {
  const auto text = sized(value, Width::text);
  if (out_ == nullptr) { value = text; }
}

void Fields::field(Blob& value) {
  if (pieces_ != nullptr && value.is_large()) {
    length(static_cast<std::int64_t>(value.bytes.size()), Width::wide);
    pieces_->push_back(*out_);
    out_->clear();
    pieces_->push_back(std::exchange(value.bytes, {}));
    return;
  }
  const auto bytes = sized(value.bytes, Width::wide);
  if (out_ == nullptr) { value.bytes = bytes.value_or(""); }
}

void Fields::field(BlobView& value) {
  value.bytes = sized(value.bytes, Width::wide).value_or("");
}

void Fields::field(Length& value) {
  const std::int64_t claimed = claimed_length(static_cast<std::int64_t>(value.value), Width::wide);
  value.value = static_cast<std::size_t>(std::max<std::int64_t>(claimed, 0));
}

void Fields::field(Uuid& value) {
  (*this)(value.high, value.low);
}

std::int64_t Fields::claimed_length(std::int64_t value, Width width) {
  if (version_.is_flexible && out_ != nullptr) {
    values::append_varint(*out_, static_cast<std::uint64_t>(value + 1));
  } else if (version_.is_flexible) {
    value = static_cast<std::int64_t>(in_.unsigned_varint() - 1);
  } else if (width == Width::text) {
    auto number = static_cast<std::int16_t>(value);
    field(number);
    value = number;
  } else {
    auto number = static_cast<std::int32_t>(value);
    field(number);
    value = number;
  }
  if (value >= kNull) { return value; }
  in_.fail();
  return 0;
}

std::int64_t Fields::length(std::int64_t value, Width width) {
  value = claimed_length(value, width);
  if (out_ != nullptr || std::cmp_less_equal(value, in_.rest().size())) { return value; }
  in_.fail();
  return 0;
}

std::optional<std::string_view> Fields::sized(std::optional<std::string_view> value, Width width) {
  if (value && width == Width::text) { value = value->substr(0, INT16_MAX); }
  const std::int64_t size = length(value ? static_cast<std::int64_t>(value->size()) : kNull, width);
  if (size == kNull) { return std::nullopt; }
  if (out_ != nullptr) {
    *out_ += *value;
    return value;
  }
  if (width == Width::text && size > INT16_MAX) { in_.fail(); }
  return in_.take(static_cast<std::uint64_t>(size));
}

std::size_t Fields::admit(std::int64_t count, std::size_t element_bytes) {
  const auto wanted = static_cast<std::size_t>(std::max<std::int64_t>(count, 0));
  elements_ += wanted;
  if (!has_too_many_elements() && reserve_(wanted * (element_bytes + kBytesPerElement))) { return wanted; }
  in_.fail();
  return 0;
}

}  // namespace weir::broker::kafka

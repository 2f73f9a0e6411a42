#include "broker/core/state/saving/state_image.hpp"

#include <cstring>
#include <utility>

namespace weir::broker {
namespace {

constexpr std::size_t kMagicSize = 4;
constexpr std::size_t kMagicPlace = 8;
constexpr std::size_t kVersionPlace = 12;

void name_image(std::span<char> image, std::string_view magic, std::uint16_t version) {
  std::memcpy(image.data() + kMagicPlace, magic.data(), kMagicSize);
  little_endian::store(image.data() + kVersionPlace, version);
}

}  // namespace

void finish_image(std::span<char> image, std::string_view magic, std::uint16_t version) {
  name_image(image, magic, version);
  little_endian::store(image.data(), xxh3(std::string_view(image.data(), image.size()).substr(kMagicPlace)));
}

std::expected<ImageReader, std::string> ImageReader::open(std::string_view image, std::string_view magic) {
  if (image.size() < kImageHeadBytes) { return std::unexpected("cut short"); }
  ImageReader reader(image);
  const std::uint64_t sum = reader.u64();
  if (sum != xxh3(image.substr(sizeof sum))) { return std::unexpected("its checksum does not hold"); }
  if (reader.text(kMagicSize) != magic) { return std::unexpected("not a " + std::string(magic) + " image"); }
  reader.version_ = reader.u16();
  const std::uint16_t newest = magic == kStateMagic ? kStateVersion : kDeltaVersion;
  if (reader.version_ == 0 || reader.version_ > newest || reader.u16() != 0) {
    return std::unexpected("version " + std::to_string(reader.version_) + " is not known here; run a newer weir");
  }
  if ((magic == kStateMagic || magic == kDeltaMagic) && reader.version_ < kVersionOfFirstLevel) {
    return std::unexpected("no release has written version " + std::to_string(reader.version_));
  }
  return reader;
}

template <class T>
T ImageReader::number() {
  if (rest_.size() < sizeof(T)) {
    broken_ = true;
    return 0;
  }
  return little_endian::take<T>(rest_);
}

template std::uint8_t ImageReader::number();
template std::uint16_t ImageReader::number();
template std::uint32_t ImageReader::number();
template std::uint64_t ImageReader::number();

std::string_view ImageReader::text(std::size_t size) {
  if (rest_.size() < size) {
    broken_ = true;
    return {};
  }
  const std::string_view text = rest_.substr(0, size);
  rest_.remove_prefix(size);
  return text;
}

std::uint32_t ImageReader::count(std::size_t size) {
  const std::uint32_t count = u32();
  if (count > rest_.size() / size) {
    broken_ = true;
    return 0;
  }
  return count;
}

void ImageWriter::update_checksum(std::string_view magic, std::uint16_t version) {
  if (checksum_ == nullptr) {
    name_image(std::span(image_).subspan(begin_), magic, version);
    checksum_ = std::make_unique<Xxh3>();
    summed_ = begin_ + kMagicPlace;
  }
  checksum_->add(std::string_view(image_).substr(std::exchange(summed_, image_.size())));
}

std::string ImageWriter::finish(std::string_view magic, std::uint16_t version) {
  update_checksum(magic, version);
  little_endian::store(&image_[begin_], checksum_->value());
  return std::move(image_);
}

}  // namespace weir::broker

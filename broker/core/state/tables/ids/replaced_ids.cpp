#include "broker/core/state/tables/ids/replaced_ids.hpp"

namespace weir::broker {

void ReplacedRow::save(ImageWriter& image, const Key& key) const {
  for (const std::uint64_t each :
       {key.first.value, key.second.high, key.second.low, event.content.high, event.content.low, event.due_ms}) {
    image.number(each);
  }
  image.text({name.data(), name.size()});
}

ReplacedRow::Key ReplacedRow::restore(ImageReader& image) {
  Key key;
  for (std::uint64_t* const each :
       {&key.first.value, &key.second.high, &key.second.low, &event.content.high, &event.content.low, &event.due_ms}) {
    *each = image.u64();
  }
  image.text(name.size()).copy(name.data(), name.size());
  return key;
}

}  // namespace weir::broker

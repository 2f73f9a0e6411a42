// The topics that may hold dead letters although no group names them any more. Removals search them too.
// Runs on the core strand. Deterministic.
#pragma once

#include <string>

#include "broker/core/state/saving/saved_table.hpp"

namespace weir::broker {

struct LetterTopic {
  static void compared(ImageWriter& image, const std::string& topic);
  static void save(ImageWriter& image, const std::string& topic);
  static std::string restore(ImageReader& image);
};

/// By the name of a whole topic. A row goes with its topic.
using LetterTopics = SavedTable<std::string, LetterTopic>;

}  // namespace weir::broker

// The outcomes that the model gives the writes of Kafka's clients. A response must be one of them. One thread.
#pragma once

#include <string>
#include <vector>

#include "tests/sim/checkers/verdict.hpp"
#include "wire/outcome.hpp"

namespace weir::sim {

/// Texts that tell one request from all others.
[[nodiscard]] std::string text_of_request(const wire::KafkaChange& change);
[[nodiscard]] std::string text_of_request(const wire::ProducerBatch& batch, const std::string& partition);

class Predictions {
 public:
  explicit Predictions(Verdict& verdict) : verdict_(verdict) {}

  /// Of a published event, only the partition and the offset count. Of a refusal, only the kind.
  void add(raft::Index index, std::string request, const wire::Outcome& outcome);
  /// `begun_at` is the last committed entry when the request was sent.
  void check(raft::Index begun_at, const std::string& request, const wire::Outcome& outcome) const;

 private:
  struct Prediction {
    raft::Index index;
    std::string request;
    std::string outcome;
  };

  Verdict& verdict_;
  std::vector<Prediction> all_;  ///< in log order
};

}  // namespace weir::sim

// Lists, shows and aborts the transactions of Kafka's clients (docs/api/cluster.md#kafka-transactions).
#pragma once

#include "broker/http/routes/route.hpp"

namespace weir::broker::http {

extern const Operation kTransactionsOperation;
extern const Operation kTransactionOperation;
extern const Operation kTransactionAbortOperation;

}  // namespace weir::broker::http

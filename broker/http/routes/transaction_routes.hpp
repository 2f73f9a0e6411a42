// Lists, shows and aborts the transactions of Kafka's clients (docs/api/transactions.md).
#pragma once

#include "broker/http/routes/route.hpp"

namespace weir::broker::http {

extern const Operation kTransactionsOperation;
extern const Operation kTransactionOperation;
extern const Operation kTransactionAbortOperation;

}  // namespace weir::broker::http

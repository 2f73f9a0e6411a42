// Consumer groups, and the leases of their workers (docs/api/groups.md).
#pragma once

#include "broker/http/routes/route.hpp"

namespace weir::broker::http {

extern const Operation kGroupsOperation;
extern const Operation kGroupCommitOperation;
extern const Operation kGroupRenewOperation;
extern const Operation kGroupNackOperation;
extern const Operation kGroupWaitingOperation;
extern const Operation kGroupOperation;
extern const Operation kGroupPutOperation;
extern const Operation kGroupRemoveOperation;

}  // namespace weir::broker::http

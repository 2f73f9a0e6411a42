// The C++ library of weir for programs that talk to a broker: everything in the namespace weir::client.
// packaging/README.md says how to build with it, clients/cpp/README.md how to use it.
#pragma once

#include "clients/cpp/batch_publisher.hpp"
#include "clients/cpp/client.hpp"
#include "clients/cpp/groups.hpp"
#include "clients/cpp/ids.hpp"
#include "clients/cpp/keys.hpp"
#include "clients/cpp/pages.hpp"
#include "clients/cpp/removal.hpp"
#include "clients/cpp/replay.hpp"
#include "clients/cpp/subscription.hpp"
#include "clients/cpp/topics.hpp"
#include "clients/cpp/worker.hpp"

// What stands in traces.
#pragma once

#include "messages/controller.hpp"
#include "messages/node.hpp"
#include "messages/storage.hpp"
#include "messages/store.hpp"
#include "messages/watch.hpp"
#include "runtime/driver/effects.hpp"
#include "tests/sim/cluster/world.hpp"

#include <string>

namespace quorate::sim {

std::string describe(const node_mail& mail);
std::string describe(const storage::write_batch& batch);
std::string describe(const world::question& what);
std::string describe(const driver::reply_body& what);
std::string describe(const membership::controller_output& what);
std::string describe(const membership::delta& change);
std::string describe(const kv::store_request& what);
std::string describe(const kv::store_reply& what);
std::string describe(const kv::watch_request& what);
std::string describe(const kv::watch_notification& what);

} // namespace quorate::sim

#include "tests/sim/clients/auth_user.hpp"

#include "runtime/kv/commands.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/raft/configurations.hpp"
#include "tests/sim/checks/violation.hpp"
#include "tests/sim/clients/change_client.hpp"
#include "tests/sim/models/auth_model.hpp"

#include <algorithm>
#include <memory>
#include <utility>

namespace quorate::sim {

void auth_user::begin() {
  send_next_auth_change();
  read_at_every_node();
}

void auth_user::stop() {
  stopped_ = true;
  for (const auto watcher : std::exchange(watchers_, {}))
    world_.hang_up(watcher);
}

principal auth_user::random_user() {
  constexpr const char* names[] = {"", "ann", "bob"};
  const std::string name = names[draw_.below(3)];
  return {name.empty() ? proof::none : proof::certificate, name};
}

std::string auth_user::random_auth_key() {
  return "auth/" + std::to_string(draw_.below(2));
}

// -- changes and writes: the ledger checks their outcome ------------------------------------------

auth::change auth_user::random_auth_change() {
  using auth::operation;
  const auto& registry = world_.log().state().auth_registry();
  const std::string name = draw_.chance(50) ? "ann" : "bob";
  if (registry.find_user("root") == nullptr)
    return {operation::add_user, "root"};
  if (!registry.find_user("root")->is_root)
    return {operation::grant_role, "root", "root"};
  if (registry.find_role(name) == nullptr)
    return {operation::add_role, {}, name};
  if (draw_.chance(registry.enabled() ? 15 : 40))
    return {registry.enabled() ? operation::disable : operation::enable};
  if (registry.find_user(name) == nullptr)
    return {operation::add_user, name};
  if (draw_.chance(30))
    return {draw_.chance(70) ? operation::grant_role : operation::revoke_role, name, name};
  if (draw_.chance(10))
    return {draw_.chance(50) ? operation::remove_user : operation::set_password, name};
  const auth::key_grant permission{static_cast<auth::mode>(draw_.between(1, 3)),
                                   kv::single_key(random_auth_key())};
  return {
    draw_.chance(70) ? operation::grant_keys : operation::revoke_keys, {}, name, {}, permission};
}

void auth_user::send_next_auth_change() {
  if (stopped_)
    return;
  after(2 * workload_.pause, [this] { send_next_auth_change(); });
  const auto leader = world_.leader();
  if (!leader)
    return;
  if (!session_ || draw_.chance(1)) {
    return world_.ask(
      *leader, kv::request{kv::open_session_request{}}, [this](const driver::reply_body& reply) {
        if (find_error_in_reply(reply) == nullptr)
          session_ = std::get<kv::session_opened>(std::get<kv::reply>(reply)).session;
      });
  }
  ++sequence_;
  world_.ask(*leader,
             kv::store_request{auth::session_change{session_, sequence_, 1, random_auth_change()}},
             nullptr);
  write_as_random_user(*leader); // Races with the auth change.
  if (draw_.chance(30))
    start_random_watch();
}

void auth_user::write_as_random_user(std::size_t leader) {
  const auto user = random_user();
  const kv::put put{random_auth_key(), make_value_naming_writer(user, ++sequence_), {}};
  world_.ask(leader, kv::request{kv::make_write_request({session_, sequence_, 1, put})}, nullptr,
             user);
}

// -- local reads ----------------------------------------------------------------------------------

void auth_user::read_at_every_node() {
  if (stopped_)
    return;
  after(ms(15), [this] { read_at_every_node(); });
  for (std::size_t node = 0; node < world_.size(); ++node) {
    if (world_.at(node).core() == nullptr || world_.now() < world_.at(node).paused_until)
      continue;
    const auto user = random_user();
    const auto key = random_auth_key();
    kv::range_request range;
    range.query.keys = kv::single_key(key);
    range.level = kv::consistency::local;
    world_.ask(
      node,
      draw_.chance(50) ? world::question{kv::store_request{range}}
                       : world::question{kv::request{kv::read_request{key, range.level}}},
      [this, node, user, key,
       request_index = world_.at(node).node->state_machine()->applied().index](
        const driver::reply_body& reply) {
        const auto* refusal = find_error_in_reply(reply);
        check_read_authorization(node, request_index, user, key,
                                 refusal != nullptr ? refusal->code : errc::none);
      },
      user);
  }
}

/// Returns the index of the entry that admitted this replica, or the last index if that entry is
/// uncommitted.
log_index auth_user::replica_admission_index(const process& node) const {
  const raft::replica self{node.node->identity().id, node.storage()};
  for (const auto& [index, config] : world_.log().configs())
    if (config->version > node.node->log_floor().version && raft::has_replica(*config, self))
      return index;
  return world_.log().last();
}

/// Checks that a read was allowed or denied according to the auth state at some log index between
/// the request and the reply.
void auth_user::check_read_authorization(std::size_t node, log_index request_index,
                                         const principal& user, const std::string& key,
                                         errc outcome) {
  const auto& process = world_.at(node);
  if (!world_.watched() || process.core() == nullptr
      || (outcome != errc::none && !is_access_denial(outcome)))
    return;
  auto& enforced = enforced_auth_index_[process.storage()];
  const auto from = std::max({request_index, enforced, replica_admission_index(process)});
  const auto to = std::max(from, process.node->state_machine()->applied().index);
  // A denial may be based on an older auth state, because denying too much is safe.
  const auto first = outcome == errc::none ? from : std::min(request_index, from);
  bool is_right = false;
  for (auto index = first; index <= to && !is_right; ++index.value)
    is_right = world_.log().auth().allows(index, user, auth::mode::read, key)
               == (outcome == errc::none);
  require(is_right, "a local read is authorized by all that its node has enforced before",
          process.options.name, "user", user.user, key, to_string(outcome), "from index",
          from.value);
  enforced = std::max(enforced, request_index);
  if (outcome != errc::none)
    world_.situations().hit(situation::local_read_denied);
}

// -- watches --------------------------------------------------------------------------------------

void auth_user::start_random_watch() {
  constexpr std::size_t watchers_max = 6;
  if (watchers_.size() == watchers_max) {
    world_.hang_up(watchers_.front());
    watchers_.pop_front();
  }
  kv::watch_begin request;
  request.id = kv::watch_id{1};
  request.keys = kv::single_key(random_auth_key());
  request.caller = random_user();
  const auto watcher = std::make_shared<kv::watcher_id>();
  const auto on_update = [this, watcher, request](const kv::watch_notification& update) {
    const auto* batch = std::get_if<kv::watch_batch>(&update);
    if (batch == nullptr)
      return;
    for (const auto& event : batch->events)
      require(!world_.watched()
                || world_.log().auth().was_readable_since(event.current.mod_revision,
                                                          request.caller, request.keys.from),
              "a watch gets no event after its permission was lost", "user", request.caller.user,
              request.keys.from, "revision", event.current.mod_revision.value);
    world_.watch(*watcher, {kv::watch_acknowledge{request.id}});
  };
  const auto node = draw_.below(world_.size());
  *watcher = world_.connect(node, draw_.fork(sequence_), on_update, [] {});
  if (!*watcher)
    return;
  watchers_.push_back(*watcher);
  world_.watch(*watcher, {request});
}

} // namespace quorate::sim

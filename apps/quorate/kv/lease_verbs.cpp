// The `kv lease` subcommands.
#include "quorate/internal/options.hpp"
#include "quorate/option_list.hpp"
#include "apps/quorate/command/call.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/text.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/kv/guarded.hpp"
#include "apps/quorate/kv/kv_text.hpp"
#include "apps/quorate/verbs/verbs.hpp"

#include <algorithm>
#include <chrono>
#include <future>
#include <optional>
#include <ostream>

namespace quorate::app {

namespace {

using clock = std::chrono::steady_clock;
using milliseconds = std::chrono::milliseconds;

/// How often to check for termination signals.
constexpr milliseconds lease_poll_interval{100};

json_object lease_to_json(const lease_state& x) {
  return {{"lease", lease_text(x.id)}, {"ttl_ms", x.ttl.count()}};
}

/// Reports that the lease doesn't exist or has expired. The exit code is `exit_failed`, because
/// this is not a cluster error.
int report_missing_lease(call& context, lease_id id) {
  context.around().err << "quorate " << context.given().which->path << ": there is no lease "
                       << lease_text(id) << ", or it has expired.\n";
  return context.answer(exit_failed, "cli-kv-lease", lease_to_json({id, {}, {}, {}}), "");
}

int grant_lease(call& context) {
  const auto ttl = parse_duration(context.given().operands[0]);
  if (!ttl)
    return context.misuse("TTL: " + ttl.error().message);
  lease_id id;
  if (const auto typed = context.given().value("id")) {
    const auto read = parse_lease_id(*typed);
    if (!read)
      return context.misuse("--id: " + read.error().message);
    id = *read;
  }
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  const auto granted = (*cluster)->client().grant(*ttl, id);
  if (!granted)
    return context.fail(granted.error());
  return context.answer("cli-kv-lease", lease_to_json(*granted), lease_text(granted->id) + '\n');
}

/// Returns whether the error means that no node replied, so that a retry may succeed.
bool is_connectivity_error(errc failure) {
  const auto code = exit_code_of(failure);
  return code == exit_unreachable || code == exit_unknown;
}

/// Sends one keep-alive. Returns nullopt if a signal interrupts the wait.
std::optional<result<lease_state>> keep_alive_once(client& store, lease_id id,
                                                   const termination_signals& signals) {
  auto pending = store.async_keep_alive({id});
  while (pending.wait_for(lease_poll_interval) != std::future_status::ready)
    if (signals.wait(milliseconds{0}).signal != 0)
      return std::nullopt;
  const auto renewed = pending.get();
  return renewed ? result<lease_state>{renewed->front()} : renewed.error();
}

/// Renews the lease every third of its TTL, until a signal arrives or the lease expires. While the
/// cluster is unreachable, retries until the TTL has elapsed.
int keep_lease_alive(call& context) {
  const auto id = parse_lease_id(context.given().operands[0]);
  if (!id)
    return context.misuse(id.error().message);
  const termination_signals signals;
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  context.take_any_time();
  auto store = (*cluster)->client();
  lease_state lease{*id, {}, {}, {}};
  for (auto expires_at = clock::now();;) {
    const auto sent_at = clock::now();
    const auto renewed = keep_alive_once(store, *id, signals);
    auto delay = lease_poll_interval;
    if (renewed && *renewed) {
      lease = **renewed;
      if (lease.ttl.count() == 0)
        return report_missing_lease(context, *id);
      if (context.given().has("once"))
        return context.answer("cli-kv-lease", lease_to_json(lease),
                              "its TTL is " + duration_text(lease.ttl) + ".\n");
      expires_at = sent_at + lease.ttl;
      delay = lease.ttl / 3;
    } else if (renewed
               && (clock::now() >= expires_at || !is_connectivity_error(renewed->error().code))) {
      return context.fail(renewed->error());
    }
    if (!renewed && context.given().has("once"))
      return context.fail(make_error(
        errc::outcome_unknown, "A signal arrived before the cluster confirmed the keep-alive."));
    if (!renewed || signals.wait(delay).signal != 0)
      return context.answer("cli-kv-lease", lease_to_json(lease), "");
  }
}

int revoke_lease(call& context) {
  const auto id = parse_lease_id(context.given().operands[0]);
  if (!id)
    return context.misuse(id.error().message);
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  const auto revoked = (*cluster)->client().revoke(*id);
  if (!revoked)
    return context.fail(revoked.error(), "kv lease show", lease_text(*id));
  return context.answer("cli-kv-lease", lease_to_json({*id, {}, {}, {}}),
                        "revoked at revision " + std::to_string(revoked->value) + ".\n");
}

int show_lease(call& context) {
  const auto id = parse_lease_id(context.given().operands[0]);
  if (!id)
    return context.misuse(id.error().message);
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  auto lease = (*cluster)->client().time_to_live(*id);
  if (!lease)
    return context.fail(lease.error());
  if (lease->ttl.count() == 0)
    return report_missing_lease(context, *id);
  auto body = lease_to_json(*lease);
  body["left_ms"] = lease->left.count();
  body["keys"] = json_object::array();
  auto text = "granted for " + duration_text(lease->ttl) + ", "
              + rough_time(static_cast<std::uint64_t>(lease->left.count())) + " left\n";
  for (const auto& key : lease->keys) {
    json_object entry;
    set_bytes_field(entry, "key", key);
    body["keys"].push_back(std::move(entry));
    text += quote_last_field(key) + '\n';
  }
  return context.answer("cli-kv-lease", std::move(body), text);
}

int list_leases(call& context) {
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  const auto leases = (*cluster)->client().leases();
  if (!leases)
    return context.fail(leases.error());
  json_object body{{"leases", json_object::array()}};
  std::string text;
  for (const auto& each : *leases) {
    body["leases"].push_back(lease_to_json(each));
    text += lease_text(each.id) + ' ' + duration_text(each.ttl) + '\n';
  }
  return context.answer("cli-kv-leases", std::move(body), text);
}

} // namespace

void add_lease_subcommands(verb_table& table) {
  table.push_back(
    {"kv lease grant",
     "TTL",
     1,
     1,
     "grant a lease with a TTL",
     "Prints the lease id, for 'kv put --lease'. Without keep-alives the lease expires "
     "after its TTL (at least 1s), and its keys are deleted.",
     {{"kv lease grant 1m", "a new id"}},
     with_connection({with_value("id", "ID", "the lease id; random by default")}),
     grant_lease});
  table.push_back({"kv lease keep-alive",
                   "ID",
                   1,
                   1,
                   "keep a lease alive",
                   "Runs until it receives a signal. Exits with code 1 if the lease has expired.",
                   {{"kv lease keep-alive 4f8a12c09b7d3e65", "until interrupted"}},
                   with_connection({with_value("once", "", "renew the lease once, and exit")}),
                   keep_lease_alive});
  table.push_back({"kv lease revoke",
                   "ID",
                   1,
                   1,
                   "revoke a lease, and delete its keys",
                   "",
                   {{"kv lease revoke 4f8a12c09b7d3e65", "at once"}},
                   with_connection(),
                   revoke_lease});
  table.push_back({"kv lease show",
                   "ID",
                   1,
                   1,
                   "show a lease's TTL and keys",
                   "",
                   {{"kv lease show 4f8a12c09b7d3e65", "one line per key"}},
                   with_connection(),
                   show_lease});
  table.push_back({"kv lease ls",
                   "",
                   0,
                   0,
                   "list all leases",
                   "Prints one line per lease: its id and its granted TTL.",
                   {{"kv lease ls", "sorted by id"}},
                   with_connection(),
                   list_leases});
}

} // namespace quorate::app

// `kv lease …`: what keys hang on.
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

/// How often it is looked whether somebody wants this command to end.
constexpr milliseconds lease_looks_every{100};

json_object object_of_lease(const lease_state& x) {
  return {{"lease", lease_text(x.id)}, {"ttl_ms", x.ttl.count()}};
}

/// One that is gone: that is the answer, and no error of the cluster.
int tell_gone(call& in, lease_id which) {
  in.around().err << "quorate " << in.given().which->path << ": there is no lease "
                  << lease_text(which) << ", or it has expired.\n";
  return in.answer(exit_failed, "cli-kv-lease", object_of_lease({which, {}, {}, {}}), "");
}

int grant_lease(call& in) {
  const auto ttl = parse_duration(in.given().operands[0]);
  if (!ttl)
    return in.misuse("TTL: " + ttl.error().message);
  lease_id id;
  if (const auto typed = in.given().value("id")) {
    const auto read = parse_lease_id(*typed);
    if (!read)
      return in.misuse("--id: " + read.error().message);
    id = *read;
  }
  auto reached = in.cluster();
  if (!reached)
    return in.fail(reached.error());
  const auto granted = (*reached)->client().grant(*ttl, id);
  if (!granted)
    return in.fail(granted.error());
  return in.answer("cli-kv-lease", object_of_lease(*granted), lease_text(granted->id) + '\n');
}

/// Whether it may be asked again what ended so: nobody who could say it was reached.
bool may_be_over_soon(errc why) {
  const auto code = exit_code_of(why);
  return code == exit_unreachable || code == exit_unknown;
}

/// Keeps it alive once. None: a signal has come meanwhile.
std::optional<result<lease_state>> keep_alive_once(client& store, lease_id which,
                                                   const held_endings& endings) {
  auto asked = store.async_keep_alive({which});
  while (asked.wait_for(lease_looks_every) != std::future_status::ready)
    if (endings.wait(milliseconds{0}).signal != 0)
      return std::nullopt;
  const auto kept = asked.get();
  return kept ? result<lease_state>{kept->front()} : kept.error();
}

/// Every third of its time, until a signal comes or the lease ends. Where nobody answers, it is
/// tried for as long as the lease may live.
int keep_lease_alive(call& in) {
  const auto id = parse_lease_id(in.given().operands[0]);
  if (!id)
    return in.misuse(id.error().message);
  const held_endings endings;
  auto reached = in.cluster();
  if (!reached)
    return in.fail(reached.error());
  in.take_any_time();
  auto store = (*reached)->client();
  lease_state lease{*id, {}, {}, {}};
  for (auto lives_until = clock::now();;) {
    const auto began = clock::now();
    const auto kept = keep_alive_once(store, *id, endings);
    auto pause = lease_looks_every;
    if (kept && *kept) {
      lease = **kept;
      if (lease.ttl.count() == 0)
        return tell_gone(in, *id);
      if (in.given().has("once"))
        return in.answer("cli-kv-lease", object_of_lease(lease),
                         "its TTL is " + duration_text(lease.ttl) + ".\n");
      lives_until = began + lease.ttl;
      pause = lease.ttl / 3;
    } else if (kept && (clock::now() >= lives_until || !may_be_over_soon(kept->error().code))) {
      return in.fail(kept->error());
    }
    if (!kept || endings.wait(pause).signal != 0)
      return in.answer("cli-kv-lease", object_of_lease(lease), "");
  }
}

int revoke_lease(call& in) {
  const auto id = parse_lease_id(in.given().operands[0]);
  if (!id)
    return in.misuse(id.error().message);
  auto reached = in.cluster();
  if (!reached)
    return in.fail(reached.error());
  const auto ended = (*reached)->client().revoke(*id);
  if (!ended)
    return in.fail(ended.error(), "kv lease show", lease_text(*id));
  return in.answer("cli-kv-lease", object_of_lease({*id, {}, {}, {}}),
                   "revoked at revision " + std::to_string(ended->value) + ".\n");
}

int show_lease(call& in) {
  const auto id = parse_lease_id(in.given().operands[0]);
  if (!id)
    return in.misuse(id.error().message);
  auto reached = in.cluster();
  if (!reached)
    return in.fail(reached.error());
  auto lease = (*reached)->client().time_to_live(*id);
  if (!lease)
    return in.fail(lease.error());
  if (lease->ttl.count() == 0)
    return tell_gone(in, *id);
  auto body = object_of_lease(*lease);
  body["left_ms"] = lease->left.count();
  body["keys"] = json_object::array();
  auto text = "granted for " + duration_text(lease->ttl) + ", "
              + rough_time(static_cast<std::uint64_t>(lease->left.count())) + " left\n";
  for (const auto& key : lease->keys) {
    json_object one;
    put_bytes(one, "key", key);
    body["keys"].push_back(std::move(one));
    text += rest_of_line(key) + '\n';
  }
  return in.answer("cli-kv-lease", std::move(body), text);
}

int list_leases(call& in) {
  auto reached = in.cluster();
  if (!reached)
    return in.fail(reached.error());
  const auto all = (*reached)->client().leases();
  if (!all)
    return in.fail(all.error());
  json_object body{{"leases", json_object::array()}};
  std::string text;
  for (const auto& each : *all) {
    body["leases"].push_back(object_of_lease(each));
    text += lease_text(each.id) + ' ' + duration_text(each.ttl) + '\n';
  }
  return in.answer("cli-kv-leases", std::move(body), text);
}

} // namespace

void add_lease_verbs(verb_table& to) {
  to.push_back({"kv lease grant",
                "TTL",
                1,
                1,
                "grant a lease with a TTL",
                "Prints the lease id, for 'kv put --lease'. Without keep-alives the lease expires "
                "after its TTL (at least 1s), and its keys are deleted.",
                {{"kv lease grant 1m", "a new id"}},
                with_connection({with_value("id", "ID", "the lease id; random by default")}),
                grant_lease});
  to.push_back({"kv lease keep-alive",
                "ID",
                1,
                1,
                "keep a lease alive",
                "Runs until it receives a signal. Exits with code 1 if the lease has expired.",
                {{"kv lease keep-alive 4f8a12c09b7d3e65", "until interrupted"}},
                with_connection({with_value("once", "", "renew the lease once, and exit")}),
                keep_lease_alive});
  to.push_back({"kv lease revoke",
                "ID",
                1,
                1,
                "revoke a lease, and delete its keys",
                "",
                {{"kv lease revoke 4f8a12c09b7d3e65", "at once"}},
                with_connection(),
                revoke_lease});
  to.push_back({"kv lease show",
                "ID",
                1,
                1,
                "show a lease's TTL and keys",
                "",
                {{"kv lease show 4f8a12c09b7d3e65", "one line per key"}},
                with_connection(),
                show_lease});
  to.push_back({"kv lease ls",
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

// The `shard` subcommands: show shard ownership, and evict processes.
#include "quorate/shards.hpp"
#include "apps/quorate/command/call.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/table.hpp"
#include "apps/quorate/command/text.hpp"
#include "apps/quorate/kv/kv_text.hpp"
#include "apps/quorate/verbs/verbs.hpp"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::app {

namespace {

/// Formats sorted numbers as ranges, such as `0-3 7`.
std::string format_number_ranges(const std::vector<std::size_t>& numbers) {
  std::string out;
  for (std::size_t i = 0; i < numbers.size();) {
    auto last = i;
    while (last + 1 < numbers.size() && numbers[last + 1] == numbers[last] + 1)
      ++last;
    out += (out.empty() ? "" : " ") + std::to_string(numbers[i]);
    if (last != i)
      out += '-' + std::to_string(numbers[last]);
    i = last + 1;
  }
  return out.empty() ? "-" : out;
}

json_object shard_set_to_json(const shard_set& set) {
  json_object out{{"name", set.name},
                  {"members", json_object::array()},
                  {"shards", json_object::array()},
                  {"hash", set.hash == shard_hash::mixed ? "mixed" : "fnv1a"},
                  {"evicted", set.evicted}};
  for (const auto& member : set.members)
    out["members"].push_back({{"process", member.process},
                              {"value", member.value},
                              {"weight", member.weight},
                              {"deaths", member.deaths},
                              {"failing", member.is_failing},
                              {"unreachable_from", member.unreachable_from}});
  for (const auto& each : set.shards)
    out["shards"].push_back(
      {{"holder", each.holder}, {"assigned", each.assigned}, {"token", each.token.value}});
  return out;
}

std::string format_shard_sets_table(const std::vector<shard_set>& sets) {
  std::vector<std::vector<std::string>> rows{
    {"NAME", "SHARDS", "SETTLED", "MOVING", "WAITING", "PROCESSES"}};
  for (const auto& set : sets) {
    const auto count = [&set](bool (shard_placement::*is)() const noexcept) {
      return std::count_if(set.shards.begin(), set.shards.end(), std::mem_fn(is));
    };
    const auto moving = count(&shard_placement::moves);
    const auto waiting = count(&shard_placement::waits);
    const auto all_shards = static_cast<std::ptrdiff_t>(set.shards.size());
    rows.push_back({quote_last_field(set.name), std::to_string(all_shards),
                    std::to_string(all_shards - moving - waiting), std::to_string(moving),
                    std::to_string(waiting), std::to_string(set.members.size())});
  }
  std::string out;
  for (const auto& line : aligned(rows))
    out += line + '\n';
  return out;
}

std::string format_process_faults(const shard_set& set) {
  std::string out;
  for (const auto& process : set.evicted)
    out += quote_last_field(process) + " is evicted.\n";
  for (const auto& member : set.members) {
    if (member.is_failing)
      out += quote_last_field(member.process)
             + " gets no more shards, because on_begin keeps failing.\n";
    for (const auto& caller : member.unreachable_from)
      out += quote_last_field(member.process) + " is unreachable from " + quote_last_field(caller)
             + ".\n";
  }
  return out;
}

/// Formats one line per process, and one per shard that is moving or has no owner.
std::string format_shard_set_details(const shard_set& set) {
  std::vector<std::vector<std::string>> rows{{"PROCESS", "WEIGHT", "CRASHES", "SHARDS", "VALUE"}};
  for (const auto& member : set.members) {
    std::vector<std::size_t> held;
    for (std::size_t number = 0; number < set.shards.size(); ++number)
      if (set.shards[number].holder == member.process)
        held.push_back(number);
    rows.push_back({quote_last_field(member.process), std::to_string(member.weight),
                    std::to_string(member.deaths), format_number_ranges(held),
                    quote_last_field(member.value)});
  }
  std::string out;
  for (const auto& line : aligned(rows))
    out += line + '\n';
  for (std::size_t number = 0; number < set.shards.size(); ++number) {
    const auto& shard = set.shards[number];
    if (!shard.moves() && !shard.waits())
      continue;
    out += "shard " + std::to_string(number);
    out += shard.waits() ? " has no owner"
                         : " is being released by " + quote_last_field(shard.holder);
    out += shard.assigned.empty() ? ".\n"
                                  : ", and moves to " + quote_last_field(shard.assigned) + ".\n";
  }
  return out + format_process_faults(set);
}

int report_unknown_shard_set(call& context) {
  return context.fail_with_advice(
    make_error(errc::key_absent, "There is no shard set of that name."),
    "'quorate shard ls' lists the shard sets.");
}

int show_shards(call& context) {
  const auto& operands = context.given().operands;
  const auto name = operands.empty() ? std::string{} : operands.front();
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  const auto sets = list_shards((*cluster)->client(), name);
  if (!sets)
    return context.fail(sets.error());
  if (!name.empty() && sets->empty())
    return report_unknown_shard_set(context);
  json_object body{{"sets", json_object::array()}};
  for (const auto& each : *sets)
    body["sets"].push_back(shard_set_to_json(each));
  return context.answer("cli-shards", std::move(body),
                        name.empty() ? format_shard_sets_table(*sets)
                                     : format_shard_set_details(sets->front()));
}

int show_shard_of_key(call& context) {
  const auto& name = context.given().operands[0];
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  const auto sets = list_shards((*cluster)->client(), name);
  if (!sets)
    return context.fail(sets.error());
  if (name.empty() || sets->empty() || sets->front().shards.empty())
    return report_unknown_shard_set(context);
  const auto number = shard_of_key(sets->front(), context.given().operands[1]);
  const auto& shard = sets->front().shards[number];
  const auto owner = shard.waits() ? ", which has no owner"
                                   : ", owned by " + quote_last_field(shard.holder)
                                       + " with fencing token " + std::to_string(shard.token.value);
  return context.answer("cli-shard-location",
                        {{"shard", number},
                         {"holder", shard.holder},
                         {"assigned", shard.assigned},
                         {"token", shard.token.value}},
                        "shard " + std::to_string(number) + owner
                          + (shard.moves() ? ", and moving.\n" : ".\n"));
}

template <bool Evicts>
int evict_or_readmit_process(call& context) {
  const auto& name = context.given().operands[0];
  const auto& process = context.given().operands[1];
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  const auto store = (*cluster)->client();
  const auto done = Evicts ? evict_process(store, name, process, context.given().has("force"))
                           : readmit_process(store, name, process);
  if (done)
    return context.answer("cli-shard-eviction", {{"process", process}, {"evicted", Evicts}},
                          Evicts ? "evicted.\n" : "readmitted.\n");
  if (done.error().code == errc::key_absent)
    return context.fail_with_advice(done.error(),
                                    "'quorate shard ls NAME' lists the set's processes.");
  if (done.error().code == errc::precondition_failed)
    return context.fail_with_advice(done.error(), "Start another process first, or add --force.");
  return context.fail(done.error());
}

} // namespace

void add_shard_subcommands(verb_table& table) {
  table.push_back(
    {"shard ls",
     "[NAME]",
     0,
     1,
     "show shard sets and their owners",
     "Without a name, prints one line per shard set (docs/shards.md). With a name, prints one "
     "line per process, the coordinator first, and one line per shard that is moving or "
     "unassigned.",
     {{"shard ls", "check whether shards are moving"}, {"shard ls feeds", "show the owners"}},
     with_connection(),
     show_shards});
  table.push_back(
    {"shard locate",
     "NAME KEY",
     2,
     2,
     "show the shard and the owner of a key",
     "Prints the key's shard in the set NAME, and the process that owns it. That process handles the key's calls, and hosts its entity.",
     {{"shard locate carts customer/17", "find a customer's cart"}},
     with_connection(),
     show_shard_of_key});
  auto force = force_option();
  force.help = "also revoke the process's lease, as if the process had crashed";
  table.push_back(
    {"shard evict",
     "NAME PROCESS",
     2,
     2,
     "move all shards away from a process",
     "The process hands off its shards of the set NAME, and gets no more until it is readmitted, even after a restart. Use --force for a process that doesn't respond: its shards of all sets and its running jobs then move immediately.",
     {{"shard evict carts n3", "stop serving carts from n3"}},
     with_connection({force}),
     evict_or_readmit_process<true>});
  table.push_back({"shard readmit",
                   "NAME PROCESS",
                   2,
                   2,
                   "let an evicted process own shards again",
                   "Undoes 'quorate shard evict'.",
                   {{"shard readmit carts n3", "give n3 its share again"}},
                   with_connection(),
                   evict_or_readmit_process<false>});
}

} // namespace quorate::app

#include "tests/sim/workers/crash_checks.hpp"

#include "tests/sim/checks/violation.hpp"

namespace quorate::sim {

void crash_checks::on_owner_record(std::uint32_t shard, std::string_view value) {
  auto& state = shards_[shard];
  const auto record = value.empty() ? durable::owner_record{}
                                    : durable::read_record<durable::owner_record>(value).value();
  auto previous = std::exchange(state.recorded_crashes, {});
  const auto were_counted = std::exchange(state.counted, {});
  state.token = record.token;
  state.sharing.clear();
  for (const auto& listed : record.suspects) {
    const std::pair key{listed.entity, listed.delivery_hash};
    state.recorded_crashes[key] = listed.crashes;
    const auto command = deliveries_.find(listed);
    if (command && listed.crashes == 0)
      state.sharing.insert(*command);
    else if (command && listed.crashes + were_counted.count(*command) > previous[key])
      state.counted.insert(*command);
  }
}

void crash_checks::on_ownership_ended(std::uint32_t shard) {
  auto& state = shards_[shard];
  for (const auto command : std::exchange(state.counted, {}))
    if (crashed_by_suspects_.count(state.token) == 0)
      ++interruptions_[command];
}

void crash_checks::on_dead_letter(const delivery_checks::dead_letter& letter) {
  for (auto& [number, shard] : shards_)
    shard.crashes_in_a_row.erase(letter.command);
  if (!letter.is_blamed_for_crashes)
    return;
  if (history_.commands[letter.command].is_poison)
    return situations_.hit(situation::durable_poison_dead_lettered);
  require(interruptions_[letter.command] + 2 >= crashes_max_,
          "a healthy delivery isn't blamed for the crashes of another", letter.command,
          "interruptions", interruptions_[letter.command], "crashes_max", crashes_max_);
}

bool crash_checks::is_counted(std::uint32_t shard, std::size_t command) const {
  const auto found = shards_.find(shard);
  return found != shards_.end()
         && found->second.counted.count(command) + found->second.sharing.count(command) != 0;
}

void crash_checks::on_crash(std::uint32_t shard, std::size_t command) {
  auto& row = shards_[shard].crashes_in_a_row[command];
  if (shards_[shard].sharing.count(command) != 0 && !std::exchange(row.has_shared_crash, true))
    return;
  require(++row.crashes <= crashes_max_, "a poison delivery is stopped after crashes_max crashes",
          command, "crashes_max", crashes_max_);
}

} // namespace quorate::sim

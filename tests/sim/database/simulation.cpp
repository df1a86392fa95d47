#include "tests/sim/database/simulation.hpp"

#include "runtime/durable/database/row_value.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/sharding/member_txn_factory.hpp"
#include "tests/sim/database/administrator.hpp"
#include "tests/sim/database/operator.hpp"

#include <algorithm>
#include <array>

namespace quorate::sim {

namespace {

using host_action = database_host::action;

constexpr std::uint64_t long_retention_ms = 1'000'000;

class database_run {
public:
  database_run(std::uint64_t seed, trace& lines, database_coverage& situations, entity_parts parts);

  void run_with_faults();
  void require_convergence();

private:
  void repeat(std::uint64_t pause_ms_max, void (database_run::*action)()) {
    stores_.time.after(ms(rng_.between(1, pause_ms_max)), [=, this] {
      (this->*action)();
      repeat(pause_ms_max, action);
    });
  }
  void write(kv::txn_step step) {
    static_cast<void>(
      stores_.execute({kv::change{txns::single_block_txn({{}, {std::move(step)}, {}})}}));
  }

  // -- hosts
  void start_host(std::size_t slot, bool has_database);
  void kill_host(std::size_t slot);
  void kill_all_hosts();
  void assign(std::uint32_t shard, database_host& owner);
  void maintain_hosts();
  void make_request();
  void inject_fault();

  // -- the final checks
  bool is_settled() const;
  void require_reply(const std::string& entity, host_action kind = host_action::read);
  void require_free_idle_entities();
  void require_exact_audit();
  void require_purge();

  base::random rng_;
  simulated_stores stores_;
  const sharding::shard_keys shard_keys_{simulated_stores::set};
  durable::engine_options options_{simulated_stores::set};
  durable::database_options database_;
  failure_rates rates_;
  std::vector<std::unique_ptr<database_host>> hosts_;
  std::array<database_host*, 3> running_{};
  std::uint64_t plain_host_percent_ = 0;
  std::vector<host_action> actions_{host_action::write}; ///< The changes that requests choose from.
  std::optional<simulated_administrator> administrator_;
  std::optional<simulated_operator> operator_;
};

database_run::database_run(std::uint64_t seed, trace& lines, database_coverage& situations,
                           entity_parts parts)
  : rng_(seed),
    stores_(rng_.fork(1), lines, situations) {
  // With 3 or 6 shards, two hosts share each of the partitions 21 and 42.
  for (std::uint64_t name = rng_.below(1'000'000), count = rng_.between(1, 12);
       stores_.states.size() < count; ++name)
    if (durable::partition_of(std::to_string(name)) % 21 == 0)
      stores_.states[std::to_string(name)];
  options_.shard_count = 3;
  options_.idle_timeout_ms = rng_.below(500);
  database_.evict_after_ms = rng_.below(rng_.chance(50) ? 20 : 800);
  database_.retention_ms = rng_.chance(20) ? rng_.below(rng_.chance(50) ? 200 : 5'000)
                                           : long_retention_ms;
  database_.export_delay_ms = rng_.between(10, 300);
  database_.check_interval_ms = rng_.between(100, database_.retention_ms < 200 ? 300 : 3'000);
  database_.load_timeout_ms = rng_.between(100, 1'000);
  database_.batch_keys_max = rng_.between(1, 8);
  options_.crashes_max = UINT32_MAX; // The hosts are killed regardless of their handlers.
  if (parts == entity_parts::all)
    database_.poll_interval_ms = stores_.parts_rng.emplace(rng_.fork(4)).between(100, 2'000);
  stores_.has_reminder_index = parts == entity_parts::all && !stores_.parts_chance(30);
  for (const auto kind : {host_action::remind, host_action::remind, host_action::write_row})
    if (stores_.parts_chance(70))
      actions_.push_back(kind);
  stores_.delay_ms_max = rng_.between(2, 20);
  rates_.store_percent = rng_.chance(60) ? rng_.below(15) : 0;
  plain_host_percent_ = rng_.below(40);
  administrator_.emplace(stores_, rng_.fork(2), database_.evict_after_ms);
  operator_.emplace(stores_, rates_, rng_.fork(3), database_.retention_ms < long_retention_ms,
                    [this] { kill_all_hosts(); });
  stores_.on_control = [this](const kv::record& control) {
    for (auto* host : running_)
      if (host != nullptr)
        host->on_control(control);
  };
}

// -- hosts ----------------------------------------------------------------------------------------

void database_run::start_host(std::size_t slot, bool has_database) {
  if (has_database
      && !durable::check_may_host(simulated_stores::set, stores_.attachment(), stores_.cluster))
    return stores_.hit("restored set refused");
  const auto name = "p" + std::to_string(slot);
  const auto joined = sharding::to_change_result(stores_.execute(
    {kv::change{sharding::member_txn_factory{shard_keys_, name, {}, false}.make_join_txn(
      {options_.shard_count, shard_hash::mixed}, {1, name, {}}, has_database)}}));
  if (!joined->results.blocks.back().succeeded) {
    require(!has_database, "a host with the database joins", name);
    return stores_.hit("plain host refused");
  }
  auto options = options_;
  if (has_database)
    options.database.emplace(database_).cluster = stores_.cluster;
  running_[slot] = hosts_
                     .emplace_back(std::make_unique<database_host>(stores_, rates_, name, options,
                                                                   base::random{rng_.next()}))
                     .get();
  if (rates_.has_faults && !operator_->relies_on_database() && rng_.chance(5))
    running_[slot]->wrong_database.emplace();
  stores_.log(" starts ", name, has_database ? "" : " without the database");
}

/// Deletes the keys that the host's lease would have.
void database_run::kill_host(std::size_t slot) {
  const auto name = "p" + std::to_string(slot);
  if (auto* host = std::exchange(running_[slot], nullptr))
    host->is_alive = false;
  for (const auto& held : stores_.range(kv::prefix_range(shard_keys_.ownership_prefix())))
    if (held.value.view() == name)
      write(txns::erase(held.key));
  write(txns::erase(shard_keys_.member_key(name)));
  write(txns::erase(shard_keys_.qualification_key(name)));
}

void database_run::kill_all_hosts() {
  for (std::size_t slot = 0; slot < running_.size(); ++slot)
    kill_host(slot);
  constexpr std::uint32_t counts[]{1, 2, 3, 3, 6, 7};
  options_.shard_count = counts[rng_.below(std::size(counts))];
}

/// The former owner learns late that it has lost the shard.
void database_run::assign(std::uint32_t shard, database_host& owner) {
  const auto key = shard_keys_.ownership_key(shard);
  const auto former = stores_.find(key).create_revision;
  write(txns::erase(key));
  write(txns::put(key, owner.name));
  for (auto* host : running_)
    if (host != nullptr)
      stores_.time.after(ms(rng_.below(600)), [=] { host->release(shard, former); });
  stores_.log(" gives shard ", shard, " to ", owner.name);
  owner.acquire(shard, stores_.find(key).create_revision);
}

void database_run::maintain_hosts() {
  const auto slot = rng_.below(running_.size());
  if (running_[slot] == nullptr)
    start_host(slot, !rates_.has_faults || operator_->relies_on_database()
                       || !rng_.chance(plain_host_percent_));
  for (std::uint32_t shard = 0; shard < options_.shard_count; ++shard)
    if (auto* owner = running_[rng_.below(running_.size())];
        owner != nullptr && !stores_.find(shard_keys_.ownership_key(shard)).create_revision)
      assign(shard, *owner);
}

void database_run::make_request() {
  const auto& entity = stores_.random_entity();
  const auto kind = rng_.chance(40) ? host_action::read
                    : rng_.chance(80)
                      ? actions_[stores_.parts_rng ? stores_.parts_rng->below(actions_.size()) : 0]
                      : host_action::erase;
  for (auto* host : running_)
    if (host != nullptr && rates_.has_faults)
      host->request(entity, kind);
}

void database_run::inject_fault() {
  const auto slot = rng_.below(running_.size());
  const auto roll = rates_.has_faults ? rng_.below(120) : 120;
  if (roll < 15) {
    kill_host(slot);
  } else if (roll < 19) {
    kill_all_hosts();
  } else if (roll < 40 && running_[slot] != nullptr) {
    assign(static_cast<std::uint32_t>(rng_.below(options_.shard_count)), *running_[slot]);
  } else if (roll < 60) {
    rates_.database_percent = rng_.chance(20) ? 100 : rng_.below(25);
  } else if (roll < 75) {
    stores_.backups.push_back(stores_.save());
  } else if (roll < 120 && !stores_.accepts_loss && !operator_->relies_on_database()) {
    administrator_->work();
  }
}

// -- the run --------------------------------------------------------------------------------------

void database_run::run_with_faults() {
  repeat(200, &database_run::maintain_hosts);
  repeat(rng_.between(20, 300), &database_run::make_request);
  repeat(rng_.between(300, 1'500), &database_run::inject_fault);
  // Without an operator, nothing hides a false alarm.
  const bool has_operator = rng_.chance(75);
  for (int left = 12; left > 0; --left) {
    stores_.run_for(ms(rng_.below(3'000)));
    if (has_operator)
      operator_->operate();
  }
}

/// Returns whether all states are evicted, and only the distant reminders are left.
bool database_run::is_settled() const {
  for (const auto& [entity, image] : stores_.states)
    for (const auto& [name, due_ms] : image.reminders)
      if (due_ms < database_host::distant_ms)
        return false;
  return stores_.range(kv::prefix_range(stores_.keys.prefix(durable::folder::state))).empty();
}

void database_run::require_reply(const std::string& entity, host_action kind) {
  const auto count_replies = [&] {
    std::uint64_t out = 0;
    for (const auto& host : hosts_)
      out += host->replies[entity];
    return out;
  };
  const auto before = count_replies();
  for (int attempt = 0; count_replies() == before; ++attempt, stores_.run_for(ms(300))) {
    require_in_time(attempt < 100, "an evicted entity serves requests", entity);
    for (auto* host : running_)
      if (host != nullptr)
        host->request(entity, kind);
  }
}

/// New hosts have no agenda entries from requests whose outcome was unknown.
void database_run::require_free_idle_entities() {
  kill_all_hosts();
  require_reply(stores_.random_entity(), host_action::write);
  for (int attempt = 0; !is_settled(); ++attempt, stores_.run_for(seconds(1)))
    require_in_time(attempt < 30, "every idle state is evicted");
  require_reply(stores_.random_entity());
  stores_.run_for(seconds(2)); // The last replies arrive.
  const auto count_scheduled = [this] {
    std::uint64_t out = 0;
    for (const auto* host : running_)
      out += host != nullptr ? host->scheduled_count() : 0;
    return out;
  };
  const auto stored = kv::prefix_range(stores_.keys.prefix(durable::folder::reminders));
  // A wake-up whose load has timed out stays in the agenda until its retry.
  for (int attempt = 0; count_scheduled() > stores_.range(stored).size();
       ++attempt, stores_.run_for(ms(options_.store_retry_ms)))
    require(attempt < 5, "an evicted reminder costs its host no memory", count_scheduled());
}

void database_run::require_purge() {
  if (database_.retention_ms == long_retention_ms)
    return;
  const auto& rows = stores_.tables.states.rows;
  const auto is_tombstone = [](const auto& x) { return x.second.state.empty(); };
  for (int attempt = 0; std::any_of(rows.begin(), rows.end(), is_tombstone);
       ++attempt, stores_.run_for(seconds(1)))
    require_in_time(attempt < 30, "tombstones are purged");
}

/// All states are evicted.
void database_run::require_exact_audit() {
  const auto passed = operator_->commands().reconcile({});
  require(passed.has_value(), "complete rows pass the audit", passed ? "" : passed.error().message);
  const auto& entity = stores_.random_entity();
  if (stores_.states.at(entity).state.empty())
    return;
  auto& rows = stores_.tables.states.rows;
  const auto row = rows.at(entity);
  stores_.run_for(seconds(2)); // The last reads end.
  rows.at(entity).state = "changed";
  if (rng_.chance(50))
    rows.erase(entity);
  require(!operator_->commands().reconcile({}), "the audit finds a changed or missing row", entity);
  rows[entity] = row;
}

void database_run::require_convergence() {
  rates_.has_faults = false;
  if (stores_.parts_chance(30)) { // No request loads the entities whose reminders become overdue.
    rates_.database_percent = 100;
    stores_.run_for(seconds(5));
  }
  rates_.store_percent = rates_.database_percent = 0;
  for (std::size_t slot = 0; slot < running_.size(); ++slot)
    if (const auto* host = running_[slot];
        host && (host->wrong_database || !host->options.database))
      kill_host(slot);
  // Without a reconciliation, the hosts must have exported everything by themselves.
  const auto is_attached = [this] {
    return stores_.attachment().phase == durable::attachment_phase::attached
           && stores_.fit() == durable::database_fit::matching;
  };
  stores_.run_for(seconds(5)); // Most requests in flight end.
  bool needs_repair = stores_.may_have_lost;
  for (int attempt = 0; needs_repair || !is_attached() || !is_settled();
       ++attempt, stores_.run_for(seconds(1))) {
    require_in_time(
      attempt < 150,
      "the set can be repaired, every due reminder fires, and every idle state is evicted");
    if (needs_repair || !is_attached())
      needs_repair = !operator_->repair();
    if (stores_.may_have_lost && stores_.parts_rng) // The accepted rows may hold reminders.
      operator_->evict_reminders();
  }
  for (const auto& [entity, image] : stores_.states) {
    require(stores_.load(entity) == image, "the database has the committed entity", entity);
    const auto header = durable::read_row_header(stores_.row_of(entity));
    require(!header || header->has_rows || stores_.may_have_lost
              || !stores_.find(stores_.keys.key(durable::folder::reminders, entity)).mod_revision,
            "an evicted entity without rows has no key in the store", entity);
    require_reply(entity);
  }
  require_free_idle_entities();
  require_purge();
  require_exact_audit();
  require(operator_->commands().detach().has_value(), "a set without faults can be detached");
  for (const auto& [entity, image] : stores_.states)
    require(stores_.load(entity, simulated_stores::sources::store) == image,
            "the store of a detached set has the committed entity", entity);
  kill_host(0);
  start_host(0, false);
  require(running_[0] != nullptr, "a host without the database joins a detached set");
}

} // namespace

void simulate_database(std::uint64_t seed, trace& lines, database_coverage& situations,
                       entity_parts parts) {
  database_run run{seed, lines, situations, parts};
  run.run_with_faults();
  run.require_convergence();
}

} // namespace quorate::sim

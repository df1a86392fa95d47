#include "tests/sim/database/simulation.hpp"

#include "runtime/client/durable/database/administration.hpp"
#include "runtime/client/durable/database/marks.hpp"
#include "runtime/client/durable/database/transactions.hpp"
#include "runtime/client/sharding/member_txn_factory.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "tests/sim/database/host.hpp"

#include <algorithm>
#include <array>

namespace quorate::sim {

namespace {

using host_action = database_host::action;

class database_run {
public:
  database_run(std::uint64_t seed, trace& lines, database_coverage& situations);

  void run_with_faults();
  void require_convergence();

private:
  void run_for(micros duration) {
    for (const auto until = stores_.time.now() + duration; stores_.time.step(until);) {}
  }
  void repeat(std::uint64_t pause_ms_max, void (database_run::*action)()) {
    stores_.time.after(ms(rng_.between(1, pause_ms_max)), [=] {
      (this->*action)();
      repeat(pause_ms_max, action);
    });
  }
  void write(kv::txn_step step) {
    static_cast<void>(
      stores_.execute({kv::change{txns::single_block_txn({{}, {std::move(step)}, {}})}}));
  }
  const std::string& random_entity() {
    return std::next(stores_.states.begin(),
                     static_cast<std::ptrdiff_t>(rng_.below(stores_.states.size())))
      ->first;
  }

  // -- hosts
  void start_host(std::size_t slot, bool has_database);
  void kill_host(std::size_t slot);
  void kill_all_hosts();
  void assign(std::uint32_t shard, database_host& owner);
  void maintain_hosts();
  void make_request();
  void inject_fault();

  // -- the operator
  durable::database_administrator administrator();
  void operate();
  void restore();
  bool repair();
  void require_reply(const std::string& entity);

  base::random rng_;
  simulated_stores stores_;
  const sharding::shard_keys shard_keys_{simulated_stores::set};
  durable::engine_options options_{simulated_stores::set};
  durable::database_options database_;
  failure_rates rates_;
  std::vector<std::unique_ptr<database_host>> hosts_;
  std::array<database_host*, 3> running_{};
  std::uint64_t plain_host_percent_ = 0;
  std::vector<simulated_stores::backup> backups_;
  std::vector<durable::memory_tables> dumps_;
  bool has_failovers_ = false;
  bool may_have_lost_ = false; ///< Only then may the operator accept a loss.
  bool is_repairing_ = false;
  bool has_faults_ = true;
};

database_run::database_run(std::uint64_t seed, trace& lines, database_coverage& situations)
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
  database_.retention_ms = rng_.chance(20) ? rng_.below(5'000) : 1'000'000;
  database_.export_delay_ms = rng_.between(10, 300);
  database_.check_interval_ms = rng_.between(500, 3'000);
  database_.load_timeout_ms = rng_.between(100, 1'000);
  database_.batch_keys_max = rng_.between(1, 8);
  stores_.delay_ms_max = rng_.between(2, 20);
  rates_.store_percent = rng_.chance(60) ? rng_.below(15) : 0;
  plain_host_percent_ = rng_.below(40);
  has_failovers_ = rng_.chance(50);
  stores_.on_control = [this](const kv::record& control) {
    for (auto* host : running_)
      if (host != nullptr)
        host->on_control(control);
  };
  // Copies that have the lost states would bring them back.
  stores_.on_accepted_loss = [this] {
    backups_.clear();
    dumps_.clear();
    ++rates_.connection_epoch;
    stores_.hit("loss accepted");
  };
}

// -- hosts ----------------------------------------------------------------------------------------

void database_run::start_host(std::size_t slot, bool has_database) {
  if (has_database && !durable::check_may_host(stores_.attachment(), stores_.cluster))
    return stores_.hit("restored set refused");
  const auto name = "p" + std::to_string(slot);
  const auto joined = sharding::to_change_result(
    stores_.execute({kv::change{sharding::member_txn_factory{shard_keys_, name, {}}.make_join_txn(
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
  if (has_faults_ && rng_.chance(5))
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
    start_host(slot, !has_faults_ || !rng_.chance(plain_host_percent_));
  for (std::uint32_t shard = 0; shard < options_.shard_count; ++shard)
    if (auto* owner = running_[rng_.below(running_.size())];
        owner != nullptr && !stores_.find(shard_keys_.ownership_key(shard)).create_revision)
      assign(shard, *owner);
}

void database_run::make_request() {
  const auto& entity = random_entity();
  const auto kind = rng_.chance(40)   ? host_action::read
                    : rng_.chance(80) ? host_action::write
                                      : host_action::erase;
  for (auto* host : running_)
    if (host != nullptr && has_faults_)
      host->request(entity, kind);
}

void database_run::inject_fault() {
  const auto slot = rng_.below(running_.size());
  const auto roll = has_faults_ ? rng_.below(100) : 100;
  if (roll < 15) {
    kill_host(slot);
  } else if (roll < 19) {
    kill_all_hosts();
  } else if (roll < 40 && running_[slot] != nullptr) {
    assign(static_cast<std::uint32_t>(rng_.below(options_.shard_count)), *running_[slot]);
  } else if (roll < 60) {
    rates_.database_percent = rng_.chance(20) ? 100 : rng_.below(25);
  } else if (roll < 75) {
    backups_.push_back(stores_.save());
  } else if (roll < 92) {
    dumps_.push_back(stores_.tables);
  } else if (roll < 100 && has_failovers_ && !is_repairing_ && !dumps_.empty()) {
    std::swap(stores_.tables,
              dumps_[rng_.chance(60) ? dumps_.size() - 1 : rng_.below(dumps_.size())]);
    may_have_lost_ = true;
    stores_.log(" fails over");
    stores_.hit("failover");
  }
}

// -- the operator ---------------------------------------------------------------------------------

/// The simulation goes on while the operator waits for a reply.
durable::database_administrator database_run::administrator() {
  const auto ask_store = [this](const sharding::request& request) {
    const auto reply = std::make_shared<durable::store_response>(make_error(errc::unreachable));
    std::optional<bool> has_failed;
    stores_.submit(
      [this, reply, request, cluster = stores_.cluster, had_faults = has_faults_] {
        // A request of the operator doesn't outlast the faults.
        if (stores_.cluster == cluster && has_faults_ == had_faults)
          *reply = stores_.execute(request);
      },
      [&](bool failed) { has_failed = failed; }, rates_.store_percent / 2);
    while (!has_failed)
      run_for(ms(1));
    return *has_failed ? make_error(errc::outcome_unknown) : *reply;
  };
  const auto ask_database = [this](const durable::database_request& request) {
    run_for(ms(rng_.below(50)));
    result<durable::database_reply> failure = make_error(errc::database_unavailable);
    if (rng_.chance(rates_.database_percent / 2))
      return failure;
    const result<durable::database_reply> reply = stores_.execute(request);
    run_for(ms(rng_.below(50)));
    return rng_.chance(rates_.database_percent / 2) ? failure : reply;
  };
  return {simulated_stores::set, {ask_store, ask_database, stores_.cluster}};
}

void database_run::operate() {
  const auto roll = rng_.below(100);
  if (roll < 30) {
    const auto records = durable::records_in(
      stores_.execute(durable::grouped_read(durable::set_editor::queries(simulated_stores::set))));
    const auto editor = durable::set_editor::from(simulated_stores::set, *records);
    const auto removal = editor->remove_entity(random_entity()).transaction;
    run_for(ms(rng_.below(50)));
    static_cast<void>(stores_.execute({kv::change{removal}}));
  } else if (roll < 42) {
    const auto detached = administrator().detach();
    stores_.log(" detaches: ", detached ? "done" : detached.error().message);
    stores_.hit(detached ? "detached" : "detachment failed");
  } else if (roll < 54) {
    restore();
  } else {
    repair();
  }
}

void database_run::restore() {
  if (backups_.empty())
    return;
  const auto source = backups_[rng_.below(backups_.size())];
  const auto before = stores_.attachment();
  may_have_lost_ |= source.cluster != stores_.cluster || database_.retention_ms < 1'000'000;
  for (auto* host : running_)
    if (host != nullptr)
      host->is_alive = false;
  stores_.restore(source, rng_.chance(20));
  may_have_lost_ |= stores_.attachment().id != before.id;
  kill_all_hosts();
  stores_.log(" restores a backup");
  if (stores_.attachment().uses_database())
    run_for(ms(rng_.chance(80) ? durable::database_administrator::quiet_ms + 1'000 : 0));
}

/// Follows the manual. Returns whether the set needs nothing more.
bool database_run::repair() {
  const auto attached = stores_.attachment();
  if (attached.phase == durable::attachment_phase::none) { // Rows of an earlier attachment.
    const auto bound = stores_.execute(durable::binding_query{}).binding;
    if (bound && (bound->cluster != stores_.cluster || bound->generation != attached.generation))
      stores_.tables = {};
    return false;
  }
  if (attached.phase == durable::attachment_phase::cleaning) {
    static_cast<void>(administrator().detach());
    return false;
  }
  is_repairing_ = true;
  auto outcome = administrator().reconcile({true, may_have_lost_});
  const auto& message = outcome ? std::string{} : outcome.error().message;
  stores_.log(" reconciles: ", outcome ? "done" : message);
  if (outcome && outcome->rolled_back_to)
    stores_.hit(may_have_lost_ ? "rolled back after a loss" : "rolled back");
  if (message.find("another restore") != message.npos
      || message.find("another cluster") != message.npos) {
    require(may_have_lost_, "a database that has lost nothing can be reconciled", message);
    stores_.tables = {};
  }
  is_repairing_ = false;
  if (outcome && attached.phase == durable::attachment_phase::detaching && !has_faults_)
    static_cast<void>(administrator().detach());
  return outcome && attached.phase == durable::attachment_phase::attached;
}

// -- the run --------------------------------------------------------------------------------------

void database_run::run_with_faults() {
  repeat(200, &database_run::maintain_hosts);
  repeat(rng_.between(20, 300), &database_run::make_request);
  repeat(rng_.between(300, 1'500), &database_run::inject_fault);
  for (int left = 12; left > 0; --left) {
    run_for(ms(rng_.below(3'000)));
    operate();
  }
}

void database_run::require_reply(const std::string& entity) {
  const auto count_replies = [&] {
    std::uint64_t out = 0;
    for (const auto& host : hosts_)
      out += host->replies[entity];
    return out;
  };
  const auto before = count_replies();
  for (int attempt = 0; count_replies() == before; ++attempt, run_for(ms(300))) {
    require_in_time(attempt < 100, "an evicted entity serves requests", entity);
    for (auto* host : running_)
      if (host != nullptr)
        host->request(entity, host_action::read);
  }
}

void database_run::require_convergence() {
  has_faults_ = false;
  rates_.store_percent = rates_.database_percent = 0;
  for (std::size_t slot = 0; slot < running_.size(); ++slot)
    if (const auto* host = running_[slot];
        host && (host->wrong_database || !host->options.database))
      kill_host(slot);
  // Without a reconciliation, the hosts must have exported everything by themselves.
  const auto is_attached = [this] {
    const auto attached = stores_.attachment();
    return attached.phase == durable::attachment_phase::attached
           && attached.cluster == stores_.cluster;
  };
  run_for(seconds(5)); // Most requests in flight end.
  const auto resident = kv::prefix_range(stores_.keys.prefix(durable::folder::state));
  bool needs_repair = may_have_lost_;
  for (int attempt = 0; needs_repair || !is_attached() || !stores_.range(resident).empty();
       ++attempt, run_for(seconds(1))) {
    require_in_time(attempt < 150, "the set can be repaired, and every idle state is evicted");
    if (needs_repair || !is_attached())
      needs_repair = !repair();
  }
  for (const auto& [entity, state] : stores_.states) {
    const auto row = stores_.tables.rows().find(entity);
    require((row != stores_.tables.rows().end() ? row->second.state.view() : "") == state,
            "the database has the committed state", entity);
    require_reply(entity);
  }
  require(administrator().detach().has_value(), "a set without faults can be detached");
  for (const auto& [entity, state] : stores_.states)
    require(stores_.find(stores_.keys.key(durable::folder::state, entity)).value.view() == state,
            "the store of a detached set has the committed state", entity);
  kill_host(0);
  start_host(0, false);
  require(running_[0] != nullptr, "a host without the database joins a detached set");
}

} // namespace

void simulate_database(std::uint64_t seed, trace& lines, database_coverage& situations) {
  database_run run{seed, lines, situations};
  run.run_with_faults();
  run.require_convergence();
}

} // namespace quorate::sim

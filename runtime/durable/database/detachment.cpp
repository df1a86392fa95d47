// Copies the items of a set into the store, switches the set, and then deletes them in the
// database.
//
// Hosts ignore the copies until the switch, which fails if anything was committed meanwhile. The
// journal is deleted last, so it shows that a detachment isn't finished.
#include "runtime/base/random.hpp"
#include "runtime/durable/database/administration.hpp"
#include "runtime/durable/operator/bulk_steps.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/lease_ids.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/sharding/restriction.hpp"

#include <algorithm>
#include <utility>

namespace quorate::durable {

namespace {

class detacher {
public:
  detacher(const set_access& access, const std::function<void(const move_outcome&)>& progress,
           std::uint64_t seed)
    : access_(access),
      progress_(progress),
      rng_(seed) {
    // nop
  }

  result<move_outcome> run() {
    auto store = access_.read_store();
    if (!store)
      return store.error();
    const auto attached = store->editor.database();
    const bool has_switched = attached.phase == attachment_phase::in_store && !store->ends.empty();
    if (!has_switched) {
      auto done = require_sql(access_.set, attached);
      if (done = done ? copy_and_switch() : done; !done)
        return done.error();
      store = access_.read_store();
    }
    const auto erased = store ? erase_in_database(*store) : store.error();
    if (!erased)
      return erased.error();
    return has_switched ? move_outcome{} : outcome_of(totals_);
  }

private:
  result<void> copy_and_switch() {
    auto store = access_.read_without_hosts(host_exit_timeout_ms);
    auto done = store ? access_.erase_leftovers() : store.error();
    if (store = done ? access_.read_without_hosts(0) : done.error(); !store)
      return store.error();
    // The change of the control record makes a concurrent command fail.
    const auto started = access_.write(store->editor.set_database(store->editor.database(), {}));
    if (store = started ? access_.read_without_hosts(0) : started.error(); !store)
      return store.error();
    control_ = *started;
    for (const auto kind : sql::item_folders)
      done = done ? copy(sql::kind_of(kind)) : done;
    if (!done && done.error().code == errc::memory_full)
      static_cast<void>(access_.erase_leftovers());
    if (done = done ? check_totals(access_, totals_) : done; !done)
      return done;
    auto block = sharding::lift_restriction(sharding::shard_keys{access_.set}, store->records,
                                            sql_layout);
    block.conditions.append_range(access_.has_stayed_idle(*store));
    block.conditions.push_back(txns::mod_revision_equals(access_.keys.control(), control_));
    block.then.emplace_back(kv::erase_step{kv::prefix_range(access_.journal.pruning_prefix())});
    const auto switched = access_.write(
      store->editor.set_database({.generation = store->editor.database().generation + 1}, block));
    return switched ? result<void>{} : switched.error();
  }

  result<void> copy(sql::item_kind kind) {
    sql::read_request request{.shards = all_sql_shards(),
                              .listing = sql::list_query{.kind = kind, .limit = 1'000}};
    for (;;) {
      const auto found = access_.read(request);
      if (!found)
        return found.error();
      const auto& page = found->items.listing;
      if (auto written = write(page.items); !written || !page.has_more || page.items.empty())
        return written;
      request.listing->after = page.items.back().key;
      if (progress_)
        progress_(outcome_of(totals_));
    }
  }

  result<void> write(const std::vector<sql::listed_item>& items) {
    const auto lease = grant_lease(items);
    if (!lease)
      return lease.error();
    for (auto next = items.begin(); next != items.end();) {
      std::vector<kv::txn_step> puts;
      for (std::size_t bytes = 0; next != items.end() && bytes < sql::page_bytes; ++next) {
        auto key = sql::store_key_of(access_.keys, next->key);
        bytes += key.size() + next->value.size();
        totals_[next->key.kind].add(next->value);
        puts.push_back(txns::put(std::move(key), next->value, *lease));
      }
      auto transaction = txns::grouped_steps(puts);
      transaction.blocks.front().conditions.push_back(
        txns::mod_revision_equals(access_.keys.control(), control_));
      const auto fits = check_free_memory();
      if (const auto written = fits ? access_.write(std::move(transaction)) : fits.error();
          !written)
        return written.error();
    }
    return {};
  }

  /// The replies of a page share a lease, which lasts as long as the youngest of them.
  result<lease_id> grant_lease(const std::vector<sql::listed_item>& items) {
    constexpr std::uint64_t ttl_ms_min = 60'000;
    if (items.empty() || items.front().key.kind != sql::item_kind::reply)
      return lease_id{};
    const kv::lease_grant grant{
      kv::random_lease_id(rng_.next()),
      std::max(ttl_ms_min, std::ranges::max(items, {}, &sql::listed_item::delay_ms).delay_ms)};
    const auto granted = sharding::to_change_result(access_.io.store({kv::change{grant}}));
    return granted ? result<lease_id>{grant.lease} : granted.error();
  }

  result<void> check_free_memory() const {
    const auto reply = access_.io.store({kv::store_request{kv::store_status_request{}}});
    const auto* status = sharding::reply_in<kv::store_state>(reply);
    if (status == nullptr)
      return sharding::failure_of(reply);
    if (status->memory_percent < bulk_memory_percent_max)
      return {};
    return make_error(
      errc::memory_full,
      "The set's data needs more than 90 % of the store's memory limit, so the set stays attached.");
  }

  /// Deletes only the shards that are exactly as they were copied.
  result<void> erase_in_database(const stored_set& store) const {
    const auto found = access_.execute(sql::check_request{all_sql_shards()});
    if (!found)
      return found.error();
    sql::apply_request request{.cluster = access_.io.cluster,
                               .clears = sql::clearing::items_and_positions};
    for (const auto& [shard, end] : store.ends)
      if (const auto stored = found->positions.find(shard);
          stored != found->positions.end()
          && stored->second == sql::stored_position{end, access_.io.cluster})
        request.moves[shard] = {end, end};
    const auto erased = store.editor.database().is_in_sql() ? make_error(
                          errc::precondition_failed, "The set has been attached again.")
                                                            : access_.apply(std::move(request));
    return erased ? access_.erase(kv::prefix_range(access_.journal.prefix()),
                                  store.editor.control_revision())
                  : erased;
  }

  const set_access& access_;
  const std::function<void(const move_outcome&)>& progress_;
  base::random rng_;
  revision control_{};
  sql::item_totals totals_;
};

} // namespace

result<move_outcome> detach_set(const set_access& access,
                                const std::function<void(const move_outcome&)>& progress,
                                std::uint64_t seed) {
  return detacher{access, progress, seed}.run();
}

} // namespace quorate::durable

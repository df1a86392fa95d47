// Copies a set into its database, and then switches the set in one transaction of the store.
//
// The copy takes no lock. The switch fails if anything was committed since the copy has started.
// Each page of the copy moves the positions of all shards, so the positions show whether the
// database has all pages that the store has recorded.
#include "runtime/base/random.hpp"
#include "runtime/client/blocking_range.hpp"
#include "runtime/durable/database/administration.hpp"
#include "runtime/durable/database/item_source.hpp"
#include "runtime/durable/sql/recovery.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/sharding/restriction.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace quorate::durable {

namespace {

/// The value of `set_keys::attachment_progress`.
struct copy_progress {
  /// The checksum of the copy's positions. The lower half counts the copies of this store.
  std::uint64_t checksum = 0;
  revision source{}; ///< The set's last change before the copy.
  std::uint64_t page_count = 0;
  source_cursor cursor{};
  sql::item_totals totals{};
};

template <class Inspector>
inspected<Inspector, copy_progress> inspect(Inspector& f, copy_progress& x) {
  auto totals = x.totals;
  bool done = f.object(x).fields(f.field("checksum", x.checksum), f.field("source", x.source),
                                 f.field("page_count", x.page_count),
                                 f.field("stage", x.cursor.stage),
                                 f.field("cursor", x.cursor.next));
  for (const auto kind : sql::item_folders) {
    auto& total = totals[sql::kind_of(kind)];
    done = done && f.object(x).fields(f.field("count", total.count), f.field("bytes", total.bytes));
  }
  if constexpr (std::is_same_v<Inspector, base::decoder>) {
    std::erase_if(totals, [](const auto& each) { return each.second.count == 0; });
    x.totals = std::move(totals);
  }
  return done;
}

bool has_items_in_store(const set_keys& keys, const stored_set& store) {
  return std::ranges::any_of(store.records,
                             [&](const kv::record& x) { return sql::is_item(keys, x.key); });
}

result<void> finish_attachment(const set_access& access) {
  const auto erased = access.erase_leftovers();
  const auto renewed = erased ? access.execute(sql::bind_request{}) : erased.error();
  return renewed ? result<void>{} : renewed.error();
}

class attacher {
public:
  attacher(const set_access& access, const attach_options& options, stored_set store,
           std::uint64_t seed)
    : access_(access),
      options_(options),
      store_(std::move(store)),
      progress_{seed << 32} {
    // nop
  }

  result<void> check() {
    const auto planned = plan();
    return planned ? check_database() : planned;
  }

  result<move_outcome> run() {
    auto done = check();
    if (done && !options_.is_dry_run)
      done = start_or_resume();
    if (done)
      done = copy();
    if (done && !options_.is_dry_run)
      done = switch_to_sql();
    return done ? result<move_outcome>{outcome()} : done.error();
  }

private:
  move_outcome outcome() const {
    auto out = outcome_of(progress_.totals);
    if (plan_.is_rollback)
      out.rolled_back_to = plan_.as_of;
    out.loss = plan_.loss;
    return out;
  }

  // -- checking

  result<void> plan() {
    const auto& keys = access_.keys;
    if (!store_.ends.empty())
      return make_error(errc::precondition_failed,
                        "The set's detachment isn't finished. Repeat 'quorate entity detach'.");
    former::store_facts facts{
      store_.editor.database(),         access_.io.cluster,
      has_items_in_store(keys, store_), store_.read_at,
      store_.editor.control_revision(), store_.last_change(keys.commit_markers())};
    former::read_keys(keys, store_.records, facts);
    const auto found = access_.io.database.read_former_tables(access_.set, former::binding_query{});
    const auto summary = found ? access_.execute(sql::summary_request{}) : found.error();
    if (!summary)
      return summary.error();
    if (const auto& missing = summary->summary.missing_privilege; !missing.empty())
      return make_error(
        errc::database_unavailable,
        "The database's role lacks " + missing
          + ". Grant that, or let the schema's owner run the script of 'quorate entity ddl' (docs/postgres.md).");
    has_database_items_ = summary->summary.has_items;
    plan_ = former::plan_conversion(facts, *found);
    const auto binding = found->binding.value_or(former::set_binding{access_.io.cluster});
    generation_ = std::max(binding.generation, facts.attached.generation) + 1;
    auto done = binding.cluster != access_.io.cluster
                    && (facts.attached.needs_conversion() || !plan_.loss.empty())
                  ? access_.check_takeover(binding.idle_ms, summary->summary.is_copy)
                  : result<void>{};
    if (done && plan_.needs_audit && plan_.loss.empty())
      done = audit(facts);
    if (done && !plan_.loss.empty() && !options_.accept_loss)
      return make_error(errc::precondition_failed,
                        plan_.loss
                          + " To continue anyway, run 'quorate entity attach' with --accept-loss.");
    return done;
  }

  result<void> audit(const former::store_facts& facts) {
    former::audit_request request{facts.marks, plan_.as_of};
    auto query = txns::keys_only_query(range_of(access_.keys, folder::state, {}));
    query.limit = 10'000;
    query.at_revision = options_.is_dry_run ? store_.read_at : revision{}; // Hosts may be running.
    const auto listed = client_side::for_each_page(
      [this](const kv::range_request& x) { return access_.read_range(x.query); }, query,
      [&](const kv::range_reply& page) {
        for (const auto& record : page.range.records)
          request.residents[access_.keys.entity_of(folder::state, record.key)
                              .value_or("")] = record.create_revision;
        return result<void>{};
      });
    const auto found = listed
                         ? access_.io.database.read_former_tables(access_.set, std::move(request))
                         : listed.error();
    if (!found)
      return found.error();
    plan_.loss = former::describe_audit(facts, plan_, *found);
    return {};
  }

  /// Reads the progress and the positions. Fails if the database has anything but a copy of this
  /// store.
  result<void> check_database() {
    const auto saved = std::ranges::find(store_.records, access_.keys.attachment_progress(),
                                         &kv::record::key);
    if (saved != store_.records.end()) {
      saved_at_ = saved->mod_revision;
      progress_ = read_record<copy_progress>(saved->value.view()).value_or(progress_);
    }
    const auto found = access_.execute(sql::check_request{all_sql_shards()});
    if (!found)
      return found.error();
    positions_ = found->positions;
    const auto is_own = [this](const sql::stored_position& x) {
      return x.cluster == access_.io.cluster
             && x.reached.checksum >> 32 == progress_.checksum >> 32;
    };
    if (options_.is_dry_run)
      progress_ = {progress_.checksum};
    if (std::ranges::all_of(positions_ | std::views::values, is_own)
        && (!positions_.empty() || !has_database_items_))
      return {};
    return make_error(
      errc::precondition_failed,
      "The database already has data of the set '" + access_.set
        + "', which this store hasn't written. Check the URL and the schema. If the store was lost or restored, continue from that data with 'quorate entity adopt', or delete the set's rows from quorate_items.");
  }

  // -- copying

  result<void> start_or_resume() {
    auto source = std::max(store_.editor.control_revision(),
                           store_.last_change(access_.keys.commit_markers()));
    for (const auto& range : former::key_ranges(access_.keys))
      source = std::max(source, store_.last_change(range));
    // The last page may be applied without being recorded. Applying it again changes nothing.
    const auto has_all_pages = [this](const sql::stored_position& x) {
      return x.reached.checksum == progress_.checksum && x.reached.offset >= progress_.page_count;
    };
    const bool is_bound = positions_.size() == sql::set_shard_count;
    if (saved_at_ && progress_.source == source && (is_bound || progress_.page_count == 0)
        && std::ranges::all_of(positions_ | std::views::values, has_all_pages))
      return is_bound ? result<void>{} : bind();
    progress_ = {progress_.checksum + 1, source};
    auto done = save(); // From now on, a concurrent command can't switch to its copy.
    if (done)
      done = move_positions(0, {}, sql::clearing::items);
    return done && !is_bound ? bind() : done;
  }

  result<void> bind() {
    const sql::stored_position origin{{0, progress_.checksum}, access_.io.cluster};
    const auto bound = access_.execute(sql::bind_request{all_sql_shards(), origin});
    for (const auto shard : all_sql_shards())
      positions_.emplace(shard, origin);
    return bound ? result<void>{} : bound.error();
  }

  result<void> save() {
    const auto key = access_.keys.attachment_progress();
    const auto written = access_.write(txns::single_block_txn(
      {{txns::mod_revision_equals(key, saved_at_), store_.editor.is_control_unchanged()},
       {txns::put(key, write_record(progress_))},
       {}}));
    saved_at_ = written.value_or(saved_at_);
    return written ? result<void>{} : written.error();
  }

  result<void> move_positions(std::uint64_t offset, std::vector<sql::item_write> writes,
                              sql::clearing clears = sql::clearing::nothing) {
    sql::apply_request request{access_.io.cluster, {}, {}, std::move(writes), layouts_, {}, clears};
    const sql::position next{offset, progress_.checksum};
    for (auto& [shard, stored] : positions_)
      request.moves[shard] = {std::exchange(stored.reached, next), next};
    return access_.apply(std::move(request));
  }

  result<void> copy() {
    item_source source{access_, plan_, store_.read_at};
    while (!item_source::has_ended(progress_.cursor)) {
      auto writes = source.read_page(progress_.cursor, progress_.totals);
      if (!writes)
        return writes.error();
      if (!options_.is_dry_run && !writes->empty()) {
        auto done = move_positions(++progress_.page_count, std::move(*writes));
        if (done = done ? save() : done; !done)
          return done;
      }
      if (options_.progress)
        options_.progress(outcome());
    }
    return {};
  }

  // -- switching

  result<void> switch_to_sql() {
    auto done = check_totals(access_, progress_.totals);
    if (!done && done.error().code == errc::precondition_failed) { // The next attempt starts over.
      progress_.source = revision{UINT64_MAX};
      static_cast<void>(save());
    }
    if (done)
      done = move_positions(attached_offset, {});
    if (done)
      done = access_.await_slots(positions_);
    const auto current = done ? access_.read_without_hosts(0) : done.error();
    auto block = current ? sharding::restrict_set(sharding::shard_keys{access_.set},
                                                  current->records, sql_layout)
                         : current.error();
    if (!block)
      return block.error();
    block->conditions.append_range(access_.has_stayed_idle(store_));
    block->conditions.push_back(
      txns::mod_revision_equals(access_.keys.attachment_progress(), saved_at_));
    block->then.push_back(txns::erase(access_.keys.attachment_progress()));
    block->then.push_back(txns::erase(access_.keys.reserve_claim({}))); // The store may be full.
    block->then.push_back(access_.journal.record_pruning(0, access_.io.wall_ms()));
    for (const auto& [shard, stored] : positions_)
      block->then.push_back(txns::put(access_.journal.key(shard, stored.reached), {}));
    const auto switched = access_.write(current->editor.set_database(
      {attachment_phase::in_sql, access_.io.cluster, generation_}, *block));
    return switched ? finish_attachment(access_) : switched.error();
  }

  const set_access& access_;
  const attach_options& options_;
  const stored_set store_;
  const std::shared_ptr<const sql::layout_map> layouts_ = std::make_shared<const sql::layout_map>(
    sql::layouts_in(access_.keys, store_.records));
  former::conversion_plan plan_;
  std::uint64_t generation_ = 0;
  bool has_database_items_ = false;
  copy_progress progress_;
  revision saved_at_{};
  std::map<std::uint32_t, sql::stored_position> positions_; ///< As the database has them.
};

/// Unless the set is already in SQL, or this is a dry run, fails while a process would prevent the
/// switch.
result<stored_set> read_for_attachment(const set_access& access, const attach_options& options) {
  auto store = access.read_store();
  if (!store || store->editor.database().is_in_sql() || options.is_dry_run)
    return store;
  store = access.read_without_hosts(host_exit_timeout_ms);
  const auto admitted = store ? sharding::restrict_set(sharding::shard_keys{access.set},
                                                       store->records, sql_layout)
                              : store.error();
  return admitted ? std::move(store) : admitted.error();
}

} // namespace

result<void> check_totals(const set_access& access, const sql::item_totals& expected) {
  const auto found = access.execute(sql::summary_request{true});
  if (!found || found->summary.totals == expected)
    return found ? result<void>{} : found.error();
  return make_error(
    errc::precondition_failed,
    "The set's rows in quorate_items differ from those that were copied. Check that no trigger and no other program changes that table, and that no host runs.");
}

result<void> check_attachment(const set_access& access, const attach_options& options) {
  auto store = read_for_attachment(access, options);
  if (!store || store->editor.database().is_in_sql())
    return store ? result<void>{} : store.error();
  return attacher{access, options, std::move(*store), 0}.check();
}

result<move_outcome> attach_set(const set_access& access, const attach_options& options,
                                std::uint64_t seed) {
  auto store = read_for_attachment(access, options);
  if (!store)
    return store.error();
  if (!store->editor.database().is_in_sql())
    return attacher{access, options, std::move(*store), seed}.run();
  const auto cleaned = options.is_dry_run ? result<void>{} : finish_attachment(access);
  return cleaned ? result<move_outcome>{move_outcome{}} : cleaned.error();
}

/// The hosts of a new set attach it concurrently, and one of them succeeds.
result<void> prepare_hosting(const set_access& access, std::uint64_t seed) {
  constexpr int attempts_max = 8;
  const auto name = "The set '" + access.set + "'";
  const attach_options options;
  base::random rng{seed};
  error failure;
  for (int attempt = 0; attempt <= attempts_max; ++attempt) {
    auto store = access.read_store();
    if (!store)
      return store.error();
    const auto attached = store->editor.database();
    if (attached.is_in_sql() && attached.cluster == access.io.cluster)
      return {};
    if (attached.is_in_sql())
      return make_error(
        errc::database_unavailable,
        name
          + " is from a restored or recovered store. If this cluster replaces the original, run 'quorate entity reconcile --all --postgres URL'. A copy for tests needs its own database.");
    if (attached.needs_conversion())
      return unconverted_error(access.set);
    if (has_items_in_store(access.keys, *store))
      return make_error(
        errc::database_unavailable,
        name
          + " has its data in the store. Stop its hosts that lack the database, and move the data with 'quorate entity attach "
          + access.set + " --postgres URL'.");
    if (attempt == attempts_max)
      break;
    const auto done = attacher{access, options, std::move(*store), seed}.run();
    if (done || done.error().code != errc::precondition_failed)
      return done ? result<void>{} : done.error();
    failure = done.error();
    access.io.clock.wait(rng.below(std::uint64_t{4} << attempt));
  }
  return make_error(errc::database_unavailable,
                    name + " can't be attached to its database. " + failure.message);
}

} // namespace quorate::durable

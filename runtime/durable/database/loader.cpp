#include "runtime/durable/database/loader.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/durable/database/database_fit.hpp"
#include "runtime/durable/database/marks.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

constexpr std::size_t load_keys_max = 128;
constexpr const char* load_activity = "Evicted states can't be loaded";

/// The details of a database's error, such as its address, are only for the operator.
error load_failure() {
  return make_error(errc::database_unavailable);
}

} // namespace

result<row_value> loaded_state(const state_load& load, const database_reply& reply) {
  if (!missing_marks(load.marks, reply.marks).empty() && !mutated(mutant::database_gap_unchecked))
    return database_behind_error(1);
  const auto row = std::find_if(reply.rows.begin(), reply.rows.end(),
                                [&](const state_row& x) { return x.key == load.key; });
  if (row == reply.rows.end() || load.marks.empty())
    return row_value{};
  if (row->modified > load.store_revision)
    return make_error(errc::database_unavailable,
                      "A row is newer than the store. Either its shard has just moved, or the "
                      "store's disks were replaced by older copies.");
  return read_row_value(row->state);
}

bool loader::is_new(const export_marks& marks) const noexcept {
  return marks.empty()
         && (context_.access == database_access::new_entities
             || context_.access == database_access::full);
}

result<void> loader::add(state_load load) {
  if (backoff_.has_failed()
      && (is_in_flight_ || !loads_.empty() || !backoff_.may_send(context_.now_ms())))
    return load_failure();
  load.deadline_ms = context_.now_ms() + context_.options.load_timeout_ms;
  loads_.push_back(std::move(load));
  return {};
}

std::uint64_t loader::due_ms() const noexcept {
  return loads_.empty() ? sharding::never : loads_.front().deadline_ms;
}

void loader::advance() {
  if (context_.now_ms() >= due_ms())
    fail_all(make_error(errc::database_unavailable, "The database hasn't replied in time."));
  if (loads_.empty() || context_.access == database_access::unchecked)
    return;
  if (context_.access != database_access::full)
    return end_without_database();
  if (is_in_flight_)
    return;
  is_in_flight_ = true;
  batch_size_ = std::min(loads_.size(), load_keys_max);
  load_request request{timeline_of(context_.attached)};
  for (std::size_t index = 0; index < batch_size_; ++index) {
    request.keys.push_back(loads_[index].key);
    request.marks.insert(loads_[index].marks.begin(), loads_[index].marks.end());
  }
  context_.send(std::move(request), [this](const result<database_reply>& x) { on_reply(x); });
}

/// The attacher has reported the cause.
void loader::end_without_database() {
  batch_size_ = 0;
  for (const auto& load : std::exchange(loads_, {}))
    on_loaded_(load, is_new(load.marks) ? result<row_value>{row_value{}} : load_failure());
}

void loader::on_reply(const result<database_reply>& reply) {
  is_in_flight_ = false;
  if (!reply)
    return fail_all(reply.error());
  if (batch_size_ > 0)
    backoff_.record_success();
  for (; batch_size_ > 0; --batch_size_) {
    const auto load = std::move(loads_.front());
    loads_.pop_front();
    auto state = loaded_state(load, *reply);
    if (state && state->record && !context_.attached.has_reminders)
      state = make_error(errc::database_unavailable,
                         "A row holds reminders, but the set doesn't evict reminders. Run 'quorate "
                         "entity evict-reminders'.");
    if (state)
      ++context_.counts.loads_total;
    else
      context_.report(load_activity, state.error());
    on_loaded_(load, state ? std::move(state) : load_failure());
  }
}

void loader::fail_all(const error& reason) {
  context_.report(load_activity, reason);
  backoff_.record_failure(context_.now_ms());
  batch_size_ = 0;
  for (const auto& load : std::exchange(loads_, {}))
    on_loaded_(load, mutated(mutant::database_error_means_absent) ? result<row_value>{row_value{}}
                                                                  : load_failure());
}

} // namespace quorate::durable

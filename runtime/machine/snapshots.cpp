// Encodes and decodes the snapshots of the state machine.
#include "runtime/base/check.hpp"
#include "runtime/base/codec.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/machine/machine.hpp"
#include "runtime/machine/snapshot_loader.hpp"

#include <algorithm>
#include <utility>

namespace quorate::machine {

namespace {

/// The base snapshot format: log time, store, sessions and nodes table.
constexpr std::uint16_t base_snapshot_format = 1;
/// The snapshot format that adds the auth state. Used after the first auth change.
constexpr std::uint16_t snapshot_format_with_auth = 2;
/// The snapshot format that also records which user owns each process's presence key. Used while
/// any such key has an owner.
constexpr std::uint16_t format_with_process_owners = 3;

/// The sections that follow the store.
struct snapshot_tail {
  kv::sessions sessions;
  membership::nodes_table table;
  auth::registry users;
  auth::process_owners process_key_owners;
};

/// Returns zero if `in` has failed.
result<std::uint16_t> read_snapshot_header(base::decoder& in, std::uint64_t& log_time_ms) {
  std::uint16_t format = 0;
  if (in.value(format) && (format < base_snapshot_format || format > format_with_process_owners))
    return make_error(errc::malformed, "the snapshot has format " + std::to_string(format)
                                         + ", and this build knows formats up to "
                                         + std::to_string(format_with_process_owners));
  return in.value(log_time_ms) ? format : std::uint16_t{0};
}

/// Reads the rest of `in`. Also returns an earlier error of `in`.
result<void> read_snapshot_tail(base::decoder& in, std::uint16_t format, snapshot_tail& out) {
  static_cast<void>(in.value(out.sessions) && in.value(out.table)
                    && (format == base_snapshot_format || out.users.load(in))
                    && (format != format_with_process_owners || out.process_key_owners.load(in)));
  return in.finish();
}

result<void> index_snapshot(std::string_view image, kv::image_index& store, snapshot_tail& tail) {
  base::decoder in{image};
  std::uint64_t log_time_ms = 0;
  const auto format = read_snapshot_header(in, log_time_ms);
  if (!format)
    return format.error();
  if (in.failed() || !in.value(store))
    return in.finish();
  return read_snapshot_tail(in, *format, tail);
}

} // namespace

// -- writing --------------------------------------------------------------------------------------

void machine::write_snapshot_header(base::encoder& f) const {
  f.value(!process_owners_.empty()         ? format_with_process_owners
          : auth_registry_.revision() != 0 ? snapshot_format_with_auth
                                           : base_snapshot_format);
  f.value(log_time_ms_);
}

void machine::write_sections_after_store(base::encoder& f) const {
  f.value(mutated(mutant::sessions_not_in_snapshot) ? kv::sessions{} : sessions_);
  f.value(nodes_.to_table());
  if (auth_registry_.revision() != 0)
    auth_registry_.save(f);
  if (!process_owners_.empty())
    process_owners_.save(f);
}

std::string machine::encode_snapshot() const {
  std::string out;
  base::encoder f{out};
  write_snapshot_header(f);
  f.value(store_);
  write_sections_after_store(f);
  return out;
}

void machine::begin_snapshot() {
  QUORATE_CHECK(!partly_applied_entry_, "applied", applied_position_.index.value);
  snapshot_in_progress_.emplace();
  base::encoder head{snapshot_in_progress_->header};
  write_snapshot_header(head);
  base::encoder tail{snapshot_in_progress_->sections_after_store};
  write_sections_after_store(tail);
  store_.begin_snapshot();
}

std::size_t machine::snapshot_bytes_max() const noexcept {
  return snapshot_in_progress_->header.size() + store_.snapshot_bytes_max()
         + snapshot_in_progress_->sections_after_store.size();
}

bool machine::continue_snapshot(std::string& out, std::size_t bytes_max) {
  QUORATE_CHECK(snapshot_in_progress_.has_value());
  out += std::exchange(snapshot_in_progress_->header, {});
  if (!store_.continue_snapshot(out, bytes_max))
    return false;
  out += snapshot_in_progress_->sections_after_store;
  snapshot_in_progress_.reset();
  return true;
}

void machine::abort_snapshot() noexcept {
  snapshot_in_progress_.reset();
  store_.abort_snapshot();
}

// -- reading --------------------------------------------------------------------------------------

void snapshot_loader::add(std::string_view bytes) {
  QUORATE_CHECK(!has_all_input_);
  buffer_.erase(0, consumed_bytes_);
  preceding_bytes_ += std::exchange(consumed_bytes_, 0);
  buffer_ += bytes;
}

result<snapshot_loader::status> snapshot_loader::advance(base::work_budget& budget) {
  const auto input = (whole_image_.empty() ? std::string_view{buffer_} : whole_image_)
                       .substr(consumed_bytes_);
  base::decoder in{input, preceding_bytes_ + consumed_bytes_};
  for (auto left = in.bytes_left(); !store_.is_complete(); left = in.bytes_left()) {
    if (budget.is_spent())
      return status::paused;
    if (format_ != 0) {
      store_.step(in);
    } else if (const auto format = read_snapshot_header(in, state_.log_time_ms_)) {
      format_ = *format;
    } else {
      return format.error();
    }
    if (in.is_truncated() && !has_all_input_)
      return status::needs_input;
    if (in.failed())
      return in.finish().error();
    consumed_bytes_ += left - in.bytes_left();
    budget.spend(1, left - in.bytes_left());
  }
  if (!has_all_input_)
    return status::needs_input;
  if (auto done = read_tail(in); !done)
    return done.error();
  return status::complete;
}

result<void> snapshot_loader::read_tail(base::decoder& in) {
  snapshot_tail tail;
  if (auto done = read_snapshot_tail(in, format_, tail); !done)
    return done;
  if (tail.table.format == membership::format_with_labels && tail.table.labels.empty())
    return make_error(errc::malformed, "the nodes table has the format for labels, but no labels");
  auto nodes = membership::nodes_config::load(tail.table);
  if (!nodes)
    return nodes.error();
  state_.nodes_ = std::move(nodes).value();
  state_.sessions_ = std::move(tail.sessions);
  state_.auth_registry_ = std::move(tail.users);
  state_.process_owners_ = std::move(tail.process_key_owners);
  return {};
}

machine snapshot_loader::take_state(raft::log_position position) {
  state_.store_ = store_.take();
  state_.applied_position_ = position;
  return std::move(state_);
}

result<void> snapshot_loader::load_piece(std::string_view bytes) {
  add(bytes);
  base::work_budget unlimited;
  const auto done = advance(unlimited);
  return done ? result<void>{} : done.error();
}

result<machine> snapshot_loader::finish(raft::log_position position) {
  end_input();
  base::work_budget unlimited;
  if (const auto done = advance(unlimited); !done)
    return done.error();
  return take_state(position);
}

result<machine> machine::load(std::string_view image, raft::log_position position) {
  return snapshot_loader{image}.finish(position);
}

result<snapshot_view> view_snapshot(std::string_view image, bool with_history) {
  snapshot_view out{kv::image_index{with_history}, {}};
  snapshot_tail tail;
  if (auto done = index_snapshot(image, out.store, tail); !done)
    return done.error();
  out.auth_registry = std::move(tail.users);
  return out;
}

} // namespace quorate::machine

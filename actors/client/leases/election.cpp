#include "quorate/election.hpp"

#include "quorate/watched_map.hpp"
#include "actors/process/callbacks/callback_queue.hpp"
#include "actors/process/facade.hpp"
#include "runtime/client/lock_queue_entry.hpp"

#include <mutex>
#include <utility>

namespace quorate {

namespace {

/// Returns the oldest entry of the election's queue, or null if it is empty.
template <class Entries, class Entry>
const key_value* find_oldest_candidate(const Entries& all, const std::string& prefix, Entry entry) {
  const key_value* out = nullptr;
  for (const auto& each : all) {
    const key_value& x = entry(each);
    if (client_side::is_lock_queue_key(x.key, prefix)
        && (out == nullptr || x.created < out->created))
      out = &x;
  }
  return out;
}

std::optional<elected> to_elected_leader(const key_value* x) {
  if (x == nullptr)
    return std::nullopt;
  return elected{x->value, fencing_token{x->created.value}};
}

} // namespace

// -- observing the leader -------------------------------------------------------------------------

/// Tracks an election's leader by watching and caching the keys of all candidates.
class election_watch::state : public std::enable_shared_from_this<election_watch::state> {
public:
  state(const client& in, std::string prefix, on_leader_change callback)
    : candidate_key_prefix_(std::move(prefix)),
      on_leader_change_(std::move(callback)),
      callback_queue_(client::state::handle_of(in).make_callback_queue()) {
    // nop
  }

  result<void> start(client in) {
    auto made = watched_map::start(
      std::move(in), quorate::prefix(candidate_key_prefix_),
      [self = weak_from_this()](const watched_map& all, const std::vector<std::string>&) {
        const auto alive = self.lock();
        if (!alive)
          return;
        alive->update_leader(all, false);
        alive->notify_leader_change();
      });
    if (!made)
      return made.error();
    update_leader(*made, true);
    candidates_.emplace(std::move(*made));
    callback_queue_->add_job([self = shared_from_this()] { self->notify_leader_change(); });
    return {};
  }

  void stop() {
    if (actors::process_exit::is_forked_child())
      return;
    candidates_.reset();
    callback_queue_->close();
  }

private:
  void update_leader(const watched_map& all, bool is_first) {
    const auto entries = all.all();
    auto now = to_elected_leader(find_oldest_candidate(
      entries, candidate_key_prefix_, [](const auto& x) -> const key_value& { return x.second; }));
    const std::lock_guard guard{mutex_};
    if (is_first && is_leader_known_)
      return; // A watch update has already set the leader.
    const bool same = now ? leader_ && leader_->token == now->token && leader_->value == now->value
                          : !leader_;
    has_unreported_change_ |= !std::exchange(is_leader_known_, true) || !same;
    leader_ = std::move(now);
  }

  /// Reports leader changes to the user's callback, one at a time, so that the last call has the
  /// newest leader. If another thread is already reporting, that thread delivers this change too.
  void notify_leader_change() {
    {
      const std::lock_guard guard{mutex_};
      if (std::exchange(is_notifying_, true))
        return;
    }
    for (;;) {
      std::optional<elected> now;
      {
        const std::lock_guard guard{mutex_};
        is_notifying_ = std::exchange(has_unreported_change_, false);
        if (!is_notifying_)
          return;
        now = leader_;
      }
      if (on_leader_change_)
        callback_queue_->invoke_unless_closed(api::callback_kind::may_block,
                                              [&] { on_leader_change_(now); });
    }
  }

  const std::string candidate_key_prefix_;
  const on_leader_change on_leader_change_;
  const std::shared_ptr<api::callback_queue> callback_queue_;
  std::optional<watched_map> candidates_;
  std::mutex mutex_; ///< Guards the members below.
  bool is_leader_known_ = false;
  std::optional<elected> leader_;
  bool has_unreported_change_ = false; ///< True until `leader_` is passed to the callback.
  bool is_notifying_ = false;
};

election_watch::election_watch(std::shared_ptr<state> from) : state_(std::move(from)) {
  // nop
}

election_watch::election_watch(election_watch&&) noexcept = default;

election_watch& election_watch::operator=(election_watch&& other) noexcept {
  if (this != &other) {
    if (state_)
      state_->stop();
    state_ = std::move(other.state_);
  }
  return *this;
}

election_watch::~election_watch() {
  if (state_)
    state_->stop();
}

// -- the election ---------------------------------------------------------------------------------

election::election(client in, std::string name) : client_(std::move(in)), name_(std::move(name)) {
  // nop
}

result<lock> election::campaign(std::string value, lock_options options) {
  options.value = std::move(value);
  return client_.lock(name_, std::move(options));
}

lock election::campaign(std::string value, lock_options options, on_lock_held held) {
  options.value = std::move(value);
  return client_.lock(name_, std::move(options), std::move(held));
}

/// Reads only the oldest key under the election's prefix. Falls back to reading all keys if that
/// key belongs to a nested election, such as "a/b" under "a".
result<std::optional<elected>> election::leader() {
  const auto prefix = client_side::lock_queue_prefix(name_);
  range_options options;
  options.order = sort_by::created;
  for (const auto limit : {1U, 0U}) {
    options.limit = limit;
    const auto found = client_.range(quorate::prefix(prefix), options);
    if (!found)
      return found.error();
    const auto* oldest = find_oldest_candidate(
      found->entries, prefix,
      // NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter): `x` is an element of `entries`.
      [](const key_value& x) -> const key_value& { return x; });
    if (oldest != nullptr || !found->more)
      return to_elected_leader(oldest);
  }
  return std::optional<elected>{};
}

result<election_watch> election::observe(on_leader_change callback) {
  auto made = std::make_shared<election_watch::state>(
    client_, client_side::lock_queue_prefix(name_), std::move(callback));
  if (auto begun = made->start(client_); !begun)
    return begun.error();
  return election_watch{std::move(made)};
}

} // namespace quorate

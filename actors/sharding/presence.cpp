#include "quorate/presence.hpp"

#include "quorate/watched_map.hpp"
#include "actors/process/facade.hpp"
#include "actors/sharding/participant_actor.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/sharding/keys.hpp"

#include <atomic>
#include <future>
#include <utility>

namespace quorate {

namespace {

std::vector<present_process> other_announced_processes(const watched_map& all,
                                                       const std::string& self) {
  std::vector<present_process> out;
  const auto prefix = sharding::processes_prefix();
  const auto entries = all.all();
  for (const auto& [key, entry] : entries) {
    auto name = sharding::unescape_name(std::string_view{key}.substr(prefix.size()));
    if (!name || *name == self)
      continue;
    const auto flag = entries.find(sharding::key_of_announcement(*name));
    if (flag == entries.end() || flag->second.lease != entry.lease
        || flag->second.value != sharding::not_announced_value)
      out.push_back({std::move(*name), entry.value});
  }
  return out;
}

} // namespace

class presence::state {
public:
  state(std::shared_ptr<client::state> of, watched_map all)
    : client_(std::move(of)),
      processes_(std::move(all)) {
    // nop
  }

  /// Announces the process, and waits until other processes can see it.
  result<void> announce(std::string value) {
    api::reply_promise<void> promise;
    auto seen = promise.future();
    is_announced_ = client_->sharding().send(
      api::begin_presence{announcement_id_, std::move(value), std::move(promise)});
    if (!is_announced_)
      return make_error(errc::shutting_down);
    const bool in_time = seen.wait_for(client_->sharding().options().request_timeout)
                         == std::future_status::ready;
    return in_time ? seen.get() : make_error(errc::deadline_exceeded);
  }
  void withdraw() {
    if (std::exchange(is_announced_, false))
      client_->sharding().send_if_started(api::end_presence{announcement_id_});
  }

  std::vector<present_process> other_processes() const {
    return other_announced_processes(processes_, name());
  }
  const std::string& name() const noexcept {
    return client_->sharding().options().name;
  }

private:
  const std::shared_ptr<client::state> client_;
  const watched_map processes_;
  static inline std::atomic<std::uint64_t> last_announcement_id{0};
  const std::uint64_t announcement_id_ = ++last_announcement_id;
  bool is_announced_ = false;
};

result<presence> presence::announce(client store, std::string value, on_change changed) {
  if (value.size() > limits::process_value_bytes_max)
    return make_error(errc::value_too_large, "A presence value is limited to 4 KiB.");
  auto owner = client::state::state_of(store);
  watched_map::on_change callback;
  if (changed)
    callback = [self = owner->sharding().options().name, changed = std::move(changed)](
                 const watched_map& all, const std::vector<std::string>&) {
      changed(other_announced_processes(all, self));
    };
  auto all = watched_map::start(std::move(store), prefix(sharding::processes_prefix()),
                                std::move(callback));
  if (!all)
    return all.error();
  auto made = std::make_shared<state>(std::move(owner), std::move(*all));
  if (auto begun = made->announce(std::move(value)); !begun) {
    made->withdraw();
    return begun.error();
  }
  return presence{std::move(made)};
}

presence::presence(std::shared_ptr<state> from) : state_(std::move(from)) {
  // nop
}

presence::presence(presence&&) noexcept = default;

presence& presence::operator=(presence&& other) noexcept {
  if (this != &other)
    if (const auto before = std::exchange(state_, std::move(other.state_)))
      before->withdraw();
  return *this;
}

presence::~presence() {
  if (state_)
    state_->withdraw();
}

std::vector<present_process> presence::others() const {
  return state_->other_processes();
}

const std::string& presence::name() const noexcept {
  return state_->name();
}

} // namespace quorate

#include "tests/sim/watches/expected_events.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "tests/sim/checks/violation.hpp"

#include <algorithm>
#include <iterator>

namespace quorate::sim {

/// Its place; the end if there is none.
std::size_t expected_events::next_wanted(const store_model& store) const {
  const auto& events = store.events();
  const auto is_wanted = [this](const store_model::event& x) {
    return x.at >= what_.from && kv::in_range(what_.keys, x.key)
           && (x.erased ? what_.erasures : what_.puts);
  };
  auto i = seen_;
  while (i < events.size() && !is_wanted(events[i]))
    ++i;
  return i;
}

void expected_events::take(const kv::watch_event& said, const store_model& store) {
  seen_ = next_wanted(store);
  require(seen_ < store.events().size(), "a watch sees what is committed", said.current.key, "at",
          said.current.modified.value);
  const auto& expected = store.events()[seen_++];
  require(said.current.key == expected.key && said.current.modified == expected.at
            && said.erased == expected.erased,
          "a watch sees each event once and in order", "expected", expected.key, "at",
          expected.at.value, "got", said.current.key, "at", said.current.modified.value);
  of_last_ = expected.at == last_ ? of_last_ + 1 : 1;
  last_ = expected.at;
  const auto has = expected.written ? expected.written : store.find(expected.key, expected.at);
  require(said.erased || (has && base::encode(*has) == base::encode(said.current)),
          "an event says what the key has", expected.key, "at", expected.at.value);
  if (!what_.previous)
    return;
  auto before = store.find(expected.key, revision{expected.at.value - 1});
  const auto same_revision = store.events().begin() + static_cast<std::ptrdiff_t>(seen_ - 1);
  const auto earlier = std::find_if(
    std::make_reverse_iterator(same_revision), store.events().rend(),
    [&](const store_model::event& x) { return x.at != expected.at || x.key == expected.key; });
  if (earlier != store.events().rend() && earlier->at == expected.at)
    before = earlier->written;
  const bool may_lack = !before || expected.at <= store.kept_from();
  require(said.previous ? before && base::encode(*before) == base::encode(*said.previous)
                        : may_lack,
          "an event says what the key had", expected.key, "at", expected.at.value);
}

void expected_events::require_complete(revision next, const store_model& store) {
  seen_ = next_wanted(store);
  require(next.value <= store.current().value + 1, "a watch isn't ahead of the store", next.value);
  require(seen_ == store.events().size() || store.events()[seen_].at >= next,
          "a watch misses nothing", "next", next.value, "lacks",
          seen_ < store.events().size() ? store.events()[seen_].at.value : 0);
}

} // namespace quorate::sim

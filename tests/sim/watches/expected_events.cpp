#include "tests/sim/watches/expected_events.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "tests/sim/checks/violation.hpp"

#include <algorithm>
#include <iterator>

namespace quorate::sim {

/// Returns the index of the next matching event, or the number of events if none matches.
std::size_t expected_events::next_matching(const store_model& store) const {
  const auto& events = store.events();
  const auto is_wanted = [this](const store_model::event& x) {
    return x.rev >= request_.start_revision && kv::in_range(request_.keys, x.key)
           && (x.erased ? request_.include_deletions : request_.include_puts);
  };
  auto i = seen_;
  while (i < events.size() && !is_wanted(events[i]))
    ++i;
  return i;
}

void expected_events::check_next(const kv::watch_event& received, const store_model& store) {
  seen_ = next_matching(store);
  require(seen_ < store.events().size(), "a watch sees what is committed", received.current.key,
          "at", received.current.mod_revision.value);
  const auto& expected = store.events()[seen_++];
  require(received.current.key == expected.key && received.current.mod_revision == expected.rev
            && received.erased == expected.erased,
          "a watch sees each event once and in order", "expected", expected.key, "at",
          expected.rev.value, "got", received.current.key, "at",
          received.current.mod_revision.value);
  last_revision_events_ = expected.rev == last_revision_ ? last_revision_events_ + 1 : 1;
  last_revision_ = expected.rev;
  const auto has = expected.written ? expected.written : store.find(expected.key, expected.rev);
  require(received.erased || (has && base::encode(*has) == base::encode(received.current)),
          "an event says what the key has", expected.key, "at", expected.rev.value);
  if (!request_.include_previous)
    return;
  auto before = store.find(expected.key, revision{expected.rev.value - 1});
  const auto same_revision = store.events().begin() + static_cast<std::ptrdiff_t>(seen_ - 1);
  const auto earlier = std::find_if(
    std::make_reverse_iterator(same_revision), store.events().rend(),
    [&](const store_model::event& x) { return x.rev != expected.rev || x.key == expected.key; });
  if (earlier != store.events().rend() && earlier->rev == expected.rev)
    before = earlier->written;
  const bool may_lack = !before || expected.rev <= store.retained_from();
  require(received.previous ? before && base::encode(*before) == base::encode(*received.previous)
                            : may_lack,
          "an event says what the key had", expected.key, "at", expected.rev.value);
}

void expected_events::require_complete(revision next, const store_model& store) {
  seen_ = next_matching(store);
  require(next.value <= store.current().value + 1, "a watch isn't ahead of the store", next.value);
  require(seen_ == store.events().size() || store.events()[seen_].rev >= next,
          "a watch misses nothing", "next", next.value, "lacks",
          seen_ < store.events().size() ? store.events()[seen_].rev.value : 0);
}

} // namespace quorate::sim

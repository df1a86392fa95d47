// Tests `watch_multiplexer` without a store or threads.
#include "service/etcd/rpc/watches/pure/watch_multiplexer.hpp"

#include "service/etcd/rpc/watches/pure/event_budget.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::etcd {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

std::string revision_suffix(revision x) {
  return " at " + std::to_string(x.value);
}

/// Formats an action as text. Also records the opened store watches and the last timer.
struct action_formatter {
  std::map<std::int64_t, store_watch_ref>& opened_watches;
  watch_timer& last_timer;

  std::string operator()(const open_watch& x) const {
    opened_watches[x.store_watch.id] = x.store_watch;
    return "open " + std::to_string(x.store_watch.id) + revision_suffix(x.options.from);
  }
  std::string operator()(const start_timer& x) const {
    last_timer = x.timer;
    return std::holds_alternative<reopen_watch_timer>(last_timer) ? "reopen later"
           : std::holds_alternative<event_hold_timer>(last_timer) ? "hold"
                                                                  : "report later";
  }
  std::string operator()(const close_watch& x) const {
    return "close " + std::to_string(x.store_watch.id);
  }
  std::string operator()(const acknowledge_batch& x) const {
    return "acknowledge " + std::to_string(x.store_watch.id);
  }
  std::string operator()(const request_progress& x) const {
    return "progress " + std::to_string(x.store_watch.id) + revision_suffix(x.target);
  }
  std::string operator()(const query_newest_revision& x) const {
    return x.purpose == revision_query_purpose::client_progress_request ? "newest"
                                                                        : "newest for reports";
  }
};

class watches_of_one_client : public testing::Test {
protected:
  void create(std::int64_t id, std::uint64_t from = 0, bool reports = false) {
    multiplexer.on_request(watch_create_request{id, {"k", "l"}, {revision{from}}, false, reports});
  }
  void cancel(std::int64_t id) {
    multiplexer.on_request(watch_cancel_request{id});
  }
  void send_progress_request() {
    multiplexer.on_request(progress_request{});
  }
  /// Requests progress, and supplies the store's newest revision.
  void send_progress_request(std::uint64_t newest) {
    send_progress_request();
    multiplexer.on_newest_revision(revision_query_purpose::client_progress_request,
                                   revision{newest});
  }
  void trigger_progress_notify(std::uint64_t newest) {
    multiplexer.on_newest_revision(revision_query_purpose::periodic_notification, revision{newest});
  }

  std::vector<std::string> take_actions() {
    std::vector<std::string> out;
    for (const auto& each : multiplexer.take_actions())
      out.push_back(std::visit(action_formatter{store_watches, last_timer}, each));
    return out;
  }

  /// Consumes the queued responses, and formats each as `WATCH KIND at REVISION`.
  std::vector<std::string> take_responses() {
    constexpr const char* kinds[] = {"created", "empty",    "taken",   "refused",
                                     "events",  "progress", "canceled"};
    std::vector<std::string> out;
    for (const auto& response : multiplexer.take_responses()) {
      out.push_back(std::to_string(response.id) + ' '
                    + (response.events.empty() ? "" : std::to_string(response.events.size()) + ' ')
                    + kinds[static_cast<std::size_t>(response.kind)]
                    + (response.resume_revision ? revision_suffix(*response.resume_revision) : "")
                    + (response.is_fragment ? " and" : ""));
      multiplexer.on_response_taken(response.estimated_bytes);
    }
    return out;
  }

  /// Creates a watch whose next event is of revision `from`.
  void create_and_open_watch(std::int64_t id, std::uint64_t from, bool reports = false) {
    create(id, 0, reports);
    take_actions();
    multiplexer.on_opened(store_watches.at(id), revision{from});
    take_actions();
    take_responses();
  }

  void deliver_batch(std::int64_t id, std::vector<watch_update> updates) {
    multiplexer.on_batch(store_watches.at(id), std::move(updates));
  }

  /// Returns an update that exceeds the response queue's limit.
  static watch_update oversized_update(std::uint64_t at) {
    auto out = make_update(at, 1);
    out.events[0].now.value.resize(std::size_t{5} << 20);
    return out;
  }
  static watch_update make_update(std::uint64_t at, std::size_t count, bool complete = true) {
    watch_update out;
    out.at = revision{at};
    out.complete = complete;
    out.events.resize(count);
    for (auto& each : out.events)
      each.now.modified = out.at;
    return out;
  }
  static watch_update make_progress_update(std::uint64_t at) {
    return make_update(at, 0);
  }

  watch_multiplexer multiplexer;
  /// The current store watch for each watch id.
  std::map<std::int64_t, store_watch_ref> store_watches;
  watch_timer last_timer;
};

TEST_F(watches_of_one_client, get_responses_below_four_mib_that_are_cut_between_revisions) {
  create_and_open_watch(1, 5);
  std::vector<watch_update> batch{make_update(5, 1), make_update(6, 3), make_update(7, 1),
                                  make_update(8, 1)};
  for (auto& each : batch)
    for (auto& event : each.events)
      event.now.value.resize(std::size_t{1'200} << 10);
  deliver_batch(1, std::move(batch));
  EXPECT_THAT(take_responses(),
              ElementsAre("1 1 events at 5", "1 3 events at 6", "1 2 events at 8"));
}

TEST_F(watches_of_one_client, are_created_in_the_order_of_the_requests) {
  create(1);
  create(2, 5);
  create(2);
  EXPECT_THAT(take_actions(), ElementsAre("open 1 at 0", "open 2 at 5"));
  multiplexer.on_opened(store_watches.at(2), revision{5});
  EXPECT_THAT(take_responses(), IsEmpty());
  EXPECT_THAT(take_actions(), IsEmpty()) << "no event may come before the response";
  multiplexer.on_opened(store_watches.at(1), revision{8});
  EXPECT_THAT(take_responses(), ElementsAre("1 created at 7", "2 created", "-1 taken"));
  EXPECT_THAT(take_actions(), ElementsAre("acknowledge 1", "acknowledge 2"));
}

TEST_F(watches_of_one_client, are_closed_when_they_open_after_they_were_canceled) {
  create(1);
  cancel(1);
  EXPECT_THAT(take_responses(), ElementsAre("1 created", "1 canceled"));
  EXPECT_THAT(take_actions(), ElementsAre("open 1 at 0"));
  multiplexer.on_opened(store_watches.at(1), revision{8});
  EXPECT_THAT(take_actions(), ElementsAre("close 1"));
  EXPECT_THAT(take_responses(), IsEmpty());
}

TEST_F(watches_of_one_client, send_canceled_after_a_delayed_created_response) {
  create(1);
  create(2, 5);
  take_actions();
  multiplexer.on_opened(store_watches.at(2), revision{5});
  cancel(2);
  EXPECT_THAT(take_responses(), IsEmpty());
  multiplexer.on_opened(store_watches.at(1), revision{8});
  EXPECT_THAT(take_responses(), ElementsAre("1 created at 7", "2 created", "2 canceled"));
}

TEST_F(watches_of_one_client, acknowledge_each_batch_once_it_is_queued) {
  create_and_open_watch(1, 8);
  deliver_batch(1, {make_update(8, 1), make_update(9, 2)});
  EXPECT_THAT(take_responses(), ElementsAre("1 3 events at 9"));
  EXPECT_THAT(take_actions(), ElementsAre("acknowledge 1"));
}

TEST_F(watches_of_one_client, send_the_events_of_a_large_write_together) {
  create_and_open_watch(1, 8);
  deliver_batch(1, {make_update(8, 1), make_update(9, 2, false)});
  EXPECT_THAT(take_responses(), ElementsAre("1 1 events at 8"));
  deliver_batch(1, {make_update(9, 2, false)});
  EXPECT_THAT(take_responses(), IsEmpty());
  deliver_batch(1, {make_update(9, 1)});
  EXPECT_THAT(take_responses(), ElementsAre("1 5 events at 9"));
}

TEST_F(watches_of_one_client, fragment_large_responses_on_request) {
  multiplexer.on_request(watch_create_request{1, {"k", "l"}, {}, true});
  take_actions();
  multiplexer.on_opened(store_watches.at(1), revision{8});
  auto large = make_update(8, 5);
  for (auto& each : large.events)
    each.now.value.resize(std::size_t{600} << 10);
  deliver_batch(1, {large});
  EXPECT_THAT(take_responses(), ElementsAre("1 created at 7", "1 2 events at 8 and",
                                            "1 2 events at 8 and", "1 1 events at 8"));
}

TEST_F(watches_of_one_client, pause_while_their_client_reads_nothing) {
  create_and_open_watch(1, 8);
  deliver_batch(1, {oversized_update(8), make_update(9, 1, false)});
  take_actions();
  deliver_batch(1, {make_update(9, 1)});
  EXPECT_THAT(take_actions(), ElementsAre("close 1"));
  EXPECT_THAT(take_responses(), ElementsAre("1 1 events at 8"));
  EXPECT_THAT(take_actions(), ElementsAre("open 1 at 9")) << "where it was";
  multiplexer.on_opened(store_watches.at(1), revision{9});
  EXPECT_THAT(take_actions(), ElementsAre("acknowledge 1"));
  EXPECT_THAT(take_responses(), IsEmpty()) << "the client knows that it was created";
  deliver_batch(1, {make_update(9, 2)});
  EXPECT_THAT(take_responses(), ElementsAre("1 2 events at 9"));
}

TEST_F(watches_of_one_client, resume_at_the_first_unsent_event_after_a_pause) {
  create_and_open_watch(1, 3);
  create_and_open_watch(2, 3);
  deliver_batch(1, {oversized_update(900)});
  deliver_batch(2, {make_update(901, 1)});
  take_actions();
  take_responses();
  EXPECT_THAT(take_actions(), ElementsAre("open 2 at 901"));
}

TEST_F(watches_of_one_client, keep_create_order_when_an_id_is_reused) {
  create(1);
  create(2);
  cancel(2);
  create(3);
  create(2);
  take_actions();
  multiplexer.on_opened(store_watches.at(2), revision{8});
  multiplexer.on_opened(store_watches.at(1), revision{8});
  EXPECT_THAT(take_responses(), ElementsAre("1 created at 7", "2 created", "2 canceled"));
  EXPECT_THAT(take_actions(), ElementsAre("acknowledge 1"));
}

TEST_F(watches_of_one_client, are_opened_again_until_there_is_a_leader) {
  create(1);
  take_actions();
  multiplexer.on_opened(store_watches.at(1), make_error(errc::no_leader));
  EXPECT_THAT(take_actions(), ElementsAre("reopen later"));
  multiplexer.on_timer(last_timer);
  EXPECT_THAT(take_actions(), ElementsAre("open 1 at 0"));
  multiplexer.on_timer(last_timer);
  EXPECT_THAT(take_actions(), IsEmpty()) << "that opening is over";
  multiplexer.on_opened(store_watches.at(1), revision{3});
  EXPECT_THAT(take_responses(), ElementsAre("1 created at 2"));
}

TEST_F(watches_of_one_client, are_canceled_by_compaction) {
  auto compacted = make_error(errc::compacted);
  compacted.at = revision{6};
  create(1, 2);
  take_actions();
  multiplexer.on_opened(store_watches.at(1), compacted);
  EXPECT_THAT(take_responses(), ElementsAre("1 created", "1 canceled"));
  create_and_open_watch(2, 3);
  multiplexer.on_batch(store_watches.at(2), compacted);
  const auto last = multiplexer.take_responses();
  ASSERT_EQ(last.size(), 1U);
  EXPECT_EQ(last[0].reason.at, revision{6});
  EXPECT_THAT(take_actions(), ElementsAre("close 2"));
}

TEST_F(watches_of_one_client, report_progress_once_all_have_caught_up) {
  create_and_open_watch(1, 3);
  create_and_open_watch(2, 8);
  send_progress_request();
  send_progress_request();
  EXPECT_THAT(take_actions(), ElementsAre("newest"));
  multiplexer.on_newest_revision(revision_query_purpose::client_progress_request, revision{7});
  EXPECT_THAT(take_actions(), ElementsAre("progress 1 at 7"));
  deliver_batch(1, {make_update(5, 1)});
  EXPECT_THAT(take_responses(), ElementsAre("1 1 events at 5"));
  EXPECT_THAT(take_actions(), ElementsAre("progress 1 at 7", "acknowledge 1"));
  deliver_batch(1, {make_progress_update(7)});
  EXPECT_THAT(take_responses(), ElementsAre("-1 progress at 7"));
  EXPECT_THAT(take_actions(), ElementsAre("acknowledge 1", "newest")) << "it was asked for twice";
  multiplexer.on_newest_revision(revision_query_purpose::client_progress_request, revision{7});
  EXPECT_THAT(take_responses(), ElementsAre("-1 progress at 7"));
}

TEST_F(watches_of_one_client, do_not_wait_for_the_progress_of_a_canceled_one) {
  create_and_open_watch(1, 3);
  send_progress_request();
  multiplexer.on_newest_revision(revision_query_purpose::client_progress_request, revision{7});
  EXPECT_THAT(take_responses(), IsEmpty());
  cancel(1);
  EXPECT_THAT(take_responses(), ElementsAre("1 canceled", "-1 progress at 7"));
}

TEST_F(watches_of_one_client, delay_progress_for_a_watch_created_after_the_request) {
  create_and_open_watch(1, 3);
  send_progress_request(7);
  create(2, 5);
  take_actions();
  multiplexer.on_opened(store_watches.at(2), revision{5});
  deliver_batch(1, {make_progress_update(7)});
  EXPECT_THAT(take_responses(), ElementsAre("2 created"));
  deliver_batch(2, {make_update(6, 1), make_progress_update(7)});
  EXPECT_THAT(take_responses(), ElementsAre("2 1 events at 6", "-1 progress at 7"));
}

TEST_F(watches_of_one_client, report_progress_once_the_last_watch_opens) {
  create(1);
  send_progress_request(7);
  take_actions();
  multiplexer.on_opened(store_watches.at(1), revision{8});
  EXPECT_THAT(take_responses(), ElementsAre("1 created at 7", "-1 progress at 7"));
}

TEST_F(watches_of_one_client, raise_the_progress_target_to_the_latest_sent_event) {
  create_and_open_watch(1, 3);
  create_and_open_watch(2, 3);
  send_progress_request(7);
  deliver_batch(1, {make_update(9, 1)});
  take_actions();
  deliver_batch(2, {make_progress_update(7)});
  EXPECT_THAT(take_responses(), ElementsAre("1 1 events at 9"));
  EXPECT_THAT(take_actions(), ElementsAre("acknowledge 2", "progress 2 at 9", "hold"));
  deliver_batch(1, {make_update(10, 1)});
  EXPECT_THAT(take_responses(), IsEmpty());
  deliver_batch(2, {make_update(8, 1), make_update(11, 1)});
  EXPECT_THAT(take_responses(), ElementsAre("2 1 events at 8", "-1 progress at 9",
                                            "1 1 events at 10", "2 1 events at 11"));
}

TEST_F(watches_of_one_client, release_held_events_after_the_hold_timeout) {
  create_and_open_watch(1, 3);
  create_and_open_watch(2, 8);
  deliver_batch(1, {make_update(9, 1)});
  send_progress_request(7);
  deliver_batch(1, {make_update(10, 1)});
  take_actions();
  EXPECT_THAT(take_responses(), ElementsAre("1 1 events at 9"));
  multiplexer.on_timer(last_timer);
  EXPECT_THAT(take_responses(), ElementsAre("1 1 events at 10"));
  deliver_batch(2, {make_progress_update(10)});
  EXPECT_THAT(take_responses(), ElementsAre("-1 progress at 10"));
}

TEST_F(watches_of_one_client, report_no_progress_before_their_start_revision) {
  create(1, 50, true);
  take_actions();
  multiplexer.on_opened(store_watches.at(1), revision{50});
  trigger_progress_notify(48);
  send_progress_request(48);
  EXPECT_THAT(take_responses(), ElementsAre("1 created"));
  trigger_progress_notify(49);
  send_progress_request(49);
  EXPECT_THAT(take_responses(), ElementsAre("1 progress at 49", "-1 progress at 49"));
}

TEST_F(watches_of_one_client, report_nothing_before_they_are_created) {
  create(1);
  create(2, 0, true);
  take_actions();
  multiplexer.on_opened(store_watches.at(2), revision{8});
  trigger_progress_notify(7);
  EXPECT_THAT(take_responses(), IsEmpty());
  multiplexer.on_opened(store_watches.at(1), revision{8});
  EXPECT_THAT(take_responses(), ElementsAre("1 created at 7", "2 created at 7", "2 progress at 7"));
}

TEST_F(watches_of_one_client, queue_no_reports_for_a_client_that_reads_nothing) {
  create_and_open_watch(1, 8, true);
  create_and_open_watch(2, 8);
  deliver_batch(2, {oversized_update(8)});
  deliver_batch(1, {make_progress_update(8)});
  trigger_progress_notify(8);
  EXPECT_THAT(take_responses(), ElementsAre("2 1 events at 8"));
}

TEST_F(watches_of_one_client, pause_while_the_port_throttles_them) {
  create_and_open_watch(1, 8);
  multiplexer.set_throttled(true);
  deliver_batch(1, {make_update(9, 1)});
  EXPECT_THAT(take_responses(), IsEmpty());
  EXPECT_THAT(take_actions(), ElementsAre("close 1"));
  multiplexer.set_throttled(false);
  EXPECT_THAT(take_actions(), ElementsAre("open 1 at 9"));
}

TEST(event_budget, keeps_half_for_reading_clients_and_lets_one_large_revision_complete) {
  event_budget budget{100};
  event_budget::share stalled;
  event_budget::share first;
  event_budget::share second;
  EXPECT_TRUE(budget.may_grow(stalled, false));
  budget.resize(stalled, 50);
  EXPECT_FALSE(budget.may_grow(stalled, false));
  EXPECT_TRUE(budget.may_grow(first, true));
  budget.resize(first, 50);
  budget.resize(second, 50);
  EXPECT_TRUE(budget.may_grow(first, true));
  EXPECT_FALSE(budget.may_grow(second, true));
  budget.resize(first, 0);
  EXPECT_FALSE(budget.may_grow(first, true));
  EXPECT_TRUE(budget.may_grow(second, true));
}

TEST_F(watches_of_one_client, all_report_even_if_that_fills_the_queue) {
  stream_settings small;
  small.queued_bytes_max = 1;
  multiplexer = watch_multiplexer{small};
  create_and_open_watch(1, 8, true);
  create_and_open_watch(2, 8, true);
  trigger_progress_notify(7);
  EXPECT_THAT(take_responses(), ElementsAre("1 progress at 7", "2 progress at 7"));
}

TEST_F(watches_of_one_client, stop_polling_the_store_when_no_watch_needs_progress) {
  create_and_open_watch(1, 8, true);
  cancel(1);
  multiplexer.on_timer(last_timer);
  EXPECT_THAT(take_actions(), ElementsAre("close 1", "newest for reports"));
  trigger_progress_notify(7);
  EXPECT_THAT(take_actions(), IsEmpty());
  create(1, 0, true);
  EXPECT_THAT(take_actions(), ElementsAre("report later", "open 1 at 0"));
}

TEST_F(watches_of_one_client, report_progress_only_if_they_had_no_events) {
  create(1, 0, true);
  EXPECT_THAT(take_actions(), ElementsAre("report later", "open 1 at 0"));
  multiplexer.on_opened(store_watches.at(1), revision{3});
  create_and_open_watch(2, 3);
  deliver_batch(1, {make_update(3, 1)});
  take_responses();
  take_actions();
  trigger_progress_notify(4);
  EXPECT_THAT(take_responses(), IsEmpty());
  EXPECT_THAT(take_actions(), ElementsAre("report later"));
  trigger_progress_notify(4);
  EXPECT_THAT(take_actions(), ElementsAre("report later", "progress 1 at 4"));
  deliver_batch(1, {make_progress_update(4)});
  EXPECT_THAT(take_responses(), ElementsAre("1 progress at 4"));
}

} // namespace
} // namespace quorate::etcd

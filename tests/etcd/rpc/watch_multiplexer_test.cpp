// Tests `watch_multiplexer` without a store or threads.
#include "etcd/rpc/watches/pure/watch_multiplexer.hpp"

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

/// Formats an action as text. Records opened sources in `opened`, and the last timer in `timer`.
struct describe_action {
  std::map<std::int64_t, store_watch_ref>& opened;
  watch_timer& timer;

  std::string operator()(const open_watch& x) const {
    opened[x.store_watch.id] = x.store_watch;
    return "open " + std::to_string(x.store_watch.id) + revision_suffix(x.options.from);
  }
  std::string operator()(const start_timer& x) const {
    timer = x.timer;
    return std::holds_alternative<reopen_watch_timer>(timer) ? "reopen later"
           : std::holds_alternative<event_hold_timer>(timer) ? "hold"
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
    subject.on_request(watch_create_request{id, {"k", "l"}, {revision{from}}, false, reports});
  }
  void cancel(std::int64_t id) {
    subject.on_request(watch_cancel_request{id});
  }
  void send_progress_request() {
    subject.on_request(progress_request{});
  }
  /// Requests progress, and supplies the store's newest revision.
  void send_progress_request(std::uint64_t newest) {
    send_progress_request();
    subject.on_newest_revision(revision_query_purpose::client_progress_request, revision{newest});
  }
  void report(std::uint64_t newest) {
    subject.on_newest_revision(revision_query_purpose::periodic_notification, revision{newest});
  }

  std::vector<std::string> actions() {
    std::vector<std::string> out;
    for (const auto& each : subject.take_actions())
      out.push_back(std::visit(describe_action{sources, timer}, each));
    return out;
  }

  /// Consumes the queued responses, and formats each as `WATCH KIND at REVISION`.
  std::vector<std::string> responses() {
    constexpr const char* kinds[] = {"created", "empty",    "taken",   "refused",
                                     "events",  "progress", "canceled"};
    std::vector<std::string> out;
    for (const auto& response : subject.take_responses()) {
      out.push_back(std::to_string(response.id) + ' '
                    + (response.events.empty() ? "" : std::to_string(response.events.size()) + ' ')
                    + kinds[static_cast<std::size_t>(response.kind)]
                    + (response.resume_revision ? revision_suffix(*response.resume_revision) : "")
                    + (response.is_fragment ? " and" : ""));
      subject.on_response_taken(response.estimated_bytes);
    }
    return out;
  }

  /// Creates a watch whose next event is of revision `from`.
  void open(std::int64_t id, std::uint64_t from, bool reports = false) {
    create(id, 0, reports);
    actions();
    subject.on_opened(sources.at(id), revision{from});
    actions();
    responses();
  }

  void update(std::int64_t id, std::vector<watch_update> updates) {
    subject.on_batch(sources.at(id), std::move(updates));
  }

  /// Returns an update that exceeds the response queue's limit.
  static watch_update oversized_update(std::uint64_t at) {
    auto out = events(at, 1);
    out.events[0].now.value.resize(std::size_t{5} << 20);
    return out;
  }
  static watch_update events(std::uint64_t at, std::size_t count, bool complete = true) {
    watch_update out;
    out.at = revision{at};
    out.complete = complete;
    out.events.resize(count);
    for (auto& each : out.events)
      each.now.modified = out.at;
    return out;
  }
  static watch_update progress(std::uint64_t at) {
    return events(at, 0);
  }

  watch_multiplexer subject;
  std::map<std::int64_t, store_watch_ref> sources; ///< The current source of each watch.
  watch_timer timer;
};

TEST_F(watches_of_one_client, get_responses_below_four_mib_that_are_cut_between_revisions) {
  open(1, 5);
  std::vector<watch_update> batch{events(5, 1), events(6, 3), events(7, 1), events(8, 1)};
  for (auto& each : batch)
    for (auto& event : each.events)
      event.now.value.resize(std::size_t{1'200} << 10);
  update(1, std::move(batch));
  EXPECT_THAT(responses(), ElementsAre("1 1 events at 5", "1 3 events at 6", "1 2 events at 8"));
}

TEST_F(watches_of_one_client, are_created_in_the_order_of_the_requests) {
  create(1);
  create(2, 5);
  create(2);
  EXPECT_THAT(actions(), ElementsAre("open 1 at 0", "open 2 at 5"));
  subject.on_opened(sources.at(2), revision{5});
  EXPECT_THAT(responses(), IsEmpty());
  EXPECT_THAT(actions(), IsEmpty()) << "no event may come before the response";
  subject.on_opened(sources.at(1), revision{8});
  EXPECT_THAT(responses(), ElementsAre("1 created at 7", "2 created", "-1 taken"));
  EXPECT_THAT(actions(), ElementsAre("acknowledge 1", "acknowledge 2"));
}

TEST_F(watches_of_one_client, are_closed_when_they_open_after_they_were_canceled) {
  create(1);
  cancel(1);
  EXPECT_THAT(responses(), ElementsAre("1 created", "1 canceled"));
  EXPECT_THAT(actions(), ElementsAre("open 1 at 0"));
  subject.on_opened(sources.at(1), revision{8});
  EXPECT_THAT(actions(), ElementsAre("close 1"));
  EXPECT_THAT(responses(), IsEmpty());
}

TEST_F(watches_of_one_client, send_canceled_after_a_delayed_created_response) {
  create(1);
  create(2, 5);
  actions();
  subject.on_opened(sources.at(2), revision{5});
  cancel(2);
  EXPECT_THAT(responses(), IsEmpty());
  subject.on_opened(sources.at(1), revision{8});
  EXPECT_THAT(responses(), ElementsAre("1 created at 7", "2 created", "2 canceled"));
}

TEST_F(watches_of_one_client, acknowledge_each_batch_once_it_is_queued) {
  open(1, 8);
  update(1, {events(8, 1), events(9, 2)});
  EXPECT_THAT(responses(), ElementsAre("1 3 events at 9"));
  EXPECT_THAT(actions(), ElementsAre("acknowledge 1"));
}

TEST_F(watches_of_one_client, send_the_events_of_a_large_write_together) {
  open(1, 8);
  update(1, {events(8, 1), events(9, 2, false)});
  EXPECT_THAT(responses(), ElementsAre("1 1 events at 8"));
  update(1, {events(9, 2, false)});
  EXPECT_THAT(responses(), IsEmpty());
  update(1, {events(9, 1)});
  EXPECT_THAT(responses(), ElementsAre("1 5 events at 9"));
}

TEST_F(watches_of_one_client, fragment_large_responses_on_request) {
  subject.on_request(watch_create_request{1, {"k", "l"}, {}, true});
  actions();
  subject.on_opened(sources.at(1), revision{8});
  auto large = events(8, 5);
  for (auto& each : large.events)
    each.now.value.resize(std::size_t{600} << 10);
  update(1, {large});
  EXPECT_THAT(responses(), ElementsAre("1 created at 7", "1 2 events at 8 and",
                                       "1 2 events at 8 and", "1 1 events at 8"));
}

TEST_F(watches_of_one_client, pause_while_their_client_reads_nothing) {
  open(1, 8);
  update(1, {oversized_update(8), events(9, 1, false)});
  actions();
  update(1, {events(9, 1)});
  EXPECT_THAT(actions(), ElementsAre("close 1"));
  EXPECT_THAT(responses(), ElementsAre("1 1 events at 8"));
  EXPECT_THAT(actions(), ElementsAre("open 1 at 9")) << "where it was";
  subject.on_opened(sources.at(1), revision{9});
  EXPECT_THAT(actions(), ElementsAre("acknowledge 1"));
  EXPECT_THAT(responses(), IsEmpty()) << "the client knows that it was created";
  update(1, {events(9, 2)});
  EXPECT_THAT(responses(), ElementsAre("1 2 events at 9"));
}

TEST_F(watches_of_one_client, resume_at_the_first_unsent_event_after_a_pause) {
  open(1, 3);
  open(2, 3);
  update(1, {oversized_update(900)});
  update(2, {events(901, 1)});
  actions();
  responses();
  EXPECT_THAT(actions(), ElementsAre("open 2 at 901"));
}

TEST_F(watches_of_one_client, wait_for_their_own_creation_where_an_id_is_used_again) {
  create(1);
  create(2);
  cancel(2);
  create(3);
  create(2);
  actions();
  subject.on_opened(sources.at(2), revision{8});
  subject.on_opened(sources.at(1), revision{8});
  EXPECT_THAT(responses(), ElementsAre("1 created at 7", "2 created", "2 canceled"));
  EXPECT_THAT(actions(), ElementsAre("acknowledge 1"));
}

TEST_F(watches_of_one_client, are_opened_again_until_there_is_a_leader) {
  create(1);
  actions();
  subject.on_opened(sources.at(1), make_error(errc::no_leader));
  EXPECT_THAT(actions(), ElementsAre("reopen later"));
  subject.on_timer(timer);
  EXPECT_THAT(actions(), ElementsAre("open 1 at 0"));
  subject.on_timer(timer);
  EXPECT_THAT(actions(), IsEmpty()) << "that opening is over";
  subject.on_opened(sources.at(1), revision{3});
  EXPECT_THAT(responses(), ElementsAre("1 created at 2"));
}

TEST_F(watches_of_one_client, are_canceled_by_compaction) {
  auto compacted = make_error(errc::compacted);
  compacted.at = revision{6};
  create(1, 2);
  actions();
  subject.on_opened(sources.at(1), compacted);
  EXPECT_THAT(responses(), ElementsAre("1 created", "1 canceled"));
  open(2, 3);
  subject.on_batch(sources.at(2), compacted);
  const auto last = subject.take_responses();
  ASSERT_EQ(last.size(), 1U);
  EXPECT_EQ(last[0].reason.at, revision{6});
  EXPECT_THAT(actions(), ElementsAre("close 2"));
}

TEST_F(watches_of_one_client, report_progress_once_all_have_caught_up) {
  open(1, 3);
  open(2, 8);
  send_progress_request();
  send_progress_request();
  EXPECT_THAT(actions(), ElementsAre("newest"));
  subject.on_newest_revision(revision_query_purpose::client_progress_request, revision{7});
  EXPECT_THAT(actions(), ElementsAre("progress 1 at 7"));
  update(1, {events(5, 1)});
  EXPECT_THAT(responses(), ElementsAre("1 1 events at 5"));
  EXPECT_THAT(actions(), ElementsAre("progress 1 at 7", "acknowledge 1"));
  update(1, {progress(7)});
  EXPECT_THAT(responses(), ElementsAre("-1 progress at 7"));
  EXPECT_THAT(actions(), ElementsAre("acknowledge 1", "newest")) << "it was asked for twice";
  subject.on_newest_revision(revision_query_purpose::client_progress_request, revision{7});
  EXPECT_THAT(responses(), ElementsAre("-1 progress at 7"));
}

TEST_F(watches_of_one_client, do_not_wait_for_the_progress_of_a_canceled_one) {
  open(1, 3);
  send_progress_request();
  subject.on_newest_revision(revision_query_purpose::client_progress_request, revision{7});
  EXPECT_THAT(responses(), IsEmpty());
  cancel(1);
  EXPECT_THAT(responses(), ElementsAre("1 canceled", "-1 progress at 7"));
}

TEST_F(watches_of_one_client, delay_progress_for_a_watch_created_after_the_request) {
  open(1, 3);
  send_progress_request(7);
  create(2, 5);
  actions();
  subject.on_opened(sources.at(2), revision{5});
  update(1, {progress(7)});
  EXPECT_THAT(responses(), ElementsAre("2 created"));
  update(2, {events(6, 1), progress(7)});
  EXPECT_THAT(responses(), ElementsAre("2 1 events at 6", "-1 progress at 7"));
}

TEST_F(watches_of_one_client, report_progress_once_the_last_watch_opens) {
  create(1);
  send_progress_request(7);
  actions();
  subject.on_opened(sources.at(1), revision{8});
  EXPECT_THAT(responses(), ElementsAre("1 created at 7", "-1 progress at 7"));
}

TEST_F(watches_of_one_client, raise_the_progress_target_to_the_latest_sent_event) {
  open(1, 3);
  open(2, 3);
  send_progress_request(7);
  update(1, {events(9, 1)});
  actions();
  update(2, {progress(7)});
  EXPECT_THAT(responses(), ElementsAre("1 1 events at 9"));
  EXPECT_THAT(actions(), ElementsAre("acknowledge 2", "progress 2 at 9", "hold"));
  update(1, {events(10, 1)});
  EXPECT_THAT(responses(), IsEmpty());
  update(2, {events(8, 1), events(11, 1)});
  EXPECT_THAT(responses(), ElementsAre("2 1 events at 8", "-1 progress at 9", "1 1 events at 10",
                                       "2 1 events at 11"));
}

TEST_F(watches_of_one_client, release_held_events_after_the_hold_timeout) {
  open(1, 3);
  open(2, 8);
  update(1, {events(9, 1)});
  send_progress_request(7);
  update(1, {events(10, 1)});
  actions();
  EXPECT_THAT(responses(), ElementsAre("1 1 events at 9"));
  subject.on_timer(timer);
  EXPECT_THAT(responses(), ElementsAre("1 1 events at 10"));
  update(2, {progress(10)});
  EXPECT_THAT(responses(), ElementsAre("-1 progress at 10"));
}

TEST_F(watches_of_one_client, report_no_progress_before_their_start_revision) {
  create(1, 50, true);
  actions();
  subject.on_opened(sources.at(1), revision{50});
  report(48);
  send_progress_request(48);
  EXPECT_THAT(responses(), ElementsAre("1 created"));
  report(49);
  send_progress_request(49);
  EXPECT_THAT(responses(), ElementsAre("1 progress at 49", "-1 progress at 49"));
}

TEST_F(watches_of_one_client, report_nothing_before_they_are_created) {
  create(1);
  create(2, 0, true);
  actions();
  subject.on_opened(sources.at(2), revision{8});
  report(7);
  EXPECT_THAT(responses(), IsEmpty());
  subject.on_opened(sources.at(1), revision{8});
  EXPECT_THAT(responses(), ElementsAre("1 created at 7", "2 created at 7", "2 progress at 7"));
}

TEST_F(watches_of_one_client, queue_no_reports_for_a_client_that_reads_nothing) {
  open(1, 8, true);
  open(2, 8);
  update(2, {oversized_update(8)});
  update(1, {progress(8)});
  report(8);
  EXPECT_THAT(responses(), ElementsAre("2 1 events at 8"));
}

TEST_F(watches_of_one_client, all_report_even_if_that_fills_the_queue) {
  stream_settings small;
  small.queued_bytes_max = 1;
  subject = watch_multiplexer{small};
  open(1, 8, true);
  open(2, 8, true);
  report(7);
  EXPECT_THAT(responses(), ElementsAre("1 progress at 7", "2 progress at 7"));
}

TEST_F(watches_of_one_client, stop_polling_the_store_when_no_watch_needs_progress) {
  open(1, 8, true);
  cancel(1);
  subject.on_timer(timer);
  EXPECT_THAT(actions(), ElementsAre("close 1", "newest for reports"));
  report(7);
  EXPECT_THAT(actions(), IsEmpty());
  create(1, 0, true);
  EXPECT_THAT(actions(), ElementsAre("report later", "open 1 at 0"));
}

TEST_F(watches_of_one_client, report_progress_only_if_they_had_no_events) {
  create(1, 0, true);
  EXPECT_THAT(actions(), ElementsAre("report later", "open 1 at 0"));
  subject.on_opened(sources.at(1), revision{3});
  open(2, 3);
  update(1, {events(3, 1)});
  responses();
  actions();
  report(4);
  EXPECT_THAT(responses(), IsEmpty());
  EXPECT_THAT(actions(), ElementsAre("report later"));
  report(4);
  EXPECT_THAT(actions(), ElementsAre("report later", "progress 1 at 4"));
  update(1, {progress(4)});
  EXPECT_THAT(responses(), ElementsAre("1 progress at 4"));
}

} // namespace
} // namespace quorate::etcd

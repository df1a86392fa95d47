// The decisions of a stream of watches, without a store or threads.
#include "etcd/calls/watches/watch_multiplexer.hpp"

#include "etcd/calls/watches/watch_responses.hpp"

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

constexpr std::size_t nothing_queued = 0;
constexpr std::size_t much_queued = std::size_t{5} << 20;

std::string at(revision x) {
  return " at " + std::to_string(x.value);
}

/// What was asked of the store, as a word and the watch; `opened` keeps the sources.
struct describe_action {
  std::map<std::int64_t, watch_source>& opened;

  std::string operator()(const open_watch& x) const {
    opened[x.source.id] = x.source;
    return "open " + std::to_string(x.source.id) + at(x.options.from);
  }
  std::string operator()(const reopen_later& x) const {
    return "reopen " + std::to_string(x.source.id);
  }
  std::string operator()(const close_watch& x) const {
    return "close " + std::to_string(x.source.id);
  }
  std::string operator()(const acknowledge_batch& x) const {
    return "acknowledge " + std::to_string(x.source.id);
  }
  std::string operator()(const request_progress& x) const {
    return "progress " + std::to_string(x.source.id) + at(x.at);
  }
  std::string operator()(const ask_newest_revision& x) const {
    return x.purpose == progress_purpose::request ? "newest" : "newest later";
  }
};

class watches_of_one_client : public testing::Test {
protected:
  void create(std::int64_t id, std::int64_t from = 0, bool reports = false) {
    pb::WatchRequest request;
    auto& wanted = *request.mutable_create_request();
    wanted.set_key("k");
    wanted.set_watch_id(id);
    wanted.set_start_revision(from);
    wanted.set_progress_notify(reports);
    subject.on_request(request);
  }
  void cancel(std::int64_t id) {
    pb::WatchRequest request;
    request.mutable_cancel_request()->set_watch_id(id);
    subject.on_request(request);
  }
  void ask_progress() {
    pb::WatchRequest request;
    request.mutable_progress_request();
    subject.on_request(request);
  }

  std::vector<std::string> actions() {
    std::vector<std::string> out;
    for (const auto& each : subject.take_actions())
      out.push_back(std::visit(describe_action{sources}, each));
    return out;
  }

  /// As `WATCH KIND at REVISION`.
  std::vector<std::string> responses() {
    std::vector<std::string> out;
    for (const auto& each : subject.take_responses()) {
      const auto& x = each.message;
      const std::string kind = x.created() && x.canceled() ? "refused"
                               : x.created()               ? "created"
                               : x.canceled()              ? "canceled"
                               : x.events_size() != 0 ? std::to_string(x.events_size()) + " events"
                                                      : "progress";
      out.push_back(std::to_string(x.watch_id()) + ' ' + kind
                    + (each.at ? at(*each.at) : std::string{}));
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

  void update(std::int64_t id, std::vector<watch_update> updates,
              std::size_t queued_bytes = nothing_queued) {
    subject.on_batch(sources.at(id), std::move(updates), queued_bytes);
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
  std::map<std::int64_t, watch_source> sources; ///< The newest opening of each watch.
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
  EXPECT_THAT(responses(), ElementsAre("1 created at 7", "2 created", "-1 refused"));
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

TEST_F(watches_of_one_client, are_canceled_behind_their_creation_if_another_one_delays_it) {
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

TEST_F(watches_of_one_client, pause_while_their_client_reads_nothing) {
  open(1, 8);
  update(1, {events(8, 1), events(9, 1, false)});
  responses();
  actions();
  update(1, {events(9, 1)}, much_queued);
  EXPECT_THAT(responses(), IsEmpty());
  EXPECT_THAT(actions(), ElementsAre("close 1"));
  EXPECT_FALSE(watch_multiplexer::is_drained(much_queued));
  EXPECT_TRUE(watch_multiplexer::is_drained(nothing_queued));
  subject.on_drained();
  EXPECT_THAT(actions(), ElementsAre("open 1 at 9")) << "where it was";
  subject.on_opened(sources.at(1), revision{9});
  EXPECT_THAT(actions(), ElementsAre("acknowledge 1"));
  EXPECT_THAT(responses(), IsEmpty()) << "the client knows that it was created";
  subject.on_drained();
  EXPECT_THAT(actions(), IsEmpty());
}

TEST_F(watches_of_one_client, are_opened_again_until_there_is_a_leader) {
  create(1);
  actions();
  const auto first = sources.at(1);
  subject.on_open_failed(first, make_error(errc::no_leader));
  EXPECT_THAT(actions(), ElementsAre("reopen 1"));
  subject.on_reopen(first);
  EXPECT_THAT(actions(), ElementsAre("open 1 at 0"));
  subject.on_reopen(first);
  EXPECT_THAT(actions(), IsEmpty()) << "that opening is over";
  subject.on_opened(sources.at(1), revision{3});
  EXPECT_THAT(responses(), ElementsAre("1 created at 2"));
}

TEST_F(watches_of_one_client, end_where_history_is_gone) {
  auto compacted = make_error(errc::compacted);
  compacted.at = revision{6};
  create(1, 2);
  actions();
  subject.on_open_failed(sources.at(1), compacted);
  EXPECT_THAT(responses(), ElementsAre("1 created", "1 canceled at 0"));
  open(2, 3);
  subject.on_batch(sources.at(2), compacted, nothing_queued);
  const auto last = subject.take_responses();
  ASSERT_EQ(last.size(), 1U);
  EXPECT_EQ(last[0].message.compact_revision(), 6);
  EXPECT_THAT(actions(), ElementsAre("close 2"));
}

TEST_F(watches_of_one_client, have_one_progress_when_none_is_behind) {
  open(1, 3);
  open(2, 8);
  ask_progress();
  ask_progress();
  EXPECT_THAT(actions(), ElementsAre("newest"));
  subject.on_newest_revision(progress_purpose::request, revision{7});
  EXPECT_THAT(actions(), ElementsAre("progress 1 at 7"));
  update(1, {events(5, 1)});
  EXPECT_THAT(responses(), ElementsAre("1 1 events at 5"));
  EXPECT_THAT(actions(), ElementsAre("progress 1 at 7", "acknowledge 1"));
  update(1, {progress(7)});
  EXPECT_THAT(responses(), ElementsAre("-1 progress at 7"));
  EXPECT_THAT(actions(), ElementsAre("newest", "acknowledge 1")) << "it was asked for twice";
  subject.on_newest_revision(progress_purpose::request, revision{7});
  EXPECT_THAT(responses(), ElementsAre("-1 progress at 7"));
}

TEST_F(watches_of_one_client, do_not_wait_for_the_progress_of_a_canceled_one) {
  open(1, 3);
  ask_progress();
  subject.on_newest_revision(progress_purpose::request, revision{7});
  EXPECT_THAT(responses(), IsEmpty());
  cancel(1);
  EXPECT_THAT(responses(), ElementsAre("-1 progress at 7", "1 canceled"));
}

TEST_F(watches_of_one_client, report_progress_only_if_they_had_no_events) {
  create(1, 0, true);
  EXPECT_THAT(actions(), ElementsAre("newest later", "open 1 at 0"));
  subject.on_opened(sources.at(1), revision{3});
  open(2, 3);
  update(1, {events(3, 1)});
  responses();
  actions();
  subject.on_newest_revision(progress_purpose::reports, revision{4});
  EXPECT_THAT(responses(), IsEmpty());
  EXPECT_THAT(actions(), ElementsAre("newest later"));
  subject.on_newest_revision(progress_purpose::reports, revision{4});
  EXPECT_THAT(actions(), ElementsAre("progress 1 at 4", "newest later"));
  update(1, {progress(4)});
  EXPECT_THAT(responses(), ElementsAre("1 progress at 4"));
}

} // namespace
} // namespace quorate::etcd

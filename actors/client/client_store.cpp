// Implements the public client's ranges, transactions and store-wide operations.
#include "quorate/client.hpp"
#include "actors/client/records.hpp"
#include "actors/client/replies.hpp"
#include "actors/process/facade.hpp"
#include "runtime/kv/records.hpp"
#include "runtime/kv/txn_rules.hpp"
#include "runtime/queues/transitions.hpp"

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>
#include <variant>

namespace quorate {

namespace {

// -- reply conversion -----------------------------------------------------------------------------

result<kv::change_result> extract_change_result(client_side::client_reply reply) {
  auto done = api::extract_reply<kv::change_result>(std::move(reply));
  if (!done || done->outcome == errc::none)
    return done;
  auto failure = done->outcome == errc::response_too_large ? kv::txn_reply_too_large_error()
                                                           : make_error(done->outcome);
  if (done->outcome == errc::response_lost && !done->results.blocks.empty()
      && !done->results.blocks.front().succeeded)
    failure.message = "The comparisons failed, so the transaction's else branch took effect. Its "
                      "response was too large to be retained: read at its revision.";
  failure.at = done->at_revision;
  return failure;
}

result<revision> extract_store_revision(client_side::client_reply reply) {
  const auto done = extract_change_result(std::move(reply));
  return done ? result<revision>{done->at_revision} : done.error();
}

result<txn_result> to_txn_result(client_side::client_reply reply) {
  if (auto* store = std::get_if<kv::store_reply>(&reply))
    if (auto* read = std::get_if<kv::txn_read_reply>(store))
      return api::to_public(std::move(read->results), read->store_revision);
  auto done = extract_change_result(std::move(reply));
  return done ? result<txn_result>{api::to_public(std::move(done->results), done->at_revision)}
              : done.error();
}

/// Converts the reply to a single-step transaction into the result of that step.
template <class Step>
result<Step> to_single_step_result(client_side::client_reply reply) {
  auto done = to_txn_result(std::move(reply));
  if (!done)
    return done.error();
  auto* step = done->steps.empty() ? nullptr : std::get_if<Step>(&done->steps.front());
  return step != nullptr ? result<Step>{std::move(*step)} : unexpected_reply_error();
}

result<store_status> to_store_status(client_side::client_reply reply) {
  const auto state = api::extract_reply<kv::store_state>(std::move(reply));
  if (!state)
    return state.error();
  return store_status{state->current_revision,    state->first_readable_revision,
                      state->key_count,           state->key_value_bytes,
                      state->history_event_count, state->history_bytes,
                      state->history_bytes_max,   state->lease_count,
                      state->watch_count};
}

template <class Step>
// NOLINTNEXTLINE(performance-unnecessary-value-param): a put is moved from.
kv::change make_single_step_txn(Step request) {
  kv::txn all;
  all.blocks.emplace_back().then.emplace_back(api::to_message(std::move(request)));
  return all;
}

// -- paged range reads ----------------------------------------------------------------------------

std::size_t memory_bytes_of(const std::vector<key_value>& entries) {
  auto bytes = entries.size() * sizeof(key_value);
  for (const auto& entry : entries)
    bytes += entry.key.size() + entry.value.size();
  return bytes;
}

/// Reads a range in pages. All pages are read at the first page's revision, on any node.
class paged_range_reader : public std::enable_shared_from_this<paged_range_reader> {
public:
  paged_range_reader(std::shared_ptr<api::client_handle> to, const range_request& request,
                     client::callback<range_result> done)
    : handle_(std::move(to)),
      query_(api::to_message(request)),
      consistency_(api::to_message(request.how.level)),
      on_done_(std::move(done)),
      needs_count_(query_.with_count || query_.count_only),
      memory_bytes_max_(request.how.memory_bytes_max) {
    // nop
  }

  void request_page() {
    handle_->submit(kv::store_request{kv::range_request{query_, consistency_}},
                    [self = shared_from_this()](client_side::client_reply x) {
                      self->on_page_reply(std::move(x));
                    });
  }

private:
  void on_page_reply(client_side::client_reply answer) {
    auto page = api::extract_reply<kv::range_reply>(std::move(answer));
    const bool first = !result_.at;
    // A later page may reach a replica that hasn't applied the first page's revision yet.
    if (!page && !first && page.error().code == errc::future_revision
        && std::exchange(consistency_, kv::consistency::linearizable) == kv::consistency::local)
      return request_page();
    if (!page)
      return finish(page.error());
    if (first) {
      result_.at = query_.at_revision ? query_.at_revision : page->store_revision;
      result_.newest = page->store_revision;
    }
    if (first && (needs_count_ || !page->range.has_more))
      result_.count = page->range.count;
    auto found = api::to_public(std::move(page->range), result_.at);
    const auto received = found.entries.size();
    const auto page_bytes = memory_bytes_of(found.entries);
    std::move(found.entries.begin(), found.entries.end(), std::back_inserter(result_.entries));
    result_.more = found.more;
    const bool enough = query_.limit != 0 && received >= query_.limit;
    if (!found.more || enough || received == 0 || query_.sort_by != kv::sort_target::key) {
      if (!found.more && !first && !needs_count_)
        result_.count = result_.entries.size();
      return finish(std::move(result_));
    }
    memory_bytes_ = (first ? 0 : memory_bytes_) + page_bytes;
    if (memory_bytes_max_ != 0 && memory_bytes_ > memory_bytes_max_)
      return finish(make_error(errc::response_too_large,
                               "The range needs more than the available "
                                 + std::to_string(memory_bytes_max_)
                                 + " bytes of memory. Read it in pages, with a limit."));
    if (first)
      first_query_ = query_;
    const auto discard_pages = [this] {
      query_ = first_query_;
      result_ = {};
    };
    if (!handle_->lists().add_page(list_id_, page_bytes, discard_pages,
                                   [self = shared_from_this()] { self->request_page(); }))
      return;
    advance_query_past_key(result_.entries.back().key, received);
    request_page();
  }

  void advance_query_past_key(const std::string& last, std::size_t received) {
    if (query_.descending)
      query_.keys.to = last;
    else
      query_.keys.from = last + '\0';
    query_.at_revision = result_.at;
    query_.limit -= query_.limit != 0 ? received : 0;
    query_.with_count = false;
  }

  void finish(result<range_result> x) {
    const bool has_timed_out = !x && x.error().code == errc::deadline_exceeded;
    if (on_done_)
      api::invoke_user_callback(api::callback_kind::must_not_block, [&] {
        const auto once = std::exchange(on_done_, nullptr);
        once(std::move(x));
      });
    if (list_id_ != 0)
      handle_->lists().finish(list_id_, has_timed_out);
  }

  const std::shared_ptr<api::client_handle> handle_;
  kv::range_query query_;
  kv::range_query first_query_;
  api::list_scheduler::list_id list_id_ = 0; ///< Zero while the range fits into one page.
  kv::consistency consistency_;
  client::callback<range_result> on_done_;
  const bool needs_count_;
  const std::uint64_t memory_bytes_max_;
  std::uint64_t memory_bytes_ = 0;
  range_result result_;
};

} // namespace

// -- range ----------------------------------------------------------------------------------------

void client::range(key_range keys, range_options options, callback<range_result> done) {
  std::make_shared<paged_range_reader>(state_->shared_handle(),
                                       range_request{std::move(keys), options}, std::move(done))
    ->request_page();
}

std::future<result<range_result>> client::async_range(key_range keys, range_options options) {
  return api::call_async<range_result>(
    [&](auto done) { range(std::move(keys), options, std::move(done)); });
}

result<range_result> client::range(key_range keys, range_options options) {
  return api::call_and_wait<range_result>(
    [&](auto done) { range(std::move(keys), options, std::move(done)); });
}

// -- put and erase --------------------------------------------------------------------------------

void client::put(put_request request, callback<put_result> done) {
  state_->handle().submit(
    make_single_step_txn(std::move(request)),
    api::make_reply_callback(std::move(done), to_single_step_result<put_result>));
}

std::future<result<put_result>> client::async_put(put_request request) {
  return api::call_async<put_result>([&](auto done) { put(std::move(request), std::move(done)); });
}

result<put_result> client::put(put_request request) {
  return api::call_and_wait<put_result>(
    [&](auto done) { put(std::move(request), std::move(done)); });
}

void client::erase(erase_request request, callback<erase_result> done) {
  state_->handle().submit(
    make_single_step_txn(std::move(request)),
    api::make_reply_callback(std::move(done), to_single_step_result<erase_result>));
}

std::future<result<erase_result>> client::async_erase(erase_request request) {
  return api::call_async<erase_result>(
    [&](auto done) { erase(std::move(request), std::move(done)); });
}

result<erase_result> client::erase(erase_request request) {
  return api::call_and_wait<erase_result>(
    [&](auto done) { erase(std::move(request), std::move(done)); });
}

// -- transactions ---------------------------------------------------------------------------------

// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature is released.
void client::run(txn request, callback<txn_result> done) {
  auto all = api::to_message(request);
  auto convert = [taken = queues::explain_absent_key(all.blocks)](client_side::client_reply reply) {
    auto out = to_txn_result(std::move(reply));
    if (!out && taken && out.error().code == errc::key_absent)
      out = *taken;
    return out;
  };
  auto call = kv::has_writes(all)
                ? client_side::client_request{kv::change{std::move(all)}}
                : client_side::client_request{kv::store_request{
                  kv::txn_read_request{std::move(all), api::to_message(request.level)}}};
  state_->handle().submit(std::move(call),
                          api::make_reply_callback(std::move(done), std::move(convert)));
}

std::future<result<txn_result>> client::async_run(txn request) {
  return api::call_async<txn_result>([&](auto done) { run(std::move(request), std::move(done)); });
}

result<txn_result> client::run(txn request) {
  return api::call_and_wait<txn_result>(
    [&](auto done) { run(std::move(request), std::move(done)); });
}

// -- the store as a whole -------------------------------------------------------------------------

void client::compact(revision up_to, callback<revision> done) {
  state_->handle().submit(kv::change{kv::compaction{up_to}},
                          api::make_reply_callback(std::move(done), extract_store_revision));
}

std::future<result<revision>> client::async_compact(revision up_to) {
  return api::call_async<revision>([&](auto done) { compact(up_to, std::move(done)); });
}

result<revision> client::compact(revision up_to) {
  return api::call_and_wait<revision>([&](auto done) { compact(up_to, std::move(done)); });
}

void client::limit_history(std::uint64_t bytes, callback<revision> done) {
  state_->handle().submit(kv::change{kv::history_limit{bytes}},
                          api::make_reply_callback(std::move(done), extract_store_revision));
}

std::future<result<revision>> client::async_limit_history(std::uint64_t bytes) {
  return api::call_async<revision>([&](auto done) { limit_history(bytes, std::move(done)); });
}

result<revision> client::limit_history(std::uint64_t bytes) {
  return api::call_and_wait<revision>([&](auto done) { limit_history(bytes, std::move(done)); });
}

void client::status(read_level level, callback<store_status> done) {
  state_->handle().submit(kv::store_request{kv::store_status_request{api::to_message(level)}},
                          api::make_reply_callback(std::move(done), to_store_status));
}

std::future<result<store_status>> client::async_status(read_level level) {
  return api::call_async<store_status>([&](auto done) { status(level, std::move(done)); });
}

result<store_status> client::status(read_level level) {
  return api::call_and_wait<store_status>([&](auto done) { status(level, std::move(done)); });
}

} // namespace quorate

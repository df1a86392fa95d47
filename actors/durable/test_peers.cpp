#include "actors/durable/test_peers.hpp"

#include "actors/durable/job_text.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/text/utf8.hpp"
#include "runtime/client/queues/queue_worker.hpp"
#include "runtime/durable/records.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/queues/outcome_marks.hpp"
#include "runtime/queues/transitions.hpp"
#include "runtime/schema/stored_type.hpp"

#include <algorithm>
#include <map>

namespace quorate::api {

namespace {

/// Returns what the asker gets if each attempt of its job returns `returned`. The errors that only
/// the leader produces pass unchanged, so that a test can supply them.
result<std::string> final_job_outcome(const result<std::string>& returned) {
  const auto attempt = queues::to_attempt_result({}, returned);
  if (returned && returned->size() > limits::job_bytes_max)
    return queues::lost_result_error();
  const auto code = returned ? errc::none : returned.error().code;
  if (attempt.outcome == kv::attempt_outcome::done || code == errc::refused
      || code == errc::key_absent || code == errc::response_lost)
    return returned;
  return error{errc::job_rejected, std::string{attempt.output_or_error.view()}};
}

} // namespace

void test_peers::receive(const std::vector<kv::record>& created) {
  receive_messages(created);
  receive_jobs(created);
}

void test_peers::receive_messages(const std::vector<kv::record>& created) {
  std::map<std::string_view, question> by_id;
  for (const auto& record : created) {
    const auto& key = record.key;
    const auto start = std::min(key.size(), kv::entity_keys.size());
    const auto set = kv::unescape_name(key.substr(start, key.find('/', start) - start))
                       .value_or("");
    const auto receiver = durable::set_keys{set}.entity_of(durable::folder::inbox, key);
    if (!receiver || durable::is_parked(key))
      continue;
    auto opened = durable::read_delivery(record.value).open();
    const bool is_question = opened.kind == kv::envelope_kind::question;
    if (sets_.contains(opened.sender_set)
        && (is_question || opened.kind == kv::envelope_kind::message))
      messages.push_back({set, *receiver, std::string{opened.content.view()}});
    if (sets_.contains(set))
      continue;
    if (opened.kind == kv::envelope_kind::entity_reply) {
      replies.push_back(std::move(opened));
    } else if (is_question) {
      opened.kind = kv::envelope_kind::entity_reply;
      address asker{std::exchange(opened.sender_set, set), std::exchange(opened.sender, *receiver)};
      by_id[durable::id_in(key)] = {key, std::move(asker), std::move(opened)};
    }
  }
  for (auto& [id, asked] : by_id)
    unanswered_.push_back(std::move(asked));
}

void test_peers::receive_jobs(const std::vector<kv::record>& created) {
  std::multimap<std::size_t, testing::sent_message<std::string>> by_position;
  for (const auto& record : created)
    if (const auto key = queues::parse_key(record.key);
        key && key->kind == queues::key_kind::waiting) {
      const auto added = queues::parse_job_record(record.value.view());
      by_position.insert({added->position, {key->queue, key->name, std::string{added->value}}});
    }
  for (auto& [position, added] : by_position) {
    for (const auto& set : sets_) {
      const durable::set_keys keys{set};
      auto key = queues::asked_key(keys.prefix(), added.set, added.key);
      const auto* asked = store_.content().find_content(key);
      if (asked == nullptr || workers_.serves(added.set))
        continue;
      auto envelope = kv::read_envelope(asked->value.view()).value();
      const auto inbox = queues::inboxes_beside(key).append(envelope.content.view());
      unanswered_.push_back({std::move(key),
                             {set, keys.entity_of(durable::folder::inbox, inbox + '0').value()},
                             std::move(envelope)});
    }
    jobs.push_back(std::move(added));
  }
}

void test_peers::send(std::string_view set, const std::string& key, kv::envelope message) {
  message.period_ms = store_.wall_ms();
  const auto id = durable::message_id(store_.content().current_revision(), UINT64_MAX, 0);
  const auto sealed = durable::write_record(durable::seal(std::move(message)));
  store_.write(
    {{}, {txns::put(durable::set_keys{set}.key(durable::folder::inbox, key, id), sealed)}, {}});
}

bool test_peers::is_open(const question& asked) const {
  const auto prefix = durable::set_keys{asked.asker.first}.asker(asked.asker.second);
  const auto* asker = store_.content().find_content(prefix);
  const auto* stored = store_.content().find_content(prefix
                                                     + kv::escape_name(asked.reply.question_id));
  if (asker == nullptr || stored == nullptr)
    return false;
  const auto record = durable::read_question(stored->value.view());
  return record
         && durable::read_record<durable::asker_record>(asker->value.view())->awaits(*record);
}

std::vector<test_peers::question>::iterator test_peers::find_question(const address& asker,
                                                                      const std::string& tag,
                                                                      const std::string& sender) {
  // Job names are generated, so a test may have invented one.
  const auto is_sender = [&](const auto& x) { return x.key == sender; };
  const bool is_known = !sender.empty()
                        && (std::any_of(jobs.begin(), jobs.end(), is_sender)
                            || std::any_of(messages.begin(), messages.end(), is_sender));
  const auto matches = [&](const question& x) {
    const bool takes_any = x.reply.kind == kv::envelope_kind::job_reply ? !is_known
                                                                        : sender.empty();
    return x.asker == asker && x.reply.subject == tag && (takes_any || x.reply.sender == sender);
  };
  const auto oldest = std::find_if(unanswered_.begin(), unanswered_.end(), matches);
  const auto open = std::find_if(oldest, unanswered_.end(),
                                 [&](const question& x) { return matches(x) && is_open(x); });
  return is_known || open == unanswered_.end() ? oldest : open;
}

result<void> test_peers::reply(const address& asker, const detail::request_type& type,
                               const result<std::string>& outcome, const std::string& sender) {
  const auto found = find_question(asker, type.message.tag, sender);
  if (found == unanswered_.end())
    return make_error(errc::invalid_argument,
                      "The test's reply wasn't delivered, because the entity '" + asker.second
                        + "' has no unanswered question " + durable::describe_tag(type.message.tag)
                        + (sender.empty() ? "" : " to '" + sender + "'")
                        + ". Let a handler ask first.");
  const bool is_job = found->reply.kind == kv::envelope_kind::job_reply;
  if (is_job && queues::is_postponement(queues::to_attempt_result({}, outcome)))
    return {};
  auto asked = std::move(*found);
  unanswered_.erase(found);
  if (is_job) {
    end_job(asked, final_job_outcome(write_job_result(durable::parse_layout(type.reply), outcome)));
    return {};
  }
  asked.reply.layout = outcome ? type.reply.layout : "";
  asked.reply.content = shared_bytes::copy_of(
    outcome ? *outcome
            : base::truncate_utf8(outcome.error().message, limits::job_error_text_bytes_max));
  asked.reply.code = static_cast<std::uint16_t>(outcome ? errc::none : outcome.error().code);
  store_.write({{}, {txns::erase(asked.store_key)}, {}});
  send(asker.first, asker.second, asked.reply);
  return {};
}

void test_peers::end_job(const question& asked, const result<std::string>& outcome) {
  const queues::queue_keys queue{asked.reply.sender_set};
  kv::txn_block block{{}, {txns::erase(queue.waiting_key(asked.reply.sender))}, {}};
  if (const auto* stored = store_.content().find_content(asked.store_key))
    queues::add_reply_steps(block,
                            {queue, rng_, store_.wall_ms(), 0, store_.content().current_revision()},
                            {asked.store_key, stored->value.view(), stored->mod_revision},
                            outcome ? result<std::string_view>{*outcome} : outcome.error());
  store_.write(std::move(block));
}

} // namespace quorate::api

// etcd's Election service. Most clients build elections from transactions and watches instead.
#include "etcd/rpc/auth/stream_users.hpp"
#include "etcd/rpc/locks/lock_rpc.hpp"
#include "etcd/rpc/ranges.hpp"
#include "etcd/rpc/state.hpp"

#include <algorithm>
#include <optional>

namespace quorate::etcd {

namespace {

lock_request to_candidate(const elections::CampaignRequest& request) {
  return {request.name(), request.value(), lease_id{static_cast<std::uint64_t>(request.lease())}};
}

elections::CampaignResponse campaign_response(rpc_context& context,
                                              const elections::CampaignRequest& request,
                                              const lock_grant& grant) {
  elections::CampaignResponse out;
  context.headers.fill_and_record_revision(*out.mutable_header(), grant.store_revision);
  auto& leader = *out.mutable_leader();
  leader.set_name(request.name());
  leader.set_key(grant.key);
  leader.set_rev(static_cast<std::int64_t>(grant.created.value));
  leader.set_lease(static_cast<std::int64_t>(grant.lease.value));
  return out;
}

comparison still_leads(const elections::LeaderKey& leader) {
  comparison out;
  out.keys = only(leader.key());
  out.field = compared_field::created;
  out.number = static_cast<std::uint64_t>(leader.rev());
  return out;
}

/// etcd reports election errors with the status code UNKNOWN.
outcome not_leader() {
  return {status_code::unknown, "election: not leader"};
}

outcome no_leader_key() {
  return {status_code::unknown, R"("leader" field must be provided)"};
}

struct election_result {
  std::optional<key_value> leader;
  revision store_revision{};
};

/// Picks the leader: the oldest key that belongs to the election.
election_result result_of(range_result candidates, const std::string& name) {
  election_result out{{}, candidates.at};
  for (auto& each : candidates.entries)
    if (is_key_of_lock(each.key, name) && (!out.leader || each.created < out.leader->created))
      out.leader = std::move(each);
  return out;
}

/// Reads only the oldest key, and falls back to all keys if that key belongs to a nested election
/// name.
void find_leader(client store, const std::string& name,
                 const client::callback<election_result>& on_found) {
  range_options oldest;
  oldest.order = sort_by::created;
  oldest.limit = 1;
  store.range(
    prefix(name + '/'), oldest, [store, name, on_found](result<range_result> found) mutable {
      if (!found)
        return on_found(found.error());
      auto first = result_of(*found, name);
      if (first.leader || found->entries.empty())
        return on_found(std::move(first));
      store.range(prefix(name + '/'), {}, [name, on_found](result<range_result> all) {
        on_found(all ? result<election_result>{result_of(std::move(*all), name)} : all.error());
      });
    });
}

/// Sends the leader's key whenever the leader or its value changes.
class leader_observation : public observe_stream,
                           public closable,
                           public std::enable_shared_from_this<leader_observation> {
public:
  leader_observation(std::shared_ptr<rpc_context> context, client store, ready_callback on_ready)
    : context_(std::move(context)),
      client_(std::move(store)),
      responses_(std::move(on_ready)) {
    // nop
  }

  void on_request(const elections::LeaderRequest& request) override {
    {
      const std::lock_guard guard{mutex_};
      if (!name_.empty())
        return;
      name_ = request.name();
    }
    // The watch is opened before the leader is read, so that no change is missed between.
    client_.watch(prefix(request.name() + '/'), {},
                  [self = weak_from_this()](result<quorate::watch> opened) {
                    if (const auto alive = self.lock())
                      alive->on_opened(std::move(opened));
                  });
  }
  void on_half_close() override {
    // The stream continues until the client disconnects.
  }
  std::optional<elections::LeaderResponse> take() override {
    return responses_.take();
  }
  std::optional<outcome> final_outcome() const override {
    return responses_.final_outcome();
  }
  void on_disconnect() override {
    std::shared_ptr<quorate::watch> closed; // Destroyed without the lock.
    {
      const std::lock_guard guard{mutex_};
      closed = std::exchange(changes_, nullptr);
      disconnected_ = true;
    }
    responses_.close();
  }
  void close(const outcome& reason) override {
    responses_.finish(reason);
    responses_.notify();
  }

private:
  void on_opened(result<quorate::watch> opened) {
    if (!opened)
      return close(outcome_of_open_stream(opened.error()));
    {
      const std::lock_guard guard{mutex_};
      if (disconnected_)
        return;
      changes_ = std::make_shared<quorate::watch>(std::move(*opened));
    }
    read_leader();
  }

  void read_leader() {
    find_leader(client_, name_, [self = weak_from_this()](result<election_result> found) {
      if (const auto alive = self.lock())
        alive->on_leader(std::move(found));
    });
  }

  void on_leader(result<election_result> found) {
    if (!found)
      return close(outcome_of_open_stream(found.error()));
    std::shared_ptr<quorate::watch> changes;
    {
      const std::lock_guard guard{mutex_};
      changes = changes_;
      if (found->leader && sent_revision_ != found->leader->modified) {
        sent_revision_ = found->leader->modified;
        elections::LeaderResponse response;
        context_->headers.fill_and_record_revision(*response.mutable_header(),
                                                   found->store_revision);
        fill(*response.mutable_kv(), std::move(*found->leader));
        responses_.add(std::move(response));
      }
    }
    responses_.notify();
    if (changes)
      changes->next([self = weak_from_this()](const result<std::vector<watch_update>>& batch) {
        const auto alive = self.lock();
        if (alive && batch)
          alive->read_leader();
        else if (alive)
          alive->close(outcome_of_open_stream(batch.error()));
      });
  }

  const std::shared_ptr<rpc_context> context_;
  client client_;
  response_queue<elections::LeaderResponse> responses_;
  std::mutex mutex_; ///< Guards the members below.
  std::string name_;
  revision sent_revision_{}; ///< The leader key's mod revision in the last response.
  std::shared_ptr<quorate::watch> changes_;
  bool disconnected_ = false;
};

} // namespace

std::shared_ptr<campaign_stream> rpc_service::campaign(ready_callback on_ready, bool needs_leader) {
  using call = lock_rpc<elections::CampaignRequest, elections::CampaignResponse>;
  const auto out = std::make_shared<call>(state_->context, store(), std::move(on_ready),
                                          to_candidate, campaign_response);
  state_->context->add_stream(out, needs_leader);
  return out;
}

std::shared_ptr<observe_stream> rpc_service::observe(ready_callback on_ready, bool needs_leader) {
  const auto out = std::make_shared<leader_observation>(state_->context, store(),
                                                        std::move(on_ready));
  state_->context->add_stream(out, needs_leader);
  return out;
}

void rpc_service::handle(const elections::ProclaimRequest& request,
                         elections::ProclaimResponse& response, done_callback on_done) {
  if (!request.has_leader())
    return on_done(no_leader_key());
  if (defer_for_alarm_check(request, response, on_done))
    return;
  txn change;
  change.when = {still_leads(request.leader())};
  put_request proclaimed{request.leader().key(), request.value()};
  proclaimed.keep_lease = true;
  change.then = {proclaimed};
  store().run(std::move(change), [self = state_, &response,
                                  on_done = std::move(on_done)](const result<txn_result>& done) {
    if (!done)
      return on_done(outcome_of(done.error()));
    self->context->headers.fill_and_record_revision(*response.mutable_header(), done->at);
    on_done(done->succeeded ? outcome{} : not_leader());
  });
}

void rpc_service::handle(const elections::LeaderRequest& request,
                         elections::LeaderResponse& response, done_callback on_done) {
  find_leader(
    store(), request.name(),
    [self = state_, &response, on_done = std::move(on_done)](result<election_result> found) {
      if (!found)
        return on_done(outcome_of(found.error()));
      if (!found->leader)
        return on_done({status_code::unknown, "election: no leader"});
      self->context->headers.fill_and_record_revision(*response.mutable_header(),
                                                      found->store_revision);
      fill(*response.mutable_kv(), std::move(*found->leader));
      on_done({});
    });
}

void rpc_service::handle(const elections::ResignRequest& request,
                         elections::ResignResponse& response, done_callback on_done) {
  if (!request.has_leader())
    return on_done(no_leader_key());
  txn change;
  change.when = {still_leads(request.leader())};
  change.then = {erase_request{only(request.leader().key())}};
  store().run(
    std::move(change),
    respond<txn_result>(state_, std::move(on_done), [&response](auto& context, const auto& done) {
      context.headers.fill_and_record_revision(*response.mutable_header(), done.at);
    }));
}

} // namespace quorate::etcd

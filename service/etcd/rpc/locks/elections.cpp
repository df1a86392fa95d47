// etcd's Election service. Most clients build elections from transactions and watches instead.
#include "service/etcd/rpc/auth/stream_users.hpp"
#include "service/etcd/rpc/locks/lock_rpc.hpp"
#include "service/etcd/rpc/ranges.hpp"
#include "service/etcd/rpc/state.hpp"

#include <quorate/internal/locks.hpp>

#include <algorithm>
#include <optional>

namespace quorate::etcd {

namespace {

lock_request campaign_to_lock_request(const elections::CampaignRequest& request) {
  return {request.name(), request.value(), lease_id{static_cast<std::uint64_t>(request.lease())}};
}

elections::CampaignResponse make_campaign_response(rpc_context& context,
                                                   const elections::CampaignRequest& request,
                                                   const lock_grant& grant) {
  elections::CampaignResponse out;
  context.headers.fill_and_record_revision(*out.mutable_header(), grant.store_revision);
  auto& leader = *out.mutable_leader();
  leader.set_name(request.name());
  leader.set_key(grant.key);
  leader.set_rev(static_cast<std::int64_t>(grant.create_revision.value));
  leader.set_lease(static_cast<std::int64_t>(grant.lease.value));
  return out;
}

comparison still_leader_condition(const elections::LeaderKey& leader) {
  comparison out;
  out.keys = only(leader.key());
  out.field = compared_field::created;
  out.number = static_cast<std::uint64_t>(leader.rev());
  return out;
}

/// etcd reports election errors with the status code UNKNOWN.
outcome not_leader_error() {
  return {status_code::unknown, "election: not leader"};
}

outcome missing_leader_key_error() {
  return {status_code::unknown, R"("leader" field must be provided)"};
}

struct election_result {
  std::optional<key_value> leader;
  revision store_revision{};
};

/// Picks the leader: the oldest key that belongs to the election.
election_result pick_election_leader(range_result candidates, const std::string& name) {
  election_result out{{}, candidates.at};
  for (auto& each : candidates.entries)
    if (is_key_of_lock(each.key, name) && (!out.leader || each.created < out.leader->created))
      out.leader = std::move(each);
  return out;
}

/// Finds an election's leader. Reads only the oldest key under `name/`, and falls back to reading
/// all keys if that key belongs to a nested election such as `name/sub`.
void find_leader(client store, const std::string& name,
                 const client::callback<election_result>& on_found) {
  range_options oldest;
  oldest.order = sort_by::created;
  oldest.limit = 1;
  store.range(
    prefix(name + '/'), oldest, [store, name, on_found](result<range_result> found) mutable {
      if (!found)
        return on_found(found.error());
      auto first = pick_election_leader(*found, name);
      if (first.leader || found->entries.empty())
        return on_found(std::move(first));
      store.range(prefix(name + '/'), {}, [name, on_found](result<range_result> all) {
        on_found(all ? result<election_result>{pick_election_leader(std::move(*all), name)}
                     : all.error());
      });
    });
}

/// Sends the leader's key whenever the leader or its value changes.
class observe_rpc : public observe_stream,
                    public closable_stream,
                    public std::enable_shared_from_this<observe_rpc> {
public:
  observe_rpc(std::shared_ptr<rpc_context> context, client store, ready_callback on_ready)
    : context_(std::move(context)),
      client_(std::move(store)),
      responses_(std::move(on_ready)) {
    // nop
  }

  void on_request(const elections::LeaderRequest& request) override {
    {
      const std::lock_guard guard{mutex_};
      if (!election_name_.empty())
        return;
      election_name_ = request.name();
    }
    // The watch is opened before the leader is read, so that no change is missed between.
    client_.watch(prefix(request.name() + '/'), {},
                  [self = weak_from_this()](result<quorate::watch> opened) {
                    if (const auto alive = self.lock())
                      alive->on_watch_opened(std::move(opened));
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
      closed = std::exchange(candidate_watch_, nullptr);
      disconnected_ = true;
    }
    responses_.close();
  }
  void close(const outcome& reason) override {
    responses_.finish(reason);
    responses_.notify_sender();
  }

private:
  void on_watch_opened(result<quorate::watch> opened) {
    if (!opened)
      return close(stream_failure_outcome(opened.error()));
    {
      const std::lock_guard guard{mutex_};
      if (disconnected_)
        return;
      candidate_watch_ = std::make_shared<quorate::watch>(std::move(*opened));
    }
    read_leader();
  }

  void read_leader() {
    find_leader(client_, election_name_, [self = weak_from_this()](result<election_result> found) {
      if (const auto alive = self.lock())
        alive->on_leader_read(std::move(found));
    });
  }

  void on_leader_read(result<election_result> found) {
    if (!found)
      return close(stream_failure_outcome(found.error()));
    std::shared_ptr<quorate::watch> changes;
    {
      const std::lock_guard guard{mutex_};
      changes = candidate_watch_;
      if (found->leader && last_sent_mod_revision_ != found->leader->modified) {
        last_sent_mod_revision_ = found->leader->modified;
        elections::LeaderResponse response;
        context_->headers.fill_and_record_revision(*response.mutable_header(),
                                                   found->store_revision);
        fill_proto(*response.mutable_kv(), std::move(*found->leader));
        responses_.add(std::move(response));
      }
    }
    responses_.notify_sender();
    if (changes)
      changes->next([self = weak_from_this()](const result<std::vector<watch_update>>& batch) {
        const auto alive = self.lock();
        if (alive && batch)
          alive->read_leader();
        else if (alive)
          alive->close(stream_failure_outcome(batch.error()));
      });
  }

  const std::shared_ptr<rpc_context> context_;
  client client_;
  response_queue<elections::LeaderResponse> responses_;
  std::mutex mutex_; ///< Guards the members below.
  std::string election_name_;
  revision last_sent_mod_revision_{}; ///< The leader key's mod revision in the last response.
  std::shared_ptr<quorate::watch> candidate_watch_;
  bool disconnected_ = false;
};

} // namespace

std::shared_ptr<campaign_stream> rpc_service::campaign(ready_callback on_ready, bool needs_leader) {
  using call = lock_rpc<elections::CampaignRequest, elections::CampaignResponse>;
  const auto out = std::make_shared<call>(state_->context, requester_client(), std::move(on_ready),
                                          campaign_to_lock_request, make_campaign_response);
  state_->context->add_stream(out, needs_leader);
  return out;
}

std::shared_ptr<observe_stream> rpc_service::observe(ready_callback on_ready, bool needs_leader) {
  const auto out = std::make_shared<observe_rpc>(state_->context, requester_client(),
                                                 std::move(on_ready));
  state_->context->add_stream(out, needs_leader);
  return out;
}

void rpc_service::handle(const elections::ProclaimRequest& request,
                         elections::ProclaimResponse& response, done_callback on_done) {
  if (!request.has_leader())
    return on_done(missing_leader_key_error());
  if (defer_for_alarm_check(request, response, on_done))
    return;
  txn change;
  change.when = {still_leader_condition(request.leader())};
  put_request proclaimed{request.leader().key(), request.value()};
  proclaimed.keep_lease = true;
  change.then = {proclaimed};
  requester_client().run(
    std::move(change),
    [self = state_, &response, on_done = std::move(on_done)](const result<txn_result>& done) {
      if (!done)
        return on_done(outcome_of(done.error()));
      self->context->headers.fill_and_record_revision(*response.mutable_header(), done->at);
      on_done(done->succeeded ? outcome{} : not_leader_error());
    });
}

void rpc_service::handle(const elections::LeaderRequest& request,
                         elections::LeaderResponse& response, done_callback on_done) {
  find_leader(
    requester_client(), request.name(),
    [self = state_, &response, on_done = std::move(on_done)](result<election_result> found) {
      if (!found)
        return on_done(outcome_of(found.error()));
      if (!found->leader)
        return on_done({status_code::unknown, "election: no leader"});
      self->context->headers.fill_and_record_revision(*response.mutable_header(),
                                                      found->store_revision);
      fill_proto(*response.mutable_kv(), std::move(*found->leader));
      on_done({});
    });
}

void rpc_service::handle(const elections::ResignRequest& request,
                         elections::ResignResponse& response, done_callback on_done) {
  if (!request.has_leader())
    return on_done(missing_leader_key_error());
  txn change;
  change.when = {still_leader_condition(request.leader())};
  change.then = {erase_request{only(request.leader().key())}};
  requester_client().run(
    std::move(change), make_response_callback<txn_result>(
                         state_, std::move(on_done), [&response](auto& context, const auto& done) {
                           context.headers.fill_and_record_revision(*response.mutable_header(),
                                                                    done.at);
                         }));
}

} // namespace quorate::etcd

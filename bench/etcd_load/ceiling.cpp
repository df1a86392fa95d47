// etcd_ceiling HOST:PORT: serves etcd_load with precomputed responses and stores nothing. This
// gives the upper bound on the throughput of gRPC's callback API on a machine.
#include "etcd/proto/rpc.pb.h"

#include <absl/synchronization/mutex.h>
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/impl/codegen/server_callback_handlers.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <grpcpp/support/server_callback.h>

#include <algorithm>
#include <iostream>
#include <mutex>
#include <set>
#include <string>
#include <vector>

namespace quorate::bench {

namespace {

namespace pb = ::etcdserverpb;
namespace internal = ::grpc::internal;
using bytes = ::grpc::ByteBuffer;

/// Maximum number of events in one watch response. Further events go into the next response.
constexpr std::size_t events_per_message_max = 100;

template <class Message>
::grpc::Slice serialize_to_slice(const Message& x) {
  return ::grpc::Slice{x.SerializeAsString()};
}

template <class Response>
Response make_response_with_header() {
  Response response;
  response.mutable_header()->set_cluster_id(~std::uint64_t{0});
  response.mutable_header()->set_member_id(~std::uint64_t{0});
  response.mutable_header()->set_revision(1'000'000);
  response.mutable_header()->set_raft_term(2);
  return response;
}

void fill_sample_key_value(::mvccpb::KeyValue& entry) {
  entry.set_key("k00000000");
  entry.set_value(std::string(256, 'v'));
  entry.set_create_revision(1'000'000);
  entry.set_mod_revision(1'000'000);
  entry.set_version(1);
}

struct canned_responses {
  canned_responses() {
    put = serialize_to_slice(make_response_with_header<pb::PutResponse>());
    auto range = make_response_with_header<pb::RangeResponse>();
    fill_sample_key_value(*range.add_kvs());
    range.set_count(1);
    get = serialize_to_slice(range);
    auto held = make_response_with_header<pb::TxnResponse>();
    held.set_succeeded(true);
    held.add_responses()->mutable_response_put()->mutable_header()->set_revision(1'000'000);
    txn = serialize_to_slice(held);
    auto made = make_response_with_header<pb::WatchResponse>();
    made.set_created(true);
    watch_created = serialize_to_slice(made);
    pb::WatchResponse single;
    fill_sample_key_value(*single.add_events()->mutable_kv());
    event = serialize_to_slice(single);
  }

  ::grpc::Slice put, get, txn, watch_created, event;
};

class watcher;

/// The watchers to notify of each put.
class watcher_set {
public:
  void add(watcher* x) {
    const std::lock_guard guard{mutex_};
    watchers_.insert(x);
  }
  void remove(watcher* x) {
    const std::lock_guard guard{mutex_};
    watchers_.erase(x);
  }
  void notify_all();

private:
  std::mutex mutex_;
  std::set<watcher*> watchers_;
};

/// The server side of a watch stream. Deletes itself when gRPC calls `OnDone`.
class watcher final : public ::grpc::ServerBidiReactor<bytes, bytes> {
public:
  watcher(const canned_responses& responses, watcher_set& watchers)
    : responses_(responses),
      watchers_(watchers) {
    StartRead(&request_);
  }

  void OnReadDone(bool ok) override {
    if (!ok)
      return finish();
    const std::lock_guard guard{mutex_};
    write({&responses_.watch_created, 1});
    watchers_.add(this);
  }

  void OnWriteDone(bool ok) override {
    const std::lock_guard guard{mutex_};
    writing_ = false;
    if (ok && pending_events_ > 0)
      write_events();
  }

  void OnCancel() override {
    finish();
  }

  void OnDone() override {
    delete this;
  }

  void on_put() {
    const std::lock_guard guard{mutex_};
    ++pending_events_;
    if (!writing_)
      write_events();
  }

private:
  void write_events() {
    const auto count = std::min(pending_events_, events_per_message_max);
    pending_events_ -= count;
    const std::vector<::grpc::Slice> events(count, responses_.event);
    write({events.data(), events.size()});
  }

  void write(const bytes& x) {
    writing_ = true;
    response_ = x;
    StartWrite(&response_);
  }

  void finish() {
    watchers_.remove(this);
    const std::lock_guard guard{mutex_};
    if (!std::exchange(finished_, true))
      Finish(::grpc::Status::OK);
  }

  const canned_responses& responses_;
  watcher_set& watchers_;
  std::mutex mutex_;
  bytes request_;
  bytes response_;
  std::size_t pending_events_ = 0;
  bool writing_ = false;
  bool finished_ = false;
};

void watcher_set::notify_all() {
  const std::lock_guard guard{mutex_};
  for (auto* single : watchers_)
    single->on_put();
}

/// A gRPC service that sends the canned responses. It registers its methods as gRPC's generated
/// code does.
class service final : public ::grpc::Service {
public:
  service() {
    add_unary_method("/etcdserverpb.KV/Range", responses_.get, false);
    add_unary_method("/etcdserverpb.KV/Put", responses_.put, true);
    add_unary_method("/etcdserverpb.KV/Txn", responses_.txn, true);
    register_method(
      "/etcdserverpb.Watch/Watch", internal::RpcMethod::BIDI_STREAMING,
      new internal::CallbackBidiHandler<bytes, bytes>([this](::grpc::CallbackServerContext*) {
        return new watcher{responses_, watchers_};
      }));
  }

private:
  void add_unary_method(const char* name, const ::grpc::Slice& answer, bool writes) {
    register_method(name, internal::RpcMethod::NORMAL_RPC,
                    new internal::CallbackUnaryHandler<bytes, bytes>(
                      [=](::grpc::CallbackServerContext* context, const bytes*, bytes* to) {
                        *to = bytes{&answer, 1};
                        auto* reactor = context->DefaultReactor();
                        reactor->Finish(::grpc::Status::OK);
                        if (writes)
                          watchers_.notify_all();
                        return reactor;
                      }));
  }

  void register_method(const char* name, internal::RpcMethod::RpcType type,
                       internal::MethodHandler* handler) {
    AddMethod(new internal::RpcServiceMethod(name, type, nullptr));
    MarkMethodCallback(method_count_++, handler);
  }

  const canned_responses responses_;
  watcher_set watchers_;
  int method_count_ = 0;
};

} // namespace

} // namespace quorate::bench

int main(int argc, char** argv) {
  if (argc != 2) {
    std::cerr << "usage: etcd_ceiling HOST:PORT\n";
    return 2;
  }
  // Debian's build of Abseil otherwise runs deadlock detection on every lock.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  quorate::bench::service service;
  grpc::ServerBuilder builder;
  builder.AddChannelArgument(GRPC_ARG_ENABLE_CHANNELZ, 0);
  builder.AddChannelArgument(GRPC_ARG_ENABLE_CENSUS, 0);
  int port = 0;
  builder.AddListeningPort(argv[1], grpc::InsecureServerCredentials(), &port);
  builder.RegisterService(&service);
  const auto server = builder.BuildAndStart();
  if (server == nullptr || port == 0) {
    std::cerr << "etcd_ceiling: " << argv[1] << " can't be listened on.\n";
    return 1;
  }
  server->Wait();
  return 0;
}

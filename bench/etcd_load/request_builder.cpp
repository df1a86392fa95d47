#include "bench/etcd_load/request_builder.hpp"

#include "etcd/proto/rpc.pb.h"
#include "bench/etcd_load/restate.hpp"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>

#include <cstdio>
#include <cstdlib>

namespace quorate::bench {

namespace {

namespace pb = ::etcdserverpb;

constexpr std::size_t timestamp_size = 16;
constexpr std::int64_t keys_per_page = 10;

std::string grpc_method_name(etcd_operation x, bool use_restate) {
  if (use_restate)
    return std::string{x == etcd_operation::get ? restate::get_method : restate::put_method};
  switch (x) {
  case etcd_operation::get:
  case etcd_operation::list_page:
    return "/etcdserverpb.KV/Range";
  case etcd_operation::txn:
    return "/etcdserverpb.KV/Txn";
  default:
    return "/etcdserverpb.KV/Put";
  }
}

std::string to_hex(std::uint64_t x) {
  char text[timestamp_size + 1];
  std::snprintf(text, sizeof text, "%016llx", static_cast<unsigned long long>(x));
  return text;
}

std::string key_name(std::uint64_t key) {
  char text[16];
  std::snprintf(text, sizeof text, "k%08llu", static_cast<unsigned long long>(key));
  return text;
}

::grpc::ByteBuffer to_byte_buffer(const std::string& bytes) {
  const ::grpc::Slice all{bytes};
  return {&all, 1};
}

template <class Message>
::grpc::ByteBuffer serialize_to_buffer(const Message& x) {
  return to_byte_buffer(x.SerializeAsString());
}

pb::PutRequest make_put_request(std::string key, std::string value) {
  pb::PutRequest x;
  x.set_key(std::move(key));
  x.set_value(std::move(value));
  return x;
}

/// Builds a transaction that updates the key if it exists, and creates it otherwise.
pb::TxnRequest make_upsert_txn(const std::string& key, const std::string& value) {
  pb::TxnRequest request;
  auto& there = *request.add_compare();
  there.set_key(key);
  there.set_target(pb::Compare::CREATE);
  there.set_result(pb::Compare::GREATER);
  there.set_create_revision(0);
  *request.add_success()->mutable_request_put() = make_put_request(key, value);
  *request.add_failure()->mutable_request_put() = make_put_request(key, value);
  return request;
}

} // namespace

request_builder::request_builder(const etcd_load_options& options)
  : operation_(options.operation),
    use_restate_protocol_(options.use_restate_protocol),
    keys_per_request_(std::uint64_t(options.keys_per_request)),
    method_(grpc_method_name(keys_per_request_ > 1 ? etcd_operation::txn : options.operation,
                             options.use_restate_protocol)),
    padding_(std::size_t(options.value_bytes) - timestamp_size, 'v') {
  // nop
}

::grpc::ByteBuffer request_builder::build(std::uint64_t key, std::uint64_t sent_at_ns) const {
  if (use_restate_protocol_ && operation_ == etcd_operation::get)
    return to_byte_buffer(restate::encode_get(key_name(key)));
  if (use_restate_protocol_)
    return to_byte_buffer(restate::encode_put(key_name(key), to_hex(sent_at_ns) + padding_));
  if (operation_ == etcd_operation::get) {
    pb::RangeRequest x;
    x.set_key(key_name(key));
    return serialize_to_buffer(x);
  }
  if (operation_ == etcd_operation::list_page) {
    pb::RangeRequest x;
    x.set_key("k");
    x.set_range_end("l");
    x.set_limit(keys_per_page);
    return serialize_to_buffer(x);
  }
  auto value = to_hex(sent_at_ns) + padding_;
  if (keys_per_request_ > 1) {
    pb::TxnRequest puts;
    for (std::uint64_t i = 0; i < keys_per_request_; ++i)
      *puts.add_success()->mutable_request_put() = make_put_request(key_name(key + i), value);
    return serialize_to_buffer(puts);
  }
  if (operation_ == etcd_operation::txn)
    return serialize_to_buffer(make_upsert_txn(key_name(key), value));
  return serialize_to_buffer(make_put_request(key_name(key), std::move(value)));
}

::grpc::ByteBuffer request_builder::build_watch_request() {
  pb::WatchRequest x;
  const std::string everything(1, '\0');
  x.mutable_create_request()->set_key(everything);
  x.mutable_create_request()->set_range_end(everything);
  return serialize_to_buffer(x);
}

event_summary summarize_events(const ::grpc::ByteBuffer& answer, bool with_timestamp) {
  using google::protobuf::internal::WireFormatLite;
  ::grpc::Slice slice;
  if (!answer.TrySingleSlice(&slice).ok() && !answer.DumpToSingleSlice(&slice).ok())
    return {};
  event_summary found;
  google::protobuf::io::CodedInputStream in{slice.begin(), int(slice.size())};
  constexpr int events = pb::WatchResponse::kEventsFieldNumber;
  while (const auto tag = in.ReadTag()) {
    found.count += WireFormatLite::GetTagFieldNumber(tag) == events ? 1 : 0;
    if (!WireFormatLite::SkipField(&in, tag))
      return found;
  }
  if (!with_timestamp || found.count == 0)
    return found;
  pb::WatchResponse whole;
  if (whole.ParseFromArray(slice.begin(), int(slice.size())))
    found.sent_at_ns = std::strtoull(whole.events(0).kv().value().substr(0, timestamp_size).c_str(),
                                     nullptr, 16);
  return found;
}

} // namespace quorate::bench

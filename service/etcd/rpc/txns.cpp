#include "service/etcd/rpc/txns.hpp"

#include "service/etcd/rpc/texts.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <limits>
#include <memory>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::etcd {

namespace {

/// etcd limits the log entry, which holds the encoded request plus some overhead.
constexpr std::size_t log_overhead_bytes = 24;

constexpr int txn_operations_max = 128;
/// The store's limit on the number of operations in a transaction, including all nested
/// transactions.
constexpr int nested_operations_max = 8 * txn_operations_max;

/// Refuses a request whose log entry would exceed etcd's size limit. The entry's overhead is an
/// estimate.
template <class Request>
outcome check_request_size(const Request& x, std::size_t bytes_max) {
  if (x.ByteSizeLong() + log_overhead_bytes > bytes_max)
    return error_outcome(status_code::invalid_argument, texts::request_too_large);
  return {};
}

outcome check_put_fields(const pb::PutRequest& request) {
  if (request.key().empty())
    return error_outcome(status_code::invalid_argument, texts::key_not_provided);
  if (request.ignore_value() && !request.value().empty())
    return error_outcome(status_code::invalid_argument, texts::unexpected_value);
  if (request.ignore_lease() && request.lease() != 0)
    return error_outcome(status_code::invalid_argument, texts::unexpected_lease);
  return {};
}

/// Checks a transaction's operations depth first, so that the first error is the same as in etcd.
class txn_validator {
public:
  outcome check(const pb::TxnRequest& request) {
    auto valid = enter(request, txn_operations_max);
    while (valid && !unchecked_.empty()) {
      const auto next = unchecked_.back();
      unchecked_.pop_back();
      valid = check_operation(*next.operation, next.operations_left);
    }
    return valid;
  }

private:
  struct unchecked_operation {
    const pb::RequestOp* operation;
    int operations_left; ///< The budget that the enclosing transactions leave.
  };

  /// Checks the transaction's size and comparisons, and schedules its operations.
  outcome enter(const pb::TxnRequest& request, int operations_left) {
    const auto count = std::max(
      {request.compare_size(), request.success_size(), request.failure_size()});
    total_operations_ += request.compare_size() + request.success_size() + request.failure_size();
    if (count > operations_left || total_operations_ > nested_operations_max)
      return error_outcome(status_code::invalid_argument, texts::too_many_operations);
    for (const auto& each : request.compare())
      if (each.key().empty())
        return error_outcome(status_code::invalid_argument, texts::key_not_provided);
    for (const auto* branch : {&request.failure(), &request.success()})
      for (auto each = branch->rbegin(); each != branch->rend(); ++each)
        unchecked_.push_back({&*each, operations_left - count});
    return {};
  }

  outcome check_operation(const pb::RequestOp& operation, int operations_left) {
    switch (operation.request_case()) {
    case pb::RequestOp::kRequestRange:
      return validate_request(operation.request_range());
    case pb::RequestOp::kRequestPut:
      return check_put_fields(operation.request_put());
    case pb::RequestOp::kRequestDeleteRange:
      return validate_request(operation.request_delete_range(), SIZE_MAX);
    case pb::RequestOp::kRequestTxn:
      return enter(operation.request_txn(), operations_left);
    case pb::RequestOp::REQUEST_NOT_SET:
      break;
    }
    return error_outcome(status_code::invalid_argument, texts::key_not_found);
  }

  std::vector<unchecked_operation> unchecked_; ///< The next operation is at the back.
  int total_operations_ = 0;
};

bool may_contain_writes(const pb::TxnRequest& x) {
  const auto is_write = [](const pb::RequestOp& each) { return !each.has_request_range(); };
  return std::any_of(x.success().begin(), x.success().end(), is_write)
         || std::any_of(x.failure().begin(), x.failure().end(), is_write);
}

// -- comparisons ----------------------------------------------------------------------------------

std::int64_t numeric_operand_of(const pb::Compare& compare) {
  switch (compare.target()) {
  case pb::Compare::CREATE:
    return compare.create_revision();
  case pb::Compare::MOD:
    return compare.mod_revision();
  case pb::Compare::LEASE:
    return compare.lease();
  default:
    return compare.version();
  }
}

compared_field field_of(const pb::Compare& x) {
  switch (x.target()) {
  case pb::Compare::CREATE:
    return compared_field::created;
  case pb::Compare::MOD:
    return compared_field::modified;
  case pb::Compare::VALUE:
    return compared_field::value;
  case pb::Compare::LEASE:
    return compared_field::lease;
  default:
    return compared_field::version;
  }
}

relation relation_of(const pb::Compare& x) {
  switch (x.result()) {
  case pb::Compare::GREATER:
    return relation::greater;
  case pb::Compare::LESS:
    return relation::less;
  case pb::Compare::NOT_EQUAL:
    return relation::unequal;
  default:
    return relation::equal;
  }
}

comparison to_store_request(const pb::Compare& request) {
  comparison out;
  out.keys = to_key_range(request.key(), request.range_end());
  out.field = field_of(request);
  out.how = relation_of(request);
  out.value = request.value();
  const auto number = numeric_operand_of(request);
  out.number = static_cast<std::uint64_t>(number);
  // The store compares unsigned numbers, so a negative operand wraps to a huge value. Every other
  // number counts as greater than a negative operand, and none as less. A lease id can equal it.
  if (number < 0 && out.field != compared_field::value && out.how == relation::greater)
    out.how = relation::unequal;
  else if (number < 0 && out.field != compared_field::value && out.how == relation::less)
    out.number = 0;
  return out;
}

// -- responses ------------------------------------------------------------------------------------

/// Sets the revisions in a transaction's nested response headers: the old revision before the first
/// write, and the new revision from then on.
class nested_response_headers {
public:
  void add(pb::ResponseHeader& x, bool changes) {
    has_seen_write_ |= changes;
    (has_seen_write_ ? headers_after_write_ : headers_before_write_).push_back(&x);
  }

  void assign_revisions(revision at) {
    for (auto* x : headers_after_write_)
      x->set_revision(static_cast<std::int64_t>(at.value));
    for (auto* x : headers_before_write_)
      x->set_revision(static_cast<std::int64_t>(at.value - (has_seen_write_ ? 1 : 0)));
  }

private:
  std::vector<pb::ResponseHeader*> headers_before_write_;
  std::vector<pb::ResponseHeader*> headers_after_write_;
  bool has_seen_write_ = false;
};

/// Tracks which step of a (possibly nested) transaction is converted to a response next.
struct response_cursor {
  const pb::TxnRequest* request;
  pb::TxnResponse* response;
  std::shared_ptr<const txn_result> results;
  std::size_t next_step_index = 0;

  const pb::RequestOp& request_at(std::size_t index) const {
    return (results->succeeded ? request->success() : request->failure())
      .at(static_cast<int>(index));
  }
};

} // namespace

// -- checks ---------------------------------------------------------------------------------------

outcome validate_request(const pb::PutRequest& request, std::size_t bytes_max) {
  if (auto valid = check_put_fields(request); !valid)
    return valid;
  return check_request_size(request, bytes_max);
}

outcome validate_request(const pb::DeleteRangeRequest& request, std::size_t bytes_max) {
  if (request.key().empty())
    return error_outcome(status_code::invalid_argument, texts::key_not_provided);
  return check_request_size(request, bytes_max);
}

outcome validate_request(const pb::TxnRequest& request, std::size_t bytes_max) {
  if (auto valid = txn_validator{}.check(request); !valid)
    return valid;
  return may_contain_writes(request) ? check_request_size(request, bytes_max) : outcome{};
}

// -- requests -------------------------------------------------------------------------------------

bool only_sets_value(const pb::PutRequest& request) {
  return request.lease() == 0 && !request.prev_kv() && !request.ignore_value()
         && !request.ignore_lease();
}

bool has_put(const pb::TxnRequest& request) {
  std::vector<const pb::TxnRequest*> inner;
  for (const auto* next = &request;;) {
    for (const auto* branch : {&next->success(), &next->failure()})
      for (const auto& each : *branch) {
        if (each.has_request_put())
          return true;
        if (each.has_request_txn())
          inner.push_back(&each.request_txn());
      }
    if (inner.empty())
      return false;
    next = inner.back();
    inner.pop_back();
  }
}

put_request to_store_request(const pb::PutRequest& request) {
  return {request.key(),
          request.value(),
          lease_id{static_cast<std::uint64_t>(request.lease())},
          request.ignore_value(),
          request.ignore_lease(),
          request.prev_kv()};
}

erase_request to_store_request(const pb::DeleteRangeRequest& request) {
  return {to_key_range(request.key(), request.range_end()), request.prev_kv()};
}

txn to_store_request(const pb::TxnRequest& request) {
  txn out;
  const auto are_local_reads = [](const auto& all) {
    return std::all_of(all.begin(), all.end(),
                       [](const pb::RequestOp& x) { return x.request_range().serializable(); });
  };
  if (request.success_size() + request.failure_size() > 0 && are_local_reads(request.success())
      && are_local_reads(request.failure()))
    out.level = read_level::local;
  std::deque<std::pair<const pb::TxnRequest*, txn*>> waiting{{&request, &out}};
  const auto step_of = [&waiting](const pb::RequestOp& from) -> txn_step {
    switch (from.request_case()) {
    case pb::RequestOp::kRequestPut:
      return to_store_request(from.request_put());
    case pb::RequestOp::kRequestDeleteRange:
      return to_store_request(from.request_delete_range());
    case pb::RequestOp::kRequestTxn: {
      auto inner = std::make_shared<txn>();
      waiting.emplace_back(&from.request_txn(), inner.get());
      return std::shared_ptr<const txn>{std::move(inner)};
    }
    default:
      return to_store_request(from.request_range());
    }
  };
  for (; !waiting.empty(); waiting.pop_front()) {
    const auto [from, converted] = waiting.front();
    for (const auto& each : from->compare())
      converted->when.push_back(to_store_request(each));
    for (const auto& each : from->success())
      converted->then.push_back(step_of(each));
    for (const auto& each : from->failure())
      converted->otherwise.push_back(step_of(each));
  }
  return out;
}

// -- responses ------------------------------------------------------------------------------------

void fill_proto(pb::PutResponse& to, put_result from) {
  if (from.previous)
    fill_proto(*to.mutable_prev_kv(), std::move(*from.previous));
}

void fill_proto(pb::DeleteRangeResponse& to, erase_result from) {
  to.set_deleted(static_cast<std::int64_t>(from.count));
  for (auto& each : from.previous)
    fill_proto(*to.add_prev_kvs(), std::move(each));
}

void fill_proto(pb::TxnResponse& out, const pb::TxnRequest& request, txn_result from) {
  const auto txn_revision = from.at;
  nested_response_headers headers;
  std::vector<response_cursor> entered;
  const auto enter = [&](const pb::TxnRequest& inner, pb::TxnResponse& response,
                         std::shared_ptr<const txn_result> found) {
    response.set_succeeded(found->succeeded);
    entered.push_back({&inner, &response, std::move(found)});
  };
  enter(request, out, std::make_shared<const txn_result>(std::move(from)));
  while (!entered.empty()) {
    auto& now = entered.back();
    if (now.next_step_index == now.results->steps.size()) {
      entered.pop_back();
      continue;
    }
    const auto& operation = now.request_at(now.next_step_index);
    const auto& step = now.results->steps[now.next_step_index++];
    auto& response = *now.response->add_responses();
    if (const auto* put = std::get_if<put_result>(&step)) {
      headers.add(*response.mutable_response_put()->mutable_header(), true);
      fill_proto(*response.mutable_response_put(), *put);
    } else if (const auto* erased = std::get_if<erase_result>(&step)) {
      headers.add(*response.mutable_response_delete_range()->mutable_header(), erased->count > 0);
      fill_proto(*response.mutable_response_delete_range(), *erased);
    } else if (const auto* found = std::get_if<range_result>(&step)) {
      headers.add(*response.mutable_response_range()->mutable_header(), false);
      fill_proto(*response.mutable_response_range(), operation.request_range(), *found);
    } else {
      response.mutable_response_txn()->mutable_header(); // etcd also sends an empty header.
      enter(operation.request_txn(), *response.mutable_response_txn(),
            std::get<std::shared_ptr<const txn_result>>(step));
    }
  }
  headers.assign_revisions(txn_revision);
}

} // namespace quorate::etcd

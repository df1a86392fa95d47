// Stored procedures: functions of a service that run atomically inside the store.
//
//   options.procedures["next_id"] = [](quorate::procedure_call& call) {
//     const auto next = std::to_string(std::stoull(call.get("id").value_or("0")) + 1);
//     call.put("id", next);
//     return next;
//   };
//   ...
//   auto id = client.call("next_id", "");
#pragma once

#include <quorate/export.hpp>
#include <quorate/range.hpp>
#include <quorate/result.hpp>
#include <quorate/txn.hpp>
#include <quorate/types.hpp>

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate {

/// One call's isolated view of the store, including the call's own writes. Valid only until the
/// procedure returns, and only on its thread.
///
/// Limits: a call may read 10,000 keys and 8 MiB, and write 128 keys and 3.5 MiB. A step that
/// exceeds a limit, or has an empty key or an unknown lease, throws. The call then fails with that
/// reason, even if the procedure catches the exception. Steps in destructors that run during the
/// unwinding do nothing, and don't throw.
class QUORATE_EXPORT procedure_call {
public:
  class QUORATE_LOCAL state;
  explicit procedure_call(state& implementation) noexcept;
  procedure_call(const procedure_call&) = delete;
  procedure_call& operator=(const procedure_call&) = delete;

  /// Returns the caller's input.
  const std::string& input() const noexcept;

  /// Returns the key's value, or `nullopt` if the key doesn't exist.
  std::optional<std::string> get(const std::string& key);
  /// Returns the first `limit` keys of the range with their values, in key order; `limit` is 1 to
  /// 1,000.
  std::vector<std::pair<std::string, std::string>> range(const key_range& keys, std::size_t limit);
  /// Evaluates a comparison against the state before this call's writes, as a transaction does. Use
  /// it for `shard::still_held` and other conditions on revisions.
  bool holds(const comparison& condition);

  /// Writes a key, optionally attached to a lease.
  void put(std::string key, std::string value, lease_id lease = {});
  /// Deletes a key.
  void erase(std::string key);

private:
  state& state_;
};

/// A procedure returns a result of up to 16 KiB, or an error. If it returns an error or throws,
/// nothing is written.
///
/// Only the leader runs it, and the log replicates its writes, so it needn't be deterministic. A
/// call takes effect exactly once but may run several times, so a procedure must have no side
/// effects outside the store. It blocks all other writes, so it should return within microseconds;
/// blocking client calls are refused within it.
using procedure = std::function<result<std::string>(procedure_call& call)>;

/// Wraps a procedure that must not run again at another leader for the same call:
///
///   options.procedures["import"] = quorate::without_retry{import};
///
/// By default a call is retried after a failover, unless the old leader's process could report that
/// the call crashed or blocked it. A process that is killed, by the OOM killer for example, reports
/// nothing. With this wrapper, every call that a failover interrupts fails with `procedure_failed`
/// and has written nothing. Each call takes one more round of consensus.
struct QUORATE_EXPORT without_retry {
  procedure function;

  result<std::string> operator()(procedure_call& call) const {
    return function(call);
  }
};

/// Procedures by name: up to 1,024, each name of 1 to 255 ASCII letters, digits and punctuation
/// marks.
using procedure_table = std::map<std::string, procedure>;

/// The result of `client::call`.
struct procedure_result {
  std::string answer{}; ///< The procedure's return value.
  revision at{};        ///< The store's revision after the call.
};

} // namespace quorate

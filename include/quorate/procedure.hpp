// Procedures: functions of a service that run where the data is, each as one step of the store.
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

/// The store as one call sees it, with what that has written itself. Nobody comes between, and
/// nobody sees a part of it. Valid until the procedure returns, and on its thread only.
///
/// Limits: a call looks at 10,000 keys and 8 MiB, and writes 128 keys and 3.5 MiB. A step beyond
/// them, or with an empty key or an unknown lease, doesn't return: it unwinds the procedure as an
/// exception does, and the call fails with the reason, also if the procedure catches that.
/// Steps in destructors that run during the unwinding do nothing, and don't throw.
class QUORATE_EXPORT procedure_call {
public:
  class QUORATE_LOCAL state;
  explicit procedure_call(state& of) noexcept;
  procedure_call(const procedure_call&) = delete;
  procedure_call& operator=(const procedure_call&) = delete;

  /// What the caller has sent.
  const std::string& input() const noexcept;

  /// Nothing if the key has no value.
  std::optional<std::string> get(const std::string& key);
  /// The first keys of the range with their values, in order; `limit` is 1 to 1,000.
  std::vector<std::pair<std::string, std::string>> range(const key_range& keys, std::size_t limit);
  /// Whether it holds before the call's own writes, as in a transaction: `shard::still_held`, or
  /// whatever else is about revisions.
  bool holds(const comparison& what);

  /// With a lease, the key goes when that ends.
  void put(std::string key, std::string value, lease_id lease = {});
  void erase(std::string key);

private:
  state& state_;
};

/// Returns the answer, of up to 16 KiB, or an error: then nothing is written, as when it throws.
///
/// It runs on the leader, and the log has what it wrote: so it may look at a clock, and a newer
/// build may decide otherwise. A call takes effect once, but may run several times, so it changes
/// nothing outside of the store. All writes wait for it: it returns within microseconds, and calls
/// of a client that wait are refused within it.
using procedure = std::function<result<std::string>(procedure_call& call)>;

/// Wraps a procedure that must not run again at another leader for the same call:
///
///   options.procedures["import"] = quorate::without_retry{import};
///
/// By default a call is retried after a failover, unless the old leader's process could report that
/// the call crashed or blocked it. A process that is killed, by the OOM killer for example, reports
/// nothing. With this wrapper, every call that a failover interrupts fails with `procedure_failed`
/// and has written nothing. Each call takes one more round of consensus. Needs feature level 5.
struct QUORATE_EXPORT without_retry {
  procedure function;

  result<std::string> operator()(procedure_call& call) const {
    return function(call);
  }
};

/// By their names: up to 1,024, each of 1 to 255 letters, digits and punctuation marks of ASCII.
using procedure_table = std::map<std::string, procedure>;

/// What came of `client::call`.
struct procedure_result {
  std::string answer{};
  revision at{}; ///< Of the store after it.
};

} // namespace quorate

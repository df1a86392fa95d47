#include "service/json_api/access_check.hpp"

#include <chrono>
#include <utility>

namespace quorate::service {

namespace {

/// Each user has a lane with one thread. So only the user's first request hashes its password, and
/// a user's wrong passwords delay no other user.
constexpr platform::pool_settings login_limits{.name = "q.logins",
                                               .threads_max = 4,
                                               .lane_threads_max = 1,
                                               .waiting_max = 8'192,
                                               .lane_waiting_max = 4'096,
                                               .kept_threads = 0};
constexpr std::chrono::seconds login_wait_max{5};

error login_overload_error() {
  return make_error(errc::overloaded, "Too many requests wait for their login.");
}

/// Continues a request on the server's thread, because the store's callbacks run on the node's
/// thread.
void resume_request(web::exchange& exchange, const std::shared_ptr<callback_gate>& gate,
                    std::function<void()> then) {
  exchange.post([gate, next = std::move(then)] { gate->pass(next); });
}

} // namespace

access_check::access_check(const client& store, std::shared_ptr<callback_gate> gate)
  : auth_(web::with_login_timeout(store)),
    authorizer_(auth_),
    gate_(std::move(gate)),
    logins_(login_limits) {
  // nop
}

void access_check::authorize(const web::exchange_ptr& exchange, const std::string& set,
                             decision_callback done) {
  auto user = authorizer_.presumed_identity(exchange->request());
  if (set.empty() ? user.by == proof::trusted : auth_.has_admitted_calls(user, set))
    return done(std::move(user), {});
  if (!set.empty() || user.by == proof::invalid) // The audit log would record a false denial.
    return log_in(exchange, set, done);
  auth_.admit(user, clearance::any_user, read_level::local,
              [this, gate = gate_, exchange, user,
               done = std::move(done)](const result<access_status>& admitted) {
                resume_request(*exchange, gate,
                               [this, exchange, user, done, is_admitted = admitted.has_value()] {
                                 is_admitted ? done(user, {}) : log_in(exchange, {}, done);
                               });
              });
}

void access_check::log_in(const web::exchange_ptr& exchange, const std::string& set,
                          const decision_callback& done) {
  const auto& request = exchange->request();
  const auto task = [this, exchange, set, done,
                     deadline = std::chrono::steady_clock::now() + login_wait_max] {
    if (auto presumed = authorizer_.presumed_identity(exchange->request());
        auth_.has_admitted_calls(presumed, set))
      return done(std::move(presumed), {});
    auto user = std::chrono::steady_clock::now() > deadline
                  ? login_overload_error()
                  : authorizer_.authorize(exchange->request(), clearance::any_user);
    if (!user)
      return done({proof::invalid}, user.error());
    if (set.empty())
      return done(std::move(*user), {});
    // A permit needs a quorum, so without auth no request waits for one. Later requests use it.
    if (const auto local = auth_.admit({}, clearance::any_user, read_level::local);
        local && !local->enabled && !user->needs_rights) {
      auth_.admit_calls(*user, set, [](const result<void>&) {});
      return done(std::move(*user), {});
    }
    auth_.admit_calls(
      *user, set, [gate = gate_, exchange, user, done](const result<void>& permitted) {
        resume_request(*exchange, gate, [done, permitted, user] { done(*user, permitted); });
      });
  };
  const auto lane = web::claimed_user(request) + '/' + request.from.name;
  platform::task_pool::task gated = [gate = gate_, task] { gate->pass(task); };
  if (!logins_.try_run(lane, gated))
    done({proof::invalid}, login_overload_error());
}

} // namespace quorate::service

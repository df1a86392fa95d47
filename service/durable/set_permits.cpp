#include "service/durable/set_permits.hpp"

#include "service/json_port.hpp"
#include "web/ascii.hpp"

#include <chrono>
#include <utility>

namespace quorate::service {

namespace {

/// Each permit has a watch.
constexpr std::size_t permits_max = 4'096;
constexpr std::chrono::seconds permit_wait_max{5};

/// Returns everything in the request that `http_authorizer` considers, with the set.
std::string permit_key_of(const web::request& request, const std::string& set) {
  const auto certified = web::principal_of(request.from);
  std::string out{static_cast<char>(certified.by), static_cast<char>(certified.needs_rights)};
  for (const auto* part : {&set, &certified.user})
    out.append(std::to_string(part->size())).append(":").append(*part);
  if (const auto login = request.field("Authorization");
      web::starts_with_ignoring_case(login, "Basic "))
    out += login;
  return out;
}

} // namespace

set_permits::set_permits(const client& store)
  : store_(web::with_login_timeout(store)),
    authorizer_(access_control{store_}) {
  // nop
}

void set_permits::authorize(const web::exchange_ptr& exchange, const std::string& set,
                            std::function<void(const result<void>&)> done) {
  auto key = permit_key_of(exchange->request(), set);
  if (has_permit(key))
    return done({});
  const auto overloaded = make_error(errc::overloaded, "Too many requests wait for their login.");
  if (waiting_requests_ >= json_requests_max)
    return done(overloaded);
  ++waiting_requests_;
  // The requests of one user share a thread, so that only the first request logs in.
  auto& thread = threads_[std::hash<std::string>{}(key) % threads_.size()];
  thread.run([this, exchange, set, overloaded, key = std::move(key), done = std::move(done),
              deadline = std::chrono::steady_clock::now() + permit_wait_max] {
    --waiting_requests_;
    done(has_permit(key) ? result<void>{}
         : std::chrono::steady_clock::now() > deadline
           ? result<void>{overloaded}
           : obtain_permit(exchange->request(), set, key));
  });
}

bool set_permits::has_permit(const std::string& key) {
  const std::lock_guard guard{mutex_};
  const auto found = permits_.find(key);
  return found != permits_.end() && !*found->second.is_revoked;
}

result<void> set_permits::obtain_permit(const web::request& request, const std::string& set,
                                        const std::string& key) {
  auto user = authorizer_.authorize(request, clearance::any_user);
  if (!user || set.empty())
    return user ? result<void>{} : user.error();
  watch_options options;
  options.interruptions = true;
  // This key is never written, so the watch reports only its end or an interruption.
  auto opened = store_.on_behalf_of(std::move(*user))
                  .watch(only(permissions_for_shards(set).back().keys.from + "call"), options);
  if (!opened)
    return opened.error();
  const auto is_revoked = std::make_shared<std::atomic<bool>>(false);
  opened->next([is_revoked](const result<std::vector<watch_update>>&) { *is_revoked = true; });
  decltype(permits_) replaced; // Destroyed after the lock is released.
  const std::lock_guard guard{mutex_};
  if (permits_.size() >= permits_max)
    replaced.swap(permits_);
  replaced.insert(permits_.extract(key));
  permits_.emplace(key, permit{std::move(*opened), is_revoked});
  return {};
}

} // namespace quorate::service

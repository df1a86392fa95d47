// The snapshot format of users, roles and tokens. Loading rejects states that no sequence of
// changes could have produced.
#include "runtime/auth/registry.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <functional>
#include <tuple>

namespace quorate::auth {

namespace {

template <class Record>
void save_records(base::encoder& out, const std::map<std::string, Record>& all) {
  out.value(static_cast<std::uint64_t>(all.size()));
  for (const auto& [name, x] : all) {
    out.value(name);
    out.value(x);
  }
}

/// Reads a sorted list of records. `take(name, record)` stores each one, or returns false if it is
/// invalid.
template <class Record, class Take>
bool load_records(base::decoder& in, std::size_t count_max, Take take) {
  std::uint64_t count = 0;
  if (!in.value(count))
    return false;
  std::string last;
  for (std::uint64_t i = 0; i < count; ++i) {
    std::string name;
    Record x;
    if (!in.value(name) || !in.value(x))
      return false;
    if (i == count_max || name <= last || !take(name, std::move(x)))
      return in.fail("a user, role or token isn't one that there could be");
    last = std::move(name);
  }
  return true;
}

bool are_sorted_and_nonempty(const std::vector<key_grant>& grants) {
  const auto is_out_of_order = [](const key_grant& a, const key_grant& b) {
    return std::tie(a.keys.from, a.keys.to) >= std::tie(b.keys.from, b.keys.to);
  };
  return std::adjacent_find(grants.begin(), grants.end(), is_out_of_order) == grants.end()
         && std::none_of(grants.begin(), grants.end(),
                         [](const key_grant& x) { return kv::is_empty(x.keys); });
}

} // namespace

void registry::save(base::encoder& out) const {
  out.value(enabled_);
  out.value(revision_);
  out.value(enabled_at_revision_);
  save_records(out, roles_);
  save_records(out, users_);
  save_records(out, tokens_);
}

bool registry::load(base::decoder& in) {
  *this = {};
  const auto take_user = [this](const std::string& name, user x) {
    return std::adjacent_find(x.roles.begin(), x.roles.end(), std::greater_equal<>{})
             == x.roles.end()
           && replace_record(users_, name, {std::move(x)});
  };
  const auto take_role = [this](const std::string& name, role x) {
    return are_sorted_and_nonempty(x.permissions)
           && replace_record(roles_, name, {make_role(std::move(x.permissions))});
  };
  const auto take_token = [this](const std::string& hash, token x) {
    set_token(hash, std::move(x));
    return true;
  };
  return in.value(enabled_) && in.value(revision_) && in.value(enabled_at_revision_)
         && (revision_ != 0 || in.fail("rights that were never changed aren't saved"))
         && load_records<role>(in, limits::users_max, take_role)
         && load_records<user>(in, limits::users_max, take_user)
         && load_records<token>(in, limits::tokens_max, take_token);
}

} // namespace quorate::auth

#include "runtime/membership/bootstrap_entry.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/membership/plan.hpp"

#include <algorithm>
#include <memory>
#include <utility>

namespace quorate::membership {

namespace {

template <class Is>
const node_record* find_if(const std::vector<node_record>& rows, Is predicate) {
  const auto found = std::find_if(rows.begin(), rows.end(), predicate);
  return found != rows.end() ? &*found : nullptr;
}

} // namespace

const node_record* bootstrap_entry::find_by_storage_id(const storage_id& storage) const noexcept {
  return find_if(members(), [&](const node_record& row) { return row.storage == storage; });
}

const node_record* bootstrap_entry::find_by_name(const std::string& name) const noexcept {
  return find_if(members(), [&](const node_record& row) { return row.name == name; });
}

raft::entry bootstrap_entry::to_raft_entry() const {
  raft::entry out;
  out.index = log_index{1};
  out.entry_term = attempt_term;
  out.kind = raft::entry_kind::membership;
  out.payload = encoded_delta;
  out.config = std::make_shared<const raft::configuration>(content.config);
  return out;
}

/// For safety, accepts the entry only if it is byte-identical to the entry that this build would
/// create for the same nodes.
result<bootstrap_entry> decode_bootstrap_entry(quorate::term attempt, shared_bytes change) {
  auto content = base::decode<delta>(change.view());
  if (!content)
    return content.error();
  const auto& rows = content->changed;
  const auto refusal = make_error(errc::malformed, "This isn't the first entry of a cluster.");
  if (!attempt || !content->identity || !content->identity->cluster || !content->policy
      || rows.empty() || rows.size() > limits::members_max)
    return refusal;
  std::vector<initial_member> initial_members;
  initial_members.reserve(rows.size());
  for (const auto& row : rows)
    initial_members.push_back({row.name, row.address, row.storage, row.boot, row.versions});
  for (const auto& row : rows)
    if (std::any_of(rows.begin(), rows.end(), [&row](const node_record& other) {
          return other.id != row.id && (other.storage == row.storage || other.name == row.name);
        }))
      return refusal;
  const auto expected = make_bootstrap_delta(*content->identity, initial_members, *content->policy,
                                             content->op.forced);
  if (!expected || base::encode(*expected) != change.view())
    return refusal;
  return bootstrap_entry{attempt, std::move(change), std::move(*content)};
}

} // namespace quorate::membership

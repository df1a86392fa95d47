#include "service/etcd/rpc/roster.hpp"

#include "service/etcd/rpc/headers.hpp"
#include "service/etcd/rpc/texts.hpp"

#include <algorithm>
#include <utility>

namespace quorate::etcd {

namespace {

bool contains_address(const std::vector<std::string>& urls, const std::string& address) {
  return std::any_of(urls.begin(), urls.end(),
                     [&](const std::string& url) { return address_of(url) == address; });
}

/// Returns a pointer to the first match, or null.
template <class All, class Predicate>
auto* find_first(All& all, Predicate matches) {
  const auto found = std::find_if(all.begin(), all.end(), matches);
  return found != all.end() ? &*found : nullptr;
}

auto matches_member_id(std::uint64_t member) {
  return [member](const member_announcement& x) {
    return member != 0 && (x.member_id == member || etcd_member_id(x.node) == member);
  };
}

bool has_raised_target_size(const member_announcement& x) {
  return x.kind == member_addition_kind::extra_member;
}

outcome precondition_error(std::string_view text) {
  return error_outcome(status_code::failed_precondition, text);
}

} // namespace

roster::roster(nodes_view nodes, std::vector<member_announcement> announced)
  : nodes_(std::move(nodes)) {
  for (auto& each : announced)
    if (reconcile_announcement(each))
      announcements_.push_back(std::move(each));
}

bool roster::reconcile_announcement(member_announcement& entry) const {
  const auto* row = entry.node ? find_node(etcd_member_id(entry.node))
                               : find_node_by_url(entry.peer_urls);
  if (row == nullptr)
    return !entry.node;
  entry.node = row->record.id;
  if (row->record.address != entry.previous_address) {
    entry.previous_address.clear();
    entry.peer_urls.clear();
  }
  return entry.member_id != 0 || !entry.peer_urls.empty();
}

// -- lookups --------------------------------------------------------------------------------------

const node_row* roster::find_node(std::uint64_t member) const {
  const auto* added = announcement_of(member);
  const auto id = added != nullptr ? added->node : node_id_of_member(member);
  return find_first(nodes_.rows, [&](const node_row& x) { return x.record.id == id; });
}

const node_row* roster::find_node_by_url(const std::vector<std::string>& urls) const {
  return find_first(nodes_.rows,
                    [&](const node_row& x) { return contains_address(urls, x.record.address); });
}

const member_announcement* roster::announcement_of(std::uint64_t member) const {
  return find_first(announcements_, matches_member_id(member));
}

member_announcement* roster::find_announcement(std::uint64_t member) {
  return find_first(announcements_, matches_member_id(member));
}

void roster::erase_announcement(const member_announcement& x) {
  announcements_.erase(announcements_.begin() + (&x - announcements_.data()));
}

bool roster::are_urls_taken(const std::vector<std::string>& urls, std::uint64_t member) const {
  const auto* own_row = find_node(member);
  const auto* own_entry = announcement_of(member);
  const auto uses_address = [&](const node_row& x) {
    return &x != own_row && contains_address(urls, x.record.address);
  };
  const auto announces_address = [&](const member_announcement& x) {
    return &x != own_entry && std::any_of(urls.begin(), urls.end(), [&](const std::string& url) {
      return contains_address(x.peer_urls, address_of(url));
    });
  };
  return std::any_of(nodes_.rows.begin(), nodes_.rows.end(), uses_address)
         || std::any_of(announcements_.begin(), announcements_.end(), announces_address);
}

std::vector<node_id> roster::voters() const {
  std::vector<node_id> out;
  for (const auto& row : nodes_.rows)
    if (row.role == node_role::voter)
      out.push_back(row.record.id);
  return out;
}

// -- capacity -------------------------------------------------------------------------------------

std::size_t roster::count_nodes_with_role(node_role role) const {
  return std::count_if(nodes_.rows.begin(), nodes_.rows.end(),
                       [&](const node_row& x) { return x.role == role; });
}

bool roster::awaits_promotion(const member_announcement& x) const {
  const auto* row = find_node(x.member_id);
  return x.member_id != 0 && x.kind != member_addition_kind::learner
         && (row == nullptr || row->record.state == node_state::auto_join);
}

std::size_t roster::expected_voter_count() const {
  auto out = count_nodes_with_role(node_role::voter);
  for (const auto& each : announcements_)
    out += awaits_promotion(each) ? 1U : 0U;
  return out;
}

bool roster::has_learner_capacity() const {
  auto taken = count_nodes_with_role(node_role::voter) + count_nodes_with_role(node_role::learner);
  for (const auto& each : announcements_) {
    const auto* row = find_node(each.member_id);
    if (each.member_id != 0
        && (row == nullptr || (row->record.state == node_state::auto_join && !row->record.learner)))
      ++taken;
  }
  return taken < target_size() + nodes_.policy.warm_spares;
}

bool roster::ensure_voter_vacancy() {
  if (expected_voter_count() < target_size())
    return false;
  ++nodes_.policy.target_members;
  return true;
}

// -- changes --------------------------------------------------------------------------------------

outcome roster::add_member(std::uint64_t member_id, std::vector<std::string> urls,
                           bool as_learner) {
  if (are_urls_taken(urls, 0))
    return precondition_error(texts::peer_urls_exist);
  if (!are_valid_peer_urls(urls))
    return error_outcome(status_code::invalid_argument, texts::peer_urls_invalid);
  if (as_learner && !has_learner_capacity())
    return precondition_error(texts::too_many_learners);
  const auto kind = as_learner               ? member_addition_kind::learner
                    : ensure_voter_vacancy() ? member_addition_kind::extra_member
                                             : member_addition_kind::member;
  announcements_.push_back({member_id, {}, kind, {}, std::move(urls)});
  return {};
}

outcome roster::update_peer_urls(std::uint64_t member, std::vector<std::string> urls) {
  const auto* row = find_node(member);
  auto* known = find_announcement(member);
  if (row == nullptr && known == nullptr)
    return error_outcome(status_code::not_found, texts::member_unknown);
  const bool stays = row != nullptr && urls.size() == 1
                     && contains_address(urls, row->record.address);
  if (!stays && !are_valid_peer_urls(urls))
    return error_outcome(status_code::invalid_argument, texts::peer_urls_invalid);
  if (!stays && are_urls_taken(urls, member))
    return precondition_error(texts::peer_urls_exist);
  if (known == nullptr)
    known = &announcements_.emplace_back();
  known->peer_urls = std::move(urls);
  if (row == nullptr)
    return {};
  known->node = row->record.id;
  known->previous_address = stays ? std::string{} : row->record.address;
  if (!reconcile_announcement(*known))
    erase_announcement(*known);
  return {};
}

outcome roster::promote(std::uint64_t member) {
  const auto* row = find_node(member);
  auto* added = find_announcement(member);
  if (row == nullptr && added == nullptr)
    return error_outcome(status_code::not_found, texts::member_unknown);
  const bool is_awaited = added != nullptr && added->member_id != 0;
  const bool as_learner = is_awaited && added->kind == member_addition_kind::learner;
  if (row == nullptr)
    return precondition_error(as_learner ? texts::learner_not_ready : texts::not_a_learner);
  if (row->record.state == node_state::standby)
    return precondition_error(
      "etcdserver: the node is parked: let it join with `quorate node activate " + row->record.name
      + '`');
  bool raises_target = false;
  if (row->role == node_role::voter) {
    if (!as_learner) // Otherwise `quorate node replace` has promoted it.
      return precondition_error(texts::not_a_learner);
  } else if (row->role != node_role::learner) {
    return precondition_error(
      is_awaited || has_learner_capacity()
        ? texts::learner_not_ready
        : "etcdserver: the cluster has no capacity for the node: raise the target with "
          "`quorate target`");
  } else if (as_learner || !is_awaited) {
    raises_target = ensure_voter_vacancy();
  }
  if (as_learner)
    added->kind = raises_target ? member_addition_kind::extra_member : member_addition_kind::member;
  return {};
}

outcome roster::check_live_voter_removal(node_id node) const {
  const auto* leaving = find_node(etcd_member_id(node));
  // If the voter count has reached the target size, a spare has taken the added member's place, so
  // the removal is safe.
  if (leaving == nullptr || leaving->role != node_role::voter
      || count_nodes_with_role(node_role::voter) >= target_size())
    return {};
  const auto* pending = find_first(announcements_,
                                   [this](const auto& x) { return awaits_promotion(x); });
  if (pending == nullptr)
    return {};
  const auto* row = find_node(pending->member_id);
  return precondition_error(
    "etcdserver: re-configuration failed due to not enough started members: the added "
    "member "
    + (row != nullptr ? row->record.name : pending->peer_urls.front())
    + " isn't a voter yet. Retry when it is, or remove that member first");
}

std::uint32_t roster::target_size_after_removal(node_id node) const {
  const auto* row = find_node(etcd_member_id(node));
  if (row == nullptr || find_first(announcements_, has_raised_target_size) == nullptr
      || target_size() <= std::max(1U, nodes_.policy.min_members))
    return target_size();
  const auto* added = announcement_of(etcd_member_id(node));
  const bool votes = row->role == node_role::voter;
  const bool has_place = votes || (added != nullptr && awaits_promotion(*added));
  // A standby node may have been parked by an interrupted removal, which this call resumes.
  if (!has_place && row->record.state != node_state::standby)
    return target_size();
  const bool leaves_vacancy = expected_voter_count() - (has_place ? 1U : 0U) < target_size();
  return leaves_vacancy || (votes && target_size() % 2 == 0) ? target_size() - 1 : target_size();
}

void roster::lower_target_size(node_id leaving, std::uint32_t new_target) {
  nodes_.policy.target_members = std::min(target_size(), new_target);
  auto* added = find_announcement(etcd_member_id(leaving));
  if (added == nullptr || !has_raised_target_size(*added))
    added = find_first(announcements_, has_raised_target_size);
  if (added != nullptr)
    added->kind = member_addition_kind::member;
}

outcome roster::cancel_member_add(std::uint64_t member) {
  const auto* added = announcement_of(member);
  if (added == nullptr || added->node)
    return error_outcome(status_code::not_found, texts::member_unknown);
  const bool had_raised = added->kind == member_addition_kind::extra_member;
  erase_announcement(*added);
  if (had_raised && target_size() > expected_voter_count())
    --nodes_.policy.target_members;
  return {};
}

} // namespace quorate::etcd

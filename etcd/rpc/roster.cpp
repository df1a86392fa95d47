#include "etcd/rpc/roster.hpp"

#include "etcd/rpc/headers.hpp"
#include "etcd/rpc/texts.hpp"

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
auto* first_of(All& all, Predicate matches) {
  const auto found = std::find_if(all.begin(), all.end(), matches);
  return found != all.end() ? &*found : nullptr;
}

auto matches_member_id(std::uint64_t member) {
  return [member](const announcement& x) {
    return member != 0 && (x.member_id == member || etcd_member_id(x.node) == member);
  };
}

bool has_raised_target(const announcement& x) {
  return x.kind == added_as::extra_member;
}

outcome refused(std::string_view text) {
  return refusal(status_code::failed_precondition, text);
}

} // namespace

roster::roster(nodes_view nodes, std::vector<announcement> announced) : nodes_(std::move(nodes)) {
  for (auto& each : announced)
    if (reconcile(each))
      announced_.push_back(std::move(each));
}

bool roster::reconcile(announcement& entry) const {
  const auto* row = entry.node ? find_node(etcd_member_id(entry.node))
                               : find_node_by_url(entry.urls);
  if (row == nullptr)
    return !entry.node;
  entry.node = row->record.id;
  if (row->record.address != entry.previous_address) {
    entry.previous_address.clear();
    entry.urls.clear();
  }
  return entry.member_id != 0 || !entry.urls.empty();
}

// -- lookups --------------------------------------------------------------------------------------

const node_row* roster::find_node(std::uint64_t member) const {
  const auto* added = announcement_of(member);
  const auto id = added != nullptr ? added->node : node_of(member);
  return first_of(nodes_.rows, [&](const node_row& x) { return x.record.id == id; });
}

const node_row* roster::find_node_by_url(const std::vector<std::string>& urls) const {
  return first_of(nodes_.rows,
                  [&](const node_row& x) { return contains_address(urls, x.record.address); });
}

const announcement* roster::announcement_of(std::uint64_t member) const {
  return first_of(announced_, matches_member_id(member));
}

announcement* roster::find(std::uint64_t member) {
  return first_of(announced_, matches_member_id(member));
}

void roster::erase(const announcement& x) {
  announced_.erase(announced_.begin() + (&x - announced_.data()));
}

bool roster::are_urls_taken(const std::vector<std::string>& urls, std::uint64_t member) const {
  const auto* own_row = find_node(member);
  const auto* own_entry = announcement_of(member);
  const auto is_there = [&](const node_row& x) {
    return &x != own_row && contains_address(urls, x.record.address);
  };
  const auto is_going_there = [&](const announcement& x) {
    return &x != own_entry && std::any_of(urls.begin(), urls.end(), [&](const std::string& url) {
      return contains_address(x.urls, address_of(url));
    });
  };
  return std::any_of(nodes_.rows.begin(), nodes_.rows.end(), is_there)
         || std::any_of(announced_.begin(), announced_.end(), is_going_there);
}

std::vector<node_id> roster::voters() const {
  std::vector<node_id> out;
  for (const auto& row : nodes_.rows)
    if (row.role == node_role::voter)
      out.push_back(row.record.id);
  return out;
}

// -- capacity -------------------------------------------------------------------------------------

std::size_t roster::count(node_role role) const {
  return std::count_if(nodes_.rows.begin(), nodes_.rows.end(),
                       [&](const node_row& x) { return x.role == role; });
}

bool roster::awaits_promotion(const announcement& x) const {
  const auto* row = find_node(x.member_id);
  return x.member_id != 0 && x.kind != added_as::learner
         && (row == nullptr || row->record.state == node_state::auto_join);
}

std::size_t roster::expected_voters() const {
  auto out = count(node_role::voter);
  for (const auto& each : announced_)
    out += awaits_promotion(each) ? 1U : 0U;
  return out;
}

bool roster::has_learner_capacity() const {
  auto taken = count(node_role::voter) + count(node_role::learner);
  for (const auto& each : announced_) {
    const auto* row = find_node(each.member_id);
    if (each.member_id != 0
        && (row == nullptr || (row->record.state == node_state::auto_join && !row->record.learner)))
      ++taken;
  }
  return taken < target() + nodes_.policy.warm_spares;
}

bool roster::ensure_vacancy() {
  if (expected_voters() < target())
    return false;
  ++nodes_.policy.target_members;
  return true;
}

// -- changes --------------------------------------------------------------------------------------

outcome roster::add(std::uint64_t number, std::vector<std::string> urls, bool as_learner) {
  if (are_urls_taken(urls, 0))
    return refused(texts::peer_urls_exist);
  if (!are_peer_urls(urls))
    return refusal(status_code::invalid_argument, texts::peer_urls_invalid);
  if (as_learner && !has_learner_capacity())
    return refused(texts::too_many_learners);
  const auto kind = as_learner         ? added_as::learner
                    : ensure_vacancy() ? added_as::extra_member
                                       : added_as::member;
  announced_.push_back({number, {}, kind, {}, std::move(urls)});
  return {};
}

outcome roster::update(std::uint64_t member, std::vector<std::string> urls) {
  const auto* row = find_node(member);
  auto* known = find(member);
  if (row == nullptr && known == nullptr)
    return refusal(status_code::not_found, texts::member_unknown);
  const bool stays = row != nullptr && urls.size() == 1
                     && contains_address(urls, row->record.address);
  if (!stays && !are_peer_urls(urls))
    return refusal(status_code::invalid_argument, texts::peer_urls_invalid);
  if (!stays && are_urls_taken(urls, member))
    return refused(texts::peer_urls_exist);
  if (known == nullptr)
    known = &announced_.emplace_back();
  known->urls = std::move(urls);
  if (row == nullptr)
    return {};
  known->node = row->record.id;
  known->previous_address = stays ? std::string{} : row->record.address;
  if (!reconcile(*known))
    erase(*known);
  return {};
}

outcome roster::promote(std::uint64_t member) {
  const auto* row = find_node(member);
  auto* added = find(member);
  if (row == nullptr && added == nullptr)
    return refusal(status_code::not_found, texts::member_unknown);
  const bool is_awaited = added != nullptr && added->member_id != 0;
  const bool as_learner = is_awaited && added->kind == added_as::learner;
  if (row == nullptr)
    return refused(as_learner ? texts::learner_not_ready : texts::not_a_learner);
  if (row->record.state == node_state::standby)
    return refused("etcdserver: the node is parked: let it join with `quorate node activate "
                   + row->record.name + '`');
  bool raises_target = false;
  if (row->role == node_role::voter) {
    if (!as_learner) // Otherwise an older leader or `quorate node replace` has promoted it.
      return refused(texts::not_a_learner);
  } else if (row->role != node_role::learner) {
    return refused(
      is_awaited || has_learner_capacity()
        ? texts::learner_not_ready
        : "etcdserver: the cluster has no capacity for the node: raise the target with "
          "`quorate target`");
  } else if (as_learner || !is_awaited) {
    raises_target = ensure_vacancy();
  }
  if (as_learner)
    added->kind = raises_target ? added_as::extra_member : added_as::member;
  return {};
}

outcome roster::check_removal_of_live(node_id node) const {
  const auto* leaving = find_node(etcd_member_id(node));
  // At the target, a spare has taken the place of the added member.
  if (leaving == nullptr || leaving->role != node_role::voter
      || count(node_role::voter) >= target())
    return {};
  const auto* pending = first_of(announced_, [this](const auto& x) { return awaits_promotion(x); });
  if (pending == nullptr)
    return {};
  const auto* row = find_node(pending->member_id);
  return refused("etcdserver: re-configuration failed due to not enough started members: the added "
                 "member "
                 + (row != nullptr ? row->record.name : pending->urls.front())
                 + " isn't a voter yet. Retry when it is, or remove that member first");
}

std::uint32_t roster::target_without(node_id node) const {
  const auto* row = find_node(etcd_member_id(node));
  if (row == nullptr || first_of(announced_, has_raised_target) == nullptr
      || target() <= std::max(1U, nodes_.policy.min_members))
    return target();
  const auto* added = announcement_of(etcd_member_id(node));
  const bool votes = row->role == node_role::voter;
  const bool has_place = votes || (added != nullptr && awaits_promotion(*added));
  if (!has_place && row->record.state != node_state::standby) // Parked by an interrupted removal.
    return target();
  const bool leaves_vacancy = expected_voters() - (has_place ? 1U : 0U) < target();
  return leaves_vacancy || (votes && target() % 2 == 0) ? target() - 1 : target();
}

void roster::lower_target(node_id leaving, std::uint32_t new_target) {
  nodes_.policy.target_members = std::min(target(), new_target);
  auto* added = find(etcd_member_id(leaving));
  if (added == nullptr || !has_raised_target(*added))
    added = first_of(announced_, has_raised_target);
  if (added != nullptr)
    added->kind = added_as::member;
}

outcome roster::withdraw(std::uint64_t member) {
  const auto* added = announcement_of(member);
  if (added == nullptr || added->node)
    return refusal(status_code::not_found, texts::member_unknown);
  const bool had_raised = added->kind == added_as::extra_member;
  erase(*added);
  if (had_raised && target() > expected_voters())
    --nodes_.policy.target_members;
  return {};
}

} // namespace quorate::etcd

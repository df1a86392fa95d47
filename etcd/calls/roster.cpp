#include "etcd/calls/roster.hpp"

#include "etcd/calls/headers.hpp"
#include "etcd/calls/texts.hpp"

#include <algorithm>
#include <utility>

namespace quorate::etcd {

namespace {

bool leads_to(const std::vector<std::string>& urls, const std::string& address) {
  return std::any_of(urls.begin(), urls.end(),
                     [&](const std::string& url) { return address_of(url) == address; });
}

/// Null: there is none.
template <class All, class Predicate>
auto* first_of(All& all, Predicate matches) {
  const auto found = std::find_if(all.begin(), all.end(), matches);
  return found != all.end() ? &*found : nullptr;
}

auto is_named(std::uint64_t member) {
  return [member](const announcement& x) {
    return member != 0 && (x.number == member || member_number(x.node) == member);
  };
}

outcome refused(std::string_view text) {
  return refusal(status_code::failed_precondition, text);
}

} // namespace

roster::roster(nodes_view nodes, std::vector<announcement> announced) : nodes_(std::move(nodes)) {
  for (auto& each : announced)
    if (settle(each))
      announced_.push_back(std::move(each));
}

bool roster::settle(announcement& x) const {
  const auto* row = x.node ? node_named(member_number(x.node)) : node_at(x.urls);
  if (row == nullptr)
    return !x.node;
  x.node = row->record.id;
  if (x.kind == added_as::extra_member)
    x.kind = added_as::member;
  if (row->record.address != x.moves_from) {
    x.moves_from.clear();
    x.urls.clear();
  }
  return x.number != 0 || !x.urls.empty();
}

// -- who there is ---------------------------------------------------------------------------------

const node_row* roster::node_named(std::uint64_t member) const {
  const auto* added = announcement_of(member);
  const auto id = added != nullptr ? added->node : node_of(member);
  return first_of(nodes_.rows, [&](const node_row& x) { return x.record.id == id; });
}

const node_row* roster::node_at(const std::vector<std::string>& urls) const {
  return first_of(nodes_.rows, [&](const node_row& x) { return leads_to(urls, x.record.address); });
}

const announcement* roster::announcement_of(std::uint64_t member) const {
  return first_of(announced_, is_named(member));
}

announcement* roster::find(std::uint64_t member) {
  return first_of(announced_, is_named(member));
}

void roster::erase(const announcement& x) {
  announced_.erase(announced_.begin() + (&x - announced_.data()));
}

bool roster::is_taken(const std::vector<std::string>& urls, std::uint64_t member) const {
  const auto* own_row = node_named(member);
  const auto* own = announcement_of(member);
  const auto is_there = [&](const node_row& x) {
    return &x != own_row && leads_to(urls, x.record.address);
  };
  const auto is_going_there = [&](const announcement& x) {
    return &x != own && std::any_of(urls.begin(), urls.end(), [&](const std::string& url) {
      return leads_to(x.urls, address_of(url));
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

// -- places ---------------------------------------------------------------------------------------

std::size_t roster::count(node_role role) const {
  return std::count_if(nodes_.rows.begin(), nodes_.rows.end(),
                       [&](const node_row& x) { return x.role == role; });
}

std::size_t roster::members_to_be() const {
  auto out = count(node_role::voter);
  for (const auto& each : announced_) {
    const auto* row = node_named(each.number);
    if (each.number != 0 && each.kind != added_as::learner
        && (row == nullptr || row->record.state == node_state::auto_join))
      ++out;
  }
  return out;
}

bool roster::has_place_for_learner() const {
  auto taken = count(node_role::voter) + count(node_role::learner);
  for (const auto& each : announced_) {
    const auto* row = node_named(each.number);
    if (each.number != 0
        && (row == nullptr || (row->record.state == node_state::auto_join && !row->record.learner)))
      ++taken;
  }
  return taken < target() + nodes_.policy.warm_spares;
}

bool roster::make_room() {
  if (members_to_be() < target())
    return false;
  ++nodes_.policy.target_members;
  return true;
}

// -- changes --------------------------------------------------------------------------------------

outcome roster::add(std::uint64_t number, std::vector<std::string> urls, bool as_learner) {
  if (is_taken(urls, 0))
    return refused(texts::peer_urls_exist);
  if (!are_peer_urls(urls))
    return refusal(status_code::invalid_argument, texts::peer_urls_invalid);
  if (as_learner && !has_place_for_learner())
    return refused(texts::too_many_learners);
  const auto kind = as_learner    ? added_as::learner
                    : make_room() ? added_as::extra_member
                                  : added_as::member;
  announced_.push_back({number, {}, kind, {}, std::move(urls)});
  return {};
}

outcome roster::update(std::uint64_t member, std::vector<std::string> urls) {
  const auto* row = node_named(member);
  auto* known = find(member);
  if (row == nullptr && known == nullptr)
    return refusal(status_code::not_found, texts::member_unknown);
  const bool stays = row != nullptr && urls.size() == 1 && leads_to(urls, row->record.address);
  if (!stays && !are_peer_urls(urls))
    return refusal(status_code::invalid_argument, texts::peer_urls_invalid);
  if (!stays && is_taken(urls, member))
    return refused(texts::peer_urls_exist);
  if (known == nullptr)
    known = &announced_.emplace_back();
  known->urls = std::move(urls);
  if (row == nullptr)
    return {};
  known->node = row->record.id;
  known->moves_from = stays ? std::string{} : row->record.address;
  if (!settle(*known))
    erase(*known);
  return {};
}

outcome roster::promote(std::uint64_t member) {
  const auto* row = node_named(member);
  auto* added = find(member);
  if (row == nullptr && added == nullptr)
    return refusal(status_code::not_found, texts::member_unknown);
  const bool is_awaited = added != nullptr && added->number != 0;
  const bool as_learner = is_awaited && added->kind == added_as::learner;
  if (row == nullptr)
    return refused(as_learner ? texts::learner_not_ready : texts::no_learner);
  if (row->record.state == node_state::standby)
    return refused("etcdserver: the node is parked: let it join with `quorate node activate "
                   + row->record.name + '`');
  if (row->role == node_role::voter) {
    if (!as_learner) // Else it has taken a free place by itself, and its operator isn't done yet.
      return refused(texts::no_learner);
  } else if (row->role != node_role::learner) {
    return refused(
      is_awaited || has_place_for_learner()
        ? texts::learner_not_ready
        : "etcdserver: the cluster has no capacity for the node: raise the target with "
          "`quorate target`");
  } else if (as_learner || !is_awaited) {
    make_room();
  }
  if (as_learner)
    added->kind = added_as::member;
  return {};
}

outcome roster::withdraw(std::uint64_t member) {
  const auto* added = announcement_of(member);
  if (added == nullptr || added->node)
    return refusal(status_code::not_found, texts::member_unknown);
  const bool had_raised = added->kind == added_as::extra_member;
  erase(*added);
  if (had_raised && target() > members_to_be())
    --nodes_.policy.target_members;
  return {};
}

} // namespace quorate::etcd

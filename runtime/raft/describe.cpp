// Short descriptions of messages, configurations and cores, for traces, golden files and crash
// reports.

#include "runtime/raft/core.hpp"

#include <string>

namespace quorate::raft {

namespace {

template <class Number>
std::string to_text(Number x) {
  return std::to_string(x.value);
}

std::string to_text(log_position x) {
  return to_text(x.index) + '@' + to_text(x.entry_term);
}

std::string to_text(bool granted) {
  return granted ? "granted" : "refused";
}

std::string to_text(const std::vector<replica>& list) {
  std::string out;
  for (const auto& node : list)
    out += (out.empty() ? "" : " ") + short_id(node.id);
  return '{' + out + '}';
}

std::string format_round(std::uint64_t round) {
  return " round " + std::to_string(round);
}

struct message_formatter {
  std::string operator()(const pre_vote& x) const {
    return "pre_vote for term " + to_text(x.next_term) + " log " + to_text(x.last);
  }
  std::string operator()(const pre_vote_reply& x) const {
    return "pre_vote_reply for term " + to_text(x.next_term) + ' ' + to_text(x.granted);
  }
  std::string operator()(const vote& x) const {
    return "vote log " + to_text(x.last) + (x.transfer ? " transfer" : "");
  }
  std::string operator()(const vote_reply& x) const {
    return "vote_reply " + to_text(x.granted);
  }
  std::string operator()(const append& x) const {
    return "append " + to_text(x.previous) + " +" + std::to_string(x.entries.size()) + " commit "
           + to_text(x.commit) + format_round(x.round);
  }
  std::string operator()(const append_accepted& x) const {
    return "append_accepted " + to_text(x.match) + format_round(x.round);
  }
  std::string operator()(const append_rejected& x) const {
    return "append_rejected " + to_text(x.previous) + " hint " + to_text(x.hint)
           + format_round(x.round);
  }
  std::string operator()(const heartbeat& x) const {
    return "heartbeat commit " + to_text(x.commit) + format_round(x.round);
  }
  std::string operator()(const heartbeat_reply& x) const {
    return "heartbeat_reply" + format_round(x.round);
  }
  std::string operator()(const install_snapshot& x) const {
    return "install_snapshot " + to_text(x.last) + " bytes " + std::to_string(x.offset) + " +"
           + std::to_string(x.bytes.size()) + " of " + std::to_string(x.total_bytes)
           + format_round(x.round);
  }
  std::string operator()(const install_snapshot_reply& x) const {
    return "install_snapshot_reply " + to_text(x.last) + " next " + std::to_string(x.next_offset)
           + (x.gap ? " gap" : "") + format_round(x.round);
  }
  std::string operator()(const read_request& x) const {
    return "read_request " + std::to_string(x.id);
  }
  std::string operator()(const read_reply& x) const {
    return "read_reply " + std::to_string(x.id)
           + (x.confirmed ? " index " + to_text(x.index) : std::string{" refused"});
  }
  std::string operator()(const timeout_now&) const {
    return "timeout_now";
  }
  std::string operator()(const not_member& x) const {
    return "not_member version " + to_text(x.version);
  }
};

} // namespace

std::string short_id(node_id id) {
  return id ? 'n' + std::to_string(id.value) : "-";
}

std::string describe(const body& content) {
  return std::visit(message_formatter{}, content);
}

std::string describe(const envelope& message) {
  return short_id(message.from.id) + " -> " + short_id(message.to.id) + " term "
         + to_text(message.sender_term) + ": " + describe(message.content);
}

std::string describe(const configuration& config) {
  auto out = 'v' + to_text(config.version) + ' ' + to_text(config.voters);
  if (config.joint())
    out += " from " + to_text(config.outgoing);
  if (!config.learners.empty())
    out += " learners " + to_text(config.learners);
  return out;
}

std::string core::describe() const {
  static constexpr const char* names[] = {"follower", "pre_candidate", "candidate", "leader"};
  auto out = short_id(self_.id) + ' ' + names[role_.index()] + " term "
             + to_text(hard_state_.current_term) + " vote " + short_id(hard_state_.voted_for.id)
             + " leader " + short_id(leader_.id) + (campaign_suppressed_ ? " quiet" : "")
             + "\n  log " + to_text(log_.position_before_first()) + " to " + to_text(log_.last())
             + " commit " + to_text(commit_) + " applied " + to_text(applied_) + " durable "
             + to_text(persistence_.durable_index()) + "\n  config "
             + raft::describe(configs_.active()) + " since "
             + to_text(configs_.active_config_index());
  if (removal_config_floor_)
    out += " floor v" + to_text(removal_config_floor_.version);
  if (snapshot_)
    out += " image " + to_text(snapshot_->last);
  if (snapshot_receiver_)
    out += " receiving " + to_text(snapshot_receiver_->last_included()) + " at "
           + std::to_string(snapshot_receiver_->size());
  if (installing_snapshot_)
    out += " installing " + to_text(installing_snapshot_->last);
  if (const auto* self = std::get_if<leader>(&role_))
    for (const auto& [id, peer] : self->peers)
      out += "\n  " + peer.describe();
  return out;
}

} // namespace quorate::raft

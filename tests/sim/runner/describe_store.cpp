// Formats ranges, transactions, leases and watches for traces.
#include "runtime/kv/commands.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "tests/sim/runner/describe.hpp"

#include <string>
#include <variant>

namespace quorate::sim {

namespace {

std::string revision_text(revision x) {
  return " @" + std::to_string(x.value);
}

std::string range_text(const kv::key_range& x) {
  return kv::is_single_key(x) ? x.from : '[' + x.from + ".." + x.to + ')';
}

struct change_formatter {
  std::string operator()(const kv::txn& x) const {
    return "txn of " + std::to_string(x.blocks.size());
  }
  std::string operator()(const kv::compaction& x) const {
    return "compact" + revision_text(x.up_to_revision);
  }
  std::string operator()(const kv::history_limit& x) const {
    return "keep " + std::to_string(x.bytes) + " bytes of history";
  }
  std::string operator()(const kv::lease_grant& x) const {
    return "grant lease " + std::to_string(x.lease.value) + " for " + std::to_string(x.ttl_ms);
  }
  std::string operator()(const kv::lease_revocation& x) const {
    return "revoke lease " + std::to_string(x.lease.value);
  }
};

struct store_request_formatter {
  std::string operator()(const kv::range_request& x) const {
    return "range " + range_text(x.query.keys) + revision_text(x.query.at_revision);
  }
  std::string operator()(const kv::txn_read_request&) const {
    return "txn that reads";
  }
  std::string operator()(const kv::change_request& x) const {
    const auto request = kv::read_change_request(x);
    return request ? "session " + std::to_string(request->session.value) + '/'
                       + std::to_string(request->sequence) + ' '
                       + std::visit(change_formatter{}, request->content)
                   : "nonsense";
  }
  std::string operator()(const kv::keep_alive_request& x) const {
    return "keep alive " + std::to_string(x.leases.empty() ? 0 : x.leases.front().value);
  }
  std::string operator()(const kv::lease_request& x) const {
    return "lease " + std::to_string(x.lease.value);
  }
  std::string operator()(const kv::store_status_request&) const {
    return "store?";
  }
  std::string operator()(const kv::image_request& x) const {
    return "image " + std::to_string(x.id.value) + " from " + std::to_string(x.offset);
  }
  std::string operator()(const auth::session_change& x) const {
    return "change " + std::to_string(static_cast<int>(x.content.op)) + " of rights";
  }
  std::string operator()(const kv::poll_request& x) const {
    return "poll " + std::to_string(x.sequence) + " of " + x.worker + " slots "
           + std::to_string(x.free_slots) + " results " + std::to_string(x.results.size());
  }
  std::string operator()(const kv::queue_list_request&) const {
    return "queues?";
  }
  std::string operator()(const auth::question& x) const {
    return "question " + std::to_string(static_cast<int>(x.subject)) + " of rights";
  }
  std::string operator()(const kv::procedure_request& x) const {
    return "session " + std::to_string(x.session.value) + '/' + std::to_string(x.sequence)
           + " call " + x.content.name;
  }
};

struct store_reply_formatter {
  std::string operator()(const kv::refusal& x) const {
    return std::string{to_string(x.reason.code)} + revision_text(x.at_revision);
  }
  std::string operator()(const kv::range_reply& x) const {
    return "found " + std::to_string(x.range.records.size()) + revision_text(x.store_revision);
  }
  std::string operator()(const kv::txn_read_reply& x) const {
    return "read" + revision_text(x.store_revision);
  }
  std::string operator()(const kv::change_result& x) const {
    return "changed " + std::string{to_string(x.outcome)} + revision_text(x.at_revision);
  }
  std::string operator()(const kv::lease_reply& x) const {
    std::string out = "leases";
    for (const auto& each : x.leases)
      out += ' ' + std::to_string(each.lease.value) + ':' + std::to_string(each.remaining_ms);
    return out;
  }
  std::string operator()(const kv::store_state& x) const {
    return "store" + revision_text(x.current_revision) + " from"
           + revision_text(x.first_readable_revision);
  }
  std::string operator()(const kv::image_part& x) const {
    return std::to_string(x.content.size()) + " of " + std::to_string(x.image_bytes) + " bytes";
  }
  std::string operator()(const kv::poll_reply& x) const {
    return "jobs " + std::to_string(x.jobs.size()) + revision_text(x.last_received_token);
  }
  std::string operator()(const kv::queue_list_reply& x) const {
    return "queues " + std::to_string(x.queues.size());
  }
  std::string operator()(const auth::report& x) const {
    return "rights of revision " + std::to_string(x.revision);
  }
  std::string operator()(const kv::procedure_reply& x) const {
    return "called " + std::string{to_string(x.outcome)} + revision_text(x.at_revision) + ' '
           + std::string{to_string(x.output.failure)} + ' ' + std::string{x.output.text.view()};
  }
};

struct watch_request_formatter {
  std::string operator()(const kv::watch_begin& x) const {
    return "watch " + range_text(x.keys) + revision_text(x.start_revision);
  }
  std::string operator()(const kv::watch_acknowledge&) const {
    return "taken";
  }
  std::string operator()(const kv::watch_end&) const {
    return "end";
  }
  std::string operator()(const kv::watch_request_progress& x) const {
    return "reached" + revision_text(x.target_revision);
  }
};

struct watch_update_formatter {
  std::string operator()(const kv::watch_begun& x) const {
    return "begun" + revision_text(x.next_revision);
  }
  std::string operator()(const kv::watch_batch& x) const {
    return std::to_string(x.events.size()) + " events, next" + revision_text(x.next_revision)
           + (x.is_revision_complete ? "" : " in part");
  }
  std::string operator()(const kv::watch_mark& x) const {
    return "mark" + revision_text(x.next_revision);
  }
  std::string operator()(const kv::watch_ended& x) const {
    return "over: " + std::string{to_string(x.reason.code)} + revision_text(x.at_revision);
  }
};

} // namespace

std::string describe(const kv::store_request& what) {
  return std::visit(store_request_formatter{}, what);
}

std::string describe(const kv::store_reply& what) {
  return std::visit(store_reply_formatter{}, what);
}

std::string describe(const kv::watch_request& what) {
  return std::visit(watch_request_formatter{}, what);
}

std::string describe(const kv::watch_notification& what) {
  return std::visit(watch_update_formatter{}, what);
}

} // namespace quorate::sim

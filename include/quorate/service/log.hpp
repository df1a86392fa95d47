// What a node's process writes down: one line for each thing that happened, `key=value` for people
// or JSON for programs. Quiet: nothing is written while nothing changes.
//
// Values come from elsewhere (names, sentences, reasons), so a value never ends its line or looks
// like another key: in text it is quoted and escaped unless it is a plain word. Long ones are cut.
#pragma once

#include <quorate/events.hpp>
#include <quorate/handler_problem.hpp>
#include <quorate/history.hpp>
#include <quorate/membership.hpp>
#include <quorate/node_diagnostics.hpp>
#include <quorate/result.hpp>
#include <quorate/status.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace quorate::service {

enum class log_format : std::uint8_t {
  text = 1,       ///< `time=… level=info event=transition version=7 …`
  json_lines = 2, ///< One object a line, with the same keys.
};

/// The severity of a line, ascending.
enum class log_level : std::uint8_t { info, warn, err };

/// Receives a line without its time and level, which the service's logger adds. Runs on one thread,
/// and may block.
using log_callback = std::function<void(log_level level, std::string_view line)>;

struct log_options {
  log_format format = log_format::text;
  /// Where lines go, without their end; called by one thread at a time. Empty: standard error.
  std::function<void(std::string_view line)> to;
  /// Lines that wait for a slow reader, 1 to 65,536; beyond them the oldest are lost, and `lost`
  /// counts them.
  std::size_t waiting_max = 4'096;
  /// Refusals that are written in a second, 1 to 1,000: a client that asks again and again is one
  /// thing to know, and not thousands.
  std::uint32_t refusals_per_second = 5;
  /// A node that waits for something says so when it has waited for so long, 0 to 1 h: most of it
  /// is over at once.
  std::chrono::milliseconds waits_before{2'000};
  /// The lowest severity that is logged.
  log_level level = log_level::info;
  log_callback on_line{}; ///< Takes precedence over `to`.

  /// `invalid_argument`, naming the option and its range.
  result<void> validate() const;
};

/// What is known when a node starts.
struct start_facts {
  std::string version; ///< Of the program.
  std::string name;    ///< Of the node.
  std::string cluster_name;
  std::string address;
  std::string listens; ///< In numbers, where that is known: what the address stands for here.
  std::string data_dir;
  bool tls = false;
};

/// A change of jobs or durable entities that a viewer of the dashboard has requested.
struct dashboard_change {
  std::string user; ///< Empty while auth is disabled.
  std::string action;
  std::string name; ///< The queue or the set.
  std::string key;  ///< The job's name, or the entity's key.
  std::string item; ///< A reminder's name, or a message's id.
};

/// A request to a JSON API, and its response.
struct served_request {
  std::string_view api;
  std::string_view method;
  std::string_view path;
  int status = 0;
  std::chrono::microseconds duration{};
  std::size_t response_bytes = 0;
  std::string_view user;          ///< Empty unless the name is verified.
  std::string_view client;        ///< The address of the connection's peer.
  std::string_view forwarded_for; ///< The header `X-Forwarded-For`, which isn't verified.
  std::string_view traceparent;
};

/// Thread safety: all methods may be called from any thread, except the destructor and moves. None
/// of them waits for whoever reads the lines; the destructor does.
class service_log {
public:
  /// Errors: `invalid_argument`.
  static result<service_log> make(log_options options = {});

  service_log(service_log&&) noexcept;
  service_log& operator=(service_log&&) noexcept;
  ~service_log();

  /// `start`, and a warning if others than this machine reach the node without TLS.
  void started(const start_facts& facts);
  /// `http`: where the service answers, and a warning if that is for others, too.
  void listens(const std::string& address, bool loopback);
  /// `etcd`: where clients of etcd find the node, and a warning if they will refuse it.
  void serves_etcd(const std::string& url, const std::string& why_refused);
  /// `queue_http`: where the HTTP API of the job queues listens.
  void serves_queues(const std::string& url);
  /// `entity_http`: where the HTTP API of the durable entities listens.
  void serves_entities(const std::string& url);
  /// `console`: the URL of the console at its own address.
  void serves_console(const std::string& url);
  /// `dashboard_change`: the audit record of a change, with its number of items or its error.
  void dashboard_changed(const dashboard_change& change, const result<std::uint64_t>& count);
  /// `request`: a line of the access log.
  void served(const served_request& request);
  /// `setting`: a warning that a setting is ignored, or has an unexpected effect.
  void setting(const std::string& name, const std::string& message);
  void stopping(const std::string& why);
  void stopped(const result<void>& how);

  /// What `node::subscribe` tells: a transition is one line; a table in place of transitions that
  /// were missed is one line, too, and says nodes' names.
  void event(const membership_event& x);
  void changed(const transition& x);
  /// What `node::subscribe_refusals` tells.
  void refused(const refusal_record& x, std::uint64_t left_out);

  /// `disk`: the level of free disk space has changed.
  void disk_space_changed(disk_room room);

  /// Compares the status with the one before it: a line for another leader, for a disk that hangs
  /// or is slow, and for a node that halted.
  void looked(const node_status& x);

  /// Compares why renewed certificates aren't used with the reason before: a line for another one,
  /// and one when they are used again.
  void certificate(const error& failure);

  /// What `node::diagnostics` tells: a line when the node waits for something, another one when
  /// that has changed, and one when it goes on; and a line now and then about requests that took
  /// long, however many there are. Also logs unreachable members and the audit trail.
  void looked(const node_diagnostics& x);

  /// A signal came that doesn't end the process.
  void signalled(const std::string& what);

  /// `entity_problem`, `job_problem`, `entity_log`, `entity_call` or `entity_import`.
  void handler_failed(const handler_problem& problem);

  /// Anything else that went wrong.
  void failed(const std::string& what, const error& why);

  std::uint64_t lost() const;

private:
  class state;
  explicit service_log(std::unique_ptr<state> from);

  std::unique_ptr<state> state_;
};

} // namespace quorate::service

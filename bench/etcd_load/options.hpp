// Command-line options of `etcd_load`.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

namespace quorate::bench {

enum class etcd_operation { put, get, txn, fill_keys, watch, write_gap, list_page };

struct etcd_load_options {
  std::vector<std::string> endpoints{"127.0.0.1:2379"};
  etcd_operation operation = etcd_operation::put;
  bool use_restate_protocol = false; ///< Use the protocol of Restate's metadata server for put and
                                     ///< get.
  std::int64_t clients = 64;
  std::int64_t connections = 16;
  std::int64_t watchers = 100;
  std::int64_t keys = 10'000;
  std::int64_t keys_per_request = 1; ///< Only for `fill_keys`.
  std::int64_t value_bytes = 256;
  double requests_per_second = 0;
  double seconds = 4;
  double warmup_seconds = 1;
  std::int64_t attempt_timeout_ms = 50;
};

/// A help or error message to print, and the exit code.
struct early_exit {
  std::string text;
  int exit_code = 0;
};

std::variant<etcd_load_options, early_exit> parse_etcd_load_options(int argc, char** argv);

} // namespace quorate::bench

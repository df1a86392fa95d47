#include "bench/etcd_load/options.hpp"

#include <boost/program_options.hpp>

#include <map>
#include <optional>
#include <sstream>

namespace quorate::bench {

namespace {

namespace po = boost::program_options;

constexpr const char* usage_text =
  "usage: etcd_load [OPERATION] [OPTIONS]\n\n"
  "Loads whatever speaks etcd's v3 protocol, and prints one line of JSON.\n\n"
  "  put, get, txn  each client starts its next operation when the one before is answered; a txn\n"
  "                 writes a key if it is there, and makes it otherwise\n"
  "  page           like get, but reads the first 10 keys and the count of all keys\n"
  "  fill           each key is written once\n"
  "  watch          watchers of all keys hear of the clients' puts\n"
  "  gap            one writer, whose tries are bounded and repeated at the next endpoint: the\n"
  "                 longest time between two writes that were answered\n\n";

const std::map<std::string, etcd_operation> operations_by_name{
  {"put", etcd_operation::put},       {"get", etcd_operation::get},
  {"txn", etcd_operation::txn},       {"fill", etcd_operation::fill_keys},
  {"watch", etcd_operation::watch},   {"gap", etcd_operation::write_gap},
  {"page", etcd_operation::list_page}};

struct option_range {
  const char* option;
  double value;
  double min;
  double max;
};

std::optional<std::string> check_limits(const etcd_load_options& options) {
  const option_range limits[] = {
    {"clients", double(options.clients), 1, 10'000},
    {"connections", double(options.connections), 1, 10'000},
    {"watchers", double(options.watchers), 1, 100'000},
    {"keys", double(options.keys), 1, 100'000'000},
    {"batch", double(options.keys_per_request), 1, 128},
    {"value-bytes", double(options.value_bytes), 16, 1'000'000},
    {"rate", options.requests_per_second, 0, 1e9},
    {"seconds", options.seconds, 0.1, 3'600},
    {"warmup-seconds", options.warmup_seconds, 0, 3'600},
    {"try-ms", double(options.attempt_timeout_ms), 1, 60'000},
  };
  for (const auto& range : limits) {
    if (range.value >= range.min && range.value <= range.max) // This form also rejects NaN.
      continue;
    std::ostringstream out;
    out << "--" << range.option << " is " << std::fixed;
    out.precision(range.min < 1 && range.min > 0 ? 1 : 0);
    out << range.min << " to " << range.max << '.';
    return out.str();
  }
  return std::nullopt;
}

std::vector<std::string> split_at_commas(const std::string& text) {
  std::vector<std::string> all;
  std::istringstream in{text};
  for (std::string one; std::getline(in, one, ',');)
    all.push_back(one);
  return all;
}

early_exit usage_error(const std::string& why) {
  return {"etcd_load: " + why + "\nTry 'etcd_load --help'.\n", 2};
}

} // namespace

std::variant<etcd_load_options, early_exit> parse_etcd_load_options(int argc, char** argv) {
  etcd_load_options options;
  std::string operation = "put";
  std::string endpoints = options.endpoints.front();
  std::string protocol = "etcd";
  po::options_description known{"Options"};
  const auto number = [](auto& into) {
    return po::value(&into)->default_value(into)->value_name("N");
  };
  auto add = known.add_options();
  add("endpoints", po::value(&endpoints)->default_value(endpoints)->value_name("HOST:PORT,..."),
      "connections are spread over them in turn");
  add("protocol", po::value(&protocol)->default_value(protocol)->value_name("NAME"),
      "etcd, or restate: that of Restate's own metadata server, for put, get and fill");
  add("clients", number(options.clients), "operations under way at most");
  add("connections", number(options.connections), "that clients share, at most");
  add("watchers", number(options.watchers), "streams with one watch each");
  add("keys", number(options.keys), "how many keys are used, each as often");
  add("batch", number(options.keys_per_request), "with fill: the keys of one transaction");
  add("value-bytes", number(options.value_bytes), "size of every value");
  add("rate", number(options.requests_per_second),
      "operations a second that are due, whatever is answered; latencies count from then. 0: each "
      "client goes on when it is answered");
  add("seconds", number(options.seconds), "how long is measured");
  add("warmup-seconds", number(options.warmup_seconds), "how long the load runs before that");
  add("try-ms", number(options.attempt_timeout_ms), "with gap: how long one try may take");
  add("help,h", "this text");
  po::options_description all_options;
  all_options.add(known).add_options()("operation", po::value(&operation));
  po::positional_options_description first;
  first.add("operation", 1);
  po::variables_map given;
  try {
    po::store(po::command_line_parser(argc, argv).options(all_options).positional(first).run(),
              given);
    po::notify(given);
  } catch (const po::error& error) {
    return usage_error(error.what());
  }
  if (given.count("help") != 0) {
    std::ostringstream out;
    out << usage_text << known;
    return early_exit{out.str(), 0};
  }
  const auto found = operations_by_name.find(operation);
  if (found == operations_by_name.end())
    return usage_error("there is no operation '" + operation + "'.");
  options.operation = found->second;
  options.use_restate_protocol = protocol == "restate";
  if (!options.use_restate_protocol && protocol != "etcd")
    return usage_error("--protocol is etcd or restate.");
  if (options.use_restate_protocol && operation != "put" && operation != "get"
      && operation != "fill")
    return usage_error("--protocol restate knows put, get and fill.");
  options.endpoints = split_at_commas(endpoints);
  if (options.endpoints.empty())
    return usage_error("--endpoints names none.");
  if (const auto why = check_limits(options))
    return usage_error(*why);
  if (options.keys_per_request != 1
      && (operation != "fill" || options.use_restate_protocol
          || options.keys % options.keys_per_request != 0))
    return usage_error("--batch needs fill and etcd's protocol, and must divide --keys.");
  return options;
}

} // namespace quorate::bench

#include "tests/repository/rules.hpp"

#include "tests/repository/text.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <filesystem>
#include <map>
#include <optional>
#include <regex>
#include <set>
#include <sstream>

namespace quorate::repository {

namespace {

constexpr std::string_view pure_etcd = "service/etcd/rpc/watches/pure/";

bool ends_with(std::string_view text, std::string_view suffix) {
  return text.size() >= suffix.size() && text.substr(text.size() - suffix.size()) == suffix;
}

bool is_header(std::string_view path) {
  return ends_with(path, ".hpp");
}

/// What the simulator plays: it has no threads, clocks or libraries.
bool is_pure(std::string_view path) {
  return starts_with(path, "runtime/") || starts_with(path, pure_etcd);
}

/// Up to the first slash: `runtime` of `runtime/raft/core.hpp`.
std::string first_folder(std::string_view path) {
  return std::string{path.substr(0, std::min(path.find('/'), path.size()))};
}

/// `raft` of `runtime/raft/core.hpp`.
std::string second_folder(std::string_view path) {
  auto slash = path.find('/');
  return slash == std::string_view::npos ? std::string{} : first_folder(path.substr(slash + 1));
}

template <class F>
void for_each_line(std::string_view text, F f) {
  std::istringstream in{std::string{text}};
  std::string line;
  for (int number = 1; std::getline(in, line); ++number)
    f(line, number);
}

// -- includes

using names = std::set<std::string>;

/// A product folder may include only itself and the folders before it.
constexpr std::array product_folders{"include", "messages", "runtime", "platform",
                                     "actors",  "service",  "apps",    "simulation"};
const names other_folders{"bench", "examples", "tests"};

/// Returns the position in `product_folders`, or their number for any other folder.
std::size_t position_of(const std::string& folder) {
  return static_cast<std::size_t>(std::ranges::find(product_folders, folder)
                                  - product_folders.begin());
}

bool is_our_folder(const std::string& folder) {
  return position_of(folder) < product_folders.size() || other_folders.contains(folder);
}

/// Returns the path of an included header, from the project's root.
std::string path_of(const std::string& header) {
  if (starts_with(header, "quorate/"))
    return "include/" + header;
  return starts_with(header, "etcd/proto/") ? "service/" + header : header; // Generated.
}

/// Returns whether a shared library hides what the header declares. It exports the text formats,
/// and the other archives have their own copy of the top level of platform/.
bool is_hidden_in_library(const std::string& header) {
  static const names visible{
    "runtime/base/backoff.hpp", "runtime/base/limits.hpp", "runtime/base/private_boost.hpp",
    "runtime/sharding/calls/queue_forecast.hpp", "actors/process/simulation_hooks.hpp"};
  const auto folder = first_folder(header);
  if (folder == "platform")
    return std::ranges::count(header, '/') > 1;
  return (folder == "messages" || folder == "runtime" || folder == "actors")
         && !starts_with(header, "runtime/base/text/") && !visible.contains(header);
}

/// The other modules of runtime/ that each module may include. No module of the node includes
/// `client`.
const std::map<std::string, names> runtime_modules_seen_by{
  {"base", {}},
  {"options", {"base"}},
  {"raft", {"base"}},
  {"membership", {"base"}},
  {"kv", {"base"}},
  {"auth", {"base", "kv"}},
  {"procedures", {"base", "kv", "auth"}},
  {"storage", {"base"}},
  {"tls", {"base"}},
  {"wire", {"base", "tls"}},
  {"machine", {"base", "kv", "auth", "membership", "storage"}},
  {"recover", {"base", "kv", "membership", "storage", "machine"}},
  {"backup",
   {"base", "kv", "auth", "membership", "storage", "machine", "queues", "schema", "durable"}},
  {"client", {"base", "kv", "queues"}},
  {"sharding", {"base", "kv", "client"}},
  {"schema", {"base"}},
  {"durable", {"base", "kv", "queues", "client", "sharding", "schema"}},
  {"queues", {"base", "kv"}},
  {"health", {"base"}},
  {"driver",
   {"base", "raft", "membership", "kv", "auth", "procedures", "storage", "wire", "machine",
    "queues"}},
};

/// The modules that may include the headers of the optional component `service` directly.
const names service_users{"service", "apps", "tests"};

bool is_service_header(const std::string& path) {
  return starts_with(path, "include/quorate/service/") || path == "include/quorate/service.hpp"
         || path == "include/quorate/application.hpp"
         || path == "include/quorate/testing/durable_world.hpp";
}

const names thread_headers{"thread", "mutex", "shared_mutex", "condition_variable", "future"};

/// Iterating over these differs from one standard library to the next, and then replicas differ.
const names unordered_headers{"unordered_map", "unordered_set"};
const names ordered_modules{"raft",       "membership", "client",   "queues", "auth",
                            "procedures", "driver",     "sharding", "schema", "durable"};

bool is_standard(std::string_view header) {
  return header.find_first_of("./") == std::string_view::npos;
}

bool may_include_caf(const std::string& path) {
  auto module = first_folder(path);
  // An example may show a service that has an actor system of its own.
  return module == "actors" || module == "tests" || module == "examples"
         || path == "include/quorate/caf.hpp" || path == "include/quorate/entities.hpp"
         || path == "include/quorate/in_actor.hpp"
         || path == "include/quorate/entities/messages.hpp"
         || starts_with(path, "bench/entity_crowd/") || starts_with(path, "bench/calls/")
         || starts_with(path, "bench/durable/");
}

const names text_libraries{"boost/beast/core/detail/base64.hpp", "cctz/time_zone.h",
                           "nlohmann/json.hpp", "openssl/asn1.h"};
const names host_file_headers{"fcntl.h", "sys/stat.h", "sys/statvfs.h", "unistd.h"};

/// Others' libraries, CAF apart.
bool may_include_library(const std::string& path, std::string_view header) {
  auto module = first_folder(path);
  if (module == "runtime")
    return (header == "xxhash.h" && path == "runtime/base/hash.hpp")
           || (header == "cctz/time_zone.h" && path == "runtime/queues/time_zone.hpp")
           || (starts_with(path, "runtime/base/text/")
               && text_libraries.contains(std::string{header}))
           || (header == "arpa/inet.h" && path == "runtime/base/endpoint.cpp")
           // Advice about memory, which decides nothing.
           || (header == "sys/mman.h" && path == "runtime/base/large_pages.cpp")
           || (starts_with(header, "openssl/") && starts_with(path, "runtime/tls/"));
  if (is_pure(path))
    return false;
  if (starts_with(path, "platform/rocksdb/")) {
    constexpr std::array behind_store{"engine", "host_files.", "log_", "rate_limiter.", "threads."};
    const auto knows_rocksdb = [&path](const char* name) {
      return starts_with(path, std::string{"platform/rocksdb/"} + name);
    };
    // The engine doesn't always ask the system in the right way.
    return (starts_with(header, "rocksdb/")
            && std::any_of(behind_store.begin(), behind_store.end(), knows_rocksdb))
           || (path == "platform/rocksdb/crc32c.cpp" && header == "nmmintrin.h")
           || (path == "platform/rocksdb/host_files.cpp"
               && host_file_headers.count(std::string{header}) != 0);
  }
  if (starts_with(path, "include/quorate/testing/"))
    return starts_with(header, "gtest/");
  // The command and the tests include the others, and needn't have what is behind them.
  if (module == "service" && is_header(path)
      && !names{"http", "etcd"}.contains(second_folder(path)))
    return path == "service/json.hpp";
  // Header only, for those who link Boost themselves.
  if (path == "include/quorate/node_options_description.hpp")
    return header == "boost/program_options.hpp";
  if (path == "include/quorate/asio.hpp")
    return starts_with(header, "boost/asio/");
  if (path == "include/quorate/nlohmann_json.hpp")
    return header == "nlohmann/json.hpp";
  if (path == "include/quorate/protobuf.hpp"
      || starts_with(path, "include/quorate/durable/protobuf_"))
    return starts_with(header, "google/protobuf/");
  return module != "include" && module != "messages";
}

/// Tests, benchmarks and examples are outside the order of the product folders.
bool may_include_folder(const std::string& path, const std::string& to) {
  const auto from = first_folder(path);
  if (to == from || to == "include")
    return true;
  if (from == "examples" || from == "simulation")
    return from == "simulation" && position_of(to) <= position_of("actors");
  if (from != "tests" && from != "bench")
    return position_of(to) < position_of(from);
  // The pure parts of the command and of the load programs have tests of their own; nobody else
  // knows them.
  if (to == "apps" || to == "bench")
    return starts_with(path, "tests/" + to + "/");
  if (to == "examples")
    return from == "bench"
           || names{"simulation", "http", "apps", "released"}.contains(second_folder(path));
  return position_of(to) <= position_of("service");
}

/// Returns whether the order of the folders allows an include that these stricter rules forbid.
bool crosses_inner_boundary(const std::string& path, const std::string& header) {
  if (starts_with(header, "platform/postgres/"))
    return !starts_with(path, "platform/postgres/") && !starts_with(path, "tests/postgres/");
  if (first_folder(path) == "bench")
    return first_folder(header) == "platform"
           || (first_folder(header) == "service" && second_folder(header) != "etcd");
  // `quorate::etcd` is built from these two folders, without the rest of service/.
  const bool is_http = starts_with(path, "service/http/");
  return (is_http || starts_with(path, "service/etcd/")) && first_folder(header) == "service"
         && second_folder(header) != "http" && (is_http || second_folder(header) != "etcd");
}

/// `header` is a path from the project's root.
std::optional<std::string> wrong_module(const std::string& path, const std::string& header) {
  auto from = first_folder(path);
  auto to = first_folder(header);
  if (starts_with(header, "include/quorate/internal/") && (from == "include" || from == "examples")
      && !starts_with(path, "include/quorate/internal/"))
    return header + " isn't installed";
  if (starts_with(header, "include/quorate/service/") && service_users.count(from) == 0
      && !is_service_header(path))
    return from + "/ may not include quorate/service/";
  if (starts_with(path, pure_etcd) && to != "include") {
    if (starts_with(header, pure_etcd) || header == "runtime/base/mutants.hpp")
      return std::nullopt;
    return "the simulator compiles " + std::string{pure_etcd} + " without " + header;
  }
  if (!may_include_folder(path, to))
    return from + "/ may not include " + to + "/";
  if (crosses_inner_boundary(path, header))
    return path + " may not include " + header;
  if (position_of(from) > position_of("actors") && !other_folders.contains(from)
      && is_hidden_in_library(header))
    return "a shared library hides " + header + " from " + from + "/";
  if (from != "runtime" || to != "runtime")
    return std::nullopt;
  auto module = second_folder(path);
  auto other = second_folder(header);
  auto known = runtime_modules_seen_by.find(module);
  if (known == runtime_modules_seen_by.end())
    return "runtime/" + module + " has no place in the order of modules; give it one in rules.cpp";
  // Recovery shares the node's snapshot loader, but must never run a node.
  if (module == "recover" && header == "runtime/driver/snapshots/blocking_io.hpp")
    return std::nullopt;
  if (module != other && known->second.count(other) == 0)
    return "runtime/" + module + " may not include runtime/" + other;
  return std::nullopt;
}

std::optional<std::string> wrong_standard_header(const std::string& path,
                                                 const std::string& header) {
  if (!is_pure(path))
    return std::nullopt;
  if (thread_headers.count(header) != 0)
    return "pure code has no threads, so no <" + header + ">";
  if (unordered_headers.count(header) != 0 && ordered_modules.count(second_folder(path)) != 0)
    return "runtime/" + second_folder(path) + " iterates in a defined order, so no <" + header
           + ">";
  return std::nullopt;
}

/// Why the file at `path` may not include `header`, if it may not.
std::optional<std::string> wrong_include(const std::string& path, const std::string& header,
                                         bool quoted) {
  if (header.find("../") != std::string::npos)
    return "includes start at the project's root, not at " + header;
  if (const auto ours = path_of(header); is_our_folder(first_folder(ours)))
    return wrong_module(path, ours);
  if (starts_with(path, "examples/tutorial/") && header == "tickets.hpp")
    return std::nullopt; // The tutorial is a project of its own.
  if (quoted)
    return "\"" + header + "\" names no module; includes start at the project's root";
  if (starts_with(header, "caf/"))
    return may_include_caf(path)
             ? std::nullopt
             : std::optional<std::string>{"CAF is not included here: " + header};
  if (is_standard(header))
    return wrong_standard_header(path, header);
  if (!may_include_library(path, header))
    return "only the standard library is included here, not " + header;
  return std::nullopt;
}

// -- Markdown

std::string trimmed(const std::string& line) {
  const auto first = line.find_first_not_of(' ');
  return first == std::string::npos ? std::string{}
                                    : line.substr(first, line.find_last_not_of(' ') + 1 - first);
}

std::string without_inline_code(const std::string& line) {
  static const std::regex code{"`[^`]*`"};
  return std::regex_replace(line, code, "");
}

bool is_relative(const std::string& link) {
  static const std::regex scheme{"^[a-z][a-z0-9+.-]*:.*"};
  return !link.empty() && link[0] != '#' && link[0] != '/' && !std::regex_match(link, scheme);
}

std::string link_target(const std::string& path, const std::string& link) {
  auto file = link.substr(0, link.find('#'));
  auto folder = std::filesystem::path{path}.parent_path();
  return (folder / file).lexically_normal().generic_string();
}

} // namespace

std::ostream& operator<<(std::ostream& out, const finding& x) {
  out << x.path;
  if (x.line > 0)
    out << ':' << x.line;
  return out << ": " << x.what;
}

std::string without_comments(std::string_view text) {
  enum class in { code, line_comment, block_comment, string, character };
  std::string out{text};
  auto state = in::code;
  for (std::size_t i = 0; i < text.size(); ++i) {
    char c = text[i];
    char next = i + 1 < text.size() ? text[i + 1] : '\0';
    switch (state) {
    case in::code:
      if (c == '/' && (next == '/' || next == '*')) {
        state = next == '/' ? in::line_comment : in::block_comment;
        out[i] = out[i + 1] = ' ';
        ++i;
      } else if (c == '"') {
        state = in::string;
      } else if (c == '\'' && (i == 0 || std::isalnum(text[i - 1]) == 0)) {
        state = in::character; // Otherwise it separates digits.
      }
      break;
    case in::line_comment:
      if (c == '\n')
        state = in::code;
      else
        out[i] = ' ';
      break;
    case in::block_comment:
      if (c == '*' && next == '/') {
        state = in::code;
        out[i] = out[i + 1] = ' ';
        ++i;
      } else if (c != '\n') {
        out[i] = ' ';
      }
      break;
    case in::string:
    case in::character:
      if (c == '\\')
        ++i;
      else if (c == (state == in::string ? '"' : '\'') || c == '\n')
        state = in::code;
      break;
    }
  }
  return out;
}

findings check_includes(const std::string& path, std::string_view text) {
  if (!is_our_folder(first_folder(path)))
    return {{path, 0, "C++ files live in the modules only"}};
  static const std::regex include{R"(^\s*#\s*include\s*([<"])([^>"]+)[>"].*)"};
  findings result;
  for_each_line(without_comments(text), [&](const std::string& line, int number) {
    std::smatch match;
    if (!std::regex_match(line, match, include))
      return;
    if (auto why = wrong_include(path, match[2], match[1] == "\""))
      result.push_back({path, number, *why});
  });
  return result;
}

findings check_purity(const std::string& path, std::string_view text) {
  if (!is_pure(path))
    return {};
  static const std::array<const char*, 5> impure{
    "system_clock", "steady_clock", "high_resolution_clock", "random_device", "this_thread"};
  findings result;
  for_each_line(without_comments(text), [&](const std::string& line, int number) {
    for (const char* word : impure)
      if (line.find(word) != std::string::npos)
        result.push_back({path, number, std::string{"pure code may not use "} + word});
  });
  return result;
}

findings check_one_layout(const std::string& path, std::string_view text) {
  // These headers define no type that differs in checked builds, and only sources may include them.
  static constexpr std::array source_only{"runtime/base/debug_check.hpp",
                                          "runtime/base/mutants.hpp", "runtime/base/work_meter.hpp",
                                          "runtime/kv/key_walk.hpp"};
  if (!is_header(path) || first_folder(path) == "tests"
      || std::find(source_only.begin(), source_only.end(), path) != source_only.end())
    return {};
  findings result;
  for_each_line(without_comments(text), [&](const std::string& line, int number) {
    if (line.find("QUORATE_CHECKED") != std::string::npos)
      result.push_back({path, number, "a header may not depend on QUORATE_CHECKED"});
    for (const auto* header : source_only)
      if (line.find(header) != std::string::npos)
        result.push_back(
          {path, number, "a header may not include what depends on QUORATE_CHECKED"});
  });
  return result;
}

findings check_header(const std::string& path, std::string_view text) {
  if (!is_header(path))
    return {};
  bool found = false;
  for_each_line(without_comments(text), [&](const std::string& line, int) {
    found = found || starts_with(line, "#pragma once");
  });
  if (found)
    return {};
  return {{path, 0, "the header has no #pragma once"}};
}

findings check_local_paths(const std::string& path, std::string_view text) {
  static const std::regex local{R"((^|[^A-Za-z0-9_.}~-])/(home/[a-z]|Users/[A-Za-z]|root/|work/))"};
  findings result;
  for_each_line(text, [&](const std::string& line, int number) {
    if (std::regex_search(line, local))
      result.push_back({path, number, "a path of somebody's own machine"});
  });
  return result;
}

findings check_changelog(const std::string& path, std::string_view text) {
  bool found = false;
  for_each_line(text, [&](const std::string& line, int) {
    found = found || starts_with(line, "## [Unreleased]");
  });
  if (found)
    return {};
  return {{path, 0, "the heading '## [Unreleased]' is missing"}};
}

findings check_links(const std::string& path, std::string_view text,
                     const std::function<bool(const std::string&)>& exists) {
  static const std::regex link{R"(\]\(([^)\s]+)\))"};
  findings result;
  bool in_code = false;
  for_each_line(text, [&](const std::string& raw, int number) {
    if (starts_with(raw, "```"))
      in_code = !in_code;
    if (in_code)
      return;
    auto line = without_inline_code(raw);
    for (std::sregex_iterator i{line.begin(), line.end(), link}, end; i != end; ++i) {
      auto target = (*i)[1].str();
      if (is_relative(target) && !exists(link_target(path, target)))
        result.push_back({path, number, "the link leads nowhere: " + target});
    }
  });
  return result;
}

findings check_snippets(const std::string& path, std::string_view text, std::string_view code) {
  names known;
  for_each_line(code, [&](const std::string& line, int) { known.insert(trimmed(line)); });
  findings result;
  bool compared = false;
  for_each_line(text, [&](const std::string& raw, int number) {
    if (starts_with(raw, "```")) {
      compared = raw == "```cpp" || raw == "```cmake";
      return;
    }
    const auto line = trimmed(raw);
    if (compared && !line.empty() && known.count(line) == 0)
      result.push_back({path, number, "no example has this line: " + line});
  });
  return result;
}

} // namespace quorate::repository

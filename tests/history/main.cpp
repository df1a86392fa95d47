// check_history: says whether the clients of a cluster saw one linearizable store.
//
//   check_history FILE [--min-ok-percent N]
//
// With transactions, ranges or watches in the file, all is checked in the order of revisions
// (replay/replay.hpp); else key by key (checker.hpp).
//
// Prints one line about the history, and if it is bad one that says why. Exit code 0: linearizable,
// and at least N percent of the operations were answered; 1: not so; 2: the command line or the
// file is wrong; 3: there are too many ways in which it could be linearizable to try them all.
#include "tests/history/checker.hpp"
#include "tests/history/reader.hpp"
#include "tests/history/replay/replay.hpp"
#include "tests/history/replay/txn_history_reader.hpp"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <string>
#include <utility>
#include <vector>

namespace {

namespace history = quorate::history;

struct arguments {
  std::string file;
  double min_ok_percent = 0;
};

bool parse(int argc, char** argv, arguments& out) {
  for (int i = 1; i < argc; ++i) {
    const std::string word = argv[i];
    if (word == "--min-ok-percent") {
      if (++i == argc)
        return false;
      char* end = nullptr;
      out.min_ok_percent = std::strtod(argv[i], &end);
      if (end == argv[i] || *end != '\0' || !(out.min_ok_percent >= 0)
          || !(out.min_ok_percent <= 100))
        return false;
    } else if (out.file.empty() && !word.empty() && word[0] != '-') {
      out.file = word;
    } else {
      return false;
    }
  }
  return !out.file.empty();
}

struct totals {
  std::size_t operations = 0;
  double ok_percent = 0; ///< A failed precondition is an answer, too.
  std::size_t clients = 0;
  std::size_t keys = 0;
  std::size_t writes = 0; ///< Acknowledged.
};

totals count(const history::history& what) {
  totals result;
  std::size_t answered = 0;
  std::vector<std::uint32_t> clients;
  for (const auto& x : what.operations) {
    const bool ok = x.result == history::outcome::ok;
    answered += ok || x.result == history::outcome::precondition_failed ? 1 : 0;
    result.writes += ok && x.what != history::action::get ? 1 : 0;
    clients.push_back(x.client);
  }
  std::sort(clients.begin(), clients.end());
  clients.erase(std::unique(clients.begin(), clients.end()), clients.end());
  result.operations = what.operations.size();
  if (result.operations > 0)
    result.ok_percent = 100 * static_cast<double>(answered)
                        / static_cast<double>(result.operations);
  result.clients = clients.size();
  result.keys = what.keys.size();
  return result;
}

const char* name_of(history::decision x) {
  switch (x) {
  case history::decision::linearizable:
    return "linearizable";
  case history::decision::not_linearizable:
    return "NOT linearizable";
  default:
    return "undecided";
  }
}

/// Whether somebody was told of a write of revision 1; an erase of it may have found nothing there.
/// If not, that was the empty store's, which keeps history then.
bool has_write_of_one(const history::history& what) {
  return std::any_of(what.operations.begin(), what.operations.end(), [](const auto& x) {
    return x.revision == 1
           && !(x.what == history::action::erase && x.result == history::outcome::ok);
  });
}

int conclude(const history::verdict& found, double ok_percent, const arguments& with) {
  if (!found) {
    std::printf("%s\n", found.reason.c_str());
    return found.result == history::decision::undecided ? 3 : 1;
  }
  if (ok_percent < with.min_ok_percent) {
    std::printf("less than %.2f %% of the operations were answered\n", with.min_ok_percent);
    return 1;
  }
  return 0;
}

int judge(history::history& what, const arguments& with, double seconds_read) {
  const auto all = count(what);
  const auto start = std::chrono::steady_clock::now();
  if (!has_write_of_one(what))
    history::begin_with_revision_one(what);
  const auto found = history::check(what);
  const std::chrono::duration<double> spent = std::chrono::steady_clock::now() - start;
  std::printf("%s: %zu operations, %.2f %% ok, %zu clients, %zu keys, %zu writes, "
              "%llu revisions, %llu gaps, %.1f s (%.1f s to read)\n",
              name_of(found.result), all.operations, all.ok_percent, all.clients, all.keys,
              all.writes, static_cast<unsigned long long>(found.revisions),
              static_cast<unsigned long long>(found.gaps), spent.count() + seconds_read,
              seconds_read);
  return conclude(found, all.ok_percent, with);
}

int judge(const history::txn_history& what, const arguments& with) {
  const auto found = history::check(what);
  std::size_t answered = 0;
  std::size_t transactions = 0;
  for (const auto& x : what.requests) {
    answered += x.result == history::outcome::ok
                    || x.result == history::outcome::precondition_failed
                  ? 1
                  : 0;
    transactions += x.kind == history::request_kind::txn ? 1 : 0;
  }
  std::size_t told = 0;
  for (const auto& x : what.watches)
    told += x.notifications.size();
  const auto count = what.requests.size();
  const auto ok_percent = count == 0
                            ? 0
                            : 100 * static_cast<double>(answered) / static_cast<double>(count);
  std::printf("%s: %zu operations, %.2f %% ok, %zu of them transactions or ranges, "
              "%zu watches that were told of %zu writes, %llu revisions, %llu gaps\n",
              name_of(found.result), count, ok_percent, transactions, what.watches.size(), told,
              static_cast<unsigned long long>(found.revisions),
              static_cast<unsigned long long>(found.gaps));
  return conclude(found, ok_percent, with);
}

} // namespace

int main(int argc, char** argv) {
  arguments with;
  if (!parse(argc, argv, with)) {
    std::fprintf(stderr, "usage: check_history FILE [--min-ok-percent N]\n");
    return 2;
  }
  std::ifstream in{with.file};
  if (!in) {
    std::fprintf(stderr, "%s: cannot be opened\n", with.file.c_str());
    return 2;
  }
  try {
    const bool by_revision = history::has_transactions(in);
    in.clear();
    in.seekg(0);
    if (by_revision)
      return judge(history::read_txn_history(in), with);
    const auto start = std::chrono::steady_clock::now();
    auto what = history::read(in);
    const std::chrono::duration<double> spent = std::chrono::steady_clock::now() - start;
    return judge(what, with, spent.count());
  } catch (const history::bad_history& error) {
    std::fprintf(stderr, "%s: %s\n", with.file.c_str(), error.what());
    return 2;
  }
}

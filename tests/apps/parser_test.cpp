#include "apps/quorate/command/parser.hpp"

#include "quorate/certificates.hpp"
#include "apps/quorate/command/aliases.hpp"
#include "tests/apps/command_cluster.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdio>
#include <ctime>
#include <fstream>
#include <iterator>
#include <set>
#include <sstream>

namespace quorate::app {

namespace {

using testing::AnyOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using testing::StartsWith;
using words_list = std::vector<std::string>;

/// A command that may reach nobody: usage errors come before any connection.
class unconnected : public command_line {
public:
  unconnected() {
    connect = [](const remote_options&) -> result<std::unique_ptr<cluster_access>> {
      ADD_FAILURE() << "it connects";
      return make_error(errc::unreachable);
    };
  }
};

void expect_refused(const words_list& words, const std::string& sentence) {
  unconnected quorate;
  const auto ended = quorate.run(words);
  EXPECT_EQ(ended.code, exit_usage) << ended;
  EXPECT_EQ(ended.out, "");
  EXPECT_THAT(ended.err, HasSubstr(sentence));
}

TEST(usage, of_no_verb_or_an_unknown_one_names_the_nearest) {
  expect_refused({}, "a command is missing");
  expect_refused({"statsu"}, "unknown command 'statsu'. Did you mean 'status'?");
  expect_refused({"node"}, "'node' needs a subcommand: ls, status, explain, park");
  expect_refused({"node", "prak", "n3"}, "unknown command 'node prak'. Did you mean 'park'?");
  expect_refused({"--check", "status"}, "'--check' isn't a command; the command comes before");
  expect_refused({""}, "unknown command ''");
  expect_refused({"a\x1b[2J"}, "unknown command 'a?[2J'");
}

TEST(usage, errors_refer_to_the_help_of_their_own_command) {
  expect_refused({"kv", "put", "key"}, "next: 'quorate kv put --help' shows the usage.");
  expect_refused({"kv", "pot"}, "next: 'quorate kv --help' shows the usage.");
  expect_refused({"status", "--timeout", "10"}, "next: 'quorate status --help' shows the usage.");
  expect_refused({"statsu"}, "next: 'quorate --help' shows the usage.");
}

TEST(aliases, resolve_to_the_standard_command) {
  const auto table = all_verbs({});
  const auto resolved = [&table](const words_list& typed) {
    return resolve_aliases(table, typed).arguments;
  };
  EXPECT_THAT(resolved({"kv", "rm", "list"}), ElementsAre("kv", "del", "list"));
  EXPECT_THAT(resolved({"put", "del", "v"}), ElementsAre("kv", "put", "del", "v"));
  EXPECT_THAT(resolved({"lease", "list"}), ElementsAre("kv", "lease", "ls"));
  EXPECT_THAT(resolved({"member", "list"}), ElementsAre("node", "ls"));
  EXPECT_THAT(resolved({"user", "delete", "ann"}), ElementsAre("user", "rm", "ann"));
  EXPECT_THAT(resolved({"node", "rm", "n3"}), ElementsAre("node", "remove", "n3"));
  EXPECT_THAT(resolved({"status"}), ElementsAre("status"));
  EXPECT_THAT(resolved({"shard", "list", "list"}), ElementsAre("shard", "ls", "list"));
  EXPECT_THAT(resolved({"--endpoints", "a:1", "--json", "get", "--", "-k"}),
              ElementsAre("kv", "get", "--endpoints", "a:1", "--json", "--", "-k"));
}

TEST(aliases, for_help_and_version_print_the_same) {
  unconnected quorate;
  EXPECT_EQ(quorate.run({"help", "kv", "put"}).out, quorate.run({"kv", "put", "--help"}).out);
  EXPECT_THAT(quorate.run({"help", "kv", "put"}).out, StartsWith("usage: quorate kv put"));
  EXPECT_EQ(quorate.run({"version"}).out, quorate.run({"--version"}).out);
  const auto help = quorate.run({"--help"}).out;
  EXPECT_THAT(help, StartsWith("quorate is a fault-tolerant key-value store"));
  EXPECT_LT(help.find("  kv put"), help.find("  node ls"));
}

TEST(aliases, of_options_set_the_standard_option) {
  const auto table = all_verbs({});
  const auto read = parse(table, {"queue", "work", "q", "--concurrency=4", "--endpoints=a:1", "x"});
  ASSERT_TRUE(read) << read.error().message;
  EXPECT_EQ(read->value("concurrency"), "4");
  EXPECT_EQ(read->value("address"), "a:1");
  expect_refused({"status", "--concurrency", "4"}, "unknown option '--concurrency'");
}

TEST(addresses, may_be_urls_but_https_needs_tls) {
  command_line quorate;
  words_list addresses;
  quorate.connect = [&](const remote_options& x) -> result<std::unique_ptr<cluster_access>> {
    addresses = x.addresses;
    return make_error(errc::unreachable);
  };
  quorate.run({"status", "--endpoints", "http://a:1/,b:2"});
  EXPECT_THAT(addresses, ElementsAre("a:1", "b:2"));
  quorate.run({"bootstrap", "http://c:3"});
  EXPECT_THAT(addresses, ElementsAre("c:3"));
  expect_refused({"status", "--address", "https://a:1"}, "an https address needs TLS");
  expect_refused({"bootstrap", "https://a:1"}, "an https address needs TLS");
  expect_refused({"status", "--address", "http://a:1/v3"}, "contains a '/'");
}

TEST(usage, of_unknown_options_names_the_nearest) {
  expect_refused({"status", "--chekc"}, "unknown option '--chekc'. Did you mean '--check'?");
  expect_refused({"status", "--force"}, "unknown option '--force'");
  expect_refused({"node", "park", "n3", "--forc"}, "Did you mean '--force'?");
  expect_refused({"status", "-x"}, "Put '--' before");
}

TEST(usage, of_options_is_strict_about_values) {
  expect_refused({"status", "--timeout"}, "--timeout needs a value");
  expect_refused({"status", "--timeout="}, "--timeout needs TIME");
  expect_refused({"status", "--timeout", "1s", "--timeout=2s"}, "--timeout is given twice");
  expect_refused({"status", "--check=yes"}, "--check takes no value");
  expect_refused({"status", "--timeout", "10"}, "--timeout: '10' has no unit");
  expect_refused({"status", "--timeout", "2h"}, "--timeout: '2h' is out of range; allowed is 1 ms");
  expect_refused({"status", "--timeout", "0"}, "--timeout: '0' is out of range; allowed is 1 ms");
  expect_refused({"node", "park", "n3", "--wait=soon"}, "--wait: 'soon' isn't a duration");
  expect_refused({"node", "park", "n3", "--op-id", "7"}, "an op id has 32 hexadecimal digits");
  expect_refused({"target", "3", "--wait", "--no-wait"},
                 "--wait and --no-wait are mutually exclusive");
}

TEST(usage, of_operands_counts_them) {
  expect_refused({"status", "here"}, "'here' is an unexpected argument; usage: quorate status");
  expect_refused({"node", "park"}, "usage: quorate node park NODE");
  expect_refused({"node", "replace", "n1"}, "usage: quorate node replace OLD NEW");
  expect_refused({"kv", "put", "key"}, "usage: quorate kv put KEY VALUE|-");
  expect_refused({"target", "five"}, "expected a number from 0 to 4294967295, not 'five'");
}

TEST(usage, of_values_that_no_cluster_is_needed_to_refuse) {
  expect_refused({"history", "--event", "parking"}, "--event must be one of provision, register");
  expect_refused({"history", "--by", "me"}, "--by must be one of operator, policy, node");
  expect_refused({"history", "--count", "0"}, "--count: expected a number from 1 to 1000");
  expect_refused({"history", "--after", "x"}, "--after: expected a number");
  expect_refused({"op", "show", "7"}, "an op id has 32 hexadecimal digits");
  expect_refused({"policy", "set", "replace_aftr=1m"}, "did you mean 'replace_after'?");
  expect_refused({"kv", "put", "k", "v", "--cas", "maybe"}, "--cas must be 'absent' or a revision");
  expect_refused({"kv", "del", "k", "--cas", "0"}, "--cas must be 'absent' or a revision");
  expect_refused({"controller", "pause", "--for", "long"}, "--for: 'long' isn't a duration");
  expect_refused({"node", "replace", "a", "b", "--old-becomes", "x"},
                 "--old-becomes must be standby");
  expect_refused({"completion", "fish"}, "available for bash only");
  expect_refused({"manual", "pdf"}, "man, markdown or errors");
  expect_refused({"status", "--tls-ca", "ca.pem"}, "--tls-cert is missing");
}

TEST(usage, that_is_wrong_is_told_in_json_too) {
  unconnected quorate;
  for (const auto& words : {words_list{"node", "park", "--json"}, words_list{"nod", "--json"},
                            words_list{"status", "--timeout", "never", "--json"}}) {
    const auto ended = quorate.run(words);
    EXPECT_EQ(ended.code, exit_usage);
    EXPECT_EQ(ended.object()["error"]["code"], "invalid_argument");
  }
}

TEST(usage, of_a_value_behind_two_dashes_takes_it_as_it_is) {
  const auto table = all_verbs({});
  const auto read = parse(table, {"kv", "put", "--json", "--", "-key", "--help"});
  ASSERT_TRUE(read) << read.error().message;
  EXPECT_THAT(read->operands, ElementsAre("-key", "--help"));
  EXPECT_TRUE(read->has("json"));
}

TEST(usage, allows_options_among_the_operands) {
  const auto table = all_verbs({});
  const auto read = parse(table, {"node", "replace", "--wait=5s", "n1", "--address", "a:1", "n4",
                                  "--address=b:1", "--wait"});
  ASSERT_FALSE(read);
  const auto once = parse(
    table, {"node", "replace", "--wait", "n1", "--address", "a:1", "n4", "--address=b:1"});
  ASSERT_TRUE(once) << once.error().message;
  EXPECT_THAT(once->operands, ElementsAre("n1", "n4"));
  EXPECT_THAT(once->values("address"), ElementsAre("a:1", "b:1"));
  EXPECT_EQ(once->value("wait"), "");
}

TEST(help, is_there_for_every_verb_and_group_and_reaches_nobody) {
  unconnected quorate;
  for (const auto& each : quorate.table) {
    if (each.run == nullptr) // It reads its words itself.
      continue;
    words_list words;
    for (std::size_t from = 0; from <= each.path.size();) {
      const auto space = std::min(each.path.find(' ', from), each.path.size());
      words.push_back(each.path.substr(from, space - from));
      from = space + 1;
    }
    words.push_back("--help");
    const auto ended = quorate.run(words);
    EXPECT_EQ(ended.code, exit_ok) << ended;
    EXPECT_THAT(ended.out, StartsWith("usage: quorate " + each.path)) << ended;
    EXPECT_THAT(ended.out, HasSubstr("Exit codes:"));
    EXPECT_EQ(ended.err, "");
    EXPECT_FALSE(each.examples.empty()) << each.path;
  }
  for (const auto& group : groups_of(quorate.table)) {
    std::istringstream in{group + " --help"};
    const words_list words{std::istream_iterator<std::string>{in}, {}};
    EXPECT_THAT(quorate.run(words).out, HasSubstr("  " + group + ' '));
  }
  EXPECT_THAT(quorate.run({"--help"}).out, HasSubstr("  status "));
  EXPECT_EQ(quorate.run({"-h"}).out, quorate.run({"help"}).out);
  EXPECT_THAT(quorate.run({"--version"}).out, StartsWith("quorate "));
}

TEST(examples, of_all_verbs_are_understood) {
  const auto table = all_verbs({});
  for (const auto& each : table)
    for (const auto& shown : each.examples) {
      if (each.run == nullptr || shown.words.find_first_of("<>|'") != std::string::npos)
        continue; // Its own options, or words for a shell.
      words_list words;
      std::istringstream in{shown.words};
      for (std::string word; in >> word;)
        words.push_back(word);
      const auto read = parse(table, words);
      EXPECT_TRUE(read) << shown.words << ": " << read.error().message;
    }
}

TEST(options, of_a_verb_have_each_a_name_of_their_own) {
  for (const auto& each : all_verbs({})) {
    std::set<std::string> names;
    for (const auto& known : each.options) {
      EXPECT_TRUE(names.insert(known.name).second) << each.path << " --" << known.name;
      EXPECT_TRUE(known.alias.empty() || names.insert(known.alias).second)
        << each.path << " --" << known.alias;
    }
  }
}

/// Reaches nobody, and keeps how it was to.
class recorded : public command_line {
public:
  recorded() {
    connect = [this](const remote_options& x) -> result<std::unique_ptr<cluster_access>> {
      seen = x;
      return make_error(errc::unreachable);
    };
  }

  remote_options seen;
};

TEST(connection, is_where_options_and_environment_say) {
  recorded quorate;
  auto& seen = quorate.seen;
  EXPECT_EQ(quorate.run({"status"}).code, exit_unreachable);
  EXPECT_THAT(seen.addresses, ElementsAre("127.0.0.1:7400"));
  EXPECT_EQ(seen.deadline, std::chrono::seconds{10});
  quorate.environment = {{"QUORATE_ADDRESS", "a:1,b:2"}, {"QUORATE_CLUSTER", "prod"},
                         {"QUORATE_TLS_CA", "ca"},       {"QUORATE_TLS_CERT", "cert"},
                         {"QUORATE_TLS_KEY", "key"},     {"QUORATE_TIMEOUT", "3s"}};
  quorate.run({"status"});
  EXPECT_THAT(seen.addresses, ElementsAre("a:1", "b:2"));
  EXPECT_EQ(seen.cluster_name, "prod");
  EXPECT_EQ(seen.tls.ca_file + seen.tls.certificate_file + seen.tls.key_file, "cacertkey");
  EXPECT_EQ(seen.deadline, std::chrono::seconds{3});
  quorate.run({"status", "--address", "c:3", "--timeout", "1m", "--address", "d:4"});
  EXPECT_THAT(seen.addresses, ElementsAre("c:3", "d:4"));
  EXPECT_EQ(seen.deadline, std::chrono::minutes{1});
  // Whoever can't reach a node itself has the others forward the question.
  quorate.run({"node", "status", "e:5"});
  EXPECT_THAT(seen.addresses, ElementsAre("a:1", "b:2"));
  // What changes one node alone goes to that one.
  quorate.run({"bootstrap", "f:6"});
  EXPECT_THAT(seen.addresses, ElementsAre("f:6"));
  seen = {};
  EXPECT_EQ(quorate.run({"bootstrap"}).code, exit_usage);
  EXPECT_THAT(seen.addresses, IsEmpty());
  quorate.environment["QUORATE_ADDRESS"] = std::string(300, ',');
  EXPECT_EQ(quorate.run({"status"}).code, exit_usage);
}

TEST(removed_spellings, are_usage_errors) {
  for (const auto& typed : {words_list{"kv", "erase", "k"}, words_list{"provision", "a:1"},
                            words_list{"shards"}, words_list{"status", "--deadline", "1s"},
                            words_list{"queue", "work", "q", "--attempts", "1", "true"}})
    EXPECT_EQ(recorded{}.run(typed).code, exit_usage) << typed.front();
}

TEST(connection, goes_by_a_clients_own_variables_before_others) {
  recorded quorate;
  quorate.environment = {{"QUORATE_CLIENT_ADDRESSES", "a:1"},
                         {"QUORATE_ADDRESS", "b:2"},
                         {"QUORATE_CLUSTER", "shop"},
                         {"QUORATE_CLIENT_REQUEST_TIMEOUT", "4s"},
                         {"QUORATE_TIMEOUT", "never"},
                         {"QUORATE_CLIENT_LINK_TIMEOUT", "5s"},
                         {"QUORATE_NAME", "n1"}};
  quorate.run({"status"});
  EXPECT_THAT(quorate.seen.addresses, ElementsAre("a:1"));
  EXPECT_EQ(quorate.seen.cluster_name, "shop");
  EXPECT_EQ(quorate.seen.deadline, std::chrono::seconds{4});
  EXPECT_EQ(quorate.seen.link_timeout, std::chrono::seconds{5});
  EXPECT_EQ(quorate.seen.name, ""); // That one is a node's.
}

TEST(connection, refuses_an_empty_variable) {
  for (const std::string variable : {"QUORATE_ADDRESS", "QUORATE_CLIENT_CLUSTER_NAME"}) {
    recorded quorate;
    quorate.environment = {{variable, ""}};
    const auto ended = quorate.run({"status"});
    EXPECT_EQ(ended.code, exit_usage);
    EXPECT_THAT(ended.err, testing::HasSubstr(variable + ": the value is empty"));
  }
}

TEST(connection, is_told_by_the_names_of_the_options_page_too) {
  recorded quorate;
  quorate.run({"status", "--addresses", "a:1,b:2", "--cluster-name=shop", "--request-timeout", "4s",
               "--worker-threads", "2"});
  EXPECT_THAT(quorate.seen.addresses, ElementsAre("a:1", "b:2"));
  EXPECT_EQ(quorate.seen.cluster_name, "shop");
  EXPECT_EQ(quorate.seen.deadline, std::chrono::seconds{4});
  EXPECT_EQ(quorate.seen.worker_threads, 2U);
  expect_refused({"status", "--timeout", "1s", "--request-timeout", "2s"},
                 "--request-timeout is given twice");
}

TEST(connection, takes_addresses_with_a_comma_too_many_from_its_older_variable) {
  recorded quorate;
  quorate.environment = {{"QUORATE_ADDRESS", "a:1,,b:2,"}};
  quorate.run({"status"});
  EXPECT_THAT(quorate.seen.addresses, ElementsAre("a:1", "b:2"));
}

/// A file with a certificate for somebody of a cluster `shop`.
std::string certificate_of(certificate_role role) {
  const certificate_validity valid{std::time(nullptr), 1};
  const auto authority = make_ca("shop", valid);
  const auto made = issue_certificate(*authority, {"shop", role, "x"}, valid);
  const auto path = testing::TempDir() + "quorate_" + std::string{to_string(role)} + '_'
                    + std::to_string(getpid()) + ".pem";
  std::ofstream{path} << made->certificate;
  return path;
}

TEST(connection, passes_over_the_certificate_of_the_node_in_whose_environment_it_is) {
  recorded quorate;
  const auto of_a_node = certificate_of(certificate_role::node);
  const auto of_a_client = certificate_of(certificate_role::client);
  quorate.environment = {
    {"QUORATE_TLS_CA", "ca"}, {"QUORATE_TLS_CERT", of_a_node}, {"QUORATE_TLS_KEY", "key"}};
  const auto ended = quorate.run({"status"});
  EXPECT_FALSE(quorate.seen.tls.wanted());
  EXPECT_THAT(
    ended.err,
    StartsWith("quorate status: QUORATE_TLS_CERT names a node's certificate, which is ignored"));
  quorate.environment["QUORATE_CLIENT_TLS_CERT"] = of_a_client;
  quorate.environment["QUORATE_CLIENT_TLS_KEY"] = "own";
  EXPECT_THAT(quorate.run({"status"}).err, Not(HasSubstr("ignored")));
  EXPECT_EQ(quorate.seen.tls.ca_file, "ca"); // The authority is the same for all.
  EXPECT_EQ(quorate.seen.tls.certificate_file, of_a_client);
  EXPECT_EQ(quorate.seen.tls.key_file, "own");
  quorate.environment = {
    {"QUORATE_TLS_CA", "ca"}, {"QUORATE_TLS_CERT", of_a_client}, {"QUORATE_TLS_KEY", "key"}};
  EXPECT_THAT(quorate.run({"status"}).err, Not(HasSubstr("ignored")));
  EXPECT_EQ(quorate.seen.tls.certificate_file, of_a_client);
  std::remove(of_a_node.c_str());
  std::remove(of_a_client.c_str());
}

int sum_of_own_words(int argc, const char* const* argv) {
  int letters = 100 * argc;
  for (int i = 0; i < argc; ++i)
    letters += static_cast<int>(std::string{argv[i]}.size());
  return letters;
}

TEST(a_verb_that_reads_its_words_itself, gets_all_of_them) {
  command_line quorate;
  own_verbs own;
  own.demo = sum_of_own_words;
  quorate.table = all_verbs(own);
  EXPECT_EQ(quorate.run({"demo", "--nodes", "7", "--help"}).code, 400 + 4 + 7 + 1 + 6);
}

} // namespace

} // namespace quorate::app

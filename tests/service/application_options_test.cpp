// Tests the option parsing of a service that embeds a node.
#include "service/application_options.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdio>
#include <fstream>
#include <map>
#include <string>
#include <vector>

namespace quorate::service {
namespace {

class application_options : public ::testing::Test {
protected:
  ~application_options() override {
    static_cast<void>(std::remove(file_.c_str()));
  }

  result<application_settings> read(const std::vector<std::string>& args) const {
    return read_application_options(args, custom_options_, [this](const std::string& name) {
      const auto found = environment_.find(name);
      return found != environment_.end() ? std::optional{found->second} : std::nullopt;
    });
  }
  std::string parse_error_message(const std::vector<std::string>& args) const {
    const auto done = read(args);
    return done ? "" : done.error().message;
  }

  const std::string file_ = ::testing::TempDir() + std::to_string(::getpid()) + "_options.conf";
  const std::vector<application_option> custom_options_{
    {"web", "127.0.0.1:8080", "Where it answers."}, {"team-name", "a", "Whose it is."}};
  std::map<std::string, std::string> environment_{{"QUORATE_DATA_DIR", "data"}};
};

TEST_F(application_options, combine_with_node_options) {
  const auto settings = read({"--name", "n1", "--web=:80", "--process-ttl", "3s", "--insecure"});
  ASSERT_TRUE(settings) << to_string(settings.error());
  EXPECT_EQ(settings->node.name, "n1");
  EXPECT_EQ(settings->node.work_lease, std::chrono::seconds{3});
  EXPECT_TRUE(settings->node.insecure);
  EXPECT_EQ(settings->custom_option_values.at("web"), ":80");
  EXPECT_EQ(settings->custom_option_values.at("team-name"), "a");
}

TEST_F(application_options, keep_their_names_when_the_process_gains_such_options) {
  EXPECT_TRUE(read({"--check-config", "--name", "n1"}).value().check_requested);
  const auto settings = read_application_options({"--name", "n1", "--in-memory", "--shutdown-delay",
                                                  "5", "--check-config", "all"},
                                                 {{"shutdown-delay", "1", "Seconds."},
                                                  {"check-config", "none", "Which parts."}})
                          .value();
  EXPECT_EQ(settings.custom_option_values.at("shutdown-delay"), "5");
  EXPECT_EQ(settings.custom_option_values.at("check-config"), "all");
  EXPECT_FALSE(settings.check_requested);
}

TEST_F(application_options, run_one_node_for_development) {
  environment_.clear();
  EXPECT_EQ(read({"--dev", "--in-memory"}).value().node.data_dir, "");
  EXPECT_EQ(read({"--dev", "--data-dir", "d"}).value().node.data_dir, "d");
  const auto node = read({"--dev", "--listen", "127.0.0.1:7500"}).value().node;
  EXPECT_EQ(node.initial_nodes, std::vector<std::string>{"dev=127.0.0.1:7500"});
  EXPECT_EQ(node.data_dir, "dev-data");
  EXPECT_FALSE(read({"--dev", "--seeds", "127.0.0.1:7500"}));
  EXPECT_FALSE(read({"--dev=no"}));
  const auto shadowed = read_application_options({"--name", "n1", "--in-memory", "--dev", "sda"},
                                                 {{"dev", "none", "A device."}});
  EXPECT_EQ(shadowed.value().custom_option_values.at("dev"), "sda");
  EXPECT_TRUE(shadowed->node.initial_nodes.empty());
}

TEST_F(application_options, set_the_members_of_other_names) {
  environment_["QUORATE_MAX_CONNECTIONS"] = "100";
  const auto settings = read({"--name", "n1", "--process-ttl", "3s", "--request-timeout", "4s"});
  ASSERT_TRUE(settings) << settings.error();
  EXPECT_EQ(settings->node.work_lease, std::chrono::seconds{3});
  EXPECT_EQ(settings->node.deadline, std::chrono::seconds{4});
  EXPECT_EQ(settings->node.connections_max, 100U);
}

TEST(application_option, keeps_a_name_that_a_node_option_also_has) {
  const std::vector<application_option> own{{"max-connections", "8", "The web server's limit."},
                                            {"request-timeout", "1", "In seconds."}};
  const auto settings = read_application_options(
    {"--name=n1", "--in-memory", "--max-connections=2"}, own, [](const std::string& name) {
      return name == "QUORATE_REQUEST_TIMEOUT" ? std::optional<std::string>{"5"} : std::nullopt;
    });
  ASSERT_TRUE(settings) << settings.error();
  EXPECT_EQ(settings->custom_option_values.at("max-connections"), "2");
  EXPECT_EQ(settings->custom_option_values.at("request-timeout"), "5");
  EXPECT_EQ(settings->node.connections_max, node_options{}.connections_max);
  EXPECT_EQ(settings->node.deadline, node_options{}.deadline);
}

TEST(application_option, may_have_the_name_of_a_removed_variable) {
  const auto lookup = [](const std::string& name) {
    return name == "QUORATE_DEADLINE" ? std::optional<std::string>{"friday"} : std::nullopt;
  };
  EXPECT_FALSE(read_application_options({"--name=n1", "--in-memory"}, {}, lookup));
  const auto settings = read_application_options({"--name=n1", "--in-memory"},
                                                 {{"deadline", "none", "A day."}}, lookup);
  ASSERT_TRUE(settings) << settings.error();
  EXPECT_EQ(settings->custom_option_values.at("deadline"), "friday");
}

TEST_F(application_options, prefer_arguments_to_variables_to_files) {
  std::ofstream{file_} << "name = n1\n web = in file\nteam-name = in file\nhttp = 127.0.0.1:1\n";
  environment_ = {
    {"QUORATE_CONFIG", file_}, {"QUORATE_WEB", "variable"}, {"QUORATE_IN_MEMORY", "true"}};
  const auto settings = read({});
  ASSERT_TRUE(settings) << to_string(settings.error());
  EXPECT_EQ(settings->node.name, "n1");
  EXPECT_EQ(settings->process.http, "127.0.0.1:1");
  EXPECT_EQ(settings->custom_option_values.at("web"), "variable");
  EXPECT_EQ(settings->custom_option_values.at("team-name"), "in file");
  EXPECT_EQ(read({"--web", "line"})->custom_option_values.at("web"), "line");
}

TEST_F(application_options, end_a_service_s_value_at_a_comment) {
  const auto value_of = [this](const std::string& written) {
    std::ofstream{file_} << "name = n1\nweb = " << written << '\n';
    return read({"--config", file_}).value().custom_option_values.at("web");
  };
  for (const char* commented : {"a b # note # more", "a b\t#\tnote", "a b  #", "a b #\u00A0note"})
    EXPECT_EQ(value_of(commented), "a b");
  for (const char* literal : {"#", "#general #random", "a#b", "C# 12"})
    EXPECT_EQ(value_of(literal), literal);
  std::ofstream{file_} << "name = n1\nweb = # note\n";
  EXPECT_THAT(parse_error_message({"--config", file_}),
              testing::HasSubstr("web: the value is empty"));
}

TEST_F(application_options, refuse_a_directory_and_an_endless_file) {
  EXPECT_THAT(parse_error_message({"--config", "/"}), testing::HasSubstr("can't be read"));
  EXPECT_THAT(parse_error_message({"--config", "/dev/zero"}), testing::HasSubstr("1 MiB"));
}

TEST_F(application_options, read_a_service_s_options_with_any_line_ends) {
  for (const std::string end : {"\r", "\r\n"}) {
    std::ofstream{file_} << "\xEF\xBB\xBFweb = a" + end + "name = n1" + end + "team-name = b" + end;
    const auto settings = read({"--config", file_});
    ASSERT_TRUE(settings) << to_string(settings.error());
    EXPECT_EQ(settings->custom_option_values.at("web")
                + settings->custom_option_values.at("team-name"),
              "ab");
    std::ofstream{file_, std::ios::app} << "typo = 1";
    EXPECT_THAT(read({"--config", file_}).error().message, testing::HasSubstr(":4: "));
  }
}

TEST_F(application_options, accept_single_dashes_and_values_that_look_like_options) {
  const auto settings = read({"-name", "n1", "--web", "--", "-team-name=a=b", "--insecure=false"});
  ASSERT_TRUE(settings) << to_string(settings.error());
  EXPECT_EQ(settings->node.name, "n1");
  EXPECT_EQ(settings->custom_option_values.at("web"), "--");
  EXPECT_EQ(settings->custom_option_values.at("team-name"), "a=b");
  EXPECT_FALSE(settings->node.insecure);
  for (const auto* invalid : {"", "-", "--", "--=x", "---insecure"})
    EXPECT_FALSE(read({"--name", "n1", invalid})) << invalid;
}

TEST_F(application_options, report_invalid_arguments) {
  EXPECT_EQ(parse_error_message({"--nmae", "n1"}),
            "There is no option '--nmae'; did you mean '--name'?");
  EXPECT_EQ(parse_error_message({"--wbe", "x"}),
            "There is no option '--wbe'; did you mean '--web'?");
  EXPECT_EQ(parse_error_message({"--frobnicate"}), "There is no option '--frobnicate'.");
  EXPECT_EQ(parse_error_message({"--name"}), "'--name' needs a value.");
  EXPECT_EQ(parse_error_message({"n1"}),
            "'n1' isn't an option; a value must follow the name of its option.");
  EXPECT_NE(parse_error_message({"--name", "n1", "--tick", "x"}).find("--tick"), std::string::npos);
  EXPECT_NE(parse_error_message({"--name", "n1", "--etcd", ":1"}).find("--etcd"),
            std::string::npos);
  EXPECT_NE(parse_error_message({"--config", "/nowhere"}).find("/nowhere"), std::string::npos);
}

TEST_F(application_options, refuse_a_node_that_would_vote_without_a_choice_of_storage) {
  environment_.clear();
  EXPECT_THAT(parse_error_message({"--name=n1"}), testing::StartsWith("--data-dir is missing"));
  EXPECT_THAT(parse_error_message({"--name=n1", "--log-level=loud"}), testing::HasSubstr("loud"));
  EXPECT_TRUE(read({"--name=n1", "--in-memory"}));
  EXPECT_TRUE(read({"--name=n1", "--role=worker"}));
}

TEST_F(application_options, refuse_empty_values) {
  for (const std::string name : {"--data-dir", "--config", "--web"})
    for (const auto& args : {std::vector<std::string>{name + '='}, {name, ""}})
      EXPECT_THAT(parse_error_message(args), testing::StartsWith(name + ": the value is empty"));
  for (const std::string name : {"QUORATE_DATA_DIR", "QUORATE_CONFIG", "QUORATE_WEB"}) {
    environment_ = {{name, ""}};
    EXPECT_THAT(parse_error_message({"--name=n1", "--data-dir=d", "--web=:80"}),
                testing::StartsWith(name + ": the value is empty"));
  }
}

TEST_F(application_options, refuse_a_second_configuration_file) {
  std::ofstream{file_} << "name = n1\n";
  EXPECT_THAT(parse_error_message({"--config", file_, "--config", file_}),
              testing::StartsWith("--config is given more than once"));
}

TEST_F(application_options, appear_in_the_help_text) {
  EXPECT_TRUE(read({"--help"})->help_requested);
  EXPECT_TRUE(read({"-h"}).value().help_requested);
  const auto text = describe_application_options(custom_options_);
  EXPECT_NE(text.find("--team-name"), std::string::npos);
  EXPECT_NE(text.find("[QUORATE_TEAM_NAME]"), std::string::npos);
  EXPECT_NE(text.find("--initial-nodes"), std::string::npos);
}

} // namespace
} // namespace quorate::service

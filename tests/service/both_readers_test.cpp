// `quorate serve` reads its options with Boost, and a service with its own reader. Both get the
// same command lines.
#include "quorate/internal/options.hpp"
#include "quorate/node_options_description.hpp"
#include "service/application_options.hpp"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

namespace quorate::service {
namespace {

using command_line = std::vector<std::string>;

std::optional<std::string> no_variable(const std::string&) {
  return std::nullopt;
}

template <class Options>
std::string describe_values(const Options& values) {
  const option_list<Options> list{values};
  std::string out;
  for (const auto& each : option_list<Options>::all())
    out += each.name + '=' + list.text(each.name) + '\n';
  return out;
}

std::optional<std::string> read_as_the_command(const command_line& arguments) {
  auto known = node_options_description();
  known.add(process_options_description());
  const auto line = parse_command_line(arguments, known);
  const auto node = line ? read_options<node_options>(*line, {}, no_variable) : line.error();
  const auto process = node ? read_options(*line, presets_beside(*node), no_variable)
                            : node.error();
  if (!process)
    return std::nullopt;
  return describe_values(*node) + describe_values(*process);
}

std::optional<std::string> read_as_a_service(const command_line& arguments) {
  const auto settings = read_application_options(arguments, {}, no_variable);
  if (!settings)
    return std::nullopt;
  return describe_values(settings->node) + describe_values(settings->process);
}

std::vector<command_line> spellings_of(const option_info& option) {
  const auto name = "--" + option.name;
  const auto value = option.preset.empty() ? "127.0.0.1:1" : option.preset;
  return {{name},
          {name, value},
          {name + '=' + value},
          {name + '='},
          {name, ""},
          {name, "\n"},
          {name, "-1"},
          {name, "--insecure"},
          {name, value, "more"},
          {name, value, name, value},
          {name + "=false", name},
          {name.substr(0, name.size() - 1), value}};
}

TEST(both_readers, agree_on_every_spelling_of_every_option) {
  std::size_t accepted = 0;
  for (const auto* all : {&option_list<node_options>::all(), &option_list<process_options>::all()})
    for (const auto& option : *all)
      for (auto arguments : spellings_of(option)) {
        if (option.name != "name")
          arguments.insert(arguments.begin(), "--name=n1");
        if (option.name != "data-dir")
          arguments.insert(arguments.begin(), "--data-dir=data");
        const auto expected = read_as_the_command(arguments);
        EXPECT_EQ(read_as_a_service(arguments), expected) << testing::PrintToString(arguments);
        accepted += expected ? 1 : 0;
      }
  EXPECT_GT(accepted, option_list<node_options>::all().size());
}

TEST(both_readers, refuse_an_empty_or_a_second_configuration_file) {
  for (auto arguments : std::vector<command_line>{
         {"--config="}, {"--config", ""}, {"--config", "/dev/null", "--config", "/dev/null"}}) {
    arguments.insert(arguments.end(), {"--name=n1", "--data-dir=data"});
    EXPECT_FALSE(read_as_the_command(arguments));
    EXPECT_FALSE(read_as_a_service(arguments));
  }
}

} // namespace
} // namespace quorate::service

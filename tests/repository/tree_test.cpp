// The rules, run over the tree that this test was built from.
#include "tests/repository/tree.hpp"

#include "tests/repository/documents.hpp"
#include "tests/repository/rules.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <optional>
#include <regex>
#include <set>
#include <sstream>
#include <string>
#include <vector>

namespace quorate::repository {

namespace {

namespace fs = std::filesystem;

struct source {
  std::string path;
  std::string text;
};

/// Every text file of the project: all but what git and the builds own.
std::vector<source> read_tree() {
  const std::set<std::string> skipped{".git", "build", ".cache"};
  std::vector<source> result;
  for (auto i = fs::recursive_directory_iterator{root}; i != fs::recursive_directory_iterator{};
       ++i) {
    if (i.depth() == 0 && skipped.count(i->path().filename().string()) != 0) {
      i.disable_recursion_pending();
      continue;
    }
    if (!i->is_regular_file())
      continue;
    auto text = read_file(i->path());
    if (text.find('\0') == std::string::npos)
      result.push_back({i->path().lexically_relative(root).generic_string(), std::move(text)});
  }
  return result;
}

const std::vector<source>& tree() {
  static const auto files = read_tree();
  return files;
}

bool has_extension(const source& file, const char* extension) {
  return fs::path{file.path}.extension() == extension;
}

bool is_cxx(const source& file) {
  return has_extension(file, ".cpp") || has_extension(file, ".hpp");
}

/// Applies a rule to the files it is about, and fails once for each finding.
template <class Selector, class Rule>
void expect_clean(Selector selector, Rule rule) {
  for (const auto& file : tree())
    if (selector(file))
      for (const auto& found : rule(file.path, file.text))
        ADD_FAILURE() << found;
}

TEST(tree, is_where_the_test_looks) {
  EXPECT_GT(std::count_if(tree().begin(), tree().end(), is_cxx), 3);
}

TEST(tree, has_includes_that_point_one_way) {
  expect_clean(is_cxx, check_includes);
}

TEST(tree, has_a_runtime_without_clocks_and_randomness) {
  expect_clean(is_cxx, check_purity);
}

TEST(tree, knows_the_version_of_caf_in_one_folder) {
  const std::set<std::string> others{"include/quorate/entities/messages.hpp",
                                     "include/quorate/in_actor.hpp", "tests/actors/by_hand.hpp",
                                     "tests/repository/tree_test.cpp"};
  for (const auto& file : tree())
    if (is_cxx(file) && file.path.rfind("actors/framework/", 0) != 0
        && others.count(file.path) == 0) {
      EXPECT_EQ(file.text.find("CAF_MAJOR_VERSION"), std::string::npos) << file.path;
    }
}

TEST(tree, has_headers_that_are_the_same_in_checked_builds) {
  expect_clean(is_cxx, check_one_layout);
}

TEST(tree, has_headers_that_can_be_included_twice) {
  expect_clean(is_cxx, check_header);
}

TEST(tree, has_public_headers_that_mark_what_they_only_declare) {
  expect_clean(is_cxx, check_exports);
}

TEST(tree, names_no_path_of_an_own_machine) {
  // The rule itself spells them.
  expect_clean([](const source& file) { return file.path != "tests/repository/rules.cpp"; },
               check_local_paths);
}

TEST(tree, has_a_changelog_with_a_place_for_the_next_change) {
  auto is_changelog = [](const source& file) { return file.path == "CHANGELOG.md"; };
  EXPECT_TRUE(std::any_of(tree().begin(), tree().end(), is_changelog));
  expect_clean(is_changelog, check_changelog);
}

TEST(tree, has_links_that_lead_somewhere) {
  auto exists = [](const std::string& path) { return fs::exists(root / path); };
  expect_clean([](const source& file) { return has_extension(file, ".md"); },
               [&](const std::string& path, std::string_view text) {
                 return check_links(path, text, exists);
               });
}

std::optional<std::string> text_of(const std::string& path) {
  const auto found = std::find_if(tree().begin(), tree().end(),
                                  [&path](const source& file) { return file.path == path; });
  return found == tree().end() ? std::nullopt : std::optional{found->text};
}

TEST(tree, has_links_to_headings_that_are_there) {
  expect_clean([](const source& file) { return has_extension(file, ".md"); },
               [](const std::string& path, std::string_view text) {
                 return check_anchors(path, text, text_of);
               });
}

/// Those in the first column of the table of modules. A row that begins with a dash is about
/// folders of the module above it.
std::set<std::string> described_folders(const std::string& architecture) {
  static const std::regex name{"`([a-z/_]+)`"};
  std::set<std::string> result;
  std::string module;
  std::istringstream lines{architecture};
  for (std::string line; std::getline(lines, line);) {
    const auto cell = line.substr(0, line.find('|', 1));
    const bool is_below = cell.rfind("| –", 0) == 0;
    for (std::sregex_iterator i{cell.begin(), cell.end(), name}, end; i != end; ++i) {
      const auto folder = (*i)[1].str();
      if (!is_below)
        module = folder;
      result.insert(is_below ? module + '/' + folder : folder);
    }
  }
  return result;
}

TEST(tree, has_each_folder_of_sources_in_the_table_of_modules) {
  const auto architecture = text_of("docs/internals/architecture.md");
  ASSERT_TRUE(architecture);
  const auto described = described_folders(*architecture);
  const std::set<std::string> others{"bench", "examples", "tests"};
  std::set<std::string> folders;
  for (const auto& file : tree())
    if (is_cxx(file) && others.count(file.path.substr(0, file.path.find('/'))) == 0)
      folders.insert(fs::path{file.path}.parent_path().generic_string());
  for (const auto& folder : folders)
    EXPECT_EQ(described.count(folder), 1U)
      << "docs/internals/architecture.md, Modules, doesn't say what " << folder << " is for.";
}

/// All that a document may name.
const source_tree_names& names_here() {
  static const auto all = [] {
    source_tree_names known;
    for (const auto& file : tree())
      collect_names(file.path, file.text, known);
    return known;
  }();
  return all;
}

TEST(tree, has_code_that_names_pages_that_are_there) {
  // The tests of that rule name pages that aren't.
  expect_clean(
    [](const source& file) {
      return !has_extension(file, ".md") && file.path.rfind("tests/repository/", 0) != 0;
    },
    [](const std::string& path, std::string_view text) {
      return check_doc_references(path, text, names_here());
    });
}

TEST(tree, has_documents_that_name_what_is_there) {
  // What was once is the changelog's.
  expect_clean(
    [](const source& file) { return has_extension(file, ".md") && file.path != "CHANGELOG.md"; },
    [](const std::string& path, std::string_view text) {
      return check_code_spans(path, text, names_here());
    });
}

TEST(tree, has_a_readme_with_the_figures_of_their_source) {
  const auto readme = text_of("README.md");
  const auto performance = text_of("docs/performance.md");
  const auto operating = text_of("docs/operating.md");
  const auto availability = text_of("docs/availability.md");
  ASSERT_TRUE(readme && performance && operating && availability);
  const auto figures = *performance + *availability;
  for (const auto& found : check_performance_figures("README.md", *readme, figures))
    ADD_FAILURE() << found;
  for (const auto& found : check_table_quantities("README.md", *readme, *operating + figures))
    ADD_FAILURE() << found;
}

TEST(tree, shows_users_code_by_lines_of_the_examples) {
  std::string code;
  for (const auto& file : tree())
    if (file.path.rfind("examples/", 0) == 0)
      code += file.text;
  const std::set<std::string> pages{"README.md",          "docs/client.md",  "docs/embedding.md",
                                    "docs/queues.md",     "docs/scale.md",   "docs/shards.md",
                                    "docs/simulation.md", "docs/tutorial.md"};
  expect_clean([&](const source& file) { return pages.count(file.path) != 0; },
               [&](const std::string& path, std::string_view text) {
                 return check_snippets(path, text, code);
               });
}

} // namespace

} // namespace quorate::repository

// Tests that the installed documentation has no links to files that aren't installed.
#include "tests/repository/documents.hpp"
#include "tests/repository/tree.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

namespace quorate::repository {

namespace {

namespace fs = std::filesystem;

void write_file(const fs::path& path, const std::string& text) {
  fs::create_directories(path.parent_path());
  std::ofstream{path} << text;
}

/// Copies the documents of a project as an installation does.
void install_documents(const fs::path& from, const fs::path& to) {
  const auto script = root / "cmake/documents.cmake";
  const auto command = std::string{QUORATE_CMAKE} + " '-DFROM=" + from.string()
                       + "' '-DTO=" + to.string() + "' -P '" + script.string() + "'";
  ASSERT_EQ(std::system(command.c_str()), 0) << command;
}

std::vector<finding> dead_links(const fs::path& folder) {
  const auto exists = [&folder](const std::string& path) { return fs::exists(folder / path); };
  const auto read = [&](const std::string& path) -> std::optional<std::string> {
    return exists(path) ? std::optional{read_file(folder / path)} : std::nullopt;
  };
  findings broken;
  for (const auto& file : fs::recursive_directory_iterator{folder}) {
    if (file.path().extension() != ".md")
      continue;
    const auto path = file.path().lexically_relative(folder).generic_string();
    const auto text = read_file(file.path());
    for (const auto& found : {check_links(path, text, exists), check_anchors(path, text, read)})
      broken.insert(broken.end(), found.begin(), found.end());
  }
  return broken;
}

TEST(installed_documents, have_no_broken_links) {
  const temporary_directory installed;
  install_documents(root, installed.path());
  EXPECT_TRUE(fs::exists(installed / "docs/command.md"));
  for (const auto& found : dead_links(installed.path()))
    ADD_FAILURE() << found;
}

TEST(installed_documents, turn_links_to_source_files_into_plain_text) {
  const temporary_directory project;
  const temporary_directory installed;
  const fs::path from{project.path()};
  for (const auto* name : {"CHANGELOG.md", "LICENSE", "src/x.hpp"})
    write_file(from / name, "x\n");
  write_file(from / "README.md", "[a](docs/a.md#a) [x](src/x.hpp) [gone](docs/gone.md)\n");
  write_file(from / "docs/a.md",
             "# A\n[x.hpp](../src/x.hpp#L1); [r](../README.md) [w](https://w.org)\n");
  install_documents(from, installed.path());
  EXPECT_EQ(read_file(installed / "README.md"), "[a](docs/a.md#a) x [gone](docs/gone.md)\n");
  EXPECT_EQ(read_file(installed / "docs/a.md"),
            "# A\nx.hpp; [r](../README.md) [w](https://w.org)\n");
  const auto found = dead_links(installed.path());
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(found[0].what, "the link leads nowhere: docs/gone.md");
}

} // namespace

} // namespace quorate::repository

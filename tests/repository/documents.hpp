// Checks the documentation against the source tree: links, headings, names in code spans, and
// repeated figures. Pure functions over a page's path and text.
#pragma once

#include "tests/repository/rules.hpp"

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace quorate::repository {

/// The names in the source tree that a code span may refer to.
struct source_tree_names {
  std::set<std::string> files;       ///< Paths of files and directories.
  std::set<std::string> identifiers; ///< Identifiers, also those within strings.
  /// Qualified names (`scope::name`) of everything that a class, enum or namespace declares.
  std::set<std::string> qualified_names;
  std::set<std::string> options;     ///< Command-line options, in the form `--name`.
  std::set<std::string> subcommands; ///< Subcommands, such as `node explain`.
};

/// Adds the names that one file defines or uses to `into`. The content of a Markdown page is
/// scanned only if the page is generated from the code.
void collect_names(const std::string& path, std::string_view text, source_tree_names& into);

/// Checks the page's code spans and shell examples: every path, qualified name, option, subcommand
/// and snake_case identifier in them must exist in the source tree.
findings check_code_spans(const std::string& path, std::string_view text,
                          const source_tree_names& known);

/// Checks that every documentation path in a source file, such as `docs/membership.md` or
/// `docs/internals/adr/0003`, exists.
findings check_doc_references(const std::string& path, std::string_view text,
                              const source_tree_names& known);

/// Returns the anchors of a page's headings, as GitHub generates them.
std::set<std::string> anchors_of(std::string_view text);

/// Checks that each `#anchor` link matches a heading. `read` returns another page's text, if it
/// exists.
findings check_anchors(const std::string& path, std::string_view text,
                       const std::function<std::optional<std::string>(const std::string&)>& read);

/// Checks the page's `## Performance` table against the text `source`. All numbers of a table row
/// must appear together on one line of `source`.
findings check_performance_figures(const std::string& path, std::string_view text,
                                   std::string_view source);

/// Checks that every memory size, and every number of at least 1,000, in the page's tables also
/// appears in the text `source`.
findings check_table_quantities(const std::string& path, std::string_view text,
                                std::string_view source);

} // namespace quorate::repository

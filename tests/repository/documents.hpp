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
  std::set<std::string> files;           ///< Paths of files and directories.
  std::set<std::string> identifiers;     ///< Identifiers, also those within strings.
  std::set<std::string> qualified_names; ///< `scope::name`, where a class, enum or namespace
                                         ///< declares it.
  std::set<std::string> options;         ///< `--name`
  std::set<std::string> subcommands;     ///< Subcommands, such as `node explain`.
};

/// Adds the names in one file to `into`. Markdown pages only count if they are generated from the
/// code.
void collect_names(const std::string& path, std::string_view text, source_tree_names& into);

/// Checks that the paths, `scope::name`s, options, subcommands and snake_case identifiers in code
/// spans and shell examples exist.
findings check_code_spans(const std::string& path, std::string_view text,
                          const source_tree_names& known);

/// Checks that the pages that code refers to, such as `docs/membership.md` or `docs/adr/0003`,
/// exist.
findings check_doc_references(const std::string& path, std::string_view text,
                              const source_tree_names& known);

/// Returns the anchors of a page's headings, as GitHub generates them.
std::set<std::string> anchors_of(std::string_view text);

/// Checks that each `#anchor` link matches a heading. `read` returns another page's text, if it
/// exists.
findings check_anchors(const std::string& path, std::string_view text,
                       const std::function<std::optional<std::string>(const std::string&)>& read);

/// Checks that the numbers of each table row under `## Performance` appear together in one line of
/// `source`.
findings check_performance_figures(const std::string& path, std::string_view text,
                                   std::string_view source);

/// Checks that the memory sizes and numbers from 1,000 up in tables also appear in `source`.
findings check_table_quantities(const std::string& path, std::string_view text,
                                std::string_view source);

} // namespace quorate::repository

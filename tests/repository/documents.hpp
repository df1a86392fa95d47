// What the documents say of the tree: links, headings, names in code spans, and figures that are
// repeated. Pure functions over a page's path and text.
#pragma once

#include "tests/repository/rules.hpp"

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace quorate::repository {

/// What a code span may name.
struct tree_names {
  std::set<std::string> files;       ///< With their folders, which are here, too.
  std::set<std::string> identifiers; ///< Identifiers, also those within strings.
  std::set<std::string> members; ///< `scope::name`, where a class, enum or namespace declares it.
  std::set<std::string> options; ///< `--name`
  std::set<std::string> subcommands; ///< Of the command: `node explain`.
};

/// Adds what a file of the tree has. Of the pages, only those count that are generated from the
/// code.
void collect_names(const std::string& path, std::string_view text, tree_names& into);

/// Files, folders, `scope::name`, options, verbs of the command, and identifiers with an underscore
/// that stand in code spans or in lines of a shell are there.
findings check_code_spans(const std::string& path, std::string_view text, const tree_names& known);

/// Pages that code names, as `docs/membership.md` or `docs/adr/0003`, are there.
findings check_named_pages(const std::string& path, std::string_view text, const tree_names& known);

/// The anchors of a page's headings, as GitHub makes them.
std::set<std::string> anchors_of(std::string_view text);

/// Links to `#anchor` lead to a heading. `read` has the text of another page, if there is one.
findings check_anchors(const std::string& path, std::string_view text,
                       const std::function<std::optional<std::string>(const std::string&)>& read);

/// All numbers of a row of the table below `## Figures` stand in one line of `source`.
findings check_figures(const std::string& path, std::string_view text, std::string_view source);

/// Amounts of memory and numbers beyond a thousand that a table has stand in `source`, too.
findings check_quantities(const std::string& path, std::string_view text, std::string_view source);

} // namespace quorate::repository

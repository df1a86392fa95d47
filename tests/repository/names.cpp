// Collects the names in the source tree, for `check_code_spans`.
#include "tests/repository/documents.hpp"
#include "tests/repository/text.hpp"

#include <cctype>
#include <filesystem>
#include <vector>

namespace quorate::repository {

namespace {

/// Splits code into identifiers and single characters. `::` and `->` are one token each, and string
/// literals are skipped.
std::vector<std::string> tokens_of(std::string_view code) {
  std::vector<std::string> tokens;
  for (std::size_t i = 0; i < code.size();) {
    auto end = i + 1;
    if (is_identifier_char(code[i])) {
      while (end < code.size() && is_identifier_char(code[end]))
        ++end;
    } else if (code[i] == '"') {
      while (end < code.size() && code[end] != '"' && code[end] != '\n')
        end += code[end] == '\\' ? 2 : 1;
      i = end + 1;
      continue;
    } else if (code.substr(i, 2) == "::" || code.substr(i, 2) == "->") {
      ++end;
    }
    if (std::isspace(static_cast<unsigned char>(code[i])) == 0)
      tokens.emplace_back(code.substr(i, end - i));
    i = end;
  }
  return tokens;
}

/// Reads which names a class, an enum or a namespace declares.
class scope_parser {
public:
  explicit scope_parser(std::set<std::string>& members) : qualified_names_(members) {
    // nop
  }

  void read(const std::vector<std::string>& tokens) {
    static const std::string none;
    for (std::size_t i = 0; i < tokens.size(); ++i)
      consume(i > 0 ? tokens[i - 1] : none, tokens[i],
              i + 1 < tokens.size() ? tokens[i + 1] : none);
  }

private:
  void consume(const std::string& before, const std::string& token, const std::string& after) {
    static const std::set<std::string> keywords{"class", "struct", "enum", "union", "namespace"};
    if (token == "{") {
      if (!next_scope_name_.empty())
        declare(next_scope_name_);
      open_scopes_.push_back(next_scope_name_);
      end_statement();
    } else if (token == "}") {
      if (!open_scopes_.empty())
        open_scopes_.pop_back();
      end_statement();
    } else if (token == ";" || token == "(" || token == "=" || token == ">") {
      end_statement();
    } else if (token == ":") {
      in_base_clause_ = true;
    } else if (keywords.count(token) != 0) {
      in_type_header_ = true;
    } else if (is_identifier_char(token.front())) {
      if (in_type_header_ && !in_base_clause_ && token != "final")
        next_scope_name_ = token;
      else if (is_declaration_context(before, after))
        declare(token);
    }
  }

  static bool is_declaration_context(const std::string& before, const std::string& after) {
    return before != "::" && before != "." && before != "->" && after.size() == 1
           && std::string_view{"(;={,[):}"}.find(after) != std::string_view::npos;
  }

  void declare(const std::string& name) {
    if (!open_scopes_.empty() && !open_scopes_.back().empty())
      qualified_names_.insert(open_scopes_.back() + "::" + name);
  }

  void end_statement() {
    next_scope_name_.clear();
    in_type_header_ = in_base_clause_ = false;
  }

  std::set<std::string>& qualified_names_;
  /// The open scopes; functions and initializers have an empty name.
  std::vector<std::string> open_scopes_;
  std::string next_scope_name_; ///< The name of the type whose body opens next.
  bool in_type_header_ = false;
  bool in_base_clause_ = false;
};

/// Returns whether the documentation page is generated from the code. Other tests keep these pages
/// up to date.
bool is_generated_page(const std::string& path) {
  return path == "docs/command.md" || path == "docs/options.md" || path == "docs/metrics.md"
         || path == "docs/errors.md";
}

std::size_t end_of_word(std::string_view text, std::size_t at, bool with_hyphens) {
  while (at < text.size() && (is_identifier_char(text[at]) || (with_hyphens && text[at] == '-')))
    ++at;
  return at;
}

void collect_identifiers_and_options(std::string_view text, source_tree_names& into) {
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool is_option = text[i] == '-' && i > 0 && text[i - 1] == '-';
    const bool is_literal = text[i] == '"';
    if (is_option || is_literal) {
      const auto end = end_of_word(text, i + 1, true);
      into.options.insert("--" + std::string{text.substr(i + 1, end - i - 1)});
    }
    if (!is_identifier_char(text[i]))
      continue;
    const auto end = end_of_word(text, i, false);
    into.identifiers.emplace(text.substr(i, end - i));
    i = end - 1;
  }
}

/// Collects CMake target names with the prefix `quorate::`.
void collect_cmake_targets(std::string_view text, std::set<std::string>& into) {
  constexpr std::string_view scope = "quorate::";
  for (auto at = text.find(scope); at != std::string_view::npos; at = text.find(scope, at + 1))
    into.emplace(text.substr(at, end_of_word(text, at + scope.size(), false) - at));
}

/// Collects the subcommands from the first column of their tables.
void collect_subcommands(std::string_view text, std::set<std::string>& into) {
  constexpr std::string_view row = "| `quorate ";
  for (const auto& line : lines_of(text))
    if (starts_with(line, row))
      into.insert(line.substr(row.size(), line.find('`', row.size()) - row.size()));
}

} // namespace

void collect_names(const std::string& path, std::string_view text, source_tree_names& into) {
  const std::filesystem::path file{path};
  for (auto part = file; !part.empty(); part = part.parent_path())
    into.files.insert(part.generic_string());
  if (file.extension() == ".md" && !is_generated_page(path))
    return;
  if (path == "docs/command.md")
    collect_subcommands(text, into.subcommands);
  if (file.extension() != ".cpp" && file.extension() != ".hpp") {
    collect_cmake_targets(text, into.qualified_names);
    return collect_identifiers_and_options(text, into);
  }
  const auto code = without_comments(text);
  collect_identifiers_and_options(code, into);
  scope_parser{into.qualified_names}.read(tokens_of(code));
}

} // namespace quorate::repository

#include "tests/repository/documents.hpp"

#include "tests/repository/text.hpp"

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <iterator>
#include <map>
#include <regex>
#include <sstream>
#include <vector>

namespace quorate::repository {

namespace {

std::vector<std::string> split_words(const std::string& text) {
  std::istringstream in{text};
  return {std::istream_iterator<std::string>{in}, {}};
}

/// Returns the first capture group of every match in `line`.
std::vector<std::string> find_all_captures(const std::string& line, const std::regex& pattern) {
  std::vector<std::string> all;
  for (std::sregex_iterator i{line.begin(), line.end(), pattern}, end; i != end; ++i)
    all.push_back((*i)[1].str());
  return all;
}

// -- code spans -----------------------------------------------------------------------------------

/// Returns the subcommand at `tokens[first]` if it doesn't exist, or else an empty string.
std::string find_unknown_subcommand(const std::vector<std::string>& tokens, std::size_t first,
                                    const source_tree_names& known) {
  static const std::regex plain{"[a-z]+"};
  if (first >= tokens.size() || !std::regex_match(tokens[first], plain)
      || known.subcommands.count(tokens[first]) != 0)
    return {};
  const auto group = tokens[first] + ' ';
  const bool has_verb = first + 1 < tokens.size() && std::regex_match(tokens[first + 1], plain);
  const auto verb = has_verb ? group + tokens[first + 1] : group;
  const auto found = known.subcommands.lower_bound(verb);
  const bool fits = found != known.subcommands.end()
                    && (has_verb ? *found == verb || starts_with(*found, verb + ' ')
                                 : starts_with(*found, group));
  return fits ? std::string{} : verb;
}

/// Returns whether `name` exists relative to the root or to the page, or as the suffix of a path.
bool file_exists_in_tree(const std::string& path, std::string name,
                         const source_tree_names& known) {
  while (!name.empty() && name.back() == '/')
    name.pop_back();
  const auto folder = std::filesystem::path{path}.parent_path();
  const auto beside = (folder / name).lexically_normal().generic_string();
  const auto is_end = [&name](const std::string& file) {
    return file.size() > name.size() && file[file.size() - name.size() - 1] == '/'
           && file.compare(file.size() - name.size(), name.size(), name) == 0;
  };
  return known.files.count(name) != 0 || known.files.count(beside) != 0
         || std::any_of(known.files.begin(), known.files.end(), is_end);
}

/// Returns whether the token looks like a source file, or like a path in the source tree.
bool looks_like_file_path(const std::string& token, const source_tree_names& known) {
  static const std::regex source{R"([\w./-]+\.(hpp|cpp|md|pml|cmake|py))"};
  static const std::regex in_a_folder{R"(([\w.-]+)/[\w./-]*)"};
  std::smatch match;
  return std::regex_match(token, source)
         || (std::regex_match(token, match, in_a_folder) && known.files.count(match[1].str()) != 0);
}

bool is_third_party_name(const std::string& token) {
  return starts_with(token, "std::") || starts_with(token, "caf::") || starts_with(token, "boost::")
         || starts_with(token, "nlohmann::");
}

/// Returns a message if the token names something that doesn't exist, or else an empty string.
std::string check_code_span_token(const std::string& path, const std::string& token,
                                  const source_tree_names& known) {
  static const std::regex option{R"(\[?(--[a-z][a-z0-9-]+).*)"};
  static const std::regex member{R"((?:\w+::)*(\w+::\w+)(\(.*)?)"};
  static const std::regex snake{R"(([A-Za-z][A-Za-z0-9]*(_[A-Za-z0-9]+)+)(\(\)|\{.*)?)"};
  std::smatch match;
  if (looks_like_file_path(token, known))
    return file_exists_in_tree(path, token, known) ? "" : "no such file: " + token;
  if (std::regex_match(token, match, option))
    return known.options.count(match[1]) != 0 ? "" : "no such option: " + match[1].str();
  if (std::regex_match(token, match, member) && !is_third_party_name(token))
    return known.qualified_names.count(match[1]) != 0 ? "" : "no such name: " + token;
  if (std::regex_match(token, match, snake))
    return known.identifiers.count(match[1]) != 0 ? "" : "no such name: " + match[1].str();
  return {};
}

class code_span_checker {
public:
  code_span_checker(const std::string& path, const source_tree_names& known)
    : path_(path),
      known_(known) {
    // nop
  }

  void check(int line, const std::string& span) {
    const auto tokens = split_words(span);
    for (std::size_t i = 0; i < tokens.size(); ++i) {
      if (tokens[i] == "quorate" || tokens[i] == "build/release/apps/quorate/quorate")
        if (const auto verb = find_unknown_subcommand(tokens, i + 1, known_); !verb.empty())
          problems.push_back({path_, line, "the command has no such verb: " + verb});
      if (const auto problem = check_code_span_token(path_, tokens[i], known_); !problem.empty())
        problems.push_back({path_, line, problem});
    }
  }

  findings problems;

private:
  const std::string& path_;
  const source_tree_names& known_;
};

// -- headings -------------------------------------------------------------------------------------

std::string anchor_of(const std::string& heading) {
  std::string out;
  for (const char c : heading) {
    const auto letter = static_cast<unsigned char>(c);
    if (std::isalnum(letter) != 0 || c == '_' || c == '-')
      out += static_cast<char>(std::tolower(letter));
    else if (c == ' ')
      out += '-';
  }
  return out;
}

} // namespace

findings check_code_spans(const std::string& path, std::string_view text,
                          const source_tree_names& known) {
  static const std::regex span{"`([^`]+)`"};
  code_span_checker checker{path, known};
  std::string language;
  bool in_code = false;
  int number = 0;
  for (const auto& line : lines_of(text)) {
    ++number;
    if (starts_with(line, "```")) {
      in_code = !in_code;
      language = line.substr(3);
    } else if (!in_code) {
      for (const auto& x : find_all_captures(line, span))
        checker.check(number, x);
    } else if (language == "sh") {
      checker.check(number, line.substr(0, line.find(" #")));
    }
  }
  return checker.problems;
}

findings check_doc_references(const std::string& path, std::string_view text,
                              const source_tree_names& known) {
  static const std::regex page{R"(\b(docs/(?:internals/adr/\d{4}|[\w/.-]*\w)))"};
  findings result;
  int number = 0;
  for (const auto& line : lines_of(text)) {
    ++number;
    if (line.find("docs/") == std::string::npos)
      continue;
    for (const auto& name : find_all_captures(line, page)) {
      const auto found = known.files.lower_bound(name); // An ADR is referenced by its number only.
      const bool is_there = found != known.files.end()
                            && (*found == name
                                || (starts_with(name, "docs/internals/adr/")
                                    && starts_with(*found, name)));
      if (!is_there)
        result.push_back({path, number, "no such page: " + name});
    }
  }
  return result;
}

std::set<std::string> anchors_of(std::string_view text) {
  static const std::regex heading{"#+ (.*)"};
  std::set<std::string> anchors;
  std::map<std::string, int> times;
  bool in_code = false;
  for (const auto& line : lines_of(text)) {
    in_code ^= starts_with(line, "```");
    std::smatch match;
    if (in_code || !std::regex_match(line, match, heading))
      continue;
    const auto anchor = anchor_of(match[1]);
    const auto before = times[anchor]++;
    anchors.insert(before == 0 ? anchor : anchor + '-' + std::to_string(before));
  }
  return anchors;
}

findings check_anchors(const std::string& path, std::string_view text,
                       const std::function<std::optional<std::string>(const std::string&)>& read) {
  static const std::regex link{R"(\]\(([^)\s:]*#[^)\s]+)\))"};
  findings result;
  int number = 0;
  for (const auto& line : lines_of(text)) {
    ++number;
    for (const auto& target : find_all_captures(line, link)) {
      const auto hash = target.find('#');
      const auto page = (std::filesystem::path{path}.parent_path() / target.substr(0, hash))
                          .lexically_normal()
                          .generic_string();
      const auto there = hash == 0 ? std::string{text} : read(page).value_or("");
      if (anchors_of(there).count(target.substr(hash + 1)) == 0)
        result.push_back({path, number, "no heading has this anchor: " + target});
    }
  }
  return result;
}

findings check_performance_figures(const std::string& path, std::string_view text,
                                   std::string_view source) {
  static const std::regex figure{R"(\|\s*([0-9][0-9,.]*)[^|]*(?=\|))"};
  static const std::regex any{R"(([0-9][0-9,.]*))"};
  std::vector<std::set<std::string>> known;
  for (const auto& line : lines_of(source)) {
    const auto numbers = find_all_captures(line, any);
    known.emplace_back(numbers.begin(), numbers.end());
  }
  findings result;
  bool inside = false;
  int number = 0;
  for (const auto& line : lines_of(text)) {
    ++number;
    if (starts_with(line, "## "))
      inside = line == "## Performance";
    const auto row = inside ? find_all_captures(line, figure) : std::vector<std::string>{};
    const auto has_all = [&row](const std::set<std::string>& numbers) {
      return std::all_of(row.begin(), row.end(),
                         [&](const std::string& x) { return numbers.count(x) != 0; });
    };
    if (!row.empty() && std::none_of(known.begin(), known.end(), has_all))
      result.push_back({path, number, "these figures aren't those of their source"});
  }
  return result;
}

findings check_table_quantities(const std::string& path, std::string_view text,
                                std::string_view source) {
  static const std::regex quantity{
    R"(([0-9][0-9,.]* (?:KiB|MiB|GiB|MB|GB)\b|[0-9]+(?:,[0-9]{3})+))"};
  std::set<std::string> known;
  for (const auto& line : lines_of(source))
    for (const auto& x : find_all_captures(line, quantity))
      known.insert(x);
  findings result;
  int number = 0;
  for (const auto& line : lines_of(text)) {
    ++number;
    if (!starts_with(line, "|"))
      continue;
    for (const auto& x : find_all_captures(line, quantity))
      if (known.count(x) == 0)
        result.push_back({path, number, "its source doesn't say " + x});
  }
  return result;
}

} // namespace quorate::repository

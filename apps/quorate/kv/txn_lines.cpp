#include "apps/quorate/kv/txn_lines.hpp"

#include "quorate/queue.hpp"
#include "apps/quorate/command/parser.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/kv/kv_options.hpp"
#include "apps/quorate/kv/kv_text.hpp"

#include <algorithm>
#include <array>
#include <sstream>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::app {

namespace {

/// Maps a name in a transaction's comparison, such as `version`, to the compared field. The names
/// include etcdctl's abbreviations.
struct compared_field_name {
  std::string_view name;
  compared_field field;
};
constexpr std::array compared_field_names{compared_field_name{"value", compared_field::value},
                                          compared_field_name{"val", compared_field::value},
                                          compared_field_name{"version", compared_field::version},
                                          compared_field_name{"ver", compared_field::version},
                                          compared_field_name{"created", compared_field::created},
                                          compared_field_name{"create", compared_field::created},
                                          compared_field_name{"modified", compared_field::modified},
                                          compared_field_name{"mod", compared_field::modified},
                                          compared_field_name{"lease", compared_field::lease}};

quorate::error txn_syntax_error(const std::string& message) {
  return make_error(errc::invalid_argument, message);
}

// -- comparisons ----------------------------------------------------------------------------------

result<compared_field> parse_compared_field(line_reader& in) {
  const auto name = in.next_token("(");
  if (name && in.consume("("))
    for (const auto& each : compared_field_names)
      if (each.name == *name)
        return each.field;
  return txn_syntax_error(
    "a comparison starts with value(, version(, created(, modified( or lease(. For a transaction "
    "without comparisons, start with an empty line.");
}

result<relation> parse_comparison_operator(line_reader& reader) {
  if (reader.consume("="))
    return relation::equal;
  if (reader.consume("!="))
    return relation::unequal;
  if (reader.consume("<"))
    return relation::less;
  if (reader.consume(">"))
    return relation::greater;
  return txn_syntax_error("expected =, !=, < or > after the key.");
}

result<std::uint64_t> parse_comparison_number(compared_field field, const std::string& typed) {
  if (field != compared_field::lease || typed == "0")
    return parse_number(typed, 0, UINT64_MAX);
  const auto lease = parse_lease_id(typed);
  return lease ? result<std::uint64_t>{lease->value} : lease.error();
}

/// Parses a comparison such as `modified("job/7") = 17`. With `--prefix` after the key, it applies
/// to all keys with that prefix.
result<comparison> parse_comparison(line_reader reader) {
  const auto field = parse_compared_field(reader);
  if (!field)
    return field.error();
  auto key = reader.next_token(")");
  if (!key)
    return key.error();
  const bool several = reader.consume("--prefix");
  if (!reader.consume(")"))
    return txn_syntax_error("expected ')' after the key.");
  const auto related = parse_comparison_operator(reader);
  if (!related)
    return related.error();
  auto value = reader.next_token();
  if (!value)
    return value.error();
  if (!reader.at_end())
    return txn_syntax_error(
      "a comparison ends with one value; quote a value that contains spaces.");
  comparison out{
    several ? prefix(std::move(*key)) : only(std::move(*key)), *field, *related, 0, {}};
  if (*field == compared_field::value) {
    out.value = std::move(*value);
    return out;
  }
  const auto number = parse_comparison_number(*field, *value);
  if (!number)
    return number.error();
  out.number = *number;
  return out;
}

// -- steps ----------------------------------------------------------------------------------------

/// Returns whether a transaction step accepts the option. Connection options and `--local` don't
/// apply to a single step. `--cas` is rejected because transactions use comparisons instead.
bool is_option_allowed_in_txn_step(const invocation& given, const std::string& name) {
  const auto& known = given.which->options;
  const auto found = std::find_if(known.begin(), known.end(),
                                  [&](const option& x) { return x.name == name; });
  return found != known.end() && !found->shared && name != "cas" && name != "local";
}

template <class T>
result<txn_step> to_txn_step(result<T> x) {
  return x ? result<txn_step>{txn_step{std::move(*x)}} : x.error();
}

/// Parses the step `enqueue QUEUE NAME VALUE`. `args` starts with "kv". The step depends on the
/// `earlier` steps of its branch, which order the jobs and reveal duplicates.
result<txn_step> parse_enqueue_step(const std::vector<std::string>& args,
                                    std::vector<txn_step>& earlier) {
  if (args.size() != 5)
    return txn_syntax_error("this step is written as: enqueue QUEUE NAME VALUE.");
  txn branch;
  branch.then.swap(earlier);
  const auto added = enqueue(branch, args[2], args[3], args[4]);
  branch.then.swap(earlier);
  if (!added)
    return added.error();
  auto step = std::move(earlier.back());
  earlier.pop_back();
  return step;
}

result<txn_step> parse_txn_step(line_reader in, const verb_table& table,
                                std::vector<txn_step>& earlier) {
  std::vector<std::string> args{"kv"};
  while (!in.at_end()) {
    auto token = in.next_token();
    if (!token)
      return token.error();
    args.push_back(std::move(*token));
  }
  if (args[1] == "enqueue")
    return parse_enqueue_step(args, earlier);
  if (args[1] != "put" && args[1] != "get" && args[1] != "del")
    return txn_syntax_error("a step must be put, get, del or enqueue, not '" + printable(args[1])
                            + "'.");
  const auto given = parse(table, args);
  if (!given)
    return given.error();
  if (given->help)
    return txn_syntax_error("'quorate kv " + args[1]
                            + " --help' shows the arguments of this step.");
  for (const auto& [name, value] : given->options)
    if (!is_option_allowed_in_txn_step(*given, name))
      return txn_syntax_error("--" + name + " isn't allowed in a step.");
  if (args[1] == "put")
    return to_txn_step(parse_put_request(*given));
  return args[1] == "get" ? to_txn_step(parse_range_request(*given))
                          : to_txn_step(parse_erase_request(*given));
}

std::string trim_line_end(std::string line) {
  line.erase(line.find_last_not_of(" \t\r") + 1);
  return line;
}

result<void> parse_txn_line(txn& into, std::size_t part, const std::string& line,
                            const verb_table& table) {
  constexpr std::size_t steps_max = 128; // The store's limit, which would apply only after parsing.
  if ((part == 0   ? into.when.size()
       : part == 1 ? into.then.size()
                   : into.otherwise.size())
      >= steps_max)
    return txn_syntax_error(
      "a transaction is limited to 128 comparisons, and to 128 steps in each branch.");
  if (part == 0) {
    auto read = parse_comparison(line_reader{line});
    if (!read)
      return read.error();
    into.when.push_back(std::move(*read));
    return {};
  }
  if (part > 2)
    return txn_syntax_error("a transaction has three parts, and this line follows the last part.");
  if (part == 2 && into.when.empty())
    return txn_syntax_error(
      "this step can never run: the empty line above starts the branch for failed "
      "comparisons, and the transaction has no comparison. Remove that empty line.");
  auto& branch = part == 1 ? into.then : into.otherwise;
  auto read = parse_txn_step(line_reader{line}, table, branch);
  if (!read)
    return read.error();
  branch.push_back(std::move(*read));
  return {};
}

} // namespace

result<txn> parse_txn(const std::string& text, const verb_table& table) {
  txn out;
  constexpr std::string_view mark = "\xef\xbb\xbf"; // The UTF-8 byte order mark.
  std::istringstream in{text.compare(0, mark.size(), mark) == 0 ? text.substr(mark.size()) : text};
  std::size_t part = 0;
  std::size_t number = 0;
  for (std::string typed; std::getline(in, typed);) {
    ++number;
    const auto line = trim_line_end(std::move(typed));
    if (line.empty()) {
      ++part;
    } else if (line[line.find_first_not_of(" \t\r")] != '#') {
      if (auto read = parse_txn_line(out, part, line, table); !read)
        return make_error(read.error().code,
                          "line " + std::to_string(number) + ": " + read.error().message);
    }
  }
  return out;
}

} // namespace quorate::app

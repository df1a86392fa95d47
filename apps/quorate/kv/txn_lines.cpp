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

/// Also as etcdctl calls them.
struct field_name {
  std::string_view name;
  compared_field field;
};
constexpr std::array field_names{
  field_name{"value", compared_field::value},       field_name{"val", compared_field::value},
  field_name{"version", compared_field::version},   field_name{"ver", compared_field::version},
  field_name{"created", compared_field::created},   field_name{"create", compared_field::created},
  field_name{"modified", compared_field::modified}, field_name{"mod", compared_field::modified},
  field_name{"lease", compared_field::lease}};

quorate::error unclear(const std::string& sentence) {
  return make_error(errc::invalid_argument, sentence);
}

// -- comparisons ----------------------------------------------------------------------------------

result<compared_field> field_from(line_reader& in) {
  const auto name = in.word("(");
  if (name && in.take("("))
    for (const auto& each : field_names)
      if (each.name == *name)
        return each.field;
  return unclear(
    "a comparison starts with value(, version(, created(, modified( or lease(. For a transaction "
    "without comparisons, start with an empty line.");
}

result<relation> relation_from(line_reader& in) {
  if (in.take("="))
    return relation::equal;
  if (in.take("!="))
    return relation::unequal;
  if (in.take("<"))
    return relation::less;
  if (in.take(">"))
    return relation::greater;
  return unclear("expected =, !=, < or > after the key.");
}

result<std::uint64_t> compared_number(compared_field field, const std::string& typed) {
  if (field != compared_field::lease || typed == "0")
    return parse_number(typed, 0, UINT64_MAX);
  const auto lease = parse_lease_id(typed);
  return lease ? result<std::uint64_t>{lease->value} : lease.error();
}

/// `modified("job/7") = 17`; with `--prefix` behind the key it is about all that begin so.
result<comparison> comparison_from(line_reader in) {
  const auto field = field_from(in);
  if (!field)
    return field.error();
  auto key = in.word(")");
  if (!key)
    return key.error();
  const bool several = in.take("--prefix");
  if (!in.take(")"))
    return unclear("expected ')' after the key.");
  const auto related = relation_from(in);
  if (!related)
    return related.error();
  auto value = in.word();
  if (!value)
    return value.error();
  if (!in.at_end())
    return unclear("a comparison ends with one value; quote a value that contains spaces.");
  comparison out{
    several ? prefix(std::move(*key)) : only(std::move(*key)), *field, *related, 0, {}};
  if (*field == compared_field::value) {
    out.value = std::move(*value);
    return out;
  }
  const auto number = compared_number(*field, *value);
  if (!number)
    return number.error();
  out.number = *number;
  return out;
}

// -- steps ----------------------------------------------------------------------------------------

/// What says how the command works, and what a comparison does better, is no part of a step.
bool is_for_steps(const invocation& given, const std::string& name) {
  const auto& known = given.which->options;
  const auto found = std::find_if(known.begin(), known.end(),
                                  [&](const option& x) { return x.name == name; });
  return found != known.end() && !found->shared && name != "cas" && name != "local";
}

template <class T>
result<txn_step> as_step(result<T> x) {
  return x ? result<txn_step>{txn_step{std::move(*x)}} : x.error();
}

/// `kv enqueue QUEUE NAME VALUE`
result<txn_step> enqueue_step(const std::vector<std::string>& words) {
  if (words.size() != 5)
    return unclear("this step is written as: enqueue QUEUE NAME VALUE.");
  txn out;
  if (auto added = enqueue(out, words[2], words[3], words[4]); !added)
    return added.error();
  return std::move(out.then.front());
}

result<txn_step> step_from(line_reader in, const verb_table& table) {
  std::vector<std::string> words{"kv"};
  while (!in.at_end()) {
    auto word = in.word();
    if (!word)
      return word.error();
    words.push_back(std::move(*word));
  }
  if (words[1] == "enqueue")
    return enqueue_step(words);
  if (words[1] == "del") // As etcdctl calls it.
    words[1] = "erase";
  if (words[1] != "put" && words[1] != "get" && words[1] != "erase")
    return unclear("a step must be put, get, erase or enqueue, not '" + printable(words[1]) + "'.");
  const auto given = parse(table, words);
  if (!given)
    return given.error();
  if (given->help)
    return unclear("'quorate kv " + words[1] + " --help' shows the arguments of this step.");
  for (const auto& [name, value] : given->options)
    if (!is_for_steps(*given, name))
      return unclear("--" + name + " isn't allowed in a step.");
  if (words[1] == "put")
    return as_step(put_from(*given));
  return words[1] == "get" ? as_step(range_from(*given)) : as_step(erasure_from(*given));
}

std::string without_end(std::string line) {
  line.erase(line.find_last_not_of(" \t\r") + 1);
  return line;
}

result<void> read_line(txn& into, std::size_t part, const std::string& line,
                       const verb_table& table) {
  if (part == 0) {
    auto read = comparison_from(line_reader{line});
    if (!read)
      return read.error();
    into.when.push_back(std::move(*read));
    return {};
  }
  if (part > 2)
    return unclear("a transaction has three parts, and this line follows the last part.");
  if (part == 2 && into.when.empty())
    return unclear("this step can never run: the empty line above starts the branch for failed "
                   "comparisons, and the transaction has no comparison. Remove that empty line.");
  auto read = step_from(line_reader{line}, table);
  if (!read)
    return read.error();
  (part == 1 ? into.then : into.otherwise).push_back(std::move(*read));
  return {};
}

} // namespace

result<txn> txn_from(const std::string& text, const verb_table& table) {
  txn out;
  constexpr std::string_view mark = "\xef\xbb\xbf"; // Some editors put it before UTF-8.
  std::istringstream in{text.compare(0, mark.size(), mark) == 0 ? text.substr(mark.size()) : text};
  std::size_t part = 0;
  std::size_t number = 0;
  for (std::string typed; std::getline(in, typed);) {
    ++number;
    const auto line = without_end(std::move(typed));
    if (line.empty()) {
      ++part;
    } else if (line[line.find_first_not_of(" \t\r")] != '#') {
      if (auto read = read_line(out, part, line, table); !read)
        return make_error(read.error().code,
                          "line " + std::to_string(number) + ": " + read.error().message);
    }
  }
  return out;
}

} // namespace quorate::app

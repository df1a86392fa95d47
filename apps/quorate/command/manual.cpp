#include "apps/quorate/command/manual.hpp"

#include "quorate/error_kind.hpp"
#include "quorate/internal/errors.hpp"
#include "apps/quorate/command/exit_codes.hpp"
#include "apps/quorate/command/table.hpp"

#include <algorithm>
#include <array>
#include <ranges>
#include <utility>

namespace quorate::app {

namespace {

constexpr std::size_t help_width = 96;

constexpr const char* product_summary =
  "quorate is a fault-tolerant key-value store and cluster runtime, built on Raft. This command "
  "runs nodes, reads and writes data, and manages a cluster.";

using rows_of_two = std::vector<std::pair<std::string, std::string>>;

/// Breaks paragraphs into lines; what is indented keeps its lines.
std::string wrapped(const std::string& text) {
  std::string out;
  std::size_t column = 0;
  for (std::size_t from = 0; from < text.size();) {
    if (text.compare(from, 2, "  ") == 0 && column == 0) {
      const auto end = std::min(text.find('\n', from), text.size() - 1);
      out += text.substr(from, end - from + 1);
      from = end + 1;
      continue;
    }
    const auto end = std::min(text.find_first_of(" \n", from), text.size());
    const auto word = text.substr(from, end - from);
    if (column != 0 && column + 1 + word.size() > help_width) {
      out += '\n';
      column = 0;
    }
    out += (column == 0 ? "" : " ") + word;
    column += word.size() + (column == 0 ? 0 : 1);
    if (end < text.size() && text[end] == '\n') {
      out += '\n';
      column = 0;
    }
    from = end + 1;
  }
  return out.empty() || out.back() == '\n' ? out : out + '\n';
}

std::string usage_of(const verb& which) {
  return "quorate " + which.path + (which.operands.empty() ? "" : ' ' + which.operands)
         + (which.options.empty() && which.run != nullptr ? "" : " [OPTIONS]");
}

std::string shown(const option& x) {
  auto text = "--" + x.name;
  if (!x.value.empty())
    text += x.value_optional ? "[=" + x.value + ']' : ' ' + x.value;
  return text;
}

std::string explained(const option& x) {
  return x.help + (x.repeatable ? "; may be repeated" : "")
         + (x.environment.empty() ? "" : " (" + x.environment + ")");
}

/// Two columns; the second is broken into lines.
std::string columns(const rows_of_two& rows) {
  std::size_t first = 0;
  for (const auto& [name, meaning] : rows)
    first = std::max(first, name.size());
  const auto room = help_width - first - 4;
  std::string text;
  for (const auto& [name, meaning] : rows) {
    auto left = "  " + name + std::string(first - name.size() + 2, ' ');
    for (std::size_t from = 0; from < meaning.size();) {
      auto end = meaning.size();
      if (end - from > room)
        if (const auto space = meaning.rfind(' ', from + room);
            space != std::string::npos && space > from)
          end = space;
      text += left + meaning.substr(from, end - from) + '\n';
      left = std::string(first + 4, ' ');
      from = end + 1;
    }
  }
  return text;
}

/// Lines of a manual page: nothing in them is a request of roff.
std::string roff(const std::string& text) {
  std::string safe;
  bool first = true;
  for (const char c : text) {
    if (first && (c == '.' || c == '\''))
      safe += "\\&";
    if (c == '\\')
      safe += "\\e";
    else if (c == '-')
      safe += "\\-";
    else
      safe += c;
    first = c == '\n';
  }
  return safe;
}

std::string in_cell(std::string text) {
  for (std::size_t at = 0; (at = text.find('|', at)) != std::string::npos; at += 2)
    text.insert(at, 1, '\\');
  return text;
}

rows_of_two option_rows(const std::vector<option>& options, bool shared) {
  rows_of_two rows;
  for (const auto& each : options)
    if (each.shared == shared)
      rows.emplace_back(shown(each), explained(each));
  return rows;
}

/// The options that the manual has once: those of the first verb that has them.
rows_of_two shared_rows(const verb_table& table) {
  for (const auto& each : table)
    if (auto rows = option_rows(each.options, true); !rows.empty())
      return rows;
  return {};
}

std::string options_text(const verb& which) {
  auto own = option_rows(which.options, false);
  own.emplace_back("--help", "show this help");
  auto text = "\nOptions:\n" + columns(own);
  auto often = which.options;
  often.erase(std::remove_if(often.begin(), often.end(), [](const option& x) { return x.seldom; }),
              often.end());
  if (const auto shared = option_rows(often, true); !shared.empty())
    text += "\nConnection and output:\n" + columns(shared);
  return text;
}

std::string page_items(const rows_of_two& rows) {
  std::string text;
  for (const auto& [name, meaning] : rows)
    text += ".TP\n.B " + roff(name) + '\n' + roff(meaning) + '\n';
  return text;
}

std::string exits_text() {
  rows_of_two rows;
  for (const auto& [code, meaning] : exit_meanings())
    rows.emplace_back(std::to_string(code), std::string{meaning});
  return columns(rows);
}

/// Where each part of the page on errors begins, as `errc` has them.
struct error_group {
  unsigned first;
  std::string_view title;
};
constexpr std::array error_groups{
  error_group{1, "Availability and storage"}, error_group{50, "Requests"},
  error_group{100, "Identity and authentication"}, error_group{150, "Membership"}};

/// Commands are in quotes on a terminal.
std::string with_code_spans(std::string text) {
  for (std::size_t at = 0; (at = text.find("'quorate ", at)) != std::string::npos; ++at) {
    text[at] = '`';
    at = text.find('\'', at);
    text[at] = '`';
  }
  return text;
}

std::string page_of(const verb& which) {
  auto text = ".SS \"" + roff(usage_of(which)) + "\"\n" + roff(which.summary) + ".\n";
  if (!which.text.empty())
    text += ".PP\n.nf\n" + roff(wrapped(which.text)) + ".fi\n";
  text += page_items(option_rows(which.options, false));
  if (!which.examples.empty()) {
    text += ".PP\nExamples:\n";
    for (const auto& each : which.examples)
      text += ".TP\n.B quorate " + roff(each.words) + '\n' + roff(each.meaning) + '\n';
  }
  return text;
}

auto by_section(std::vector<const verb*> verbs) {
  return std::move(verbs) | std::views::chunk_by([](const verb* a, const verb* b) {
           return a->section == b->section;
         });
}

} // namespace

std::string help_text(const verb_table& table, const std::string& group) {
  std::string text = group.empty() ? wrapped(product_summary) + '\n' : "";
  text += "usage: quorate " + (group.empty() ? "" : group + ' ')
          + "COMMAND [ARGUMENTS] [OPTIONS]\n";
  for (const auto section : by_section(verbs_of(table, group))) {
    rows_of_two rows;
    for (const auto* each : section)
      rows.emplace_back(each->path, each->summary);
    text += '\n' + section.front()->section + ":\n" + columns(rows);
  }
  return text + "\nHelp:\n"
         + columns({{"help COMMAND", "a command's arguments, options and examples; also --help"},
                    {"version", "the version; also --version"}})
         + "\nExit codes:\n" + exits_text();
}

std::string help_text(const verb& which) {
  auto text = "usage: " + usage_of(which) + "\n\n" + which.summary + ".\n";
  text[text.size() - which.summary.size() - 2] = static_cast<char>(
    std::toupper(static_cast<unsigned char>(which.summary.front())));
  if (!which.text.empty())
    text += '\n' + wrapped(which.text);
  text += options_text(which);
  if (!which.examples.empty()) {
    text += "\nExamples:\n";
    rows_of_two rows;
    for (const auto& each : which.examples)
      rows.emplace_back("quorate " + each.words, each.meaning);
    text += columns(rows);
  }
  return text + "\nExit codes:\n" + exits_text();
}

std::string manual_markdown(const verb_table& table) {
  std::string text =
    "# Commands\n\n"
    "<!-- Generated by `quorate manual markdown`; a test fails if it is out of date. -->\n\n"
    "Each command's `--help`, and the manual page quorate(1), have its options and examples.\n";
  for (const auto section : by_section(verbs_of(table, {}))) {
    text += "\n## " + section.front()->section + "\n\n| Command | Purpose |\n|---|---|\n";
    for (const auto* each : section)
      text += "| `quorate " + each->path + "` | " + in_cell(each->summary) + " |\n";
  }
  text +=
    "\n## Rules for all commands\n"
    "\nAny node's address works, because nodes forward requests to the leader. With `--json`, the "
    "command prints one object,\nwhose `schema` names a file in [schemas](schemas). Human-readable "
    "output may change between releases.\n[errors.md](errors.md) lists all errors.\n\n"
    "Membership changes are idempotent: repeating one exits with code 0 and `\"changed\": false`. "
    "Writes to the store are not:\nrunning `kv put`, `kv txn` or `kv call` again is a new write. "
    "After exit code 4, check the outcome first, or use `--cas`.\n\n"
    "**Aliases** for users of etcdctl and kubectl:\n\n"
    "| You may type | For |\n|---|---|\n"
    "| `put`, `get`, `del`, `watch`, `lease` and so on, without `kv` | The same command in `kv` |\n"
    "| `delete`, `rm`, `remove` | The group's `del`, `rm` or `remove` |\n"
    "| `list`, `set`, `member`, `snapshot` | `ls`, `put`, `node`, `backup` |\n"
    "| `version`, `help kv put` | `--version`, `kv put --help` |\n"
    "| `--endpoints`, `--cacert`, `--cert`, `--key`, `--command-timeout` | `--address`, `--tls-ca`, "
    "`--tls-cert`, `--tls-key`, `--timeout`; these may precede the command |\n"
    "| `--prev-kv` | `--previous` |\n"
    "| `http://HOST:PORT` | `HOST:PORT`; the port must be a node's own port, not its etcd port |\n\n"
    "| Exit code | Meaning |\n|---|---|\n";
  for (const auto& [code, meaning] : exit_meanings())
    text += "| " + std::to_string(code) + " | " + std::string{meaning} + " |\n";
  return text;
}

std::string manual_page(const verb_table& table) {
  std::string text = ".\\\" Generated by 'quorate manual man'.\n"
                     ".TH QUORATE 1\n.SH NAME\nquorate \\- a fault-tolerant key-value "
                     "store and cluster runtime"
                     "\n.SH SYNOPSIS\n.B quorate\n.I COMMAND\n[\\fIARGUMENTS\\fR] "
                     "[\\fIOPTIONS\\fR]\n.SH COMMANDS\n";
  for (const auto& each : table)
    text += page_of(each);
  text += ".SH OPTIONS\nFor every command that connects to a cluster:\n"
          + page_items(shared_rows(table)) + ".SH EXIT STATUS\n";
  for (const auto& [code, meaning] : exit_meanings())
    text += ".TP\n.B " + std::to_string(code) + '\n' + roff(std::string{meaning}) + '\n';
  return text;
}

std::string errors_markdown() {
  std::string text =
    "# Errors\n\n"
    "<!-- Generated by `quorate manual errors`; a test fails if it is out of date. -->\n\n"
    "Every failure has one of these codes: `quorate::error::code` in C++, and its name in JSON, logs "
    "and metrics. Numbers never\nchange. *Exit* is the command's [exit code](command.md).\n\n"
    "A request that fails has had no effect, with three exceptions:\n\n"
    "- `outcome_unknown`: the request may have taken effect, or may still take effect.\n"
    "- `response_lost`: the write took effect.\n"
    "- `response_too_large` from a shard call or an entity: the handler ran. The same holds for any "
    "error that a handler returns.\n";
  std::size_t group = 0;
  for (const auto code : all_errcs()) {
    const auto number = static_cast<unsigned>(code);
    if (code == errc::none)
      continue;
    for (; group < error_groups.size() && number >= error_groups[group].first; ++group)
      text += "\n## " + std::string{error_groups[group].title}
              + "\n\n| Code | Number | Cause | What to do | Exit |\n|---|---|---|---|---|\n";
    text += "| `" + std::string{to_string(code)} + "` | " + std::to_string(number) + " | "
            + in_cell(std::string{message_of(code)}) + " | "
            + in_cell(with_code_spans(std::string{advice_for(code)})) + " | "
            + std::to_string(exit_code_of(code)) + " |\n";
  }
  return text;
}

std::string bash_completion(const verb_table& table) {
  std::string text = "# Completion of bash for quorate: source it, or put it where bash-completion "
                     "looks.\n_quorate() {\n  local word=${COMP_WORDS[COMP_CWORD]} words=\n"
                     "  case $COMP_CWORD in\n    1) words='";
  for (const auto& each : first_words(table))
    text += each + ' ';
  text += "--help --version' ;;\n    *)\n      case \"${COMP_WORDS[*]:1:COMP_CWORD-1} \" in\n";
  for (const auto& each : table) {
    text += "        '" + each.path + " '*) words='";
    for (const auto& known : each.options)
      text += "--" + known.name + ' ';
    text += "--help' ;;\n";
  }
  for (const auto& group : groups_of(table)) {
    text += "        '" + group + " ') words='";
    for (const auto& name : names_in(table, group))
      text += name + ' ';
    text += "--help' ;;\n";
  }
  return text
         + "      esac ;;\n  esac\n  COMPREPLY=($(compgen -W \"$words\" -- \"$word\"))\n}\n"
           "complete -o default -F _quorate quorate\n";
}

} // namespace quorate::app

// `kv txn`: runs an atomic transaction.
#include "apps/quorate/command/call.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/kv/kv_text.hpp"
#include "apps/quorate/kv/txn_lines.hpp"
#include "apps/quorate/verbs/verbs.hpp"

#include <fstream>
#include <istream>
#include <utility>

namespace quorate::app {

namespace {

/// Maximum size of a transaction's text: the 16 MiB transaction limit, times four characters per
/// escaped byte.
constexpr std::size_t txn_text_bytes_max = std::size_t{64} << 20;

result<std::string> read_txn_text(call& context) {
  const auto& operands = context.given().operands;
  if (operands.empty() || operands[0] == "-")
    return read_all(context.around().in, txn_text_bytes_max, "standard input");
  std::ifstream file{operands[0], std::ios::binary};
  if (!file)
    return make_error(errc::invalid_argument, operands[0] + ": no such readable file.");
  return read_all(file, txn_text_bytes_max, operands[0]);
}

// -- step results ---------------------------------------------------------------------------------

/// The results of the executed steps, as JSON and as text.
struct formatted_txn_results {
  json_object json_results = json_object::array();
  std::string text_lines;

  void add(const char* step, json_object object) {
    object.erase("revision"); // Every step has the transaction's revision.
    object["step"] = step;
    json_results.push_back(std::move(object));
  }

  void add_enqueue_result(bool added) {
    add("enqueue", {{"added", added}});
    text_lines += added ? "job added\n" : "job exists already\n";
  }

  void add(const put_result& x) {
    add("put", {{"previous", x.previous ? to_json_object(*x.previous) : json_object{}}});
    text_lines += x.previous ? "was " + format_key_value_line(*x.previous) : "";
  }

  void add(const erase_result& x) {
    add("erase", to_json_object(x));
    text_lines += std::to_string(x.count) + " erased\n";
    for (const auto& each : x.previous)
      text_lines += "was " + format_key_value_line(each);
  }

  void add(const range_result& x, const range_options& options) {
    add("get", to_json_object(x, options));
    text_lines += format_range_result(x, options);
  }
};

/// Formats the results of the executed steps. A nested transaction is shown as `enqueue`, the only
/// step that creates one.
formatted_txn_results format_txn_results(const std::vector<txn_step>& steps,
                                         const std::vector<txn_step_result>& done) {
  formatted_txn_results out;
  for (std::size_t i = 0; i < done.size(); ++i) {
    if (const auto* put = std::get_if<put_result>(&done[i]))
      out.add(*put);
    else if (const auto* erased = std::get_if<erase_result>(&done[i]))
      out.add(*erased);
    else if (const auto* found = std::get_if<range_result>(&done[i]))
      out.add(*found, std::get<range_request>(steps.at(i)).how);
    else
      out.add_enqueue_result(std::get<std::shared_ptr<const txn_result>>(done[i])->succeeded);
  }
  return out;
}

/// Returns the first key that the transaction may change. If the outcome is unknown, the user is
/// advised to read that key.
std::string first_written_key(const txn& transaction) {
  for (const auto* branch : {&transaction.then, &transaction.otherwise})
    for (const auto& step : *branch) {
      if (const auto* put = std::get_if<put_request>(&step))
        return put->key;
      if (const auto* erased = std::get_if<erase_request>(&step))
        return erased->keys.from;
    }
  return {};
}

int run_txn(call& context) {
  const auto text = read_txn_text(context);
  if (!text)
    return context.fail(text.error());
  const auto transaction = parse_txn(*text, context.around().table);
  if (!transaction)
    return context.fail(transaction.error());
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  const auto done = (*cluster)->client().run(*transaction);
  if (!done)
    return context.fail(done.error(), "kv get", shell_quoted(first_written_key(*transaction)));
  auto steps = format_txn_results(done->succeeded ? transaction->then : transaction->otherwise,
                                  done->steps);
  return context.answer(done->succeeded ? exit_ok : exit_failed, "cli-kv-txn",
                        {{"succeeded", done->succeeded},
                         {"revision", done->at.value},
                         {"steps", std::move(steps.json_results)}},
                        (done->succeeded ? "succeeded, revision " : "failed, revision ")
                          + std::to_string(done->at.value) + '\n' + steps.text_lines);
}

} // namespace

void add_txn_subcommand(verb_table& table) {
  table.push_back(
    {"kv txn",
     "[FILE|-]",
     0,
     1,
     "run an atomic transaction over several keys",
     "Reads a file or standard input in etcdctl's format: three parts, each ended by an empty "
     "line. They are the comparisons, the steps to run if all comparisons hold, and the steps to "
     "run otherwise. Steps are put, get and del, with the arguments and options of "
     "those subcommands, and 'enqueue QUEUE NAME VALUE', which adds a job. Each step sees the effects of earlier steps. A key may be changed only "
     "once. Exits with code 1 if a comparison fails. If a job has a value and its name is taken, "
     "the transaction fails, and nothing is written.\n"
     "Spaces separate words, and quotes group them. Within double quotes, '\\' starts a JSON "
     "escape, or \\xHH for any byte. A line that starts with # is a comment.\n\n"
     "  # Takes a job, if it is unclaimed and the node is ready.\n"
     "  version(job/7) = 0\n"
     "  value(node/n1) = ready\n\n"
     "  put job/7 n1\n"
     "  put node/n1 \"works on 7\"\n\n"
     "  get job/7\n\n"
     "  comparison            compares\n"
     "  value(KEY) = VALUE    the value; also !=, < and >\n"
     "  version(KEY) > 0      the number of writes since creation; 0: the key doesn't exist\n"
     "  created(KEY) < 17     the creation revision\n"
     "  modified(KEY) = 17    the revision of the last write\n"
     "  lease(KEY) = ID       the lease; 0: none\n"
     "  ... (KEY --prefix)    all keys with the prefix\n",
     {{"kv txn claim.txt", "from a file"}, {"kv txn <claim.txt", "from standard input"}},
     with_connection(),
     run_txn});
}

} // namespace quorate::app

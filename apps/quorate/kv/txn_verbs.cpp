// `kv txn`: several writes and reads that take effect as a whole, or not at all.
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

/// A transaction's own limit is 16 MiB; each byte may be written as four.
constexpr std::size_t text_bytes_max = std::size_t{64} << 20;

result<std::string> text_from(call& in) {
  const auto& operands = in.given().operands;
  if (operands.empty() || operands[0] == "-")
    return read_all(in.around().in, text_bytes_max, "standard input");
  std::ifstream file{operands[0], std::ios::binary};
  if (!file)
    return make_error(errc::invalid_argument, operands[0] + ": there is no such file to read.");
  return read_all(file, text_bytes_max, operands[0]);
}

// -- what came of each step -----------------------------------------------------------------------

/// All steps of the branch that was taken, for programs and for people.
struct told_steps {
  json_object objects = json_object::array();
  std::string lines;

  void add(const char* step, json_object what) {
    what.erase("revision"); // All have that of the transaction.
    what["step"] = step;
    objects.push_back(std::move(what));
  }

  void add(const put_result& x) {
    add("put", {{"previous", x.previous ? object_of(*x.previous) : json_object{}}});
    lines += x.previous ? "was " + line_of(*x.previous) : "";
  }

  void add(const erase_result& x) {
    add("erase", object_of(x));
    lines += std::to_string(x.count) + " erased\n";
    for (const auto& each : x.previous)
      lines += "was " + line_of(each);
  }

  void add(const range_result& x, const range_options& how) {
    add("get", object_of(x, how));
    lines += text_of(x, how);
  }
};

/// Lines have no transaction within a transaction, so none comes back.
told_steps told(const std::vector<txn_step>& asked, const std::vector<txn_step_result>& done) {
  told_steps out;
  for (std::size_t i = 0; i < done.size(); ++i) {
    if (const auto* put = std::get_if<put_result>(&done[i]))
      out.add(*put);
    else if (const auto* erased = std::get_if<erase_result>(&done[i]))
      out.add(*erased);
    else if (const auto* found = std::get_if<range_result>(&done[i]))
      out.add(*found, std::get<range_request>(asked.at(i)).how);
  }
  return out;
}

/// The first key that it may have changed, to ask for if nobody knows whether it has.
std::string first_changed(const txn& what) {
  for (const auto* branch : {&what.then, &what.otherwise})
    for (const auto& step : *branch) {
      if (const auto* put = std::get_if<put_request>(&step))
        return put->key;
      if (const auto* erased = std::get_if<erase_request>(&step))
        return erased->keys.from;
    }
  return {};
}

int run_txn(call& in) {
  const auto text = text_from(in);
  if (!text)
    return in.fail(text.error());
  const auto transaction = txn_from(*text, in.around().table);
  if (!transaction)
    return in.fail(transaction.error());
  auto reached = in.cluster();
  if (!reached)
    return in.fail(reached.error());
  const auto done = (*reached)->client().run(*transaction);
  if (!done)
    return in.fail(done.error(), "kv get", shell_quoted(first_changed(*transaction)));
  auto steps = told(done->succeeded ? transaction->then : transaction->otherwise, done->steps);
  return in.answer(done->succeeded ? exit_ok : exit_failed, "cli-kv-txn",
                   {{"succeeded", done->succeeded},
                    {"revision", done->at.value},
                    {"steps", std::move(steps.objects)}},
                   (done->succeeded ? "succeeded, revision " : "failed, revision ")
                     + std::to_string(done->at.value) + '\n' + steps.lines);
}

} // namespace

void add_txn_verb(verb_table& to) {
  to.push_back(
    {"kv txn",
     "[FILE|-]",
     0,
     1,
     "write and read several keys as a whole, on conditions",
     "Reads a file or standard input. Its three parts, each ended by an empty line, are those of "
     "etcdctl: comparisons, what is done if all of them hold, and what is done otherwise. Steps are "
     "put, get and erase, with the operands and options of those verbs; each sees what those before "
     "it did. A key may be changed once. If a comparison doesn't hold, the command ends with 1.\n"
     "Blanks part words, and quotes keep them together; '\\' begins an escape within double quotes, "
     "as in JSON, or \\xHH for any byte. A line that begins with # is a comment.\n"
     "\n"
     "  # Takes a job, if nobody has it and the node is ready for one.\n"
     "  version(job/7) = 0\n"
     "  value(node/n1) = ready\n"
     "\n"
     "  put job/7 n1\n"
     "  put node/n1 \"works on 7\"\n"
     "\n"
     "  get job/7\n"
     "\n"
     "  comparison            of the key\n"
     "  value(KEY) = VALUE    its value; also !=, < and >\n"
     "  version(KEY) > 0      writes since it was created; 0: it has no value\n"
     "  created(KEY) < 17     the revision at which it was created\n"
     "  modified(KEY) = 17    the revision of its last write\n"
     "  lease(KEY) = ID       its lease; 0: none\n"
     "  ... (KEY --prefix)    of all keys that begin so\n",
     {{"kv txn claim.txt", "from a file"},
      {"kv txn <claim.txt", "from standard input, where it can be typed, too"}},
     with_connection(),
     run_txn});
}

} // namespace quorate::app

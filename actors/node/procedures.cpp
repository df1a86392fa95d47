#include "actors/node/procedures.hpp"

#include "quorate/client.hpp"
#include "actors/client/records.hpp"
#include "actors/client/replies.hpp"
#include "actors/process/callbacks/user_callbacks.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/procedures/execution_context.hpp"

#include <chrono>
#include <cstdint>
#include <exception>
#include <utility>

namespace quorate {

// -- operations available to a procedure ----------------------------------------------------------

class procedure_call::state {
public:
  /// Thrown to abort a failed procedure. Not a `std::exception`, which the procedure might catch by
  /// mistake.
  struct aborted {};

  explicit state(procedures::execution_context& in) : context(in) {
    // nop
  }

  /// Throws `aborted` if the run has failed. Called after each store operation.
  void abort_if_failed(bool is_write = false) {
    // Threads usually have 8 MiB of stack, and an overflow would crash the process.
    constexpr std::uintptr_t stack_bytes_max = std::uintptr_t{512} << 10;
    if (const auto here = stack_position();
        here < stack_start_ && stack_start_ - here > stack_bytes_max)
      context.fail(make_error(
        errc::procedure_failed,
        "The procedure used more than 512 KiB of stack. Check it for unbounded recursion."));
    // A second exception, from a destructor during the unwinding, would terminate the process.
    if (context.failure().code == errc::none
        || std::uncaught_exceptions() > uncaught_exceptions_at_start_)
      return;
    // A procedure that has caught `aborted` may still write from destructors, where throwing is
    // fatal. Ignore such writes, and throw again only if their number suggests an endless loop.
    if (has_thrown_aborted_ && is_write && ++ignored_writes_ <= limits::procedure_key_accesses_max)
      return;
    has_thrown_aborted_ = true;
    throw aborted{};
  }

  static state& of(procedure_call& call) noexcept {
    return call.state_;
  }

  procedures::execution_context& context;
  std::size_t enqueued_job_count = 0;

private:
  static std::uintptr_t stack_position() noexcept {
    return reinterpret_cast<std::uintptr_t>(__builtin_frame_address(0));
  }

  const std::uintptr_t stack_start_ = stack_position();
  const int uncaught_exceptions_at_start_ = std::uncaught_exceptions();
  bool has_thrown_aborted_ = false;
  std::size_t ignored_writes_ = 0;
};

procedure_call::procedure_call(state& call_state) noexcept : state_(call_state) {
  // nop
}

const std::string& procedure_call::input() const noexcept {
  return state_.context.input();
}

std::optional<std::string> procedure_call::get(const std::string& key) {
  const auto found = state_.context.get(key);
  state_.abort_if_failed();
  return found ? std::optional{std::string{found->view()}} : std::nullopt;
}

std::vector<std::pair<std::string, std::string>> procedure_call::range(const key_range& keys,
                                                                       std::size_t limit) {
  auto found = state_.context.range(api::to_message(keys), limit);
  state_.abort_if_failed();
  std::vector<std::pair<std::string, std::string>> out;
  out.reserve(found.size());
  for (auto& [key, value] : found)
    out.emplace_back(std::move(key), value.view());
  return out;
}

bool procedure_call::holds(const comparison& condition) {
  const bool out = state_.context.evaluate_comparison(api::to_message(condition));
  state_.abort_if_failed();
  return out;
}

void procedure_call::put(std::string key, std::string value, lease_id lease) {
  state_.context.put(std::move(key), std::move(value), lease);
  state_.abort_if_failed(true);
}

void procedure_call::erase(std::string key) {
  state_.context.erase(std::move(key));
  state_.abort_if_failed(true);
}

std::size_t api::next_job_position(procedure_call& call) noexcept {
  return procedure_call::state::of(call).enqueued_job_count++;
}

// -- running a procedure --------------------------------------------------------------------------

namespace {

procedures::timed_result run_procedure(const procedure& function,
                                       procedures::execution_context& context) {
  const auto began = std::chrono::steady_clock::now();
  std::optional<result<std::string>> answer;
  api::invoke_user_callback(api::callback_kind::procedure, [&] {
    procedure_call::state state{context};
    procedure_call call{state};
    try {
      answer = function(call);
    } catch (const procedure_call::state::aborted&) {
      answer = context.failure();
    } catch (const std::exception& x) {
      answer = make_error(errc::procedure_failed,
                          "The procedure threw an exception: " + std::string{x.what()});
    }
  });
  if (!answer)
    answer = make_error(errc::procedure_failed, "The procedure didn't return.");
  // Round the run time up, so that many short runs don't add up to zero.
  const auto took = std::chrono::ceil<std::chrono::microseconds>(std::chrono::steady_clock::now()
                                                                 - began);
  return {std::move(*answer), static_cast<std::uint64_t>(took.count())};
}

result<procedure_result> to_procedure_result(client_side::client_reply from) {
  const auto done = api::extract_reply<kv::procedure_reply>(std::move(from));
  if (!done)
    return done.error();
  if (done->outcome != errc::none)
    return make_error(done->outcome);
  std::string text{done->output.text.view()};
  if (done->output.failure == errc::none)
    return procedure_result{std::move(text), done->at_revision};
  auto failure = make_error(done->output.failure, std::move(text));
  failure.at = done->at_revision;
  return failure;
}

} // namespace

std::shared_ptr<const procedures::table> api::wrap_procedures(const procedure_table& all) {
  if (all.empty())
    return nullptr;
  auto out = std::make_shared<procedures::table>();
  for (const auto& [name, function] : all)
    out->emplace(name, [body = function](procedures::execution_context& in) {
      return run_procedure(body, in);
    });
  return out;
}

std::set<std::string> api::non_retryable_procedure_names(const procedure_table& all) {
  std::set<std::string> out;
  for (const auto& [name, function] : all)
    if (function.target<without_retry>() != nullptr)
      out.insert(name);
  return out;
}

// -- calling a procedure --------------------------------------------------------------------------

void client::call(std::string name, std::string input, callback<procedure_result> done) {
  state_->handle().submit(kv::procedure_invocation{std::move(name), std::move(input)},
                          api::make_reply_callback(std::move(done), to_procedure_result));
}

std::future<result<procedure_result>> client::async_call(std::string name, std::string input) {
  return api::call_async<procedure_result>(
    [&](auto done) { call(std::move(name), std::move(input), std::move(done)); });
}

result<procedure_result> client::call(std::string name, std::string input) {
  return api::call_and_wait<procedure_result>(
    [&](auto done) { call(std::move(name), std::move(input), std::move(done)); });
}

} // namespace quorate

#include "api/procedures.hpp"

#include "quorate/client.hpp"
#include "api/answers.hpp"
#include "api/records.hpp"
#include "api/user_calls.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/procedures/turn.hpp"

#include <chrono>
#include <cstdint>
#include <exception>
#include <utility>

namespace quorate {

// -- within a procedure ---------------------------------------------------------------------------

class procedure_call::state {
public:
  /// Ends a procedure whose run has failed. It is no `std::exception`, which the procedure might
  /// take for one of its own.
  struct ended {};

  explicit state(procedures::execution_context& in) : turn(in) {
    // nop
  }

  /// After each step.
  void go_on(bool is_write = false) {
    // Threads have 8 MiB of stack as a rule, and the end of it is that of the process.
    constexpr std::uintptr_t stack_bytes_max = std::uintptr_t{512} << 10;
    if (const auto here = stack_position(); here < began_at_ && began_at_ - here > stack_bytes_max)
      turn.fail(make_error(
        errc::procedure_failed,
        "The procedure used more than 512 KiB of stack. Check it for unbounded recursion."));
    // A second exception, from a destructor during the unwinding, would terminate the process.
    if (turn.failure().code == errc::none || std::uncaught_exceptions() > exceptions_before_)
      return;
    // A procedure that has caught `ended` may still write from its destructors. Only a loop needs
    // another exception.
    if (has_thrown_ && is_write && ++ignored_writes_ <= limits::procedure_steps_max)
      return;
    has_thrown_ = true;
    throw ended{};
  }

  procedures::execution_context& turn;

private:
  static std::uintptr_t stack_position() noexcept {
    return reinterpret_cast<std::uintptr_t>(__builtin_frame_address(0));
  }

  const std::uintptr_t began_at_ = stack_position();
  const int exceptions_before_ = std::uncaught_exceptions();
  bool has_thrown_ = false;
  std::size_t ignored_writes_ = 0;
};

procedure_call::procedure_call(state& of) noexcept : state_(of) {
  // nop
}

const std::string& procedure_call::input() const noexcept {
  return state_.turn.input();
}

std::optional<std::string> procedure_call::get(const std::string& key) {
  const auto found = state_.turn.get(key);
  state_.go_on();
  return found ? std::optional{std::string{found->view()}} : std::nullopt;
}

std::vector<std::pair<std::string, std::string>> procedure_call::range(const key_range& keys,
                                                                       std::size_t limit) {
  auto found = state_.turn.range(api::to_message(keys), limit);
  state_.go_on();
  std::vector<std::pair<std::string, std::string>> out;
  out.reserve(found.size());
  for (auto& [key, value] : found)
    out.emplace_back(std::move(key), value.view());
  return out;
}

bool procedure_call::holds(const comparison& what) {
  const bool out = state_.turn.holds(api::to_message(what));
  state_.go_on();
  return out;
}

void procedure_call::put(std::string key, std::string value, lease_id lease) {
  state_.turn.put(std::move(key), std::move(value), lease);
  state_.go_on(true);
}

void procedure_call::erase(std::string key) {
  state_.turn.erase(std::move(key));
  state_.go_on(true);
}

// -- running one ----------------------------------------------------------------------------------

namespace {

procedures::timed_result run_procedure(const procedure& function,
                                       procedures::execution_context& in) {
  const auto began = std::chrono::steady_clock::now();
  std::optional<result<std::string>> answer;
  api::call_user(api::callback_kind::procedure, [&] {
    procedure_call::state state{in};
    procedure_call call{state};
    try {
      answer = function(call);
    } catch (const procedure_call::state::ended&) {
      answer = in.failure();
    } catch (const std::exception& x) {
      answer = make_error(errc::procedure_failed,
                          "The procedure threw an exception: " + std::string{x.what()});
    }
  });
  if (!answer)
    answer = make_error(errc::procedure_failed, "The procedure didn't return.");
  // Rounded up, so that thousands of short runs add up to something.
  const auto took = std::chrono::ceil<std::chrono::microseconds>(std::chrono::steady_clock::now()
                                                                 - began);
  return {std::move(*answer), static_cast<std::uint64_t>(took.count())};
}

result<procedure_result> to_procedure_result(client_side::client_reply from) {
  const auto done = api::reply_in<kv::procedure_reply>(std::move(from));
  if (!done)
    return done.error();
  if (done->outcome != errc::none)
    return make_error(done->outcome);
  std::string text{done->answer.text.view()};
  if (done->answer.failure == errc::none)
    return procedure_result{std::move(text), done->at};
  auto why = make_error(done->answer.failure, std::move(text));
  why.at = done->at;
  return why;
}

} // namespace

std::shared_ptr<const procedures::table> api::runnable(const procedure_table& all) {
  if (all.empty())
    return nullptr;
  auto out = std::make_shared<procedures::table>();
  for (const auto& [name, function] : all)
    out->emplace(
      name, [own = function](procedures::execution_context& in) { return run_procedure(own, in); });
  return out;
}

std::set<std::string> api::names_without_retry(const procedure_table& all) {
  std::set<std::string> out;
  for (const auto& [name, function] : all)
    if (function.target<without_retry>() != nullptr)
      out.insert(name);
  return out;
}

// -- calling one ----------------------------------------------------------------------------------

void client::call(std::string name, std::string input, callback<procedure_result> done) {
  state_->handle().submit(kv::invocation{std::move(name), std::move(input)},
                          api::answer_callback(std::move(done), to_procedure_result));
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

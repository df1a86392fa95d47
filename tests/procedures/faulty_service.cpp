// A test service whose procedure `fail` aborts, overflows the stack, is killed or hangs, depending
// on its input.
#include <quorate/quorate.hpp>
#include <quorate/service/application.hpp>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <string>

namespace {

// NOLINTNEXTLINE(misc-no-recursion): it is meant to overflow the stack.
int recurse(const volatile char* outer, int depth) {
  volatile char frame[1'024] = {*outer};
  return depth < 0 ? 0 : recurse(frame, depth + 1) + frame[0];
}

quorate::result<std::string> fail(quorate::procedure_call& call) {
  const auto& fault = call.input();
  call.put("written", fault);
  if (fault == "abort")
    std::abort();
  if (fault == "overflow")
    return std::to_string(recurse("", 0));
  if (fault == "kill")
    static_cast<void>(std::raise(SIGKILL));
  while (fault == "loop")
    pause();
  return std::string{"done"};
}

} // namespace

int main(int argc, char** argv) {
  const auto wait = [](quorate::service::application& self) {
    self.wait_for_shutdown();
    return quorate::result<void>{};
  };
  return quorate::service::run_application(
    argc, argv, {}, wait, {{"fail", fail}, {"fail_once", quorate::without_retry{fail}}});
}

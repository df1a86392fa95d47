// A bank of identical processes, whose transfers are stored procedures. Concurrent transfers on one
// account are atomic, and need no retries.
//
//   bank --name n1 --data-dir data1
//     --initial-nodes n1=127.0.0.1:7411,n2=127.0.0.1:7412,n3=127.0.0.1:7413
//
//   quorate kv put account/ann 500
//   quorate kv call transfer 'ann bob 450'
#include <quorate/application.hpp>
#include <quorate/quorate.hpp>

#include <cstdint>
#include <sstream>
#include <string>

namespace {

std::int64_t balance(quorate::procedure_call& call, const std::string& owner) {
  return std::stoll(call.get("account/" + owner).value_or("0"));
}

/// The input is `FROM TO AMOUNT`. Returns the remaining balance.
quorate::result<std::string> transfer(quorate::procedure_call& call) {
  std::string from;
  std::string to;
  std::int32_t amount = 0;
  if (!(std::istringstream{call.input()} >> from >> to >> amount) || amount <= 0)
    return make_error(quorate::errc::invalid_argument, "A transfer is FROM TO AMOUNT.");
  if (balance(call, from) < amount)
    return make_error(quorate::errc::procedure_failed, from + " has insufficient funds.");
  call.put("account/" + from, std::to_string(balance(call, from) - amount));
  call.put("account/" + to, std::to_string(balance(call, to) + amount));
  return std::to_string(balance(call, from));
}

quorate::result<void> stay_open(quorate::service::application& self) {
  self.wait_for_shutdown();
  return {};
}

} // namespace

int main(int argc, char** argv) {
  return quorate::service::run_application(argc, argv, {}, stay_open, {{"transfer", transfer}});
}

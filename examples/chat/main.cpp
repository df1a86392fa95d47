// A process of the chat service. Run `chat --dev`, and open http://127.0.0.1:8080 in two windows.
#include "examples/chat/chat.hpp"

#include <quorate/application.hpp>

#include <charconv>

namespace {

// CMake turns page.html and page.js into string literals.
constexpr const char* page_html =
#include "examples/chat/page.html.inc"
  ;
constexpr const char* page_script =
#include "examples/chat/page.js.inc"
  ;

} // namespace

int main(int argc, char** argv) {
  std::uint64_t history = 0;
  const auto set_history = [&history](const std::string& text) -> quorate::result<void> {
    const auto* end = text.data() + text.size();
    if (std::from_chars(text.data(), end, history).ptr != end || history == 0)
      return quorate::make_error(quorate::errc::invalid_argument, "expected a positive number.");
    return {};
  };
  return quorate::service::durable_service{}
    .host(chat::rooms, chat::room_behavior(history))
    .option({"history", "10000", "The number of lines that a room keeps."}, set_history)
    .page("/", page_html)
    .page("/page.js", page_script, "text/javascript")
    .run(argc, argv);
}

// A process of the chat service. Run `chat --dev`, and open http://127.0.0.1:8080 in two windows.
#include "examples/chat/chat.hpp"
#include "examples/chat/logins.hpp"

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
  chat::room_settings settings;
  const auto set_history = [&settings](const std::string& text, auto&) -> quorate::result<void> {
    const auto* end = text.data() + text.size();
    if (std::from_chars(text.data(), end, settings.history).ptr != end || settings.history == 0)
      return quorate::make_error(quorate::errc::invalid_argument, "expected a positive number.");
    return {};
  };
  const auto add_logins = [&settings](const std::string& path,
                                      auto& service) -> quorate::result<void> {
    settings.has_logins = path != "off";
    service.page("/has_logins.json", settings.has_logins ? "true" : "false", "application/json");
    if (!settings.has_logins)
      return {};
    const auto users = chat::read_logins(path);
    if (!users)
      return users.error();
    service.authenticate([known = *users](const auto& x) { return chat::user_of(known, x); });
    return {};
  };
  return quorate::service::durable_service{}
    .host(chat::rooms, chat::room_behavior(settings))
    .configure({"history", "10000", "The number of lines that a room keeps.", false}, set_history)
    .configure({"logins", "off", "A file with lines NAME TOKEN, or off.", false}, add_logins)
    .page("/", page_html)
    .page("/page.js", page_script, "text/javascript")
    .run(argc, argv);
}

// Reads etcd's configuration file.
#include "apps/quorate/etcd_config/settings.hpp"

#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <set>
#include <system_error>
#include <utility>

namespace quorate::app::etcd_config {

namespace {

constexpr std::size_t yaml_bytes_max = std::size_t{256} << 10;

error error_at_location(const std::string& location, const std::string& message) {
  return make_error(errc::invalid_argument, location + ": " + message);
}

result<std::string> read_yaml_text(const std::string& path) {
  std::ifstream file{path, std::ios::binary};
  std::string text(yaml_bytes_max + 1, '\0');
  file.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (!file.is_open() || file.bad())
    return error_at_location(
      path, "the file can't be read: " + std::generic_category().message(errno) + '.');
  text.resize(static_cast<std::size_t>(file.gcount()));
  if (text.size() > yaml_bytes_max)
    return error_at_location(path, "the file is larger than 256 KiB.");
  // Replace each lone CR with LF: YAML allows it as a line end, but yaml-cpp doesn't. The NUL check
  // recognizes CRLF in UTF-16 files.
  for (std::size_t i = 0; i < text.size(); ++i)
    if (text[i] == '\r' && text[i + 1] != '\n' && text.compare(i + 1, 2, "\0\n", 2) != 0)
      text[i] = '\n';
  return text;
}

result<std::string> yaml_value_to_string(const YAML::Node& node, const std::string& origin) {
  if (node.IsMap())
    return error_at_location(origin, "a value or a list is expected; check the indentation.");
  auto text = node.IsScalar() ? node.Scalar() : std::string{};
  for (const auto& element : node) {
    // Check the size again, because YAML aliases can expand beyond the file size.
    if (!element.IsScalar() || text.size() > yaml_bytes_max)
      return error_at_location(origin, "the list must contain plain values, up to 256 KiB in all.");
    text += (text.empty() ? "" : ",") + element.Scalar();
  }
  text.erase(text.find_last_not_of('\n') + 1); // A block scalar ends with a line break.
  return text;
}

/// Returns the flag for a key of `client-transport-security` or `peer-transport-security`.
std::string flag_for_security_key(bool is_peer, const std::string& key) {
  if (key.rfind("allowed-", 0) == 0)
    return canonical_flag_name((is_peer ? "peer-cert-" : "client-cert-") + key);
  return canonical_flag_name(is_peer ? "peer-" + key : key);
}

/// Adds a hint about tabs and non-breaking spaces, which yaml-cpp's messages don't mention.
error with_whitespace_hint(error failure, const std::string& text) {
  if (text.find("\n\t") != std::string::npos)
    failure.message += " A line is indented with a tab; use spaces.";
  if (text.find("\xC2\xA0") != std::string::npos)
    failure.message += " The file contains a non-breaking space; use plain spaces.";
  return failure;
}

class yaml_reader {
public:
  explicit yaml_reader(std::string path) : path_(std::move(path)) {
    // nop
  }

  result<settings> read(const YAML::Node& root) {
    if (!root.IsMap() && !root.IsNull())
      return error_at_location(path_, "the file must contain lines of the form 'key: value'.");
    if (root.IsNull())
      settings_.warnings.push_back({path_, "The file has no settings, so the defaults apply."});
    for (const auto& entry : root)
      if (auto valid = read_entry(entry.first, entry.second); !valid)
        return valid.error();
    return settings_;
  }

private:
  std::string origin_of(const YAML::Node& key) const {
    return key.Scalar().substr(0, 100) + " (" + path_ + ':' + std::to_string(key.Mark().line + 1)
           + ')';
  }

  result<void> read_entry(const YAML::Node& key, const YAML::Node& value) {
    const auto& text = key.Scalar();
    if (text == "client-transport-security" || text == "peer-transport-security")
      return read_security_section(key, value);
    if (const auto name = canonical_flag_name(text); !name.empty())
      return read_value(name, key, value);
    // An unknown section or a malformed key may be a misspelt security setting, so both are errors.
    if (value.IsMap() && text != "socket-options")
      return error_at_location(origin_of(key), "this section isn't supported.");
    if (!std::all_of(text.begin(), text.end(), [](char c) { return c > ' ' && c <= '~'; }))
      return error_at_location(origin_of(key),
                               "the key contains a blank or a character that isn't ASCII.");
    settings_.warnings.push_back({origin_of(key), "Ignored: this key is unknown."});
    return {};
  }

  result<void> read_security_section(const YAML::Node& key, const YAML::Node& section) {
    if (!section.IsMap() && !section.IsNull())
      return error_at_location(origin_of(key),
                               "indented lines of the form 'key: value' are expected.");
    for (const auto& entry : section) {
      const auto name = flag_for_security_key(key.Scalar() == "peer-transport-security",
                                              entry.first.Scalar());
      if (name.empty() && entry.second.IsNull())
        continue;
      if (name.empty())
        return error_at_location(origin_of(entry.first), "this security setting is unknown.");
      if (auto valid = read_value(name, entry.first, entry.second); !valid)
        return valid;
    }
    return {};
  }

  result<void> read_value(const std::string& name, const YAML::Node& key, const YAML::Node& value) {
    auto text = yaml_value_to_string(value, origin_of(key));
    if (!text)
      return text.error();
    if (!seen_keys_.insert(name).second)
      return error_at_location(origin_of(key), "this key appears twice.");
    return settings_.set(name, {std::move(*text), origin_of(key)});
  }

  const std::string path_;
  settings settings_;
  std::set<std::string> seen_keys_;
};

} // namespace

result<settings> read_yaml_file(const std::string& path) {
  const auto text = read_yaml_text(path);
  if (!text)
    return text.error();
  try {
    auto parsed = yaml_reader{path}.read(YAML::Load(*text));
    if (!parsed)
      return with_whitespace_hint(parsed.error(), *text);
    return parsed;
  } catch (const YAML::Exception& failure) {
    return with_whitespace_hint(
      error_at_location(path + ':' + std::to_string(failure.mark.line + 1),
                        "invalid YAML: " + failure.msg + '.'),
      *text);
  }
}

} // namespace quorate::app::etcd_config

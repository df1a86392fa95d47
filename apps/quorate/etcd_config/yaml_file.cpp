// Reads etcd's configuration file.
#include "platform/bounded_read.hpp"
#include "apps/quorate/etcd_config/flags.hpp"
#include "apps/quorate/etcd_config/settings.hpp"

#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <cerrno>
#include <map>
#include <system_error>
#include <utility>
#include <vector>

namespace quorate::app::etcd_config {

namespace {

constexpr std::size_t yaml_bytes_max = std::size_t{256} << 10;
/// Bounds the work for merge keys, which can form cycles. etcd has about 150 settings.
constexpr std::size_t mapping_entries_max = 10'000;

error error_at_location(const std::string& location, const std::string& message) {
  return make_error(errc::invalid_argument, location + ": " + message);
}

result<std::string> read_yaml_text(const std::string& path) {
  auto content = platform::read_file_bounded(path, yaml_bytes_max);
  if (!content)
    return error_at_location(
      path, "the file can't be read: " + std::generic_category().message(errno) + '.');
  auto text = std::move(*content);
  if (text.size() > yaml_bytes_max)
    return error_at_location(path, "the file is larger than 256 KiB.");
  // Replace each lone CR with LF: YAML allows it as a line end, but yaml-cpp doesn't. The NUL check
  // recognizes CRLF in UTF-16 files.
  for (std::size_t i = 0; i < text.size(); ++i)
    if (text[i] == '\r' && text[i + 1] != '\n' && text.compare(i + 1, 2, "\0\n", 2) != 0)
      text[i] = '\n';
  return text;
}

/// Appends a document marker, in the file's encoding. yaml-cpp accepts a quote that is still open
/// at the end of the input, but not at a marker.
std::string with_document_marker(std::string text) {
  const bool is_utf16_le = text.rfind("\xFF\xFE", 0) == 0 || (text.size() > 1 && text[1] == '\0');
  const bool is_utf16_be = text.rfind("\xFE\xFF", 0) == 0 || (!text.empty() && text[0] == '\0');
  for (const char c : std::string_view{"\n---\n"})
    text += is_utf16_be   ? std::string{'\0', c}
            : is_utf16_le ? std::string{c, '\0'}
                          : std::string{c};
  return text;
}

result<std::string> yaml_value_to_string(const YAML::Node& node, const std::string& origin) {
  if (node.IsMap())
    return error_at_location(origin, "a value or a list is expected; check the indentation.");
  if (node.IsScalar() && node.Tag() == "tag:yaml.org,2002:binary") {
    const auto bytes = YAML::DecodeBase64(node.Scalar());
    if (bytes.empty() && !node.Scalar().empty())
      return error_at_location(origin, "the value isn't valid Base64.");
    return std::string{bytes.begin(), bytes.end()};
  }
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

bool is_security_word(const std::string& key) {
  return key.find("secur") != std::string::npos || key.find("transport") != std::string::npos;
}

/// Returns whether the value can't ask for a check, whatever its key was meant to be.
bool is_empty_or_false(const YAML::Node& value) {
  if (value.IsScalar())
    return value.Scalar().empty() || lower_case(value.Scalar()) == "false";
  return value.size() == 0;
}

/// Adds a hint about tabs and non-breaking spaces, which yaml-cpp's messages don't mention.
error with_whitespace_hint(error failure, const std::string& text) {
  if (text.find("\n\t") != std::string::npos)
    failure.message += " A line is indented with a tab; use spaces.";
  if (text.find("\xC2\xA0") != std::string::npos)
    failure.message += " The file contains a non-breaking space; use plain spaces.";
  return failure;
}

/// A key and its value. Assigning to a `YAML::Node` changes the document, so entries are constant.
struct mapping_entry {
  const YAML::Node key;
  const YAML::Node value;
  const bool is_merged = false; ///< The entry comes from a merge key, `<<`.
};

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
    const auto entries = entries_of(root);
    if (!entries)
      return entries.error();
    for (const auto& entry : *entries)
      if (auto valid = read_entry(entry); !valid)
        return valid.error();
    for (const auto& section : unknown_sections_) {
      if (may_hide_settings(section))
        return error_at_location(
          origin_of(section.key),
          "this section isn't supported; check its spelling and indentation.");
      settings_.warnings.push_back({origin_of(section.key), "Ignored: this section is unknown."});
    }
    return settings_;
  }

private:
  std::string origin_of(const YAML::Node& key) const {
    return key.Scalar().substr(0, 100) + " (" + path_ + ':' + std::to_string(key.Mark().line + 1)
           + ')';
  }

  /// Returns a mapping's entries with merge keys expanded, in an order in which the last entry for
  /// a key is the one that etcd uses.
  result<std::vector<mapping_entry>> entries_of(const YAML::Node& mapping) {
    std::vector<mapping_entry> reversed;
    std::vector<mapping_entry> pending;
    for (const auto& entry : mapping)
      pending.push_back({entry.first, entry.second, false});
    while (!pending.empty()) {
      const auto next = pending.back();
      pending.pop_back();
      // yaml-cpp reads a last line without ': ' as a key, and gives its value the key's position.
      if (next.value.IsNull() && next.value.Mark().pos == next.key.Mark().pos)
        return error_at_location(origin_of(next.key), "invalid YAML: write 'key: value', with a "
                                                      "blank after the colon.");
      if (next.key.Scalar() != "<<")
        reversed.push_back(next);
      else if (auto merged = expand_merge_key(next, pending); !merged)
        return merged.error();
    }
    return std::vector<mapping_entry>{reversed.rbegin(), reversed.rend()};
  }

  /// Of several merged mappings, the first has priority, so its entries are appended last.
  result<void> expand_merge_key(const mapping_entry& merge, std::vector<mapping_entry>& entries) {
    const bool is_list = merge.value.IsSequence();
    for (auto i = is_list ? merge.value.size() : 1; i > 0; --i) {
      const auto source = is_list ? merge.value[i - 1] : merge.value;
      if (!source.IsMap())
        return error_at_location(origin_of(merge.key), "only mappings can be merged.");
      merged_entry_count_ += source.size() + 1;
      if (merged_entry_count_ > mapping_entries_max)
        return error_at_location(origin_of(merge.key), "too many entries are merged.");
      used_mappings_.push_back(source);
      for (const auto& entry : source)
        entries.push_back({entry.first, entry.second, true});
    }
    return {};
  }

  /// Returns whether an unknown section may be a misspelt security section, or holds settings that
  /// no alias puts to use.
  bool may_hide_settings(const mapping_entry& section) const {
    const auto name = lower_case(section.key.Scalar());
    if (name.rfind("client", 0) == 0 || name.rfind("peer", 0) == 0)
      return true;
    std::vector<YAML::Node> pending{section.value};
    for (std::size_t visited = 0; !pending.empty();) {
      const auto mapping = pending.back();
      pending.pop_back();
      if (std::any_of(used_mappings_.begin(), used_mappings_.end(),
                      [&](const YAML::Node& used) { return used.is(mapping); }))
        continue;
      for (const auto& entry : mapping) {
        const auto key = lower_case(entry.first.Scalar());
        if (++visited > mapping_entries_max || is_security_word(name) || is_security_word(key)
            || !canonical_flag_name(key).empty() || !flag_for_security_key(true, key).empty())
          return true;
        if (entry.second.IsMap())
          pending.push_back(entry.second);
      }
    }
    return false;
  }

  result<void> read_entry(const mapping_entry& entry) {
    const auto text = lower_case(entry.key.Scalar());
    if (text == "client-transport-security" || text == "peer-transport-security")
      return read_security_section(entry, text == "peer-transport-security");
    if (const auto name = canonical_flag_name(text); !name.empty())
      return read_value(name, entry, false);
    // A malformed key may be a misspelt security setting.
    const auto is_key_character = [](char c) { return c > ' ' && c <= '~' && c != ':'; };
    if (!std::all_of(text.begin(), text.end(), is_key_character))
      return error_at_location(
        origin_of(entry.key), "the key contains a blank, a colon or a character that isn't ASCII.");
    if (entry.value.IsMap() && text != "socket-options")
      unknown_sections_.push_back(entry);
    else
      settings_.warnings.push_back({origin_of(entry.key), "Ignored: this key is unknown."});
    if (!is_empty_or_false(entry.value))
      settings_.check_unknown_name(text, origin_of(entry.key));
    return {};
  }

  result<void> read_security_section(const mapping_entry& section, bool is_peer) {
    if (!section.value.IsMap() && !section.value.IsNull())
      return error_at_location(origin_of(section.key),
                               "indented lines of the form 'key: value' are expected.");
    used_mappings_.push_back(section.value);
    const auto entries = entries_of(section.value);
    if (!entries)
      return entries.error();
    for (const auto& entry : *entries) {
      const auto key = lower_case(entry.key.Scalar());
      const auto name = flag_for_security_key(is_peer, key);
      if (name.empty() && is_empty_or_false(entry.value)
          && key.find_first_of(": =") == std::string::npos)
        continue;
      if (name.empty())
        return error_at_location(origin_of(entry.key), "this security setting is unknown.");
      if (auto valid = read_value(
            name, {entry.key, entry.value, entry.is_merged || section.is_merged}, true);
          !valid)
        return valid;
    }
    return {};
  }

  /// As in etcd, the last value of a repeated key applies. A security setting with two values is an
  /// error, because the second value could turn off a check.
  result<void> read_value(const std::string& name, const mapping_entry& entry, bool is_security) {
    const auto origin = origin_of(entry.key);
    auto text = yaml_value_to_string(entry.value, origin);
    // The value of an ignored setting doesn't matter, but lines that are indented below it do.
    const auto& known = all_flags().at(name);
    if (!text && known.handling == flag_handling::ignored && !known.is_boolean
        && !(entry.value.IsMap() && may_hide_settings(entry)))
      text = std::string{"?"};
    if (!text)
      return text.error();
    // Lists are joined with commas, so these names would allow more peers than they do in etcd.
    if (name.rfind("peer-cert-allowed-", 0) == 0 && entry.value.IsSequence())
      for (const auto& element : entry.value)
        if (element.Scalar().empty() || element.Scalar().find(',') != std::string::npos)
          settings_.peer_tls_error = error_at_location(
            origin, "a name in the list is empty, or contains a comma.");
    if (!entry.is_merged) {
      auto& first = seen_keys_.try_emplace(name, seen_key{*text, is_security}).first->second;
      if (first.value != *text && (is_security || first.is_security))
        return error_at_location(origin, "this key appears twice, with different values.");
      if (first.value != *text)
        settings_.warnings.push_back({origin, "This key appears twice; the last value applies."});
      first = {*text, is_security || first.is_security};
    }
    return settings_.set(name, {std::move(*text), origin});
  }

  struct seen_key {
    std::string value;
    bool is_security = false;
  };

  const std::string path_;
  settings settings_;
  std::map<std::string, seen_key> seen_keys_;
  std::vector<mapping_entry> unknown_sections_;
  std::vector<YAML::Node> used_mappings_; ///< Merged mappings and security sections.
  std::size_t merged_entry_count_ = 0;
};

} // namespace

result<settings> read_yaml_file(const std::string& path) {
  const auto text = read_yaml_text(path);
  if (!text)
    return text.error();
  try {
    auto parsed = yaml_reader{path}.read(YAML::Load(with_document_marker(*text)));
    if (!parsed)
      return with_whitespace_hint(parsed.error(), *text);
    return parsed;
  } catch (const YAML::Exception& failure) {
    if (failure.msg == YAML::ErrorMsg::DOC_IN_SCALAR)
      return error_at_location(path, "invalid YAML: a quote isn't closed.");
    return with_whitespace_hint(
      error_at_location(path + ':' + std::to_string(failure.mark.line + 1),
                        "invalid YAML: " + failure.msg + '.'),
      *text);
  }
}

} // namespace quorate::app::etcd_config

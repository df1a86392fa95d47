#include "actors/sharding/entities/encoding.hpp"

#include "quorate/entities.hpp"
#include "quorate/internal/errors.hpp"
#include "runtime/base/limits.hpp"

#include <caf/sec.hpp>

#include <algorithm>
#include <cstddef>
#include <limits>
#include <optional>
#include <vector>

namespace quorate {

// -- type registration ----------------------------------------------------------------------------

entity_messages::entity_messages() : state_(std::make_shared<state>()) {
  add<bool>("bool").add<std::string>("string").add<float>("float").add<double>("double");
  add<std::int8_t>("int8").add<std::int16_t>("int16").add<std::int32_t>("int32");
  add<std::int64_t>("int64").add<std::uint8_t>("uint8").add<std::uint16_t>("uint16");
  add<std::uint32_t>("uint32").add<std::uint64_t>("uint64");
  // The numeric values of `caf::sec` differ between CAF versions. Including one value in the name
  // keeps processes with different versions from misreading each other's codes.
  add_errors<caf::sec>("caf::sec/" + std::to_string(static_cast<int>(caf::sec::runtime_error)));
}

/// Registers a message type. The shared state is copied on write.
entity_messages& entity_messages::add(message entry) {
  if (state_.use_count() > 1)
    state_ = std::make_shared<state>(*state_);
  const std::pair id{entry.name, entry.version};
  if (entry.name.empty() || entry.name.size() > limits::name_bytes_max)
    state_->registration_error = "A message name must have 1 to 255 bytes.";
  else if (!state_->names_by_type.emplace(entry.type, id).second)
    state_->registration_error = "The message type '" + entry.name + "' already has a name.";
  else if (!state_->types_by_name.emplace(id, std::move(entry)).second)
    state_->registration_error = "Two messages are named '" + id.first + "' in version "
                                 + std::to_string(id.second) + '.';
  return *this;
}

entity_messages& entity_messages::add(errors entry) {
  if (state_.use_count() > 1)
    state_ = std::make_shared<state>(*state_);
  const auto name = entry.name;
  if (name.empty() || name.size() > limits::name_bytes_max)
    state_->registration_error = "The name of an error enum must have 1 to 255 bytes.";
  else if (!state_->error_names.emplace(entry.category, name).second
           || !state_->errors_by_name.emplace(name, std::move(entry)).second)
    state_->registration_error = "The error enum '" + name + "' is added twice.";
  return *this;
}

// -- errors ---------------------------------------------------------------------------------------

caf::error to_caf_error(const error& failure) {
  const auto code = [&] {
    switch (failure.code) {
    case errc::deadline_exceeded:
      return caf::sec::request_timeout;
    case errc::outcome_unknown:
      return caf::sec::request_receiver_down;
    default:
      return caf::sec::runtime_error;
    }
  }();
  return caf::make_error(code, to_string(failure));
}

namespace {

/// Returns the string in the error's context, "" if the context is empty, and nullopt for any other
/// context.
std::optional<std::string> error_text_of(const caf::error& x) {
  const auto& context = x.context();
  if (context.size() == 0)
    return std::string{};
  if (context.size() != 1 || !context.match_element<std::string>(0))
    return std::nullopt;
  return context.get_as<std::string>(0);
}

} // namespace

errc errc_of(const caf::error& x) {
  if (!x || x.category() != caf::error{caf::sec::runtime_error}.category())
    return errc::none;
  const auto text = error_text_of(x).value_or("");
  const auto name = std::string_view{text}.substr(0, text.find(':'));
  const auto& all = all_errcs();
  const auto found = std::find_if(all.begin(), all.end(),
                                  [&](errc each) { return to_string(each) == name; });
  return found != all.end() ? *found : errc::none;
}

// -- serialization --------------------------------------------------------------------------------

namespace api {

namespace {

using fields::reader;
using fields::writer;

constexpr std::uint64_t format_version = 1;
/// Maximum number of values in one message. No realistic handler has more parameters.
constexpr std::uint64_t values_per_message_max = 32;

enum class reply_kind : std::uint64_t { message = 0, error = 1 };

error too_large_error() {
  return make_error(errc::value_too_large, "An entity message and its reply are limited to "
                                             + std::to_string(limits::shard_call_bytes_max >> 20)
                                             + " MiB each.");
}

result<void> write_message_values(const entity_messages::state& types, const mail_content& content,
                                  std::string& out) {
  writer f{out, limits::shard_call_bytes_max};
  std::uint64_t count = content.size();
  if (count > values_per_message_max)
    return make_error(errc::invalid_argument, "An entity message is limited to 32 values.");
  f.number(count);
  std::string value;
  for (std::size_t i = 0; i < count; ++i) {
    const auto id = types.names_by_type.find(actors::type_at(content, i));
    if (id == types.names_by_type.end())
      return make_error(errc::invalid_argument,
                        "The message '" + actors::type_name_at(content, i)
                          + "' isn't registered: add it to entity_messages, with a name.");
    auto [name, version] = id->second;
    value.clear();
    std::uint64_t number = version;
    if (!types.types_by_name.at(id->second)
           .write(actors::value_at(content, i), value, limits::shard_call_bytes_max)
        || !f.text(name) || !f.number(number) || !f.text(value))
      return too_large_error();
  }
  return {};
}

/// Returns an error that lists the versions of the message that this process knows.
error unknown_message_error(const entity_messages::state& types, const std::string& name,
                            std::uint64_t version) {
  std::string versions;
  for (auto each = types.types_by_name.lower_bound({name, 0});
       each != types.types_by_name.end() && each->first.first == name; ++each)
    versions += (versions.empty() ? "" : ", ") + std::to_string(each->first.second);
  return make_error(
    errc::malformed,
    versions.empty()
      ? "The message '" + name.substr(0, limits::name_bytes_max)
          + "' is unknown to the other process. Send it only after all processes run a release "
            "that knows it."
      : "The message '" + name + "' is unknown to the other process in version "
          + std::to_string(version) + "; that process knows version " + versions
          + ". Send that version until all processes are upgraded.");
}

result<void> read_value(const entity_messages::state& types, reader& f, caf::message& out) {
  std::string name;
  std::uint64_t version = 0;
  std::string value;
  if (!f.text(name) || !f.number(version) || !f.text(value))
    return make_error(errc::malformed, "An entity message is truncated.");
  const bool may_be_known = version <= std::numeric_limits<std::uint32_t>::max();
  const auto type = types.types_by_name.find({name, static_cast<std::uint32_t>(version)});
  if (!may_be_known || type == types.types_by_name.end())
    return unknown_message_error(types, name, version);
  if (!type->second.read(value, out))
    return make_error(errc::malformed,
                      "The message '" + name
                        + "' has different fields in the other process, though its "
                        + "version is the same: give the message a new version with each change.");
  return {};
}

result<caf::message> read_message_values(const entity_messages::state& types, reader& f) {
  std::uint64_t count = 0;
  if (!f.number(count) || count > values_per_message_max)
    return make_error(errc::malformed);
  caf::message out;
  for (std::uint64_t i = 0; i < count; ++i) {
    caf::message next;
    if (auto done = read_value(types, f, next); !done)
      return done.error();
    out = i == 0 ? std::move(next) : caf::message::concat(out, next);
  }
  if (f.left() != 0)
    return make_error(errc::malformed, "An entity message has trailing bytes.");
  return out;
}

void write_error(const entity_messages::state& types, const caf::error& failure, writer& f) {
  const auto name = types.error_names.find(static_cast<std::uint64_t>(failure.category()));
  const auto own_text = error_text_of(failure);
  const bool has_name = name != types.error_names.end() && own_text;
  auto category = has_name ? name->second : std::string{};
  std::uint64_t code = has_name ? failure.code() : 0;
  auto text = (has_name ? *own_text : caf::to_string(failure)).substr(0, limits::option_bytes_max);
  f.text(category);
  f.number(code);
  f.text(text);
}

caf::error read_error(const entity_messages::state& types, reader& f) {
  std::string category;
  std::uint64_t code = 0;
  std::string text;
  if (!f.text(category) || !f.number(code) || !f.text(text) || f.left() != 0)
    return to_caf_error(make_error(errc::malformed));
  const auto type = types.errors_by_name.find(category);
  if (type == types.errors_by_name.end() || code == 0
      || code > std::numeric_limits<std::uint8_t>::max())
    return caf::make_error(caf::sec::runtime_error, std::move(text));
  return type->second.make(static_cast<std::uint8_t>(code), std::move(text));
}

} // namespace

caf::error extract_caf_error(const mail_content& content) {
  if (content.size() != 1 || !content.match_element<caf::error>(0))
    return {};
  return content.get_as<caf::error>(0);
}

result<std::string> encode_message(const entity_messages::state& types, const mail_content& content,
                                   bool wants_reply) {
  std::string out;
  writer f{out, limits::shard_call_bytes_max};
  std::uint64_t head[]{format_version, wants_reply ? 1U : 0U};
  f.number(head[0]);
  f.number(head[1]);
  if (auto done = write_message_values(types, content, out); !done)
    return done.error();
  return out;
}

result<entity_envelope> decode_message(const entity_messages::state& types,
                                       std::string_view bytes) {
  reader f{bytes};
  std::uint64_t format = 0;
  std::uint64_t wants_reply = 0;
  if (!f.number(format) || format != format_version || !f.number(wants_reply) || wants_reply > 1)
    return make_error(
      errc::malformed,
      "The call is not an entity message. All processes that join under this name must "
      "use quorate::entities.");
  auto content = read_message_values(types, f);
  if (!content)
    return content.error();
  return entity_envelope{wants_reply == 1, std::move(*content)};
}

result<std::string> encode_reply(const entity_messages::state& types, const mail_content& content) {
  std::string out;
  writer f{out, limits::shard_call_bytes_max};
  const auto failure = extract_caf_error(content);
  auto kind = static_cast<std::uint64_t>(failure ? reply_kind::error : reply_kind::message);
  f.number(kind);
  if (failure)
    write_error(types, failure, f);
  else if (auto done = write_message_values(types, content, out); !done)
    return done.error();
  return out;
}

caf::message decode_reply(const entity_messages::state& types, std::string_view bytes) {
  reader f{bytes};
  std::uint64_t kind = 0;
  if (f.number(kind) && kind == static_cast<std::uint64_t>(reply_kind::error))
    return caf::make_message(read_error(types, f));
  auto content = kind == 0 ? read_message_values(types, f) : make_error(errc::malformed);
  return content ? std::move(*content) : caf::make_message(to_caf_error(content.error()));
}

} // namespace api
} // namespace quorate

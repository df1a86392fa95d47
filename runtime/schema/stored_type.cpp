#include "runtime/schema/stored_type.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"

#include <utility>

namespace quorate::durable {

namespace {

/// Added to the version in the tag of a framed value. A schema's version has 32 bits.
constexpr std::uint64_t framed_flag = std::uint64_t{1} << 32;

bool starts_with_tag(std::string_view bytes, std::string_view tag) {
  return bytes.substr(0, tag.size()) == tag; // No tag is a prefix of another tag.
}

error unplaceable_fields(std::string_view tag) {
  return make_error(
    errc::malformed,
    "A newer release has added fields to " + describe_tag(tag)
      + ", and this process can't tell where they belong after the handler's change. Run a release that knows those fields.");
}

layout described_layout(const detail::type_description& type) {
  auto out = parse_layout(type);
  describe_defaults(out, type.defaults);
  return out;
}

/// Gives a record what it needs to convert JSON in this process. A field that the process lacks may
/// have any width.
// NOLINTNEXTLINE(misc-no-recursion): up to `layout_depth_max`.
void adopt_local_details(layout& recorded, const layout& local) {
  static const layout unknown;
  recorded.find_layout = local.find_layout;
  if (recorded.kind == layout_kind::structure)
    recorded.detail = local.detail;
  if (recorded.kind == layout_kind::signed_integer
      || recorded.kind == layout_kind::unsigned_integer)
    recorded.number = local.kind == recorded.kind ? local.number : 64;
  for (std::size_t i = 0; i < recorded.members.size() && !is_protobuf(recorded); ++i)
    adopt_local_details(recorded.members[i], i < local.members.size() ? local.members[i] : unknown);
}

// NOLINTNEXTLINE(misc-no-recursion): up to `layout_depth_max`.
void treat_as_original(layout& type) {
  type.is_added = false;
  for (auto& member : type.members)
    treat_as_original(member);
}

protobuf::findings inspect_framed(const layout& recorded, std::string_view fields) {
  protobuf::findings out;
  for_each_protobuf(recorded, fields, [&out](const layout& schema, std::string_view bytes) {
    protobuf::inspect_message(schema, bytes, out);
  });
  return out;
}

} // namespace

tagged_value split_tag(std::string_view bytes) {
  tagged_value out;
  fields::reader in{bytes};
  if (!in.text(out.type) || !in.number(out.version) || out.type.size() > limits::name_bytes_max)
    return {{}, 0, false, bytes};
  out.is_framed = (out.version & framed_flag) != 0;
  out.version &= ~framed_flag;
  out.fields = bytes.substr(in.position());
  return out;
}

std::string describe_tag(std::string_view bytes) {
  const auto value = split_tag(bytes);
  return value.type.empty() ? "a value without a schema"
                            : '\'' + value.type + "' version " + std::to_string(value.version);
}

error hidden_alternative_error(std::string_view value, const protobuf::findings& found) {
  return make_error(errc::malformed,
                    "A value of " + describe_tag(value) + " has the field "
                      + found.hidden_alternative
                      + " of a oneof, which this process lacks. Run a release that has the field.");
}

result<void> check_complete(const detail::type_description& type) {
  if (!type.incomplete_schemas.empty())
    return make_error(
      errc::invalid_argument,
      "The struct '" + type.incomplete_schemas.front()
        + "' has a member that it doesn't list, so that member would be lost. Append it to the struct's own QUORATE_SCHEMA or inspect, also if it belongs to a base class, or add QUORATE_NOT_STORED(the member) to the struct.");
  if (type.incomplete_containers.empty())
    return {};
  const auto& [name, lost] = *type.incomplete_containers.begin();
  return make_error(
    errc::invalid_argument,
    "Only the elements of the container '" + name + "' would be stored or sent, but not " + lost
      + ". Specialize quorate::codec for that type, or add QUORATE_NOT_STORED_FOR(the type, *this).");
}

result<layout> record_of(const detail::type_description& type, std::string_view recorded) {
  auto out = parse_layout(recorded);
  const auto local = described_layout(type);
  if (const auto merged = merge_layout(out, local, layout_user::host); !merged)
    return merged.error();
  const auto is_unknown = [](const layout& x) { return x.kind == layout_kind::unknown; };
  if (!have_same_fields(original_layout(out), local)
      && (contains(out, is_unknown) || contains(local, is_unknown)))
    return make_error(
      errc::invalid_argument,
      "a field was added or removed, but the type contains a struct without QUORATE_SCHEMA");
  return out;
}

stored_type::stored_type(const detail::type_description& type)
  : stored_type(type, described_layout(type)) {
  // nop
}

stored_type::stored_type(const detail::type_description& type, layout recorded)
  : description_(&type),
    local_(described_layout(type)),
    recorded_(std::move(recorded)),
    original_(original_layout(recorded_)),
    recorded_defaults_(field_defaults_of(recorded_)),
    layout_text_(type.layout.empty() ? "" : to_text(local_)),
    compact_layout_(layout_text_.size() > inline_layout_bytes_max ? reference_to(layout_text_)
                                                                  : layout_text_),
    has_protobuf_(contains(local_, is_protobuf)),
    is_original_(have_same_fields(original_, local_)),
    is_always_canonical_(!contains(local_, [](const layout& x) {
      return x.kind == layout_kind::float32 || x.kind == layout_kind::float64
             || (x.kind == layout_kind::container && (x.number & layout::unordered_flag) != 0);
    })) {
  adopt_defaults(local_, recorded_);
  adopt_local_details(recorded_, local_);
  if (mutated(mutant::types_import_lacks_recorded_fields))
    recorded_ = local_;
  auto tag = split_tag(type.tag);
  tag.version |= framed_flag;
  fields::writer out{framed_tag_, fields::durable_bytes_max};
  out.text(tag.type);
  out.number(tag.version);
}

bool stored_type::is_framed(std::string_view stored) const noexcept {
  return starts_with_tag(stored, framed_tag_);
}

bool stored_type::matches(std::string_view bytes) const noexcept {
  return starts_with_tag(bytes, description_->tag) || is_framed(bytes);
}

error stored_type::unreadable() const {
  return make_error(errc::malformed, "A value of " + describe_tag(description_->tag)
                                       + " doesn't have the fields of its type in this process.");
}

result<std::string> stored_type::with_framed_tag(const std::optional<std::string>& fields) const {
  if (!fields)
    return unreadable();
  if (framed_tag_.size() + fields->size() > fields::durable_bytes_max)
    return make_error(errc::value_too_large,
                      "A durable entity's state, message or reply is limited to 1 MiB.");
  return framed_tag_ + *fields;
}

// -- the process's own values ---------------------------------------------------------------------

result<plain_value> stored_type::read(std::string_view stored) const {
  if (is_original_ && !is_framed(stored))
    return plain_value{};
  const auto fields = split_tag(stored).fields;
  const auto framed = is_framed(stored) ? std::string{fields} : to_framed(original_, fields);
  auto out = framed ? to_plain(local_, *framed, description_->defaults) : std::nullopt;
  if (!out)
    return unreadable();
  out->bytes.insert(0, description_->tag);
  return std::move(*out);
}

result<plain_value> stored_type::read_message(std::string_view stored) const {
  auto out = read(stored);
  if (!out || !out->had_unknown_fields || mutated(mutant::types_unknown_field_ignored))
    return out;
  const auto framed = as_framed(stored);
  const auto shortest = framed ? to_shortest_framed(recorded_, split_tag(*framed).fields, true)
                               : std::nullopt;
  const auto known = shortest ? to_plain(local_, *shortest, description_->defaults) : std::nullopt;
  if (known && !known->had_unknown_fields && !mutated(mutant::types_default_holds_message))
    return out;
  return make_error(
    errc::malformed,
    "The message " + describe_tag(stored)
      + " has a value in a field that this process lacks. Run a release that has the field.");
}

protobuf::findings stored_type::inspect(std::string_view stored) const {
  const auto framed = as_framed(stored);
  return framed ? inspect_framed(recorded_, split_tag(*framed).fields) : protobuf::findings{};
}

result<std::string> stored_type::write(std::string local, std::string_view previous) const {
  if (previous.empty() && is_original_)
    return local;
  const auto fields = split_tag(local).fields;
  if (previous.empty())
    return with_framed_tag(to_framed(local_, fields));
  const auto framed = as_framed(previous);
  if (!framed)
    return framed.error();
  const auto merged = to_framed_preserving(local_, fields, split_tag(*framed).fields,
                                           description_->defaults, recorded_defaults_);
  return merged ? with_framed_tag(merged) : unplaceable_fields(local);
}

std::string stored_type::canonical(std::string local) const {
  const auto fields = is_always_canonical_ || local.empty()
                        ? std::nullopt
                        : to_canonical(local_, split_tag(local).fields);
  return fields ? description_->tag + *fields : std::move(local);
}

std::optional<result<std::string>> stored_type::write_into(const stored_type& newer,
                                                           std::string_view original,
                                                           std::string_view changed) const {
  auto both = local_;
  both.number = newer.local_.number;
  const auto framed = to_framed(newer.local_, split_tag(original).fields);
  if (local_.number >= newer.local_.number || !framed
      || !merge_layout(both, newer.local_, layout_user::host)
      || !have_same_fields(both, newer.local_) || have_same_fields(local_, newer.local_))
    return std::nullopt;
  const auto merged = to_framed_preserving(local_, split_tag(changed).fields, *framed,
                                           description_->defaults, newer.recorded_defaults_);
  const auto out = merged ? to_plain(newer.local_, *merged, newer.description_->defaults)
                          : std::nullopt;
  return out ? result<std::string>{newer.description_->tag + out->bytes}
             : unplaceable_fields(original);
}

// -- the values of callers and senders ------------------------------------------------------------

result<peer_type> stored_type::check_peer(std::string_view peer_layout) const {
  if (peer_layout.empty())
    return peer_type{};
  if (peer_layout == compact_layout_ || peer_layout == layout_text_)
    return peer_type{is_original_};
  auto peer = parse_layout(peer_layout);
  auto merged = recorded_;
  if (const auto valid = merge_layout(merged, peer, layout_user::caller); !valid)
    return make_error(errc::malformed, "The sender's type conflicts with the set's: in "
                                         + describe_tag(description_->tag) + ", "
                                         + valid.error().message + '.');
  adopt_defaults(peer, merged);
  peer_type out{have_same_fields(original_, peer), std::move(peer)};
  if (has_protobuf_ && merge_layout(merged, local_, layout_user::caller)
      && !mutated(mutant::types_sent_alternative_unchecked))
    out.extended_record = std::move(merged);
  return out;
}

result<shared_bytes> stored_type::from_sender(shared_bytes value, const peer_type& sender) const {
  if (sender.is_stored_unchanged && !sender.extended_record)
    return value;
  const auto sent = split_tag(value.view());
  const auto framed = to_shortest_framed(sender.fields ? *sender.fields : local_, sent.fields,
                                         sent.is_framed);
  if (framed && sender.extended_record)
    if (const auto found = inspect_framed(*sender.extended_record, *framed);
        !found.hidden_alternative.empty())
      return hidden_alternative_error(value.view(), found);
  if (sender.is_stored_unchanged)
    return value;
  auto converted = with_framed_tag(framed);
  return converted ? result<shared_bytes>{std::move(*converted)} : converted.error();
}

result<std::string> stored_type::as_framed(std::string_view stored) const {
  return is_framed(stored) ? std::string{stored}
                           : with_framed_tag(to_framed(original_, split_tag(stored).fields));
}

result<std::string> stored_type::as_original(std::string_view stored) const {
  if (!is_framed(stored))
    return std::string{stored};
  const auto plain = to_plain(original_, split_tag(stored).fields, {});
  return plain ? result<std::string>{description_->tag + plain->bytes} : unreadable();
}

defaulted_type with_first_defaults(const detail::type_description& type, std::string record) {
  const auto merged = record_of(type, record);
  if (!merged)
    return {stored_type{type}, std::move(record)};
  auto local = described_layout(type);
  adopt_defaults(local, *merged);
  treat_as_original(local);
  return {stored_type{type, std::move(local)}, to_text(*merged)};
}

} // namespace quorate::durable

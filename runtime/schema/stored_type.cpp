#include "runtime/schema/stored_type.hpp"

#include "runtime/base/limits.hpp"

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

result<layout> record_of(const detail::type_description& type, std::string_view recorded) {
  auto out = parse_layout(recorded);
  const auto local = parse_layout(type.layout);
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
  : stored_type(type, parse_layout(type.layout)) {
  // nop
}

stored_type::stored_type(const detail::type_description& type, layout recorded)
  : description_(&type),
    local_(parse_layout(type)),
    recorded_(std::move(recorded)),
    original_(original_layout(recorded_)),
    is_original_(have_same_fields(original_, local_)),
    is_always_canonical_(!contains(local_, [](const layout& x) {
      return x.kind == layout_kind::float32 || x.kind == layout_kind::float64
             || (x.kind == layout_kind::container && (x.number & layout::unordered_flag) != 0);
    })) {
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

result<std::string> stored_type::write(std::string local, std::string_view previous,
                                       const field_defaults& recorded) const {
  if (previous.empty() && is_original_)
    return local;
  const auto fields = split_tag(local).fields;
  if (previous.empty())
    return with_framed_tag(to_framed(local_, fields));
  const auto framed = as_framed(previous);
  if (!framed)
    return framed.error();
  const auto merged = to_framed_preserving(local_, fields, split_tag(*framed).fields,
                                           description_->defaults, recorded);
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
                                           description_->defaults, newer.defaults());
  const auto out = merged ? to_plain(newer.local_, *merged, newer.description_->defaults)
                          : std::nullopt;
  return out ? result<std::string>{newer.description_->tag + out->bytes}
             : unplaceable_fields(original);
}

// -- the values of callers and senders ------------------------------------------------------------

result<peer_type> stored_type::check_peer(std::string_view peer_layout) const {
  if (peer_layout == description_->layout)
    return peer_type{is_original_};
  auto peer = parse_layout(peer_layout);
  auto merged = recorded_;
  if (const auto valid = merge_layout(merged, peer, layout_user::caller); !valid)
    return valid.error();
  const bool is_unchanged = have_same_fields(original_, peer);
  return peer_type{is_unchanged, std::move(peer)};
}

result<shared_bytes> stored_type::from_sender(shared_bytes value,
                                              std::string_view sender_layout) const {
  if (sender_layout.empty())
    return value;
  const auto sender = check_peer(sender_layout);
  if (!sender)
    return make_error(errc::malformed, "The sender's type conflicts with the set's: in "
                                         + describe_tag(value.view()) + ", "
                                         + sender.error().message + '.');
  if (sender->is_stored_unchanged)
    return value;
  auto converted = with_framed_tag(
    to_framed(sender->fields ? *sender->fields : local_, split_tag(value.view()).fields));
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

} // namespace quorate::durable

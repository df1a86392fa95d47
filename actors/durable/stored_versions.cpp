#include "actors/durable/stored_versions.hpp"

#include <exception>

namespace quorate::api {

namespace {

result<local_value> as_local_value(result<durable::plain_value> read, std::size_t index,
                                   const shared_bytes& stored) {
  if (!read)
    return read.error();
  return local_value{index, read->bytes.empty() ? stored : std::move(read->bytes),
                     read->had_unknown_fields};
}

} // namespace

result<local_value> to_local(const durable::stored_type& type, std::size_t index,
                             const shared_bytes& stored) {
  return as_local_value(type.read(stored.view()), index, stored);
}

result<local_value> to_local_message(const durable::stored_type& type, std::size_t index,
                                     const shared_bytes& stored) {
  return as_local_value(type.read_message(stored.view()), index, stored);
}

result<durable::protobuf::findings> stored_versions::inspect(std::string_view stored) const {
  for (const auto& type : types_)
    if (type.matches(stored))
      return current_->inspect(type, stored);
  return durable::protobuf::findings{};
}

result<local_value> stored_versions::read(const shared_bytes& stored) const {
  if (stored.empty())
    return local_value{};
  if (const auto usable = inspect(stored.view()); !usable)
    return usable.error();
  for (std::size_t index = 0; index < types_.size(); ++index)
    if (types_[index].matches(stored.view()))
      return to_local(types_[index], index, stored);
  return make_error(
    errc::malformed,
    subject_ + " is " + durable::describe_tag(stored.view())
      + ", which its owner can't read. Run a release that has this version, or an upgrade_from for it.");
}

result<std::string> stored_versions::upgrade(const local_value& value) const {
  std::string cause = "it doesn't have the fields of its type, or the result exceeds 1 MiB.";
  try {
    if (auto local = convert_({value.type_index, value.bytes.view()}); !local.empty())
      return local;
  } catch (const std::exception& thrown) {
    cause = std::string{"upgrade_from threw: "} + thrown.what();
  }
  return make_error(errc::malformed, subject_ + ", " + durable::describe_tag(value.bytes.view())
                                       + ", can't be converted: " + cause);
}

/// An earlier release may have stored an invalid field, which must not block other changes.
result<std::string> stored_versions::write(std::string changed, const local_value& previous,
                                           std::string_view stored) const {
  auto out = to_stored(std::move(changed), previous, stored);
  const auto found = out ? inspect(*out) : out.error();
  if (!found)
    return found.error();
  if (found->invalid_field.empty())
    return out;
  if (const auto before = inspect(stored); before && before->invalid_field == found->invalid_field)
    return out;
  return make_error(errc::invalid_argument,
                    subject_ + " can't be stored, because its field " + found->invalid_field);
}

result<std::string> stored_versions::to_stored(std::string changed, const local_value& previous,
                                               std::string_view stored) const {
  const auto& type = types_.front();
  const auto unknown_fields = previous.had_unknown_fields ? stored : std::string_view{};
  if (previous.type_index == 0)
    return current_->write(type, std::move(changed), unknown_fields);
  // A value of a later version stays in that version if `upgrade_from` only drops its last fields.
  const auto& other = types_[previous.type_index];
  auto kept = type.write_into(other, previous.bytes.view(), changed);
  if (kept && !*kept)
    return kept->error();
  if (kept && type.canonical(convert_({previous.type_index, **kept})) == type.canonical(changed))
    return current_->write(other, std::move(**kept), unknown_fields);
  if (previous.had_unknown_fields)
    return make_error(errc::malformed, "A newer release has added fields to "
                                         + durable::describe_tag(stored)
                                         + ", which this process would lose in its upgrade.");
  return type.write(std::move(changed));
}

} // namespace quorate::api

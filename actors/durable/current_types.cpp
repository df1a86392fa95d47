#include "actors/durable/current_types.hpp"

#include "runtime/durable/keys.hpp"

#include <utility>

namespace quorate::api {

void current_types::use_store(const client& store, const std::string& set) {
  store_ = store;
  set_ = set;
}

result<std::string> current_types::convert(const durable::stored_type& type,
                                           const conversion& attempt) const {
  const auto known = last_read(type);
  auto converted = attempt(*known);
  if (converted)
    return converted;
  const auto current = read_again(type);
  if (!current)
    return current.error();
  return *current == known ? converted : attempt(**current);
}

result<std::string> current_types::write(const durable::stored_type& type, std::string local,
                                         std::string_view previous) const {
  if (previous.empty())
    return type.write(std::move(local));
  return convert(type, [&](const durable::stored_type& x) { return x.write(local, previous); });
}

result<durable::protobuf::findings> current_types::inspect(const durable::stored_type& type,
                                                           std::string_view stored) const {
  if (!type.has_protobuf())
    return durable::protobuf::findings{};
  const auto known = last_read(type);
  auto out = known->inspect(stored);
  if (out.may_hide_alternative) {
    const auto current = read_again(type);
    if (!current)
      return current.error();
    if (*current != known)
      out = (*current)->inspect(stored);
  }
  if (out.hidden_alternative.empty())
    return out;
  return durable::hidden_alternative_error(stored, out);
}

current_types::shared_type current_types::last_read(const durable::stored_type& type) const {
  const std::lock_guard guard{mutex_};
  const auto found = by_tag_.find(type.description().tag);
  return found != by_tag_.end() ? found->second.type : shared_type{shared_type{}, &type};
}

result<current_types::shared_type> current_types::read_again(
  const durable::stored_type& type) const {
  const auto& description = type.description();
  const auto tag = durable::split_tag(description.tag);
  const auto stored = store_
                        ? client{*store_}.get(durable::set_keys{set_}.type(tag.type, tag.version))
                        : std::optional<versioned_value>{};
  if (!stored)
    return make_error(errc::malformed,
                      "A newer release may have added fields to "
                        + durable::describe_tag(description.tag)
                        + ", but the set's record can't be read: " + to_string(stored.error()));
  if (!*stored)
    return last_read(type);
  const auto& record = (*stored)->value;
  {
    const std::lock_guard guard{mutex_};
    if (const auto known = by_tag_.find(description.tag);
        known != by_tag_.end() && known->second.record == record)
      return known->second.type;
  }
  auto merged = durable::record_of(description, record);
  if (!merged)
    return last_read(type);
  auto out = std::make_shared<const durable::stored_type>(description, std::move(*merged));
  const std::lock_guard guard{mutex_};
  by_tag_[description.tag] = {record, out};
  return shared_type{std::move(out)};
}

} // namespace quorate::api

#include "actors/durable/type_registry.hpp"

#include "runtime/base/tables/error_table.hpp"

#include <algorithm>
#include <utility>

namespace quorate::api {

namespace {

error unused_table(const std::string& name) {
  return make_error(
    errc::invalid_argument,
    "The set has the table '" + name
      + "', which this behavior doesn't use, so no handler would see its rows. A "
        "table's name can't change. Use the table, or declare behavior.drop_table(\""
      + name + "\").");
}

} // namespace

result<type_registry> type_registry::read(client store, const std::string& set) {
  type_registry out{std::move(store), set};
  for (const auto& folder : {out.keys_.prefix(durable::folder::layout), out.keys_.types_prefix()}) {
    const auto found = out.store_.range(prefix(folder));
    // A role that may only read the entities' own keys gets the layouts of release 0.4.0.
    if (!found
        && (found.error().code != errc::permission_denied || folder != out.keys_.types_prefix()))
      return found.error();
    if (found)
      for (const auto& entry : found->entries)
        out.records_[entry.key] = {entry.value, entry.modified};
  }
  return out;
}

std::string type_registry::value_of(const std::string& key) const {
  const auto found = records_.find(key);
  return found != records_.end() ? found->second.value : "";
}

std::string type_registry::layout_of(std::string_view stored) const {
  const auto tag = durable::split_tag(stored);
  const auto full = value_of(keys_.type(tag.type, tag.version));
  return full.empty() ? value_of(keys_.layout(tag.type, tag.version)) : full;
}

void type_registry::set_value(const std::string& key, const std::string& value) {
  if (value_of(key) != value)
    records_[key] = {value, records_[key].modified, true};
}

std::string type_registry::resolve(std::string_view reference) const {
  const auto [known, is_new] = resolved_.try_emplace(keys_.schema(reference));
  if (is_new)
    if (const auto found = client{store_}.get(known->first); found && *found)
      known->second = (*found)->value;
  return known->second;
}

result<void> type_registry::add_former_defaults(const durable::tagged_value& tag,
                                                std::string& recorded) {
  auto type = durable::parse_layout(recorded);
  if (recorded.empty()
      || contains(type, [](const durable::layout& x) { return !x.default_value.empty(); }))
    return {};
  const auto found = store_.get(keys_.former_defaults(tag.type, tag.version));
  if (!found)
    return found.error().code == errc::permission_denied ? result<void>{} : found.error();
  if (durable::field_defaults defaults; *found && fields::read((*found)->value, defaults)) {
    durable::set_field_defaults(type, defaults);
    recorded = to_text(type);
  }
  return {};
}

result<durable::stored_type> type_registry::add(const detail::type_description& type,
                                                const detail::type_description* message) {
  if (type.tag.empty())
    return durable::stored_type{type};
  const bool has_schema = !durable::split_tag(type.tag).type.empty();
  const auto& named = has_schema ? type : *message;
  const auto tag = durable::split_tag(named.tag);
  const auto key = keys_.type(tag.type, tag.version) + (has_schema ? "" : "/reply");
  const auto short_key = keys_.layout(tag.type, tag.version);
  auto recorded = has_schema ? layout_of(type.tag) : value_of(key);
  if (recorded == type.short_layout && value_of(key).empty()) // It can't tell a blob from a string.
    recorded.clear();
  if (has_schema)
    if (const auto migrated = add_former_defaults(tag, recorded); !migrated)
      return migrated.error();
  auto merged = durable::record_of(type, recorded);
  if (!merged && is_protobuf(durable::parse_layout(type)))
    return make_error(
      errc::invalid_argument,
      "In " + durable::describe_tag(named.tag) + ", " + merged.error().message
        + ". For a change of meaning, keep the old field, and add a field with a new name and number or, if no such value is stored, delete the keys "
        + key + " and " + short_key + '.');
  if (!merged)
    return make_error(
      errc::invalid_argument,
      (has_schema ? "In " : "In the reply to ") + durable::describe_tag(named.tag) + ", "
        + merged.error().message + ". The set has recorded "
        + to_brief_text(durable::parse_layout(recorded)) + ", and this process has "
        + to_brief_text(durable::parse_layout(type))
        + ". For a change of meaning, give the type a new version, with upgrade_from for a state or row, or, if no such value is stored, delete the keys "
        + key + " and " + short_key + '.');
  const auto text = to_text(*merged);
  durable::stored_type out{type, std::move(*merged)};
  if (auto& full = records_[key]; full.value != text)
    full = {text, full.modified, true, full.is_optional && out.is_original()};
  if (has_schema && out.is_original() && records_.count(short_key) == 0)
    records_[short_key] = {type.short_layout, {}, true};
  return out;
}

result<void> type_registry::add_table(const std::string& name, const std::string& key_layout,
                                      const detail::key_enum_list& key_enums) {
  const auto conflict = [&name](const std::string& cause, const std::string& key) {
    return make_error(errc::invalid_argument,
                      "The keys of the table '" + name + "' have another type: " + cause
                        + ". Give the table a new name or, if it has no rows, delete the key " + key
                        + '.');
  };
  const auto key = keys_.table(name);
  const auto recorded = records_.try_emplace(key, record{key_layout, {}, true}).first->second.value;
  if (recorded != key_layout)
    return conflict("the set has recorded " + recorded + ", and this process has " + key_layout,
                    key);
  for (std::size_t part = 0; part < key_enums.size(); ++part) {
    if (key_enums[part] == nullptr)
      continue;
    const auto enum_key = key + '/' + std::to_string(part);
    auto& known = records_[enum_key];
    const auto merged = durable::record_of(*key_enums[part], known.value);
    if (!merged)
      return conflict(merged.error().message, enum_key);
    if (auto text = to_text(*merged); text != known.value)
      known = {std::move(text), known.modified, true};
  }
  return {};
}

result<void> type_registry::check_tables(const std::set<std::string>& used,
                                         const std::vector<std::string>& dropped) {
  const bool is_new_set = records_.empty();
  std::set<std::string> recorded;
  for (const auto& [key, stored] : records_)
    if (auto name = keys_.table_of(key); name && value_of(keys_.dropped_table(*name)).empty())
      recorded.insert(std::move(*name));
  const bool is_rollback = !value_of(keys_.used_tables(used)).empty();
  for (const auto& name : recorded)
    if (std::count(dropped.begin(), dropped.end(), name) != 0)
      set_value(keys_.dropped_table(name), "1");
    else if (used.count(name) == 0 && !is_rollback)
      return unused_table(name);
  for (const auto& name : used)
    set_value(keys_.dropped_table(name), {});
  const auto is_added = [&](const std::string& name) { return recorded.count(name) == 0; };
  if (!is_new_set && std::any_of(used.begin(), used.end(), is_added))
    set_value(keys_.used_tables(recorded), "1");
  return {};
}

result<bool> type_registry::write() {
  // The layouts for release 0.4.0 come first: their prefix sorts last.
  for (auto next = records_.rbegin(); next != records_.rend(); ++next) {
    const auto& [key, changed] = *next;
    if (!changed.is_changed)
      continue;
    const auto written = store_.run(
      txn{{is_unchanged(key, changed.modified)}, {put_request{key, changed.value}}, {}});
    // A host must be able to start in a full store, because only its handlers can free the memory.
    if (!written
        && !(changed.is_optional && base::has_trait(written.error().code, base::out_of_space)))
      return written.error();
    if (written && !written->succeeded)
      return false;
  }
  return true;
}

} // namespace quorate::api

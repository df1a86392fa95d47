// A handler's access to the rows of its entity.
#include "actors/durable/handler_context.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/kv/key_ranges.hpp"

namespace quorate::detail {

namespace {

using direction = durable::row_overlay::direction;

kv::key_range to_key_range(const std::string& prefix, const row_range& keys) {
  return {prefix + keys.from, keys.to.empty() ? kv::prefix_range(prefix).to : prefix + keys.to};
}

result<void> check_row_size(const std::string& key, const result<std::string>& row) {
  if (key.size() > limits::durable_row_key_bytes_max)
    return make_error(errc::invalid_argument, "A row's key is limited to 1 KiB.");
  if (!row && row.error().code != errc::value_too_large)
    return row.error();
  if (!row || row->size() > limits::durable_row_bytes_max)
    return make_error(errc::value_too_large,
                      "A row is limited to 512 KiB and 64 levels of nesting.");
  return {};
}

} // namespace

table_access::table_access(const durable_context& context, const table_type& type)
  : context_(context) {
  if (const auto found = context.call_.handlers.find_table(type); context.call_.accept(found))
    index_ = *found;
}

std::size_t table_access::size() const {
  const auto& call = context_.call_;
  return index_ ? call.rows.count(call.handlers.tables()[*index_].prefix) : 0;
}

bool table_access::has_row(const row_range& keys) const {
  const auto& call = context_.call_;
  return index_
         && call.rows.first_in(to_key_range(call.handlers.tables()[*index_].prefix, keys),
                               direction::ascending)
              != nullptr;
}

void table_access::scan(const row_range& keys, const scan_limits& limits,
                        const row_reader& read) const {
  if (!index_)
    return;
  auto& call = context_.call_;
  const auto& table = call.handlers.tables()[*index_];
  const auto order = limits.is_descending ? direction::descending : direction::ascending;
  auto rest = to_key_range(table.prefix, keys);
  for (std::size_t count = 0, bytes = 0; count < limits.rows; ++count) {
    const auto* row = call.rows.first_in(rest, order);
    bytes += row != nullptr ? row->first.size() + row->second.size() : 0;
    if (row == nullptr || (bytes > limits.bytes && count > 0))
      return;
    const auto& [key, stored] = *row;
    const auto local = table.rows.read(stored);
    auto current = local ? table.rows.upgrade(*local) : local.error();
    if (current && !read(std::string_view{key}.substr(table.prefix.size()), *current))
      current = make_error(errc::malformed, "A row of the table '" + table.name
                                              + "', or its key, doesn't fit the table's types.");
    if (!call.accept_stored(current))
      return;
    if (limits.is_descending)
      rest.to = key;
    else
      rest.from = key + '\0';
  }
}

void table_access::put(const std::string& key, result<std::string> row) const {
  auto& call = context_.call_;
  if (!index_ || !call.may_change_rows() || !call.accept(check_row_size(key, row)))
    return;
  const auto& table = call.handlers.tables()[*index_];
  const auto* replaced = call.rows.first_in(kv::single_key(table.prefix + key),
                                            direction::ascending);
  const auto stored = replaced != nullptr ? replaced->second : shared_bytes{};
  const auto previous = table.rows.read(stored);
  auto written = previous ? table.rows.write(std::move(*row), *previous, stored.view())
                          : previous.error();
  if (call.accept_stored(written))
    call.rows.put(table.prefix + key, std::move(*written));
}

std::size_t table_access::erase(const row_range& keys) const {
  auto& call = context_.call_;
  return index_ && call.may_change_rows()
           ? call.rows.erase(to_key_range(call.handlers.tables()[*index_].prefix, keys))
           : 0;
}

} // namespace quorate::detail

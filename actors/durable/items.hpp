// Converts the stored records of durable entities to `durable_item`s.
#pragma once

#include "quorate/durable/inspection.hpp"
#include "messages/txn.hpp"
#include "runtime/durable/keys.hpp"

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::api {

durable::folder folder_of(durable_item_kind kind) noexcept;

/// Returns the items in the records of one folder. `layout_of` returns the recorded layout of a
/// stored value.
std::vector<durable_item> items_in(
  const std::vector<kv::record>& records, const durable::set_keys& keys, durable::folder listed,
  const std::function<std::string(std::string_view)>& layout_of,
  const std::function<std::string(std::string_view)>& resolve = {});

} // namespace quorate::api

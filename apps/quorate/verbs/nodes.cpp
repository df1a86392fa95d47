#include "apps/quorate/verbs/nodes.hpp"

#include "apps/quorate/command/text.hpp"
#include "apps/quorate/command/words.hpp"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

namespace quorate::app {

namespace {

/// The rows whose name it is: a lost one keeps the name that its successor has taken over.
node_id id_of_name(std::string_view name, const nodes_view& view) {
  node_id found;
  for (const auto& row : view.rows)
    if (row.record.name == name && (!found || !row.record.lost))
      found = row.record.id;
  return found;
}

/// The meanings that an argument can have. Only a bare number has both.
struct node_argument {
  node_id id;
  std::optional<std::string_view> name;
};

node_argument parse_node_argument(std::string_view typed) {
  if (typed.substr(0, 5) == "name:")
    return {{}, typed.substr(5)};
  const auto id = node_id_in(typed);
  if (id && typed.substr(0, 3) == "id:")
    return {id, std::nullopt};
  return {id, typed};
}

/// Returns the id 4 for `n4`, which is the form of an id in JSON, and also a usual name.
node_id id_resembling(std::string_view name) {
  return name.substr(0, 1) == "n" ? node_id_in(name.substr(1)) : node_id{};
}

bool has_names_like_ids(const nodes_view& view) {
  return std::any_of(view.rows.begin(), view.rows.end(), [](const node_row& row) {
    return static_cast<bool>(id_resembling(row.record.name));
  });
}

quorate::error make_unknown_name_error(std::string_view name, const nodes_view& view) {
  auto text = "No node has the name '" + printable(name) + "'.";
  if (const auto* row = find_row(view, id_resembling(name)))
    text += " For the node with the id " + std::to_string(row->record.id.value) + ", whose name is "
            + printable(row->record.name) + ", write '" + to_string(row->record.id) + "'.";
  return make_error(errc::unknown_node, std::move(text));
}

} // namespace

result<node_id> node_named(std::string_view typed, const nodes_view& view) {
  const auto [id, name] = parse_node_argument(typed);
  const auto by_name = name ? id_of_name(*name, view) : node_id{};
  if (id && by_name && id != by_name)
    return make_error(errc::invalid_argument, "'" + printable(typed)
                                                + "' is both an id and the name of another node. "
                                                  "Write '"
                                                + to_string(id) + "' or 'name:" + printable(typed)
                                                + "'.");
  if (id || by_name)
    return id ? id : by_name;
  // An id from JSON is accepted where nobody could have meant a name.
  if (const auto resembled = id_resembling(typed); resembled && !has_names_like_ids(view))
    return resembled;
  return make_unknown_name_error(*name, view);
}

result<nodes_view> table_for(membership_client& of, const std::vector<std::string>& typed) {
  nodes_filter wanted;
  for (const auto& word : typed) {
    const auto [id, name] = parse_node_argument(word);
    if (const auto wanted_id = id ? id : id_resembling(*name))
      wanted.ids.push_back(wanted_id);
    if (name)
      wanted.names.emplace_back(*name);
  }
  auto page = of.find_nodes(wanted);
  return page ? result<nodes_view>{std::move(page->nodes)} : page.error();
}

result<nodes_view> table_with(membership_client& of, const std::set<node_id>& ids) {
  constexpr std::size_t ids_per_request_max = 64;
  nodes_view all;
  auto next = ids.begin();
  do {
    nodes_filter wanted;
    for (; next != ids.end() && wanted.ids.size() < ids_per_request_max; ++next)
      if (*next)
        wanted.ids.push_back(*next);
    auto page = of.find_nodes(wanted);
    if (!page)
      return page.error();
    for (auto& row : all.rows)
      if (find_row(page->nodes, row.record.id) == nullptr)
        page->nodes.rows.push_back(std::move(row));
    all = std::move(page->nodes);
  } while (next != ids.end());
  return all;
}

result<nodes_page> all_pages(membership_client& of, nodes_filter wanted) {
  auto all = of.find_nodes(wanted);
  while (all && all->next) {
    wanted.after = all->next;
    auto more = of.find_nodes(wanted);
    if (!more)
      return more;
    auto& rows = all->nodes.rows;
    std::move(more->nodes.rows.begin(), more->nodes.rows.end(), std::back_inserter(rows));
    all->next = more->next;
  }
  return all;
}

} // namespace quorate::app

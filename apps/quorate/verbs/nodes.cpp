#include "apps/quorate/verbs/nodes.hpp"

#include "apps/quorate/command/words.hpp"

#include <algorithm>
#include <iterator>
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

quorate::error nobody(std::string_view typed) {
  return make_error(errc::unknown_node, "There is no node '" + printable(typed) + "'.");
}

} // namespace

result<node_id> node_named(std::string_view typed, const nodes_view& view) {
  if (typed.substr(0, 3) == "id:") {
    const auto id = node_id_in(typed.substr(3));
    return id ? result<node_id>{id} : nobody(typed);
  }
  if (typed.substr(0, 5) == "name:") {
    const auto id = id_of_name(typed.substr(5), view);
    return id ? result<node_id>{id} : nobody(typed);
  }
  const auto by_id = node_id_in(typed);
  const auto by_name = id_of_name(typed, view);
  if (by_id && by_name && by_id != by_name)
    return make_error(errc::invalid_argument,
                      "'" + printable(typed) + "' is the name of " + to_string(by_name)
                        + " and the id of another node: write 'name:" + printable(typed)
                        + "' or 'id:" + std::to_string(by_id.value) + "'.");
  if (by_id || by_name)
    return by_id ? by_id : by_name;
  return nobody(typed);
}

result<nodes_view> table_for(membership_client& of, const std::vector<std::string>& typed) {
  nodes_filter wanted;
  for (const std::string_view word : typed) {
    const bool is_id = word.substr(0, 3) == "id:";
    const bool is_name = word.substr(0, 5) == "name:";
    if (const auto id = node_id_in(is_id ? word.substr(3) : word); id && !is_name)
      wanted.ids.push_back(id);
    if (!is_id)
      wanted.names.emplace_back(is_name ? word.substr(5) : word);
  }
  auto page = of.find_nodes(wanted);
  return page ? result<nodes_view>{std::move(page->nodes)} : page.error();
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

const node_row* find_row(const nodes_view& view, node_id id) {
  const auto found = std::find_if(view.rows.begin(), view.rows.end(),
                                  [id](const node_row& x) { return x.record.id == id; });
  return found == view.rows.end() ? nullptr : &*found;
}

std::string label_of(const nodes_view& view, node_id id) {
  const auto* row = find_row(view, id);
  return row == nullptr ? to_string(id) : to_string(id) + ' ' + printable(row->record.name);
}

} // namespace quorate::app

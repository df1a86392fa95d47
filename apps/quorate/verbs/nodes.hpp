// Which node is meant, and what it is called.
#pragma once

#include "quorate/membership_client.hpp"
#include "quorate/result.hpp"
#include "quorate/status.hpp"

#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::app {

/// Resolves an argument: `id:3` and `3` are ids, and any other word is a name. `n3` is an id only
/// if no row has such a name. The prefix `name:` marks a name that looks like an id. An id needs no
/// row, because the cluster also knows removed nodes. Errors: `unknown_node`; `invalid_argument`
/// for a number that is another node's name.
result<node_id> node_named(std::string_view typed, const nodes_view& view);

/// The leader's table, of which verbs need a few rows: those that take part, and those for which
/// `node_named` looks when it is asked for these words.
result<nodes_view> table_for(membership_client& of, const std::vector<std::string>& typed = {});

/// Returns the rows of the replicas and of `ids`, which supply the names for a command's output.
result<nodes_view> table_with(membership_client& of, const std::set<node_id>& ids);

/// All rows that are wanted, page by page: each as it was when its page was read, which was at the
/// version that is given or later.
result<nodes_page> all_pages(membership_client& of, nodes_filter wanted);

} // namespace quorate::app

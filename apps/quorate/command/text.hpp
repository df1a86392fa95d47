// What the library tells, as lines for people. Pure.
#pragma once

#include "quorate/explain.hpp"
#include "quorate/history.hpp"
#include "quorate/membership.hpp"
#include "quorate/status.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace quorate::app {

/// Cells in columns, a line each; bytes that could upset a terminal are replaced.
std::string table_text(const std::vector<std::vector<std::string>>& rows);

// `view` supplies the names of the nodes.
std::string text_of(const change_preview& x, const nodes_view& view);
std::string text_of(const explanation& x, const nodes_view& view);
std::string text_of(const membership_plan& x, const nodes_view& view);
std::string text_of(const op_report& x);
/// Shows ages relative to the log time of `view`, because log time counts from the founding of the
/// cluster.
std::string text_of(const std::vector<transition>& history, const nodes_view& view);
std::string text_of(const refusal_log& x, const nodes_view& view);

/// Returns null if the view has no such node.
const node_row* find_row(const nodes_view& view, node_id id);

/// Returns the node's name, or its id if it has no row. A lost node is `gamma (id:3)`, because its
/// successor has the same name.
std::string label_of(const nodes_view& view, node_id id);

/// `alpha, beta and id:3`; `none`. The names in `moves` take precedence over those in `view`.
std::string list_text(const std::vector<node_id>& x, const nodes_view& view,
                      const std::vector<node_move>& moves = {});

/// `4s`, `12m`, `3h` or `9d`: rounded down, for what is some time ago or yet to come.
std::string rough_time(std::uint64_t ms);

/// `2026-12-22 13:00:05 UTC`, from milliseconds since 1970.
std::string time_text(std::uint64_t ms);

} // namespace quorate::app

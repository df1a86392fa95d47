// The summary at the top of the dashboard: the key figures.
// @ts-check

/** @typedef {import("./live").Live} Live */

import { at, make, say } from "./dom.js";
import { count, size, span } from "./words.js";

/** @param {Live} state */
function liveVoters(state) {
  return state.nodes.filter((node) => node.role === "voter" && node.answers && !node.lost).length;
}

/** @param {Live} state @returns {[string, string]} */
function membersFact(state) {
  const voters = state.nodes.filter((node) => node.role === "voter");
  if (voters.length === 0) return ["unknown", ""];
  const live = voters.some((node) => node.answers === null && !node.lost) ? "?" : liveVoters(state);
  const detail =
    state.stale || !state.cluster
      ? `a quorum needs ${Math.floor(voters.length / 2) + 1}`
      : `${state.cluster.tolerance || "no"} more may fail`;
  return [`${live} of ${voters.length}`, detail];
}

/** @param {Live} state */
export function showFacts(state) {
  const { cluster, self } = state;
  const leader = state.nodes.find((node) => node.leads);
  const certificateS = state.certificates.find((each) => each.node === self.name)?.expires_in_s ?? self.certificate_s;
  /** @type {[string, string, string][]} */
  const facts = [
    ["Leader", leader?.name ?? (self.has_leader ? "unknown" : "none"), leader && cluster ? `for ${span(cluster.leads_ms)} at least` : ""],
    ["Live members", ...membersFact(state)],
    ["Keys", self.keys === null ? "–" : count(self.keys), self.keys === null ? "this node has no data" : ""],
    [
      "Data size",
      self.data_bytes === null ? "–" : size(self.data_bytes),
      self.free_memory === null ? "" : `${Math.round((1 - self.free_memory) * 100)} % of memory limit`,
    ],
    ["Free disk space", self.room, "on this node"],
    [
      "Certificate",
      certificateS === null ? "none" : certificateS > 0 ? span(certificateS * 1_000) : "expired",
      (certificateS ?? 0) > 0 ? "until the first expiry" : "",
    ],
  ];
  const section = at("facts");
  if (section.children.length === 0)
    section.append(...facts.map(([name]) => make("dl", "fact", make("dt", "", name), make("dd", "", make("span", ""), make("small", "")))));
  facts.forEach(([, value, detail], i) => {
    const [first, second] = section.children[i]?.querySelectorAll("span, small") ?? [];
    say(/** @type {HTMLElement} */ (first), value);
    say(/** @type {HTMLElement} */ (second), detail);
  });
}

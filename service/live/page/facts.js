// The summary at the top of the dashboard: the verdict and the key figures.
// @ts-check

/** @typedef {import("./live").Live} Live */

import { at, make, say } from "./dom.js";
import { count, many, size, span } from "./words.js";

/** The same threshold as in the log and in `quorate status`. */
const FREE_MEMORY_MIN = 0.2;
const DISK = { enough: "has free space", low: "is almost full", none: "is full" };

/** Returns the level and the message of the most severe problem. @param {Live} state @returns {[string, string]} */
export function verdict(state) {
  const { cluster, self } = state;
  if (!self.cluster) return ["warn", self.trouble || "This node belongs to no cluster yet."];
  if (!self.has_leader) return ["bad", self.trouble || "There is no leader: writes wait until a quorum of members responds."];
  if (state.stale || !cluster) return ["warn", self.trouble || "Waiting for a response from the leader."];
  const [problem] = state.problems;
  const others = state.problems.length + state.unlisted_problems - 1;
  const problems = problem ? `${problem.message}${others > 0 ? ` ${many(others, "more problem")} below.` : ""}` : "";
  const silent = state.nodes.filter((node) => node.answers === false || node.lost).map((node) => node.name);
  if (silent.length > 0) {
    const names = silent.length > 3 ? many(silent.length, "node") : silent.join(" and ");
    const silence = `${names} ${silent.length === 1 ? "doesn't" : "don't"} respond.`;
    if (2 * liveVoters(state) <= cluster.members) return ["bad", `${silence} There is no quorum.`];
    const tolerance = cluster.tolerance > 0 ? many(cluster.tolerance, "more member") : "No further member";
    if (!problem?.outage) return ["warn", `${silence} ${tolerance} may fail.`];
  }
  if (problem?.outage) return ["bad", problems];
  if (self.trouble) return ["warn", self.trouble];
  if (self.room !== "enough") return ["warn", `This node's disk ${DISK[self.room]}.`];
  if ((self.free_memory ?? 1) <= FREE_MEMORY_MIN) return ["warn", "The data is close to the memory limit."];
  if (cluster.members < cluster.target)
    return ["warn", `The cluster has ${many(cluster.members, "member")} and should have ${cluster.target}.`];
  if (problem) return ["warn", problems];
  if (state.unknown[0]) return ["warn", state.unknown[0].message];
  return ["good", `All ${many(cluster.members, "member")} respond; ${many(cluster.tolerance, "member")} may fail.`];
}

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

// The page of a node: hears how its cluster is, and shows it. It can ask for nothing else.
// @ts-check

/** @typedef {import("./live").Live} Live */

import { at, make, say, updateChildren } from "./dom.js";
import { showFacts } from "./facts.js";
import { follow } from "./feed.js";
import { Nodes } from "./nodes.js";
import { Plots } from "./plots.js";
import { count, many, span } from "./words.js";

const HISTORY_MAX = 30;
const PROBLEMS_MAX = 20;
const CERTIFICATES_MAX = 12;
/** The console's list for each health check. @type {Record<string, string>} */
const PROBLEM_LISTS = {
  failed_jobs: "failed",
  unserved_jobs: "waiting",
  postponed_jobs: "waiting",
  dead_letters: "dead",
  overdue_deliveries: "oldest",
  paused: "oldest",
  paused_queue: "waiting",
};

/** @type {Live | null} */
let newest = null;
let chosen = "";
let receivedAt = 0;
/** Set while the dashboard's node is unreachable. */
let connectionError = "";

const nodes = new Nodes(at("lanes"), (id) => {
  chosen = chosen === id ? "" : id;
  if (newest) show(newest);
});
const plots = new Plots(at("plots"));

/** Why the chosen node is where it is. @param {Live} x */
function showWhy(x) {
  const where = at("why");
  const node = x.nodes.find((n) => n.id === chosen);
  where.hidden = !node;
  if (!node) return;
  const title = make("h2", "", node.name);
  title.id = "why-title";
  const next = node.next.map((step) =>
    make(
      "div",
      "",
      make("h3", "", `${step.event}: to ${step.to}`),
      make("ul", "", ...step.guards.map((g) => make("li", g.holds ? "" : "fails", `${g.node && `${g.node}: `}${g.value || g.guard.replaceAll("_", " ")}`))),
    ),
  );
  const made = [title, make("p", "", node.why || `${node.state}, ${node.role}`), ...next];
  if (where.textContent !== made.map((e) => e.textContent).join("")) where.replaceChildren(...made);
}

/** @param {Live} x */
function showHistory(x) {
  at("history").replaceChildren(
    ...x.history.slice(0, HISTORY_MAX).map((change) => {
      const moved = change.node ? `${change.node}: ${change.from} → ${change.to}` : change.event.replaceAll("_", " ");
      return make("li", "", make("time", "", `${span(change.ago_ms)} ago`), make("span", "", moved), make("small", "", `${change.event.replaceAll("_", " ")} by ${change.by}${change.why ? `: ${change.why}` : ""}`));
    }),
  );
}

/** Links to the items behind a problem, if the node serves the console. @param {{check: string, name: string, message: string}} problem */
function describeProblem(problem) {
  const kind = PROBLEM_LISTS[problem.check];
  if (!kind || at("console").hidden) return problem.message;
  const link = make("a", "", problem.message);
  link.setAttribute("href", `data#${new URLSearchParams({ kind, name: problem.name })}`);
  return link;
}

/** @param {Live} state */
function showProblems(state) {
  const shown = state.problems.slice(0, PROBLEMS_MAX);
  const hidden = state.problems.length - shown.length + state.unlisted_problems;
  const items = [
    ...state.reasons.map((reason) => make("li", "warn", reason)),
    ...shown.map((problem) => make("li", problem.outage ? "bad" : "warn", describeProblem(problem))),
    ...(hidden > 0 ? [make("li", "warn", `${many(hidden, "more problem")}; see quorate status.`)] : []),
    ...state.paused_sets.map((name) => make("li", "warn", describeProblem({ check: "paused", name, message: `The durable entities '${name}' are paused.` }))),
    ...state.paused_queues.map((name) => make("li", "warn", describeProblem({ check: "paused_queue", name, message: `The queue '${name}' is paused, and has ready jobs.` }))),
    ...state.warnings.map((warning) => make("li", "", warning)),
    ...state.unknown.map((gap) => make("li", "", gap.message)),
  ];
  at("problems").hidden = items.length === 0;
  // An unchanged list stays in place, so that its text can be selected.
  const list = at("problem-list");
  if (list.textContent !== items.map((item) => item.textContent).join("")) updateChildren(list, items);
}

/** @param {Live} state */
function showCertificates(state) {
  at("certificates").hidden = state.certificates.length === 0;
  at("certificate-rows").replaceChildren(
    ...state.certificates.slice(0, CERTIFICATES_MAX).map((each) => {
      const cells = [each.node, each.port, each.kind, each.expires_in_s > 0 ? span(each.expires_in_s * 1_000) : "expired"];
      return make("tr", "", make("th", "", each.subject), ...cells.map((text) => make("td", "", text)));
    }),
  );
}

/** A bar for each set of shards: each process has a part as wide as what it holds. @param {Live} x */
function showShards(x) {
  at("shards").hidden = x.shards.length === 0;
  at("sets").replaceChildren(
    ...x.shards.map((set) => {
      const parts = set.processes.filter((p) => p.held > 0).map((p) => {
        const part = make("span", "", `${p.name} ${p.held}`);
        part.style.flexGrow = String(p.held);
        part.title = `${p.name} owns ${many(p.held, "shard")}`;
        return part;
      });
      const moves = [set.moving ? `${set.moving} moving` : "", set.waiting ? `${set.waiting} without an owner` : ""].filter(Boolean);
      return make("div", "set", make("h3", "", set.name), make("div", "parts", ...parts), make("small", "", [many(set.count, "shard"), ...moves].join(", ")));
    }),
  );
}

/** @param {Live} x */
function showQueues(x) {
  at("queues").hidden = x.queues.length === 0;
  at("queue-rows").replaceChildren(
    ...x.queues.map((queue) => {
      const notes = [queue.paused ? "Paused." : "", queue.problem].filter(Boolean).map((text) => make("small", "", text));
      const oldest = queue.ready > 0 ? span(queue.oldest_ready_ms) : "–";
      const cells = [count(queue.ready), oldest, ...[queue.delayed, queue.running, queue.failed, queue.workers].map(count)];
      return make("tr", "", make("th", "", queue.name, ...notes), ...cells.map((text) => make("td", "", text)));
    }),
  );
}

/** @param {Live} state */
function showEntities(state) {
  at("entities").hidden = state.entities.length === 0;
  at("entity-rows").replaceChildren(
    ...state.entities.map((set) => {
      const values = [set.active, set.activated, set.passivated, set.killed, set.lost, set.queued, set.expired, set.rejected];
      return make("tr", "", make("th", "", set.name), ...values.map((value) => make("td", "", value === undefined ? "–" : count(value))));
    }),
  );
}

/** @param {Live} state */
function showDurableEntities(state) {
  const sets = state.entities.filter((set) => set.commits !== undefined);
  at("durable").hidden = sets.length === 0;
  at("durable-rows").replaceChildren(
    ...sets.map((set) => {
      const values = [set.changes, set.commits, set.staged_bytes, set.scheduled, set.refused, set.problems, set.dead_letters];
      const cells = [...values.map((value) => count(value ?? 0)), set.overdue_ms ? span(set.overdue_ms) : "–"];
      return make("tr", "", make("th", "", set.name), ...cells.map((text) => make("td", "", text)));
    }),
  );
}

/** States the age of stale data, and the parts that are missing. @param {Live} state */
function showAge(state) {
  const age = span((state.age_ms ?? 0) + Date.now() - receivedAt);
  let text = state.omissions.join(" ");
  if (connectionError) text = `Last updated ${age} ago.`;
  else if (state.stale && state.self.cluster)
    text =
      "Members are shown as this node sees them. Spares, shards, queues and membership changes " +
      (state.age_ms === null ? "need a response from a leader." : `were last updated ${age} ago.`);
  say(at("age"), text);
  at("age").hidden = text === "";
  document.body.dataset.stale = connectionError ? "all" : state.stale ? "cluster" : "";
}

/** Returns the state without its claims about leadership and health. @param {Live} state @returns {Live} */
function withUnknownHealth(state) {
  const unknown = state.nodes.map((node) => ({ ...node, leads: false, answers: null, lacks: null, why: "", next: [] }));
  return { ...state, stale: true, plan: "", nodes: unknown };
}

/** @param {Live} x */
function show(x) {
  const { level, message } = connectionError ? { level: "bad", message: `${connectionError} The data below is stale.` } : x.verdict;
  const where = at("verdict");
  where.dataset.level = level;
  say(where, message);
  const name = x.self.cluster || "quorate";
  say(at("cluster"), name);
  document.title = `${level === "good" ? "" : "⚠ "}${name}`;
  // A service reports its program's name instead of a version number.
  const build = /^\d/.test(x.self.version) ? `version ${x.self.version}` : x.self.version;
  say(at("version"), build ? `${x.self.name}, ${build}` : x.self.name);
  showAge(x);
  showProblems(x);
  showFacts(x);
  // The plan counts configured members, which must not read as a count of live members.
  const isDegraded = x.nodes.some((node) => node.role !== "outsider" && (node.answers === false || node.lost));
  say(at("plan"), isDegraded && x.plan ? `Configured, including unresponsive nodes: ${x.plan}` : x.plan);
  nodes.show(x.nodes, x, chosen);
  showWhy(x);
  showShards(x);
  showEntities(x);
  showDurableEntities(x);
  showQueues(x);
  showCertificates(x);
  showHistory(x);
  say(at("self"), `Reported by ${x.self.name} at ${x.self.address} (${x.self.position}).`);
}

/** Whether that is this machine, which is another one for each who looks. @param {string} host */
function isLoopback(host) {
  return /^(127\.|localhost$|\[::1\]$)/.test(host);
}

/** Null: that is no address. @param {string} where */
function pageAt(where) {
  try {
    return new URL(`http://${where}/`);
  } catch {
    return null;
  }
}

/** Where other nodes show this, for when this one can't. The page itself asks nobody else. @param {Live} x */
function showOthers(x) {
  const links = x.nodes.flatMap((node) => {
    const url = node.page ? pageAt(node.page) : null;
    if (!url || (isLoopback(url.hostname) && !isLoopback(location.hostname))) return [];
    const link = make("a", "", node.name);
    link.setAttribute("href", url.href);
    return [link];
  });
  at("others").replaceChildren("Dashboards of other nodes: ", ...links.flatMap((link, i) => (i ? [", ", link] : [link])));
  at("others").hidden = links.length === 0;
}

follow({
  begin: (series) => plots.begin(series),
  sample: (sample) => plots.add(sample),
  now: (x) => {
    newest = x;
    receivedAt = Date.now();
    connectionError = "";
    at("others").hidden = true;
    show(x);
  },
  lost: (why) => {
    connectionError = why;
    if (!newest) {
      at("verdict").dataset.level = "bad";
      return say(at("verdict"), why);
    }
    newest = withUnknownHealth(newest);
    show(newest);
    if (at("others").hidden) showOthers(newest);
  },
});

setInterval(() => {
  if (newest) showAge(newest);
}, 1_000);

// The page of a node: hears how its cluster is, and shows it. It can ask for nothing else.
// @ts-check

/** @typedef {import("./live").Live} Live */
/** @typedef {import("./live").ShownNode} ShownNode */

import { at, make, say } from "./dom.js";
import { follow } from "./feed.js";
import { Nodes } from "./nodes.js";
import { Plots } from "./plots.js";
import { count, many, span } from "./words.js";

const HISTORY_MAX = 30;

/** @type {Live | null} */
let newest = null;
let chosen = "";

const nodes = new Nodes(at("lanes"), (id) => {
  chosen = chosen === id ? "" : id;
  if (newest) show(newest);
});
const plots = new Plots(at("plots"));

/** Members and learners that don't answer. @param {Live} x */
function silentOnes(x) {
  return x.nodes.filter((n) => n.answers === false || n.lost);
}

/** The one sentence that matters most now. @param {Live} x @returns {[string, string]} */
function verdict(x) {
  const silent = silentOnes(x).map((n) => n.name);
  const cluster = x.cluster;
  if (!cluster) return ["warn", x.self.trouble || "This node belongs to no cluster yet."];
  if (!cluster.leader) return ["bad", "There is no leader: writes wait until a quorum of members responds."];
  if (silent.length > 0) {
    const who = silent.length > 3 ? many(silent.length, "node") : silent.join(" and ");
    return [
      "warn",
      `${who} ${silent.length === 1 ? "doesn't" : "don't"} respond. ` +
        (cluster.tolerance > 0 ? `${many(cluster.tolerance, "more member")} may fail.` : "No further member may fail."),
    ];
  }
  if (x.self.trouble) return ["warn", x.self.trouble];
  if (cluster.members < cluster.target)
    return ["warn", `The cluster has ${many(cluster.members, "member")} and should have ${cluster.target}.`];
  return ["good", `All ${many(cluster.members, "member")} respond; ${many(cluster.tolerance, "member")} may fail.`];
}

/** @param {Live} x */
function showFacts(x) {
  const cluster = x.cluster;
  const leader = x.nodes.find((n) => n.leads);
  const disk = { enough: "has free space", low: "is almost full", none: "is full" }[x.self.room];
  /** @type {[string, string, string][]} */
  const facts = [
    ["Leader", leader?.name ?? "none", cluster?.leader ? `for ${span(cluster.leads_ms)} at least` : ""],
    ["Members", cluster ? `${cluster.members} of ${cluster.target}` : "–", cluster ? `${cluster.tolerance || "no"} more may fail` : ""],
    ["Disk of this node", disk, x.self.free_memory === null ? "" : `${Math.round(x.self.free_memory * 100)} % of the memory limit is free`],
    [
      "Certificate",
      x.self.certificate_s === null ? "none" : x.self.certificate_s > 0 ? span(x.self.certificate_s * 1_000) : "expired",
      x.self.certificate_s === null ? "TLS is off" : "until it expires",
    ],
  ];
  const where = at("facts");
  if (where.children.length === 0)
    where.append(...facts.map(([name]) => make("dl", "fact", make("dt", "", name), make("dd", "", make("span", ""), make("small", "")))));
  facts.forEach(([, value, more], i) => {
    const [first, second] = where.children[i]?.querySelectorAll("span, small") ?? [];
    say(/** @type {HTMLElement} */ (first), value);
    say(/** @type {HTMLElement} */ (second), more);
  });
}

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
      make("ul", "", ...step.guards.map((g) => make("li", g.holds ? "" : "fails", g.value || g.guard.replaceAll("_", " ")))),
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
      const moves = [set.moving ? `${set.moving} moving` : "", set.waiting ? `${set.waiting} waiting` : ""].filter(Boolean);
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

/** @param {Live} x */
function show(x) {
  const [level, text] = verdict(x);
  const where = at("verdict");
  where.dataset.level = level;
  say(where, text);
  const name = x.cluster?.name ?? "quorate";
  say(at("cluster"), name);
  document.title = `${level === "good" ? "" : "⚠ "}${name}`;
  showFacts(x);
  say(at("plan"), x.plan);
  nodes.show(x.nodes, x, chosen);
  showWhy(x);
  showShards(x);
  showQueues(x);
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
    at("others").hidden = true;
    show(x);
  },
  lost: (why) => {
    at("verdict").dataset.level = "bad";
    say(at("verdict"), newest ? `${why} The data below is stale.` : why);
    if (newest && at("others").hidden) showOthers(newest);
  },
});

// Lists and changes jobs and durable entities. Names and values only ever become text.
// @ts-check

import { at, make, say } from "./dom.js";
import { count, many } from "./words.js";

/**
 * A name as the node sends it: bytes that aren't UTF-8 are in base64.
 * @typedef {{text: string, encoding: string}} Name
 * @typedef {{kind: string, name: Name, key: string, cursors: string[]}} View The last cursor is of the shown page.
 * @typedef {{name: string, name_encoding: string, counts: (number | null)[], paused: boolean, has_database?: boolean}} Summary
 * @typedef {object} Row
 * @property {string} key
 * @property {string} key_encoding
 * @property {string} value
 * @property {string} note
 * @property {string} error
 * @property {number} time_ms
 * @property {number} attempts
 * @property {string} [state] Only a job has a state, and only an entity's item has the other fields.
 * @property {string} [type]
 * @property {string} [reminder]
 * @property {string} [reminder_encoding]
 * @property {string} [id]
 * @property {string} [id_encoding]
 * @typedef {{label: string, action: string, question: string, item?: "reminder" | "id"}} Action
 */

const SET_LISTS = ["states", "reminders", "messages", "dead"];
const QUEUE_LISTS = ["waiting", "running", "done", "failed"];
const TIMEOUT_MS = 60_000;

/** @type {Action} */
const CANCEL_JOB = { label: "Cancel", action: "cancel_job", question: "Cancel the job" };

/** The actions for a list of items, or for a job's state. @type {Record<string, Action[]>} */
const ACTIONS = {
  reminders: [{ label: "Cancel", action: "cancel_reminder", question: "Cancel this reminder of", item: "reminder" }],
  messages: [{ label: "Discard", action: "discard_message", question: "Discard this message to", item: "id" }],
  dead: [
    { label: "Retry", action: "retry_dead_letters", question: "Retry all dead letters of" },
    { label: "Discard", action: "discard_dead_letters", question: "Discard all dead letters of" },
  ],
  waiting: [CANCEL_JOB],
  running: [CANCEL_JOB],
  failed: [
    { label: "Retry", action: "retry_job", question: "Retry the job" },
    { label: "Discard", action: "cancel_job", question: "Discard the job" },
  ],
};

/** The view of the latest request; earlier responses are ignored. @type {View | null} */
let latest = null;

/** @param {string} id */
const input = (id) => /** @type {HTMLInputElement} */ (at(id));

/** @param {string} text @param {string} encoding */
const shown = (text, encoding) => (encoding === "base64" ? `base64:${text}` : text);

/** Throws the node's error. @param {string} path @param {object} fields */
async function post(path, fields) {
  const response = await fetch(new URL(`data/${path}`, location.origin + location.pathname), {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify(fields),
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  const body = await response.json().catch(() => null);
  if (!response.ok || !body) throw new Error(body?.error?.message ?? `The node responds with status ${response.status}.`);
  return body;
}

/** @param {unknown} outcome A text, or an error. */
function report(outcome) {
  at("status").className = outcome instanceof Error ? "failed" : "";
  say(at("status"), outcome instanceof Error ? outcome.message : String(outcome));
}

/** @param {string} label @param {() => unknown} onClick */
function button(label, onClick) {
  const out = make("button", "", label);
  out.addEventListener("click", onClick);
  return out;
}

/** @param {View} view @param {Row} row @param {Action} chosen */
async function change(view, row, chosen) {
  if (!confirm(`${chosen.question} ${shown(row.key, row.key_encoding)}?`)) return;
  let outcome;
  try {
    const changed = await post("change", {
      action: chosen.action,
      name: view.name.text,
      name_encoding: view.name.encoding,
      key: row.key,
      key_encoding: row.key_encoding,
      ...(chosen.item && { item: row[chosen.item], item_encoding: row[`${chosen.item}_encoding`] }),
    });
    outcome = changed.count ? `${chosen.label}: ${many(changed.count, "item")} changed.` : "Nothing was changed; the item is gone.";
  } catch (failure) {
    outcome = failure;
  }
  await Promise.all([showNames(), showList(view)]);
  report(outcome);
}

/** @param {View} view @param {Row} row */
function rowElement(view, row) {
  const list = row.state ?? view.kind;
  const hasFailed = list === "dead" || list === "failed";
  const facts = [
    row.state ?? row.type,
    row.reminder && `reminder ${shown(row.reminder, row.reminder_encoding ?? "")}`,
    row.note,
    row.time_ms && `${hasFailed ? "last attempt" : "due"} ${new Date(row.time_ms).toLocaleString()}`,
    row.attempts && many(row.attempts, "failed attempt"),
  ];
  const buttons = (ACTIONS[list] ?? []).map((each) => button(each.label, () => change(view, row, each)));
  return make(
    "li",
    "",
    make("header", "", make("b", "", shown(row.key, row.key_encoding)), make("small", "", facts.filter(Boolean).join(" · ")), make("span", "", ...buttons)),
    ...(row.value ? [make("pre", "", row.value)] : []),
    ...(row.error ? [make("pre", "error", row.error)] : []),
  );
}

/** @param {View} view */
async function showList(view) {
  latest = view;
  input("kind").value = view.kind;
  input("name").value = shown(view.name.text, view.name.encoding);
  input("key").value = view.key;
  report("Loading …");
  /** @type {{rows: Row[], next: string, omits_evicted?: boolean, failure?: unknown}} */
  const page = await post("list", {
    kind: view.kind,
    name: view.name.text,
    name_encoding: view.name.encoding,
    key: view.key,
    cursor: view.cursors.at(-1),
  }).catch((failure) => ({ rows: [], next: "", failure }));
  if (latest !== view) return;
  const evicted = page.omits_evicted ? " Evicted states aren't shown; query the view quorate_entities in the set's database." : "";
  report(page.failure ?? `${many(page.rows.length, "item")}${page.next ? ", and more on the next page" : ""}.${evicted}`);
  at("rows").replaceChildren(...page.rows.map((row) => rowElement(view, row)));
  at("pages").hidden = view.cursors.length === 1 && !page.next;
  say(at("page"), `Page ${view.cursors.length}`);
  input("previous").disabled = view.cursors.length === 1;
  input("next").disabled = !page.next;
  at("previous").onclick = () => showList({ ...view, cursors: view.cursors.slice(0, -1) });
  at("next").onclick = () => showList({ ...view, cursors: [...view.cursors, page.next] });
}

/** @param {Summary} summary @param {string[]} lists */
function summaryElement(summary, lists) {
  const name = { text: summary.name, encoding: summary.name_encoding };
  const cells = lists.map((kind, i) => {
    const number = summary.counts[i];
    return make("td", "", button(typeof number === "number" ? count(number) : "show", () => showList({ kind, name, key: "", cursors: [""] })));
  });
  const notes = [summary.paused && "Paused.", summary.has_database && "Evicted states are in its database."].filter(Boolean).join(" ");
  return make("tr", "", make("th", "", shown(name.text, name.encoding), ...(notes ? [make("small", "", notes)] : [])), ...cells);
}

async function showNames() {
  /** @type {{sets: Summary[], queues: Summary[], errors: string[]}} */
  const names = await post("names", {}).catch((failure) => ({ sets: [], queues: [], errors: [failure.message] }));
  at("set-rows").replaceChildren(...names.sets.map((set) => summaryElement(set, SET_LISTS)));
  at("queue-rows").replaceChildren(...names.queues.map((queue) => summaryElement(queue, QUEUE_LISTS)));
  say(at("name-errors"), names.errors.join(" "));
}

at("search").addEventListener("submit", (event) => {
  event.preventDefault();
  const typed = input("name").value;
  const name = latest && typed === shown(latest.name.text, latest.name.encoding) ? latest.name : { text: typed, encoding: "utf-8" };
  showNames();
  showList({ kind: input("kind").value, name, key: input("key").value, cursors: [""] });
});

showNames();

// Lists and changes jobs and durable entities. Names and values only ever become text.
// @ts-check

import { TIMEOUT_MS, describeRefusal, fieldsOf, link, linkTo, messageOf, nameIn, post, shown, urlOf } from "./data_links.js";
import { historyReport, oldestWorkReport, troubleElement } from "./data_reports.js";
import { at, make, noteFocus, say, updateChildren } from "./dom.js";
import { count, many, span } from "./words.js";

/**
 * @typedef {import("./data_links.js").Name} Name
 * @typedef {import("./data_links.js").View} View
 * @typedef {import("./data_reports.js").Trouble} Trouble
 * @typedef {{name: string, name_encoding: string, counts: (number | null)[], paused: boolean, is_read_only: boolean, has_database?: boolean, troubles?: Trouble[]}} Summary
 * @typedef {object} Row Each name has a further field `NAME_encoding`.
 * @property {string} key
 * @property {string} stamp Makes a change fail if the row is stale.
 * @property {string} value
 * @property {string} note
 * @property {string} error
 * @property {number} time_ms
 * @property {number} attempts
 * @property {boolean} is_answered
 * @property {string} trace_id
 * @property {number} [since_ms]
 * @property {string} [state] Only a job has a state and an asker, and only an entity's item has the other fields.
 * @property {string} [asker]
 * @property {string} [type]
 * @property {string} [reminder]
 * @property {string} [id]
 * @property {string} [receiver]
 * @property {boolean} [awaits_job]
 * @property {Row | null} [job]
 * @property {string} [job_error]
 * @property {boolean} [is_queue_paused]
 * @property {boolean} [is_queue_read_only]
 * @typedef {{rows: Row[], next: string, is_read_only: boolean, is_queue_unknown?: boolean, is_queue_paused?: boolean}} Page
 * @typedef {{label: string, past: string, action: string, item?: "reminder" | "id"}} Action
 * @typedef {{changed: number, stale: number, answered: number, running: number}} Tally
 */

const SET_LISTS = ["states", "reminders", "messages", "dead", "questions", "rows"];
const QUEUE_LISTS = ["waiting", "running", "done", "failed"];
const REFRESH_MS = 5_000;
/** The node's limits for one request. */
const ROWS_PER_CHANGE = 50;
const CHANGE_BYTES_MAX = 60_000;
const FORMATTED_LENGTH_MAX = 256 * 1_024;
const INDENT_LEVELS_MAX = 16;

/** What each list contains. @type {Record<string, string>} */
const NOUNS = {
  states: "state",
  reminders: "reminder",
  messages: "message",
  dead: "dead letter",
  questions: "question",
  rows: "row",
  waiting: "unfinished job",
  running: "running job",
  done: "done job",
  failed: "failed job",
  job: "job",
};

/** @type {Action} */
const CANCEL_JOB = { label: "Cancel", past: "Cancelled", action: "cancel_job" };

/** The actions for a list of items, or for a job's state. @type {Record<string, Action[]>} */
const ACTIONS = {
  reminders: [{ label: "Cancel", past: "Cancelled", action: "cancel_reminder", item: "reminder" }],
  messages: [{ label: "Discard", past: "Discarded", action: "discard_message", item: "id" }],
  dead: [
    { label: "Retry", past: "Retried", action: "retry_dead_letter", item: "id" },
    { label: "Discard", past: "Discarded", action: "discard_dead_letter", item: "id" },
  ],
  waiting: [CANCEL_JOB],
  running: [CANCEL_JOB],
  failed: [
    { label: "Retry", past: "Retried", action: "retry_job" },
    { label: "Discard", past: "Discarded", action: "cancel_job" },
  ],
};

/** @type {{element: HTMLElement, load: (isPeriodic: boolean) => Promise<void>}[]} */
let lists = [];
let isChanging = false;
let isStopRequested = false;
/** Numbers the requests for names, so that a late response is ignored. */
let namesRequest = 0;
/** How far each URL was scrolled when the operator left it. @type {Map<string, number>} */
const scrollPositions = new Map();

// -- values -----------------------------------------------------------------------------------------

/** @param {string} id */
const input = (id) => /** @type {HTMLInputElement} */ (at(id));

/** @param {string} text */
const capitalized = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/** Indents JSON, and returns other text as it is. Copies the tokens, because parsing rounds numbers. @param {string} text */
function formatted(text) {
  if (text.length > FORMATTED_LENGTH_MAX || !/^\s*[[{]/.test(text)) return text;
  try {
    JSON.parse(text);
  } catch {
    return text;
  }
  let depth = 0;
  const newLine = () => `\n${"  ".repeat(Math.min(depth, INDENT_LEVELS_MAX))}`;
  return text.replace(/"(?:[^"\\]|\\.)*"|[[{]\s*[\]}]|[[\]{},:]|\s+/g, (token) => {
    if (token.startsWith('"')) return token;
    if (token === ":") return ": ";
    if (token === ",") return `,${newLine()}`;
    if (token === "[" || token === "{") {
      depth += 1;
      return token + newLine();
    }
    if (token === "]" || token === "}") {
      depth -= 1;
      return newLine() + token;
    }
    return token.replace(/\s/g, "");
  });
}

// -- the view in the URL ----------------------------------------------------------------------------

/** @returns {View | null} */
function viewInUrl() {
  const query = new URLSearchParams(location.hash.slice(1));
  const fields = Object.fromEntries(query);
  const kind = fields.kind ?? "";
  const isKnown = kind === "entity" || kind === "job" ? Boolean(fields.key) : kind === "oldest" || Object.hasOwn(NOUNS, kind);
  if (!isKnown || !fields.name) return null;
  const selection = fields.key ? { key: nameIn(fields, "key") } : { prefix: fields.prefix ?? "" };
  return { kind, name: nameIn(fields, "name"), ...selection, page: Number(fields.page) || 1, cursors: query.getAll("cursor") };
}

/** @param {View} view */
function navigate(view) {
  const before = location.hash;
  location.hash = urlOf(view);
  if (location.hash === before) refresh();
}

// -- elements ---------------------------------------------------------------------------------------

/** @param {string} label @param {() => unknown} onClick */
function button(label, onClick) {
  const out = /** @type {HTMLButtonElement} */ (make("button", "", label));
  out.addEventListener("click", onClick);
  return out;
}

/** @param {string} label @param {() => unknown} onChange */
function checkbox(label, onChange) {
  const out = document.createElement("input");
  out.type = "checkbox";
  out.setAttribute("aria-label", label);
  out.addEventListener("change", onChange);
  return out;
}

/** @param {string} text @param {boolean} [hasFailed] */
function report(text, hasFailed = false) {
  at("outcome").hidden = text === "";
  at("outcome").className = hasFailed ? "failed" : "";
  say(at("status"), text);
}

/** @param {Row} row @param {string} kind */
function factsElement(row, kind) {
  const list = row.state ?? kind;
  const event = list === "dead" || list === "failed" ? "last attempt" : list === "questions" ? "times out" : "due";
  const facts = [
    row.state ?? row.type,
    row.reminder && `reminder ${shown(nameIn(row, "reminder"))}`,
    row.note,
    row.is_answered && !row.state && "its asker was told of the failure",
    row.time_ms && `${event} ${new Date(row.time_ms).toLocaleString()}`,
    row.since_ms && `${kind === "questions" ? "asked" : "sent"} ${span(Date.now() - row.since_ms)} ago`,
    row.attempts && many(row.attempts, "failed attempt"),
    row.trace_id && `trace ${row.trace_id}`,
  ];
  return make("small", "", facts.filter(Boolean).join(" · "));
}

/** @param {Row} row */
function contentElements(row) {
  return [...(row.value ? [make("pre", "", formatted(row.value))] : []), ...(row.error ? [make("pre", "error", row.error)] : [])];
}

/** @param {Name} name @param {Row} row @param {string} kind @param {boolean} isReadOnly */
function actionsElement(name, row, kind, isReadOnly) {
  const list = row.state ?? kind;
  const actions = isReadOnly ? [] : (ACTIONS[list] ?? []);
  return make("span", "", ...actions.map((each) => button(each.label, () => changeRow(name, row, list, each))));
}

/** Returns a job's asker, or a question's receiver. @param {Row} row */
function relatedElements(row) {
  const field = row.asker ? "asker" : "receiver";
  if (!row[field]) return [];
  const [name, key] = [nameIn(row, `${field}_set`), nameIn(row, field)];
  const target = linkTo(name, key, Boolean(row.awaits_job));
  const header = make("header", "", make("span", "", row.asker ? "Asked by " : row.awaits_job ? "Job " : "Sent to ", target));
  if (row.job) header.append(factsElement(row.job, "job"), actionsElement(name, row.job, "job", Boolean(row.is_queue_read_only)));
  else if (row.awaits_job) header.append(make("small", "", row.job_error ?? "The job no longer exists."));
  if (row.is_queue_paused) header.append(make("small", "", "Its queue is paused."));
  return [make("div", "related", header, ...(row.job ? contentElements(row.job) : []))];
}

// -- changes ----------------------------------------------------------------------------------------

/** Runs one change at a time, and then shows its outcome with fresh data. @param {() => Promise<string>} change */
async function runChange(change) {
  const restoreFocus = noteFocus();
  isChanging = true;
  isStopRequested = false;
  at("lists").inert = at("names").inert = true;
  report("Working …");
  const outcome = await change().catch((failure) => new Error(messageOf(failure)));
  at("stop").hidden = true;
  await refresh();
  isChanging = at("lists").inert = at("names").inert = false;
  restoreFocus();
  report(messageOf(outcome), outcome instanceof Error);
}

/** @param {Row} row @param {Action} chosen */
function targetOf(row, chosen) {
  return { ...fieldsOf("key", nameIn(row, "key")), ...(chosen.item && fieldsOf("item", nameIn(row, chosen.item))), stamp: row.stamp };
}

/** @param {Name} name @param {Row} row @param {string} list @param {Action} chosen */
async function changeRow(name, row, list, chosen) {
  const subject = `the ${NOUNS[list]} ${row.state ? "" : "of "}${shown(nameIn(row, "key"))}`;
  const warning = chosen.label === "Retry" && row.is_answered ? " Its asker was told of the failure, and gets no second reply." : "";
  if (!confirm(`${chosen.label} ${subject}?${warning}`)) return;
  await runChange(async () => {
    await post("change", { action: chosen.action, ...fieldsOf("name", name), ...targetOf(row, chosen) });
    return `${chosen.past} ${subject}.`;
  });
}

/** @param {Tally} tally @param {Action} chosen @param {string} noun */
function describeTally(tally, chosen, noun) {
  const reasons = [
    tally.stale && `${tally.stale} changed meanwhile`,
    tally.answered && `${tally.answered} already reported to the asker as failed`,
    tally.running && `${tally.running} running`,
  ].filter(Boolean);
  const skipped = tally.stale + tally.answered + tally.running;
  return `${chosen.past} ${many(tally.changed, noun)}, skipped ${skipped}${skipped ? ` (${reasons.join(", ")})` : ""}.`;
}

/** @param {object[]} targets */
function nextBatch(targets) {
  const batch = targets.slice(0, ROWS_PER_CHANGE);
  while (batch.length > 1 && new Blob([JSON.stringify(batch)]).size > CHANGE_BYTES_MAX) batch.pop();
  return batch;
}

/** Changes the rows of `pages`, until they end, a change fails, or the operator stops it.
 * @param {View} view @param {Action} chosen @param {Iterable<Row[]> | AsyncIterable<Row[]>} pages @param {boolean} sparesRunning */
async function changeRows(view, chosen, pages, sparesRunning) {
  const tally = { changed: 0, stale: 0, answered: 0, running: 0 };
  const progress = () => describeTally(tally, chosen, NOUNS[view.kind] ?? "");
  at("stop").hidden = false;
  try {
    for await (const rows of pages) {
      const targets = [];
      for (const row of rows) {
        // The asker may have compensated for the failure, so such a retry needs its own confirmation.
        if (chosen.label === "Retry" && row.is_answered) tally.answered += 1;
        else if (sparesRunning && row.state === "running") tally.running += 1;
        else targets.push(targetOf(row, chosen));
      }
      while (targets.length > 0 && !isStopRequested) {
        const done = await post("change", { action: chosen.action, ...fieldsOf("name", view.name), rows: nextBatch(targets) });
        tally.changed += done.count;
        tally.stale += done.skipped;
        if (done.error) throw new Error(describeRefusal(done.error, "change"));
        targets.splice(0, done.count + done.skipped);
        report(`Working … ${progress()}`);
      }
      if (isStopRequested) return `Stopped. ${progress()}`;
    }
  } catch (failure) {
    throw new Error(`${progress()} Stopped by an error: ${messageOf(failure)}`, { cause: failure });
  }
  return progress();
}

// -- lists ------------------------------------------------------------------------------------------

/** @param {View} view @param {string} cursor @returns {Promise<Page>} */
function readPage(view, cursor) {
  const selection = view.key ? fieldsOf("key", view.key) : { prefix: view.prefix ?? "" };
  return post("list", { kind: view.kind, ...fieldsOf("name", view.name), ...selection, cursor, with_asker: true });
}

/** @param {View} view */
async function* allPages(view) {
  let cursor = "";
  do {
    const page = await readPage(view, cursor);
    yield page.rows;
    cursor = page.next;
  } while (cursor);
}

/** Returns which items a view has, such as ` in mails that start with "a"`. @param {View} view */
function scopeOf(view) {
  const names = QUEUE_LISTS.includes(view.kind) ? "names" : "keys";
  return `${view.key ? ` of ${shown(view.key)}` : ""} in ${shown(view.name)}${view.prefix ? ` whose ${names} start with “${view.prefix}”` : ""}`;
}

/** One page of a list, with its selection and its bulk actions. */
class List {
  /** The shown rows, by their identity and stamp. @type {Map<string, {row: Row, json: string, element: HTMLElement, box: HTMLInputElement}>} */
  #entries = new Map();
  #request = 0;
  #pageSummary = "Loading …";
  #summary = make("p", "summary", this.#pageSummary);
  #rows = make("ol", "");
  #pages = make("nav", "");
  #selectAll = checkbox("Select page", () => {
    for (const { box } of this.#entries.values()) box.checked = this.#selectAll.checked;
    this.#showSelection();
  });

  /** @param {View} view @param {string} heading */
  constructor(view, heading) {
    this.view = view;
    this.noun = NOUNS[view.kind] ?? "";
    this.actions = ACTIONS[view.kind] ?? [];
    this.selectionButtons = this.actions.map((each) => button(`${each.label} selected`, () => this.#changeSelected(each)));
    const allButtons = this.actions.map((each) => button(`${each.label} all`, () => this.#changeAll(each)));
    this.tools = make("div", "tools", make("label", "", this.#selectAll, " Select page"), make("span", "", ...this.selectionButtons), make("span", "", ...allButtons));
    this.tools.hidden = this.#pages.hidden = true;
    this.#pages.dataset.id = `pages of ${view.kind}`;
    const header = make("header", "", ...(heading ? [make("h3", "", heading)] : []), this.#summary);
    this.element = make("section", view.key ? "list whole" : "list", header, this.tools, this.#rows, this.#pages);
    this.element.dataset.kind = this.element.dataset.id = view.kind;
  }

  #selected() {
    return [...this.#entries.values()].filter(({ box }) => box.checked).map(({ row }) => row);
  }

  #hasSelection() {
    const text = getSelection();
    return this.#selected().length > 0 || Boolean(text && !text.isCollapsed && text.containsNode(this.#rows, true));
  }

  /** A periodic load leaves a list with a selection as it is. @param {boolean} isPeriodic */
  async load(isPeriodic) {
    if (isPeriodic && this.#hasSelection()) return;
    const request = ++this.#request;
    try {
      const page = await readPage(this.view, this.view.cursors?.at(-1) ?? "");
      if (request === this.#request && !(isPeriodic && this.#hasSelection())) this.#show(page);
    } catch (failure) {
      if (request !== this.#request) return;
      this.#summary.classList.add("failed");
      say(this.#summary, `${messageOf(failure)}${this.#entries.size > 0 ? " These rows may be stale." : ""}`);
    }
  }

  /** @param {Page} page */
  #show(page) {
    const previous = this.#entries;
    this.#entries = new Map();
    for (const row of page.rows) {
      const identity = JSON.stringify([this.view.kind, nameIn(row, "key"), row.reminder, row.id, row.note]);
      const id = identity + row.stamp;
      const old = previous.get(id);
      const json = JSON.stringify([row, page.is_read_only]);
      const entry = old?.json === json ? old : { row, json, ...this.#makeRow(row, page.is_read_only) };
      if (row.since_ms) say(/** @type {HTMLElement} */ (entry.element.querySelector("small")), factsElement(row, this.view.kind).textContent ?? "");
      entry.element.dataset.id = identity;
      entry.box.checked = !page.is_read_only && Boolean(old?.box.checked);
      this.#entries.set(id, entry);
    }
    updateChildren(this.#rows, [...this.#entries.values()].map(({ element }) => element));
    const more = !page.next ? "" : page.rows.length > 0 ? ", and more on the next page" : " so far; the next page continues the search";
    const queue = page.is_queue_unknown ? " No queue of this name has jobs or workers; check the name." : page.is_queue_paused ? " The queue is paused." : "";
    this.#pageSummary = `${many(page.rows.length, this.noun)}${more}.${queue}`;
    this.#summary.classList.remove("failed");
    this.tools.hidden = this.actions.length === 0 || page.is_read_only || (page.rows.length === 0 && !page.next);
    this.#showSelection();
    this.#showPages(page.next);
  }

  #showSelection() {
    const selected = this.#selected().length;
    this.#selectAll.checked = selected > 0 && selected === this.#entries.size;
    this.#selectAll.indeterminate = selected > 0 && selected < this.#entries.size;
    for (const each of this.selectionButtons) each.disabled = selected === 0;
    say(this.#summary, `${this.#pageSummary}${selected ? ` ${selected} selected; auto-refresh skips this list.` : ""}`);
  }

  /** @param {string} next */
  #showPages(next) {
    if (this.#pages.dataset.next === next) return;
    this.#pages.dataset.next = next;
    const { cursors = [], page = 1 } = this.view;
    this.#pages.hidden = cursors.length === 0 && !next;
    // The URL has only the latest cursors, so the page before them is the first page.
    const back = link(cursors.length === 1 && page > 2 ? "First" : "Previous", { ...this.view, page: page - 1, cursors: cursors.slice(0, -1) });
    const forward = link("Next", { ...this.view, page: page + 1, cursors: [...cursors, next] });
    updateChildren(this.#pages, [...(cursors.length > 0 ? [back] : []), make("span", "", `Page ${page}`), ...(next ? [forward] : [])]);
  }

  /** @param {Row} row @param {boolean} isReadOnly */
  #makeRow(row, isReadOnly) {
    const { kind, name } = this.view;
    const key = nameIn(row, "key");
    const box = checkbox(`Select ${shown(key)}`, () => this.#showSelection());
    const title = make("b", "", link(shown(key), { kind: row.state ? "job" : "entity", name, key }));
    const header = make("header", "", title, factsElement(row, kind), actionsElement(name, row, kind, isReadOnly));
    if (this.actions.length > 0 && !isReadOnly) header.prepend(box);
    return { box, element: make("li", "", header, ...contentElements(row), ...relatedElements(row)) };
  }

  /** @param {Action} chosen */
  async #changeSelected(chosen) {
    const rows = this.#selected();
    const running = rows.filter((row) => row.state === "running").length;
    if (!confirm(`${chosen.label} ${many(rows.length, this.noun)}${running ? `, including ${running} running` : ""}?`)) return;
    await runChange(() => changeRows(this.view, chosen, [rows], false));
  }

  /** @param {Action} chosen */
  async #changeAll(chosen) {
    const sparesRunning = this.view.kind === "waiting";
    if (!confirm(`${chosen.label} all ${this.noun}s${scopeOf(this.view)}, on all pages?${sparesRunning ? " Running jobs are skipped." : ""}`)) return;
    await runChange(() => changeRows(this.view, chosen, allPages(this.view), sparesRunning));
  }
}

// -- the page ---------------------------------------------------------------------------------------

/** @param {Summary} summary @param {"set" | "queue"} owner */
function summaryElement(summary, owner) {
  const name = nameIn(summary, "name");
  const cells = summary.counts.map((number, i) => {
    const kind = (owner === "set" ? SET_LISTS : QUEUE_LISTS)[i] ?? "";
    return make("td", "", link(number === null ? "show" : count(number), { kind, name }));
  });
  if (owner === "set") cells.push(make("td", "", link("show", { kind: "oldest", name })));
  const verb = summary.paused ? "resume" : "pause";
  const toggle = button(capitalized(verb), async () => {
    if (!confirm(`${capitalized(verb)} the ${owner} ${shown(name)}?`)) return;
    await runChange(async () => {
      await post("change", { action: `${verb}_${owner}`, ...fieldsOf("name", name) });
      return `${capitalized(verb)}d the ${owner} ${shown(name)}.`;
    });
  });
  toggle.hidden = summary.is_read_only;
  const troubles = (summary.troubles ?? []).map((each) => troubleElement(name, each));
  const notes = [summary.is_read_only && "Read-only.", summary.paused && "Paused.", summary.has_database && "Its states, rows and reminders are in SQL."].filter(Boolean).join(" ");
  return make("tr", "", make("th", "", make("span", "", shown(name)), toggle, ...(notes ? [make("small", "", notes)] : []), ...troubles), ...cells);
}

/** @param {"set" | "queue"} owner @param {Summary[]} summaries */
function showSummaries(owner, summaries) {
  const table = at(`${owner}-rows`);
  const previous = new Map([...table.querySelectorAll("tr")].map((row) => [row.dataset.json, row]));
  const rows = summaries.map((summary) => {
    const json = JSON.stringify(summary);
    const row = previous.get(json) ?? summaryElement(summary, owner);
    row.dataset.json = json;
    row.dataset.id = `${owner} ${summary.name}`;
    return row;
  });
  updateChildren(table, rows);
}

/** Shows the troubles of the entity in the URL. @param {Summary[]} sets */
function showTroubles(sets) {
  const view = viewInUrl();
  /** @param {Name} name @param {Name | undefined} other */
  const isSame = (name, other) => name.text === other?.text && name.encoding === other.encoding;
  const set = view?.kind === "entity" ? sets.find((each) => isSame(nameIn(each, "name"), view.name)) : undefined;
  const troubles = set?.troubles?.filter((each) => isSame(nameIn(each, "key"), view?.key)) ?? [];
  updateChildren(at("troubles"), view ? troubles.map((each) => troubleElement(view.name, each)) : []);
}

async function showNames() {
  const request = ++namesRequest;
  try {
    /** @type {{sets: Summary[], queues: Summary[], errors: string[], may_open_dashboard: boolean}} */
    const names = await post("names", {});
    if (request !== namesRequest) return;
    showSummaries("set", names.sets);
    showSummaries("queue", names.queues);
    showTroubles(names.sets);
    at("dashboard").hidden = !names.may_open_dashboard;
    say(at("name-errors"), names.errors.join(" "));
    say(at("updated"), `Updated ${new Date().toLocaleTimeString()}`);
  } catch (failure) {
    if (request === namesRequest) say(at("name-errors"), messageOf(failure));
  }
}

function refresh(isPeriodic = false) {
  return Promise.all([showNames(), ...lists.map((list) => list.load(isPeriodic))]);
}

/** Counting a large set takes the leader's time, so a slow refresh delays the next one. */
async function refreshPeriodically() {
  const start = performance.now();
  if (input("periodic").checked && !document.hidden && !isChanging) await refresh(true);
  setTimeout(refreshPeriodically, Math.min(TIMEOUT_MS, Math.max(REFRESH_MS, 10 * (performance.now() - start))));
}

/** The history is last, because it may be long. @param {Name} name @param {Name} key */
function entityLists(name, key) {
  const items = SET_LISTS.map((kind) => new List({ kind, name, key }, capitalized(kind === "states" ? "state" : `${NOUNS[kind]}s`)));
  return [...items, historyReport(name, key)];
}

/** Resolves when the view's lists have loaded. */
async function showView() {
  history.replaceState({ isVisited: true }, "");
  const view = viewInUrl();
  let title = `Oldest work${view ? ` in ${shown(view.name)}` : ""}`;
  if (!view || view.kind === "oldest") {
    lists = [oldestWorkReport(view?.name)];
  } else {
    const isSingle = view.kind === "entity" || view.kind === "job";
    input("kind").value = view.kind === "entity" ? "states" : view.kind === "job" ? "waiting" : view.kind;
    input("name").value = shown(view.name);
    input("key").value = view.key ? shown(view.key) : (view.prefix ?? "");
    title = capitalized(isSingle && view.key ? `${view.kind} ${shown(view.key)} in ${shown(view.name)}` : `${NOUNS[view.kind]}s${scopeOf(view)}`);
    lists = view.kind === "entity" && view.key ? entityLists(view.name, view.key) : [new List(view, "")];
  }
  say(at("title"), title);
  document.title = `${title} – quorate`;
  if (!isChanging) report("");
  showTroubles([]);
  at("lists").replaceChildren(...lists.map((list) => list.element));
  showNames();
  await Promise.all(lists.map((list) => list.load(false)));
}

/** Back and Forward return to the old position. The browser can't do that, because the lists load later.
 * @param {HashChangeEvent} event */
async function changeView(event) {
  scrollPositions.set(event.oldURL, scrollY);
  const position = history.state?.isVisited ? scrollPositions.get(event.newURL) : undefined;
  if (position === undefined) revealLists();
  await showView();
  if (position !== undefined && location.href === event.newURL) scrollTo(0, position);
}

function revealLists() {
  const { top } = at("title").getBoundingClientRect();
  if (top < 0 || top > 0.7 * innerHeight) at("search").scrollIntoView();
}

/** Keeps the encoding and the line breaks of a name that the operator hasn't edited; an input drops both.
 * @param {string} id @param {Name | undefined} current @returns {Name} */
function typedName(id, current) {
  const text = input(id).value;
  return current && text === shown(current).replace(/[\r\n]/g, "") ? current : { text, encoding: "utf-8" };
}

at("search").addEventListener("submit", (event) => {
  event.preventDefault();
  const current = viewInUrl();
  const [kind, name, key] = [input("kind").value, typedName("name", current?.name), typedName("key", current?.key)];
  if (event.submitter === at("open") && key.text) navigate({ kind: SET_LISTS.includes(kind) ? "entity" : "job", name, key });
  else navigate({ kind, name, prefix: input("key").value });
});
at("refresh").addEventListener("click", () => refresh());
at("stop").addEventListener("click", () => (isStopRequested = true));
addEventListener("hashchange", changeView);
addEventListener("beforeunload", (event) => isChanging && event.preventDefault());

history.scrollRestoration = "manual";
showView();
setTimeout(refreshPeriodically, REFRESH_MS);

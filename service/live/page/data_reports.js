// The console's read-only reports: the troubled entities, the oldest work, and an entity's history.
// @ts-check

import { fieldsOf, link, linkTo, messageOf, nameIn, post, shown } from "./data_links.js";
import { make, say, updateChildren } from "./dom.js";
import { many, span } from "./words.js";

/**
 * Each name has a further field `NAME_encoding`.
 * @typedef {import("./data_links.js").Name} Name
 * @typedef {{check: string, process: string, key: string, message: string}} Trouble The key is empty if the whole set is affected.
 * @typedef {{message: string, age_ms: number | null, peer_name: string, is_peer_job: boolean, note: string, trace_id: string}} Work
 * @typedef {{count: number, oldest: Work[]}} WorkList
 * @typedef {{questions: WorkList, running_jobs: WorkList, deliveries: WorkList, paused_sets: string[], paused_queues: string[], omissions: string[], hides_sets: boolean, hides_queues: boolean}} OldestWork
 * @typedef {{code: string, message: string}} Failure
 * @typedef {{kind: string, message: string, name: string}} Output
 * @typedef {object} Call
 * @property {number} time_ms
 * @property {string} trigger
 * @property {string} message
 * @property {string} caller
 * @property {string} sender
 * @property {boolean} is_from_job
 * @property {Failure | null} received
 * @property {Failure | null} failure
 * @property {boolean} is_dead_letter
 * @property {boolean} erases
 * @property {Output[]} outputs
 * @property {number} omitted_outputs
 * @property {string} trace_id
 * @property {string} message_json
 * @property {string} reply_json
 * @typedef {{start: string, start_note: string, since_ms: number, calls: Call[]}} History
 */

/** @type {Record<string, string>} */
const OUTPUT_VERBS = {
  message: "sends",
  question: "asks",
  job: "adds the job",
  asked_job: "asks the job",
  reminder: "sets the reminder",
  cancelled_reminder: "cancels the reminder",
};

/** @type {Record<string, string>} */
const TROUBLES = {
  hung_handlers: "A handler hangs",
  overloaded_entities: "Requests wait too long",
  overdue_deliveries: "A delivery is overdue",
  wrong_clocks: "The clock is wrong",
};

/** Shows the node's reply to one request. A periodic load leaves selected text alone.
 * @template Reply
 * @param {string} kind @param {Record<string, string>} fields @param {(reply: Reply) => HTMLElement[]} describe @param {string} [heading] */
function report(kind, fields, describe, heading) {
  const status = make("p", "note", "Loading …");
  const content = make("div", "");
  const element = make("section", "report", ...(heading ? [make("h3", "", heading)] : []), status, content);
  element.dataset.kind = element.dataset.id = kind;
  let lastRequest = 0;
  /** @param {boolean} isPeriodic */
  async function load(isPeriodic) {
    const request = ++lastRequest;
    const reply = await post("list", { kind, ...fields }).catch((failure) => new Error(messageOf(failure)));
    if (request !== lastRequest) return;
    status.hidden = !(reply instanceof Error);
    status.classList.add("failed");
    if (reply instanceof Error) return say(status, reply.message);
    const selection = getSelection();
    if (isPeriodic && selection && !selection.isCollapsed && selection.containsNode(content, true)) return;
    const next = describe(reply);
    if (next.map((each) => each.textContent).join("") !== content.textContent) updateChildren(content, next);
  }
  return { element, load };
}

/** @param {(string | false)[]} facts */
const factsOf = (facts) => make("small", "", facts.filter(Boolean).join(" · "));

// -- troubled entities ------------------------------------------------------------------------------

/** @param {Name} name The set. @param {Trouble} trouble */
export function troubleElement(name, trouble) {
  const key = nameIn(trouble, "key");
  const out = make("p", "trouble", `${TROUBLES[trouble.check] ?? trouble.check} at ${trouble.process}`);
  if (key.text) out.append(": key ", link(shown(key), { kind: "entity", name, key }));
  out.append(trouble.message ? `, message ${trouble.message}.` : ".");
  return out;
}

// -- the oldest work --------------------------------------------------------------------------------

/** @param {WorkList} list @param {string} id @param {[string, string]} nouns @param {string} relation @param {string} scope */
function workSection(list, id, [noun, plural], relation, scope) {
  const rows = list.oldest.map((work) => {
    const subject = make("b", "", linkTo(nameIn(work, "name"), nameIn(work, "key"), id === "running_jobs"));
    const peer = work.peer_name ? [` ${relation} `, linkTo(nameIn(work, "peer_name"), nameIn(work, "peer_key"), work.is_peer_job)] : [];
    const facts = factsOf([work.message, work.note, work.trace_id && `trace ${work.trace_id}`]);
    return make("li", "", make("time", "", work.age_ms === null ? "unknown age" : span(work.age_ms)), make("div", "", make("p", "", subject, ...peer), facts));
  });
  const shownCount = list.count > rows.length && rows.length > 0 ? `; the oldest ${rows.length}` : "";
  const out = make("section", "", make("h3", "", `${many(list.count, noun, plural)}${scope}${shownCount}`), make("ol", "", ...rows));
  out.id = id;
  return out;
}

/** Without a set, reports on all sets and queues. @param {Name} [set] */
export function oldestWorkReport(set) {
  return report("oldest", set ? fieldsOf("name", set) : {}, (/** @type {OldestWork} */ work) => {
    const inSets = work.hides_sets ? " in the sets that you may read" : "";
    const inQueues = work.hides_queues ? " in the queues that you may read" : "";
    const hidden = [work.hides_sets && "sets", work.hides_queues && "queues"].filter(Boolean).join(" and ");
    return [
      ...(hidden ? [make("p", "note failed", `You have no access to some ${hidden}, so their work isn't shown.`)] : []),
      ...work.paused_sets.map((name) => make("p", "note failed", `The set ${name} is paused, so it gets no messages and no reminders.`)),
      ...work.paused_queues.map((name) => make("p", "note failed", `The queue ${name} is paused, so its ready jobs don't start.`)),
      ...work.omissions.map((text) => make("p", "note", text)),
      workSection(work.questions, "questions", ["open question", "open questions"], "awaits", inSets),
      ...(set ? [] : [workSection(work.running_jobs, "running_jobs", ["running job", "running jobs"], "for", inQueues)]),
      workSection(work.deliveries, "deliveries", ["overdue delivery", "overdue deliveries"], "from", inSets),
    ];
  });
}

// -- an entity's history ----------------------------------------------------------------------------

/** @param {number} ms */
const preciseTime = (ms) =>
  new Date(ms).toLocaleString(undefined, { month: "short", day: "numeric", hour: "2-digit", minute: "2-digit", second: "2-digit", fractionalSecondDigits: 3 });

/** @param {Failure} failure */
const failureElement = (failure) => make("mark", "", `${failure.code} ${failure.message}`.trim());

/** @param {Output} output */
function outputElement(output) {
  const key = nameIn(output, "key");
  const target = output.name ? linkTo(nameIn(output, "name"), key, output.kind.endsWith("job")) : shown(key);
  return make("p", "output", `${OUTPUT_VERBS[output.kind] ?? output.kind} `, target, output.message && `: ${output.message}`);
}

/** @param {Call} call */
function callElement(call) {
  const sender = nameIn(call, "sender");
  const cause = make("p", "", `${call.trigger} `, make("b", "", call.message), call.caller && ` by ${call.caller}`);
  if (call.trigger === "reminder") cause.append(` named ${shown(sender)}`);
  else if (call.sender) cause.append(" from ", linkTo(nameIn(call, "sender_set"), sender, call.is_from_job));
  if (call.received) cause.append(": ", failureElement(call.received));
  cause.append(" → ", call.failure ? failureElement(call.failure) : "ok");
  const payloads = [call.message_json, call.reply_json && `→ ${call.reply_json}`].filter(Boolean).map((text) => make("pre", "", text));
  const facts = factsOf([
    call.omitted_outputs > 0 && many(call.omitted_outputs, "further output"),
    call.erases && "erases the entity",
    call.is_dead_letter && "dead-lettered",
    call.trace_id && `trace ${call.trace_id}`,
  ]);
  return make("li", "", make("time", "", preciseTime(call.time_ms)), make("div", "", cause, ...payloads, ...call.outputs.map(outputElement), facts));
}

/** @param {Name} name @param {Name} key */
export function historyReport(name, key) {
  /** @param {History} history */
  const describe = (history) => [
    make("p", "note", history.start === "disabled" ? history.start_note : `${many(history.calls.length, "call")} since ${preciseTime(history.since_ms)}. ${history.start_note}`),
    make("ol", "", ...history.calls.map(callElement)),
  ];
  return report("history", { ...fieldsOf("name", name), ...fieldsOf("key", key) }, describe, "History");
}

// The names, links and requests that the parts of the console share.
// @ts-check

import { make } from "./dom.js";

/**
 * A name as the node sends it: bytes that aren't UTF-8 are in base64.
 * @typedef {{text: string, encoding: string}} Name
 * @typedef {object} View What the URL's fragment selects.
 * @property {string} kind A list, `entity`, `job` or `oldest`.
 * @property {Name} name The set or the queue.
 * @property {Name} [key] Selects one entity or job.
 * @property {string} [prefix]
 * @property {number} [page]
 * @property {string[]} [cursors] Of the latest pages, up to the shown page.
 */

export const TIMEOUT_MS = 60_000;
const CURSORS_MAX = 20;

/** @param {Name} name */
export const shown = (name) => (name.encoding === "base64" ? `base64:${name.text}` : name.text);

/** @param {unknown} failure */
export const messageOf = (failure) => (failure instanceof Error ? failure.message : String(failure));

/** @param {object} object @param {string} field @returns {Name} */
export function nameIn(object, field) {
  const fields = /** @type {Record<string, string>} */ (object);
  return { text: fields[field] ?? "", encoding: fields[`${field}_encoding`] ?? "utf-8" };
}

/** @param {string} field @param {Name} name @returns {Record<string, string>} */
export function fieldsOf(field, name) {
  return { [field]: name.text, ...(name.encoding === "base64" && { [`${field}_encoding`]: name.encoding }) };
}

/** The store's own message about a permission names internal keys.
 * @param {{code: string, message: string}} error @param {string} path */
export function describeRefusal(error, path) {
  if (error.code !== "permission_denied") return error.message;
  return `Access is denied: you may not ${path === "change" ? "change" : "read"} this set or queue. Ask for a role with --entities or --queue.`;
}

/** Throws the node's error. @param {string} path @param {object} fields */
export async function post(path, fields) {
  const response = await fetch(new URL(`data/${path}`, location.origin + location.pathname), {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify(fields),
    signal: AbortSignal.timeout(TIMEOUT_MS),
  }).catch(() => {
    throw new Error(`The node doesn't respond.${path === "change" ? " The last change may have been applied." : ""}`);
  });
  const body = await response.json().catch(() => null);
  if (!response.ok || !body) throw new Error(body?.error ? describeRefusal(body.error, path) : `The node responds with status ${response.status}.`);
  return body;
}

/** The view is in the fragment, which keeps keys out of the logs of proxies. @param {View} view */
export function urlOf(view) {
  const query = new URLSearchParams({ kind: view.kind, ...fieldsOf("name", view.name), ...(view.key && fieldsOf("key", view.key)) });
  if (view.prefix) query.set("prefix", view.prefix);
  if (view.cursors?.length) query.set("page", String(view.page));
  for (const cursor of view.cursors?.slice(-CURSORS_MAX) ?? []) query.append("cursor", cursor);
  return `#${query}`;
}

/** @param {string} label @param {View} view */
export function link(label, view) {
  const out = make("a", "", label);
  out.setAttribute("href", urlOf(view));
  return out;
}

/** Links to an entity or a job. @param {Name} name @param {Name} key @param {boolean} isJob */
export function linkTo(name, key, isJob) {
  return link(`${shown(name)} ${shown(key)}`, { kind: isJob ? "job" : "entity", name, key });
}

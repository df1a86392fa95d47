// Shows the room that the URL's fragment names, and sends lines to it.
// @ts-check

/** @typedef {{who: string, text: string, key: string, refusal?: string}} UnsentLine Its idempotency key makes each retry safe. */

const RETRY_MS = 500;

/** @param {string} id */
const at = (id) => /** @type {HTMLInputElement} */ (document.getElementById(id));

const randomId = () => crypto.getRandomValues(new Uint32Array(4)).join("-");

function roomInUrl() {
  const name = location.hash.slice(1) || "lobby";
  try {
    return decodeURIComponent(name);
  } catch {
    return name; // Such as "100%".
  }
}

const windowId = randomId();
const room = roomInUrl();
const roomUrl = `rooms/${encodeURIComponent(room)}`;
let cursor = "0";
let lastSend = Promise.resolve();
/** Outlives a reload, in the window's storage. @type {Set<UnsentLine>} */
const unsent = new Set();
const unsentName = `unsent/${room}`;
const unshown = document.createDocumentFragment();

/** @param {string} tag @param {string} text */
function element(tag, text) {
  return Object.assign(document.createElement(tag), { textContent: text });
}

/** @param {{who: string, text: string, time: string}} line */
function show(line) {
  if (!unshown.hasChildNodes()) requestAnimationFrame(appendLines);
  const item = element("li", "");
  item.append(element("time", new Date(line.time).toLocaleTimeString()), element("b", line.who), element("span", line.text));
  unshown.append(item);
}

// Runs once per frame, because reading the scroll position forces a layout.
function appendLines() {
  const list = at("lines");
  const isAtEnd = list.scrollHeight - list.scrollTop - list.clientHeight < 40;
  list.append(unshown);
  if (isAtEnd) list.scrollTop = list.scrollHeight;
}

// The browser reconnects by itself, with Last-Event-ID. It gives up only after an error status, such
// as a proxy's 502 or the 401 before a login, and then the cursor resumes the stream.
function follow() {
  const source = new EventSource(`${roomUrl}/follow?window=${windowId}&cursor=${cursor}`);
  source.onopen = () => (at("status").textContent = "Connected");
  source.onmessage = (event) => {
    cursor = event.lastEventId;
    show(JSON.parse(event.data));
  };
  source.addEventListener("failure", (event) => {
    if (JSON.parse(event.data).error.code === "key_absent") location.reload(); // The room was removed.
  });
  source.onerror = () => {
    const isClosed = source.readyState === EventSource.CLOSED;
    at("status").textContent = isClosed && !at("token").hidden ? "Not connected. Is your token right?" : "Reconnecting…";
    if (isClosed) setTimeout(follow, RETRY_MS);
  };
}

/** Posts a line until the service takes or refuses it, and returns the reason of a refusal.
 * @param {UnsentLine} line @param {HTMLElement} note */
async function post({ who, text, key }, note) {
  const headers = { "Content-Type": "application/json", "Idempotency-Key": key };
  for (;;) {
    const response = await fetch(`${roomUrl}/say?window=${windowId}`, { method: "POST", headers, body: JSON.stringify({ who, text }) }).catch(() => null);
    if (response?.ok) return "";
    if (response && response.status <= 500 && response.status !== 401) {
      const body = await response.json().catch(() => null);
      return String(body?.error?.message || `Status ${response.status}.`);
    }
    note.textContent = response?.status === 401 ? "Waiting for the right token…" : "Sending…";
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
}

function saveUnsent() {
  sessionStorage.setItem(unsentName, JSON.stringify([...unsent]));
}

/** Shows a line as unsent until the service has it, or its author takes it back. @param {UnsentLine} line */
function say(line) {
  const note = element("small", "Sending…");
  const item = element("li", "");
  item.append(element("b", line.who), element("span", line.text), note);
  at("unsent").append(item);
  unsent.add(line);
  saveUnsent();
  const forget = () => {
    item.remove();
    unsent.delete(line);
    saveUnsent();
  };
  // One at a time, so the lines keep their order.
  lastSend = lastSend.then(async () => {
    line.refusal ||= await post(line, note);
    if (!line.refusal) return forget();
    saveUnsent();
    note.textContent = `Not sent: ${line.refusal}`;
    item.appendChild(element("button", "Edit")).onclick = () => {
      at("text").setRangeText(line.text);
      at("text").focus();
      forget();
    };
  });
}

/** Each window has its own cookie, and so its own user. An empty token deletes the cookie. @param {string} token */
function setCookie(token) {
  document.cookie = `chat_token${windowId}=${encodeURIComponent(token)}; SameSite=Strict${token ? "" : "; Max-Age=0"}`;
}

at("room").textContent = `#${room}`;
at("form").onsubmit = (event) => {
  event.preventDefault();
  say({ who: at("who").value, text: at("text").value, key: randomId() });
  at("text").value = "";
};
at("token").value = sessionStorage.getItem("token") ?? "";
at("token").oninput = () => {
  sessionStorage.setItem("token", at("token").value);
  setCookie(at("token").value);
};
addEventListener("pageshow", () => setCookie(at("token").value)); // Also after Back.
addEventListener("pagehide", () => setCookie(""));
addEventListener("hashchange", () => location.reload());
setCookie(at("token").value);
if (room === "." || room === "..") {
  // A browser removes these from a URL's path, even if they are encoded.
  at("status").textContent = "A room can't have this name. Choose another one in the address.";
  at("form").inert = true;
} else {
  follow();
  for (const line of JSON.parse(sessionStorage.getItem(unsentName) ?? "[]")) say(line);
}
fetch("has_logins.json").then(async (response) => (at("token").hidden = !(await response.json())));

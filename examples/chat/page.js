// Shows the room that the URL's fragment names, and sends lines to it.
// @ts-check

const RETRY_MS = 500;

/** @param {string} id */
const at = (id) => /** @type {HTMLInputElement} */ (document.getElementById(id));

const randomId = () => crypto.getRandomValues(new Uint32Array(4)).join("-");

const windowId = randomId();
const room = decodeURIComponent(location.hash.slice(1)) || "lobby";
const roomUrl = `rooms/${encodeURIComponent(room)}`;
let cursor = "0";
let lastSend = Promise.resolve();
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

/** The idempotency key makes each retry safe. @param {string} who @param {string} text */
async function say(who, text) {
  const key = randomId();
  const headers = { "Content-Type": "application/json", "Idempotency-Key": key };
  for (;;) {
    const response = await fetch(`${roomUrl}/say?window=${windowId}`, { method: "POST", headers, body: JSON.stringify({ who, text }) }).catch(() => null);
    if (response?.ok) return;
    if (response && response.status <= 500) {
      at("status").textContent = `"${text}" wasn't sent: status ${response.status}.`;
      return;
    }
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
}

/** Each window has its own cookie, and so its own user. An empty token deletes the cookie. @param {string} token */
function setCookie(token) {
  document.cookie = `chat_token${windowId}=${encodeURIComponent(token)}; SameSite=Strict${token ? "" : "; Max-Age=0"}`;
}

at("room").textContent = `#${room}`;
at("form").onsubmit = (event) => {
  event.preventDefault();
  const [who, text] = [at("who").value, at("text").value];
  at("text").value = "";
  lastSend = lastSend.then(() => say(who, text)); // One at a time, so the lines keep their order.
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
follow();
fetch("has_logins.json").then(async (response) => (at("token").hidden = !(await response.json())));

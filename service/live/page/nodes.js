// The nodes as a picture: a lane for each part that a node can play, and nodes that move between them.
// @ts-check

/** @typedef {import("./live").ShownNode} ShownNode */

import { make, say } from "./dom.js";
import { many, span } from "./words.js";

/** @param {ShownNode} x */
function isWorker(x) {
  return x.worker && x.role === "outsider";
}

/** @type {{ id: string, title: string, text: string, has: (x: ShownNode) => boolean }[]} */
const LANES = [
  { id: "parked", title: "Parked", text: "They stay out until an operator activates them.", has: (x) => x.state === "standby" && !isWorker(x) },
  {
    id: "waiting",
    title: "Waiting",
    text: "They become learners when the cluster needs members.",
    has: (x) => x.state === "auto_join" && x.role === "outsider" && !isWorker(x),
  },
  {
    id: "learners",
    title: "Learners",
    text: "They copy the data, and become members next.",
    has: (x) => x.role === "learner",
  },
  { id: "members", title: "Members", text: "They store the data, and vote on each change.", has: (x) => !isWorker(x) },
  { id: "workers", title: "Workers", text: "They run the application, and never become members.", has: isWorker },
];

const MOVE_MS = 600;

/** What is said below a node's name, and how it looks. @param {ShownNode} x */
function standing(x) {
  if (x.lost) return { className: "silent", text: "its disk is lost" };
  if (x.answers === false && (x.silent_ms ?? 0) < 500) return { className: "silent", text: "unresponsive" };
  if (x.answers === false) return { className: "silent", text: `unresponsive for ${span(x.silent_ms ?? 0)}` };
  if (x.leads) return { className: "leads", text: "leader" };
  if (x.role === "leaving") return { className: "late", text: "leaving" };
  if (x.lacks) return { className: "late", text: `${many(x.lacks, "entry", "entries")} behind` };
  if (x.answers) return { className: "", text: x.lacks === null ? "reachable" : "up to date" };
  if (x.role !== "outsider") return { className: "idle", text: "unknown" };
  if (x.worker) return { className: "idle", text: "worker" };
  return { className: "idle", text: x.state === "standby" ? "parked" : "waiting" };
}

export class Nodes {
  /** @param {HTMLElement} where @param {(id: string) => void} choose */
  constructor(where, choose) {
    this.choose = choose;
    /** @type {Map<string, HTMLElement>} */
    this.cards = new Map();
    this.lanes = LANES.map((lane) => {
      const number = make("span", "");
      const list = make("ul", "");
      const box = make("div", `lane ${lane.id}`, make("h3", "", `${lane.title} `, number), make("p", "", lane.text), list);
      where.append(box);
      return { ...lane, number, list, box };
    });
  }

  /** @param {ShownNode} x */
  card(x) {
    const known = this.cards.get(x.id);
    if (known) return known;
    const button = make("button", "node", make("b", ""), make("span", ""));
    button.setAttribute("type", "button");
    button.dataset.node = x.id;
    button.addEventListener("click", () => this.choose(x.id));
    const item = make("li", "", button);
    this.cards.set(x.id, item);
    return item;
  }

  /** @param {ShownNode[]} all @param {{ waiting: number, parked: number, workers: number }} hidden @param {string} chosen */
  show(all, hidden, chosen) {
    const before = new Map([...this.cards].map(([id, item]) => [id, item.getBoundingClientRect()]));
    const gone = new Set(this.cards.keys());
    /** @type {Map<string, ShownNode[]>} */
    const lanes = new Map(LANES.map((lane) => [lane.id, []]));
    for (const x of all) {
      gone.delete(x.id);
      lanes.get(LANES.find((lane) => lane.has(x))?.id ?? "members")?.push(x);
      this.fill(this.card(x), x, chosen);
    }
    for (const id of gone) {
      this.cards.get(id)?.remove();
      this.cards.delete(id);
    }
    for (const lane of this.lanes) {
      const here = lanes.get(lane.id) ?? [];
      const more = lane.id === "parked" || lane.id === "waiting" || lane.id === "workers" ? hidden[lane.id] : 0;
      const dead = here.filter((x) => x.role === "outsider" && x.answers === false).length;
      say(lane.number, String(here.length - dead + more));
      lane.box.classList.toggle("empty", here.length + more === 0);
      const wanted = here.map((x) => this.card(x));
      if (wanted.some((item, i) => lane.list.children[i] !== item)) lane.list.append(...wanted);
    }
    this.move(before);
  }

  /** @param {HTMLElement} item @param {ShownNode} x @param {string} chosen */
  fill(item, x, chosen) {
    const button = /** @type {HTMLElement} */ (item.firstElementChild);
    const { className, text } = standing(x);
    const full = `node ${className}`.trim();
    if (button.className !== full) button.className = full;
    button.title = x.address;
    button.setAttribute("aria-pressed", String(x.id === chosen));
    say(/** @type {HTMLElement} */ (button.children[0]), x.name);
    say(/** @type {HTMLElement} */ (button.children[1]), text);
  }

  /** Each that is elsewhere now goes there from where it was. @param {Map<string, DOMRect>} before */
  move(before) {
    if (matchMedia("(prefers-reduced-motion: reduce)").matches) return;
    for (const [id, item] of this.cards) {
      const from = before.get(id);
      const to = item.getBoundingClientRect();
      if (!from) item.animate([{ opacity: 0, transform: "scale(0.8)" }, { opacity: 1, transform: "none" }], MOVE_MS / 2);
      else if (Math.abs(from.x - to.x) + Math.abs(from.y - to.y) > 8 && item.getAnimations().length === 0)
        item.animate(
          [{ transform: `translate(${from.x - to.x}px, ${from.y - to.y}px)` }, { transform: "none" }],
          { duration: MOVE_MS, easing: "cubic-bezier(0.2, 0.7, 0.2, 1)" },
        );
    }
  }
}

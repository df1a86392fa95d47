// Ten minutes as small plots.
// @ts-check

import { make } from "./dom.js";
import { count, duration, many } from "./words.js";

const SVG = "http://www.w3.org/2000/svg";
const WIDTH = 600;
const HEIGHT = 60;

/** What is drawn: the name of the series, the caption, and how a value is written.
 * @type {[string, string, (x: number) => string][]} */
const KINDS = [
  ["writes", "Writes per second", count],
  ["write_us", "Write latency, mean", duration],
  ["sync_us", "Disk sync, median", duration],
  ["reads", "Reads per second", count],
  ["read_us", "Read latency", duration],
  ["lag", "Replication lag", (x) => many(x, "entry", "entries")],
];

/** @param {string} tag @param {string} className */
function shape(tag, className) {
  const out = document.createElementNS(SVG, tag);
  out.setAttribute("class", className);
  return out;
}

/** A line through the values that are known; where one isn't, it is interrupted.
 * @param {(number | null)[]} values @param {number} top @param {boolean} closed */
function path(values, top, closed) {
  const step = WIDTH / Math.max(1, values.length - 1);
  const y = (/** @type {number} */ x) => (HEIGHT - (x / top) * HEIGHT).toFixed(1);
  let out = "";
  let from = -1;
  const close = (/** @type {number} */ i) => {
    if (closed && from >= 0)
      out += `L${((i - 1) * step).toFixed(1)} ${HEIGHT}L${(from * step).toFixed(1)} ${HEIGHT}Z`;
    from = -1;
  };
  values.forEach((x, i) => {
    if (x === null) return close(i);
    out += `${from < 0 ? "M" : "L"}${(i * step).toFixed(1)} ${y(x)}`;
    if (from >= 0) return;
    from = i;
    out += "h0"; // An isolated sample is drawn as a dot.
  });
  close(values.length);
  return out;
}

export class Plots {
  /** @param {HTMLElement} where */
  constructor(where) {
    /** @type {Record<string, (number | null)[]>} */
    this.series = {};
    this.length = 600;
    this.drawn = KINDS.map(([name, caption, say]) => {
      const svg = document.createElementNS(SVG, "svg");
      svg.setAttribute("viewBox", `0 0 ${WIDTH} ${HEIGHT}`);
      svg.setAttribute("preserveAspectRatio", "none");
      svg.setAttribute("aria-hidden", "true");
      const area = shape("path", "area");
      const curve = shape("path", "curve");
      svg.append(area, curve);
      const now = make("b", "", "–");
      const most = make("small", "", "");
      const note = make("small", "note", "");
      const valueAxis = make("div", "value-axis", most, make("small", "", "0"));
      const timeAxis = make("div", "time-axis", ...["−10 min", "−5 min", "now"].map((label) => make("small", "", label)));
      where.append(make("figure", "plot", make("figcaption", "", make("span", "", caption), now), valueAxis, svg, note, timeAxis));
      return { name, say, area, curve, now, most, note };
    });
  }

  /** All that was measured before the page was opened, one value a second.
   * @param {Record<string, (number | null)[]>} series */
  begin(series) {
    this.series = series;
    this.draw();
  }

  /** @param {Record<string, number | null>} sample */
  add(sample) {
    for (const [name] of KINDS) {
      const values = (this.series[name] ??= []);
      values.push(sample[name] ?? null);
      if (values.length > this.length) values.shift();
    }
    this.draw();
  }

  draw() {
    for (const { name, say, area, curve, now, most, note } of this.drawn) {
      const known = this.series[name] ?? [];
      /** @type {(number | null)[]} */
      const values = [...Array(Math.max(0, this.length - known.length)).fill(null), ...known];
      const highest = Math.max(0, ...values.map((x) => x ?? 0));
      const top = Math.max(1, highest);
      const last = values[values.length - 1] ?? null;
      area.setAttribute("d", path(values, top, true));
      curve.setAttribute("d", path(values, top, false));
      now.textContent = last === null ? "–" : say(last);
      const hasData = known.some((x) => x !== null);
      most.textContent = hasData ? say(top) : "";
      note.textContent = hasData ? "" : name === "write_us" ? "measured on the leader" : "no data yet";
    }
  }
}

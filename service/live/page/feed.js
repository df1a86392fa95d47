// Hears how the cluster is: by a stream, and where none comes through, by asking again and again.
// @ts-check

/** @typedef {import("./live").Live} Live */
/** @typedef {import("./live").Series} Series */
/**
 * @typedef {object} Listener
 * @property {(series: Series) => void} begin All samples so far.
 * @property {(sample: Record<string, number | null>) => void} sample The next one.
 * @property {(x: Live) => void} now
 * @property {(why: string) => void} lost Nothing of the node comes through; a sentence.
 */

/** The node speaks twice a second. A stream that is silent for so long is dead, or held back by a proxy. */
const SILENCE_MS = 3_000;
/** Where there is no stream. */
const ASKS_EVERY_MS = 2_000;
const ANSWER_MS = 4_000;
/** A node that doesn't answer is asked after a second, and then less and less often. */
const FIRST_PAUSE_MS = 1_000;
const ASK_PAUSE_MAX_MS = 8_000;
const STREAM_PAUSE_MAX_MS = 30_000;

/** @param {number} ms @returns {Promise<void>} */
const pause = (ms) => new Promise((done) => setTimeout(done, ms));

/** One stream, until it ends. A browser gives one up for good after any answer but 200, so each is made anew here.
 * @param {Listener} to @returns {Promise<boolean>} Whether something came. */
function listen(to) {
  return new Promise((done) => {
    const source = new EventSource("live");
    let heard = false;
    let newest = performance.now();
    const end = () => {
      clearInterval(watch);
      source.close();
      done(heard);
    };
    const watch = setInterval(() => {
      if (performance.now() - newest >= SILENCE_MS) end();
    }, SILENCE_MS / 6);
    source.addEventListener("error", end);
    source.addEventListener("begin", (event) => to.begin(JSON.parse(event.data)));
    source.addEventListener("sample", (event) => to.sample(JSON.parse(event.data)));
    source.addEventListener("now", (event) => {
      heard = true;
      newest = performance.now();
      to.now(JSON.parse(event.data));
    });
  });
}

/** What was answered, if it is of a node and not of something before it. @param {Response} from */
async function read(from) {
  try {
    return await from.json();
  } catch {
    return null;
  }
}

/** @param {Listener} to @returns {Promise<string>} Why that failed; empty: it didn't. */
async function ask(to) {
  try {
    const answer = await fetch("live/now", { cache: "no-store", signal: AbortSignal.timeout(ANSWER_MS) });
    const x = await read(answer);
    if (x?.schema === "http-live/1") {
      to.begin(x.series);
      to.now(x);
      return "";
    }
    if (answer.status === 401 || answer.status === 403) return "Access is denied: the dashboard needs a user with the role root.";
    if (x?.schema === "http-error/1") return "This dashboard's node doesn't report its status.";
    return `This dashboard's node can't be reached: another server responds with status ${answer.status}.`;
  } catch {
    return "This dashboard's node doesn't respond.";
  }
}

/** Asks until it is time for the next stream: after so long, or as soon as a node has come back.
 * @param {Listener} to @param {number} until */
async function askUntil(to, until) {
  let next = FIRST_PAUSE_MS;
  let lost = false;
  while (performance.now() < until) {
    const why = await ask(to);
    if (!why && lost) return;
    lost = why !== "";
    if (lost) to.lost(why);
    await pause(lost ? next : ASKS_EVERY_MS);
    next = lost ? Math.min(2 * next, ASK_PAUSE_MAX_MS) : FIRST_PAUSE_MS;
  }
}

/** Never ends. @param {Listener} to */
export async function follow(to) {
  for (let next = FIRST_PAUSE_MS; ; ) {
    const heard = await listen(to);
    next = heard ? FIRST_PAUSE_MS : Math.min(2 * next, STREAM_PAUSE_MAX_MS);
    await askUntil(to, performance.now() + next);
  }
}

// The messages `add`, `follow` and `total` of bench/durable_http, in the memory of one process: memory.mjs PORT.
import { Buffer } from "node:buffer";
import { createServer } from "node:http";
import { argv } from "node:process";

/** @import { ServerResponse } from "node:http" */
/** @typedef {{count: number, followers: Set<ServerResponse>}} Counter */
/** @typedef {{article: unknown, description: unknown, quantity: number}} Line */

/** @type {Map<string, Counter>} */
const counters = new Map();

/** @param {string} key */
function counterOf(key) {
  let counter = counters.get(key);
  if (!counter) counters.set(key, (counter = { count: 0, followers: new Set() }));
  return counter;
}

/** @param {Counter} counter @param {ServerResponse} response */
function follow({ followers }, response) {
  response.writeHead(200, { "Content-Type": "text/event-stream", "Cache-Control": "no-cache" }).flushHeaders();
  followers.add(response);
  response.on("close", () => followers.delete(response));
}

/** Formats the event once for all followers. @param {Counter} counter @param {{amount: number}} request */
function add(counter, { amount }) {
  counter.count += amount;
  const event = `id: ${counter.count}\ndata: ${JSON.stringify(counter.count)}\n\n`;
  for (const follower of counter.followers) follower.write(event);
  return counter.count;
}

/** Checks the types in place, which is cheaper than a schema library. @param {{sections: {lines: Line[]}[]}} order */
function total({ sections }) {
  let sum = 0;
  for (const { lines } of sections)
    for (const { article, description, quantity } of lines) {
      if (typeof article !== "string" || typeof description !== "string" || !Number.isInteger(quantity))
        throw new TypeError("a line has a field of the wrong type");
      sum += quantity;
    }
  return sum;
}

const server = createServer({ keepAliveTimeout: 60_000 }, (request, response) => {
  const [, , key, name] = (request.url ?? "").split(/[/?]/);
  if (name === "follow") return follow(counterOf(key), response);
  /** @type {Buffer[]} */
  const chunks = [];
  request.on("data", (chunk) => chunks.push(chunk));
  request.on("end", () => {
    try {
      const body = JSON.parse(Buffer.concat(chunks).toString());
      const reply = name === "total" ? total(body) : add(counterOf(key), body);
      response.setHeader("Content-Type", "application/json").end(JSON.stringify(reply));
    } catch (failure) {
      response.writeHead(400).end(String(failure));
    }
  });
});
server.listen(Number(argv[2]), "127.0.0.1");

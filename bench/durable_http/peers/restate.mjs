// The counters of bench/durable_http, and the successful path of the saga example, as virtual objects of Restate.
import * as restate from "@restatedev/restate-sdk";

/** @param {restate.ObjectContext} context @param {{amount: number}} message */
async function add(context, message) {
  /** @type {{count: number, padding: string}} */
  const state = (await context.get("state")) ?? { count: 0, padding: "x".repeat(200) };
  state.count += message.amount;
  context.set("state", state);
  return state.count;
}

/** @typedef {{sold: number, held: Record<string, number>}} Stock */
/** @param {restate.ObjectContext} context @returns {Promise<Stock>} */
async function readStock(context) {
  return (await context.get("state")) ?? { sold: 0, held: {} };
}

/** @param {restate.ObjectContext} context @param {string} order */
async function reserve(context, order) {
  const state = await readStock(context);
  state.held[order] = 1;
  context.set("state", state);
}

/** @param {restate.ObjectContext} context @param {string} order */
async function settle(context, order) {
  const state = await readStock(context);
  state.sold += state.held[order];
  delete state.held[order];
  context.set("state", state);
}

const stock = restate.object({ name: "stock", handlers: { reserve, settle } });

/**
 * Unlike the example, this saga charges in its own process, and has no timeout and no expiry.
 * @param {restate.ObjectContext} context @param {{article: string, cents: number}} order
 */
async function place(context, order) {
  context.set("state", { ...order, status: "reserving" });
  await context.objectClient(stock, order.article).reserve(context.key);
  context.set("state", { ...order, status: "paying" });
  const receipt = await context.run("charge", () => "receipt");
  context.set("state", { ...order, status: "confirmed", receipt });
  context.objectSendClient(stock, order.article).settle(context.key);
}

const counters = restate.object({ name: "counters", handlers: { add } });
const orders = restate.object({ name: "orders", handlers: { place } });
await restate.serve({ services: [counters, stock, orders], port: 9080 });

// The counters of bench/durable_http as virtual objects of Restate.
import * as restate from "@restatedev/restate-sdk";

/** @param {restate.ObjectContext} context @param {{amount: number}} message */
async function add(context, message) {
  /** @type {{count: number, padding: string}} */
  const state = (await context.get("state")) ?? { count: 0, padding: "x".repeat(200) };
  state.count += message.amount;
  context.set("state", state);
  return state.count;
}

await restate.serve({ services: [restate.object({ name: "counters", handlers: { add } })], port: 9080 });

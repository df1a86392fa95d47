// A service with one counter per key. Restate stores the values.
import * as restate from "@restatedev/restate-sdk";

// The SDK needs this function, which Node.js provides only since version 22.
Promise.withResolvers ??= () => {
  const made = {};
  made.promise = new Promise((resolve, reject) => Object.assign(made, { resolve, reject }));
  return made;
};

const counter = restate.object({
  name: "counter",
  handlers: {
    add: async (context, more) => {
      const sum = ((await context.get("sum")) ?? 0) + more;
      context.set("sum", sum);
      return sum;
    },
  },
});

restate.serve({ services: [counter], port: Number(process.argv[2]) });

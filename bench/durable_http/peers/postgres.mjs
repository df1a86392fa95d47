// The counters of bench/durable_http as rows of PostgreSQL: postgres.mjs URL PORT CONNECTIONS.
import { createServer } from "node:http";
import { argv } from "node:process";
import { json } from "node:stream/consumers";
import pg from "pg";

const [url, port, connections] = argv.slice(2);
const pool = new pg.Pool({ connectionString: url, max: Number(connections), idleTimeoutMillis: 0 });

/** The statements are prepared, because they have names. @param {string} path @param {unknown} body */
function queryOf(path, body) {
  const [, , id, name] = path.split("/");
  if (name === "peek") return { name, text: "SELECT count FROM counters WHERE id = $1", values: [id] };
  const { amount } = /** @type {{amount: number}} */ (body);
  return { name: "add", text: "UPDATE counters SET count = count + $2 WHERE id = $1 RETURNING count", values: [id, amount] };
}

const server = createServer(async (request, response) => {
  try {
    const { rows } = await pool.query(queryOf(request.url ?? "", await json(request)));
    response.setHeader("Content-Type", "application/json").end(String(rows[0].count));
  } catch (failure) {
    response.writeHead(500).end(String(failure));
  }
});
server.listen(Number(port), "127.0.0.1");

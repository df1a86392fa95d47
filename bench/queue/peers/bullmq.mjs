// node bullmq.mjs PORT JOBS PROCESSES START_MS: one of PROCESSES processes that each add their part of JOBS jobs to
// one BullMQ queue from START_MS on, and run jobs with 64 workers. Prints the jobs per second of all together.
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";

import { Queue, Worker } from "bullmq";

const [port, jobs, processes, startMs] = process.argv.slice(2).map(Number);
const part = Math.floor(jobs / processes);
const connection = { host: "127.0.0.1", port };
const queue = new Queue(`jobs-${startMs}`, { connection });
const worker = new Worker(queue.name, async () => "done", { connection, concurrency: 64 });
await sleep(startMs - Date.now());

let added = 0;
/** Adds jobs one at a time. @returns {Promise<void>} */
async function produce() {
  while (added < part) await queue.add("job", "x".repeat(100), { jobId: `${process.pid}.${added++}` });
}
await Promise.all(Array.from({ length: 1000 }, produce));
while ((await queue.getCompletedCount()) < part * processes) await sleep(10);
process.stdout.write(`${Math.round((part * processes * 1000) / (Date.now() - startMs))}\n`);
await worker.close();
await queue.close();

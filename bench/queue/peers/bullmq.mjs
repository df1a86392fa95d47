// node bullmq.mjs PORT JOBS PROCESSES START_MS BATCH IN_FLIGHT: one of PROCESSES processes that each add their part of
// JOBS jobs to one BullMQ queue from START_MS on, BATCH at a time. Together they add, and run, IN_FLIGHT batches.
// BullMQ claims and completes jobs one by one. Prints the jobs per second of all processes together.
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";

import { Queue, Worker } from "bullmq";

const [port, jobs, processes, startMs, batch, inFlight] = process.argv.slice(2).map(Number);
const part = Math.floor(jobs / processes);
const lanes = Math.floor(inFlight / processes);
const connection = { host: "127.0.0.1", port };
const queue = new Queue(`jobs-${startMs}`, { connection });
const worker = new Worker(queue.name, async () => "done", { connection, concurrency: lanes * batch });
await sleep(startMs - Date.now());

let added = 0;
/** @returns {{name: string, data: string, opts: {jobId: string}}} */
function nextJob() {
  return { name: "job", data: "x".repeat(100), opts: { jobId: `${process.pid}.${added++}` } };
}
/** Adds one batch at a time. @returns {Promise<void>} */
async function produce() {
  while (added < part) {
    const next = Array.from({ length: Math.min(batch, part - added) }, nextJob);
    await (batch === 1 ? queue.add(next[0].name, next[0].data, next[0].opts) : queue.addBulk(next));
  }
}
await Promise.all(Array.from({ length: lanes }, produce));
while ((await queue.getCompletedCount()) < part * processes) await sleep(10);
process.stdout.write(`${Math.round((part * processes * 1000) / (Date.now() - startMs))}\n`);
await worker.close();
await queue.close();

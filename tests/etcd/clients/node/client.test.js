// The package etcd3, over gRPC, at $ENDPOINTS.
import assert from "node:assert/strict";
import { once } from "node:events";
import { after, test } from "node:test";

import { Etcd3 } from "etcd3";

const [username, password] = process.env.LOGIN?.split(":") ?? [];
const etcd = new Etcd3({
  hosts: process.env.ENDPOINTS.split(",").map((host) => `http://${host}`),
  auth: username && { username, password },
});
after(() => etcd.close());

const event = (from, name) => once(from, name, { signal: AbortSignal.timeout(10_000) });

test("keys are written, listed and deleted", async () => {
  const keys = etcd.namespace("keys/");
  await keys.put("a").value("one");
  await keys.put("b").value("two");
  assert.equal(await keys.get("a").string(), "one");
  assert.equal(await keys.get("none"), null);
  assert.deepEqual(await keys.getAll().strings(), { a: "one", b: "two" });
  assert.deepEqual(await keys.getAll().sort("Key", "Descend").limit(1).keys(), ["b"]);
  assert.equal(await keys.getAll().count(), 2);
  const { deleted } = await keys.delete().all();
  assert.equal(deleted, "2");
});

test("a write depends on what is there", async () => {
  const write = (version) =>
    etcd.if("once", "Version", "==", version).then(etcd.put("once").value("x")).else(etcd.get("once")).commit();
  assert.equal((await write(0)).succeeded, true);
  const again = await write(0);
  assert.equal(again.succeeded, false);
  assert.equal(again.responses[0].response_range.kvs[0].value.toString(), "x");
});

test("programs that add at once lose nothing", async () => {
  await etcd.put("sum").value(0);
  const add = () =>
    etcd.stm({ retries: 50 }).transact(async (tx) => tx.put("sum").value((await tx.get("sum").number()) + 1));
  await Promise.all(Array.from({ length: 5 }, add));
  assert.equal(await etcd.get("sum").number(), 5);
});

test("a watcher hears of changes, and of what was", async () => {
  const { header } = await etcd.put("watched/1").value("a");
  const watcher = await etcd.watch().prefix("watched/").startRevision(header.revision).create();
  const [first] = await event(watcher, "put");
  assert.equal(first.value.toString(), "a");
  const deleted = event(watcher, "delete");
  await etcd.delete().key("watched/1");
  assert.equal((await deleted)[0].key.toString(), "watched/1");
  await watcher.cancel();
});

test("a lease takes its keys with it", async () => {
  const lease = etcd.lease(10);
  await lease.put("leased").value("x");
  assert.equal(await etcd.get("leased").string(), "x");
  await lease.revoke();
  assert.equal(await etcd.get("leased"), null);
});

test("one holds a lock", async () => {
  const lock = await etcd.lock("door").acquire();
  await assert.rejects(etcd.lock("door").acquire());
  await lock.release();
  await etcd.lock("door").do(async () => {});
});

test("one is elected, and then the next", async () => {
  const [first, second] = [etcd.election("chair", 5), etcd.election("chair", 5)];
  const one = first.campaign("one");
  await event(one, "elected");
  const two = second.campaign("two");
  const observer = await first.observe();
  assert.equal(observer.leader() ?? (await event(observer, "change"))[0], "one");
  const next = event(two, "elected");
  await one.resign();
  await next;
  await observer.cancel();
  await two.resign();
});

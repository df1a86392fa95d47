"""Debian's python3-etcd3, over gRPC, at $ENDPOINT."""
import os
import queue
import threading
import time
import unittest

import etcd3
import grpc


def connected():
    host, port = os.environ["ENDPOINT"].rsplit(":", 1)
    user, password = os.environ["LOGIN"].split(":") if "LOGIN" in os.environ else (None, None)
    return etcd3.client(host=host, port=int(port), timeout=60, user=user, password=password,
                        ca_cert=os.environ.get("ETCDCTL_CACERT"))


class Client(unittest.TestCase):
    """Each test uses separate keys."""

    def setUp(self):
        self.etcd = connected()
        self.addCleanup(self.etcd.close)
        self.base = f"/grpc/{self.id()}/"

    def key(self, name):
        return self.base + name

    def value(self, name):
        return self.etcd.get(self.key(name))[0]

    def put(self, name, value, **more):
        return self.etcd.put(self.key(name), value, **more)


class Keys(Client):
    def test_are_written_and_read(self):
        self.put("a", "one")
        value, about = self.etcd.get(self.key("a"))
        self.assertEqual((value, about.version), (b"one", 1))
        self.assertEqual(about.create_revision, about.mod_revision)
        self.assertEqual(self.put("a", "two", prev_kv=True).prev_kv.value, b"one")
        self.assertEqual(self.etcd.get(self.key("none")), (None, None))
        self.assertEqual(self.etcd.get_response(self.key("a")).count, 1)

    def test_are_sorted_and_deleted(self):
        for name in "ab":
            self.put(name, name)
        found = self.etcd.get_prefix(self.base, sort_order="descend")
        self.assertEqual([value for value, _ in found], [b"b", b"a"])
        self.assertTrue(self.etcd.delete(self.key("a")))
        self.assertFalse(self.etcd.delete(self.key("a")))
        self.assertEqual(self.etcd.delete_prefix(self.base).deleted, 1)

    def test_are_written_if_they_are_as_expected(self):
        name = self.key("a")
        self.assertTrue(self.etcd.put_if_not_exists(name, "x"))
        self.assertFalse(self.etcd.put_if_not_exists(name, "y"))
        self.assertTrue(self.etcd.replace(name, "x", "z"))
        self.assertFalse(self.etcd.replace(name, "x", "q"))
        self.assertEqual(self.value("a"), b"z")


class Transactions(Client):
    def test_see_their_own_writes(self):
        self.put("a", "1")
        tx, a, b = self.etcd.transactions, self.key("a"), self.key("b")
        held, said = self.etcd.transaction(
            compare=[tx.value(a) == "1", tx.version(a) > 0, tx.create(b) == 0],
            success=[tx.put(b, "2"), tx.get(b), tx.delete(a)],
            failure=[],
        )
        self.assertTrue(held)
        self.assertEqual(said[1][0][0], b"2")
        self.assertIsNone(self.value("a"))

    def test_do_the_other_thing_and_may_be_nested(self):
        self.put("a", "1")
        tx, a = self.etcd.transactions, self.key("a")
        held, said = self.etcd.transaction(
            compare=[tx.mod(a) == 1],
            success=[],
            failure=[tx.get(a), tx.txn([], [tx.get(a)], [])],
        )
        self.assertFalse(held)
        self.assertEqual(said[0][0][0], b"1")


class Leases(Client):
    def test_take_their_keys_with_them(self):
        lease = self.etcd.lease(20)
        self.put("a", "1", lease=lease)
        self.assertEqual(lease.granted_ttl, 20)
        self.assertIn(lease.remaining_ttl, range(1, 21))
        self.assertEqual(list(lease.keys), [self.key("a").encode()])
        self.assertEqual([answer.TTL for answer in lease.refresh()], [20])
        lease.revoke()
        self.assertIsNone(self.value("a"))
        self.assertEqual(self.etcd.get_lease_info(lease.id).TTL, -1)
        with self.assertRaises(grpc.RpcError) as gone:
            lease.revoke()
        self.assertEqual(gone.exception.code(), grpc.StatusCode.NOT_FOUND)
        self.assertEqual(gone.exception.details(), "etcdserver: requested lease not found")

    def test_run_out(self):
        self.put("a", "1", lease=self.etcd.lease(2))
        until = time.monotonic() + 60
        while self.value("a") and time.monotonic() < until:
            time.sleep(0.1)
        self.assertIsNone(self.value("a"))


class Watches(Client):
    def test_tell_what_was_and_what_comes(self):
        heard = queue.Queue()
        since = self.put("0", "0").header.revision
        watch = self.etcd.add_watch_prefix_callback(
            self.base, heard.put, start_revision=since, prev_kv=True
        )
        self.put("1", "a")
        self.put("1", "b")
        self.etcd.delete(self.key("1"))
        events = []
        while len(events) < 4:
            events += heard.get(timeout=60).events
        told = [(type(x).__name__, x.key[-1:], x.value, x.prev_value) for x in events]
        self.assertEqual(
            told,
            [
                ("PutEvent", b"0", b"0", b""),
                ("PutEvent", b"1", b"a", b""),
                ("PutEvent", b"1", b"b", b"a"),
                ("DeleteEvent", b"1", b"", b"b"),
            ],
        )
        self.etcd.cancel_watch(watch)

    def test_wait_for_one_event(self):
        since = self.put("0", "0").header.revision  # The put may come before the watch.
        threading.Timer(0.2, self.put, ("a", "now")).start()
        event = self.etcd.watch_once(self.key("a"), timeout=60, start_revision=since)
        self.assertEqual(event.value, b"now")


class Locks(Client):
    def test_are_held_by_one(self):
        # python3-etcd3 can't wait for a contended lock, so this test never waits for one.
        one, other = (self.etcd.lock(self.key("lock"), ttl=10) for _ in range(2))
        self.assertTrue(one.acquire(timeout=60))
        self.assertTrue(one.is_acquired())
        self.assertFalse(other.is_acquired())
        one.refresh()
        self.assertTrue(one.release())
        self.assertTrue(other.acquire(timeout=60))
        self.assertFalse(one.release())
        self.assertTrue(other.release())


class TheCluster(Client):
    def test_has_members_that_can_be_reached(self):
        members = list(self.etcd.members)
        self.assertEqual(len(members), 3)
        self.assertTrue(all(member.id and member.client_urls for member in members))

    def test_says_how_it_is(self):
        status = self.etcd.status()
        self.assertRegex(status.version, r"^\d+\.\d+\.\d+$")
        self.assertIn(status.leader.id, [member.id for member in self.etcd.members])
        self.assertGreater(status.db_size, 0)
        self.assertEqual(list(self.etcd.list_alarms()), [])


if __name__ == "__main__":
    unittest.main()

"""Debian's python3-etcd3gw, which uses the JSON gateway, at $ENDPOINT."""
import os
import threading
import unittest

import etcd3gw
from etcd3gw.exceptions import Etcd3Exception


class Client(unittest.TestCase):
    """Each test uses separate keys."""

    def setUp(self):
        host, port = os.environ["ENDPOINT"].rsplit(":", 1)
        authority = os.environ.get("ETCDCTL_CACERT")
        self.etcd = etcd3gw.Etcd3Client(host=host, port=int(port), api_path="/v3/", timeout=60,
                                        protocol="https" if authority else "http", ca_cert=authority)
        self.etcd.session.trust_env = False  # Otherwise a CA bundle from the environment takes precedence.
        if "LOGIN" in os.environ:
            name, password = os.environ["LOGIN"].split(":")
            said = self.etcd.post(self.etcd.get_url("/auth/authenticate"), json={"name": name, "password": password})
            self.etcd.session.headers["Authorization"] = said["token"]
        self.base = f"/gateway/{self.id()}/"

    def key(self, name):
        return self.base + name


class Keys(Client):
    def test_are_written_if_they_are_as_expected(self):
        name = self.key("a")
        self.assertTrue(self.etcd.create(name, "x"))
        self.assertFalse(self.etcd.create(name, "y"))
        self.assertTrue(self.etcd.replace(name, "x", "z"))
        self.assertEqual(self.etcd.get(name), [b"z"])

    def test_are_sorted_and_described(self):
        for name in "ba":
            self.etcd.put(self.key(name), name)
        found = self.etcd.get_prefix(self.base, sort_order="descend", sort_target="create")
        self.assertEqual([value for value, _ in found], [b"a", b"b"])
        self.etcd.put(self.key("a"), "again")
        ((_, about),) = self.etcd.get(self.key("a"), metadata=True)
        self.assertEqual(int(about["version"]), 2)
        self.assertGreater(int(about["mod_revision"]), int(about["create_revision"]))


class Leases(Client):
    def test_take_their_keys_with_them(self):
        lease = self.etcd.lease(ttl=15)
        self.etcd.put(self.key("a"), "1", lease=lease)
        self.assertIn(lease.ttl(), range(1, 16))
        self.assertEqual(lease.refresh(), 15)
        self.assertEqual(lease.keys(), [self.key("a").encode()])
        lease.revoke()
        self.assertEqual(self.etcd.get(self.key("a")), [])
        self.assertEqual((lease.ttl(), lease.refresh()), (-1, -1))
        with self.assertRaises(Etcd3Exception) as gone:
            lease.revoke()
        self.assertIn("etcdserver: requested lease not found", gone.exception.detail_text)


class Locks(Client):
    def test_are_held_by_one(self):
        with self.etcd.lock(self.key("lock"), ttl=10) as lock:
            self.assertTrue(lock.is_acquired())
            self.assertFalse(self.etcd.lock(self.key("lock"), ttl=10).acquire())


class Watches(Client):
    def test_tell_what_comes(self):
        def change():
            self.etcd.put(self.key("1"), "a")
            self.etcd.delete(self.key("1"))
            self.etcd.put(self.key("2"), "b")

        events, cancel = self.etcd.watch_prefix(self.base)
        threading.Timer(0.3, change).start()
        heard = [next(events) for _ in range(3)]
        cancel()
        self.assertEqual(
            [(x.get("type", "PUT"), x["kv"]["key"][-1:], x["kv"].get("value")) for x in heard],
            [("PUT", b"1", b"a"), ("DELETE", b"1", None), ("PUT", b"2", b"b")],
        )


class TheCluster(Client):
    def test_has_members_that_can_be_reached(self):
        self.assertTrue(all(member["clientURLs"] for member in self.etcd.members()))
        self.assertRegex(self.etcd.status()["version"], r"^\d+\.\d+\.\d+$")


if __name__ == "__main__":
    unittest.main()

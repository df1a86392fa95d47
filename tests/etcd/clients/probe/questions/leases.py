"""Leases: grants, attached keys, revocation and expiry."""
import time

from asking import EVERY_KEY


def _granted(on):
    granted = on.ask("grant 60", "LeaseGrant", TTL=60).ID
    for ttl in (1, 0, -5, 9_000_000_001):
        on.ask(f"grant {ttl:,}", "LeaseGrant", TTL=ttl)
    own = time.time_ns() % 10**12 + 5
    on.ask("grant own id", "LeaseGrant", TTL=60, ID=own)
    on.ask("again", "LeaseGrant", TTL=60, ID=own)
    on.ask("grant negative id", "LeaseGrant", TTL=60, ID=-own)
    on.call("LeaseRevoke", ID=-own)
    return granted, own


def _keys(on, granted, own):
    def attached():
        return on.call("LeaseTimeToLive", ID=granted, keys=True)

    for name in "ab":
        on.put(name, "1", lease=granted)
    said = attached()
    on.say("time to live", f"{said.TTL in (59, 60)} {said.grantedTTL} {sorted(said.keys)}")
    on.say("attached key", on.get("a"))
    on.put("a", "2", lease=own)
    on.say("put with another lease moves it", str(list(attached().keys)))
    on.put("b", "2", ignore_lease=True)
    on.say("ignore_lease keeps it", on.get("b"))
    on.put("b", "3")
    on.say("put without a lease detaches", on.get("b"))


def _kept_alive(on, granted):
    stream = on.endpoint.stream("LeaseKeepAlive")
    for label, lease in (("keepalive", granted), ("unknown", 12345), ("goes on", granted)):
        stream.send(ID=lease)
        on.hear(stream, label)
    stream.finish()
    on.hear(stream, "client closes")


def _ended(on, granted):
    for name in "xyz":
        on.put(name, "1", lease=granted)
    stream = on.endpoint.stream("Watch")
    on.watch(stream, "watch", **EVERY_KEY)
    on.call("LeaseRevoke", ID=granted)
    on.hear(stream, "revoke")
    on.ask("revoke again", "LeaseRevoke", ID=granted)
    on.ask("time to live of a gone one", "LeaseTimeToLive", ID=granted, keys=True)
    on.say("put with a gone one", on.put("q", "1", lease=granted))
    began = time.monotonic()
    short = on.call("LeaseGrant", TTL=2).ID
    on.put("t", "1", lease=short)
    on.hear(stream, "put", "expiry")
    on.say("expired after 2 s or more", str(time.monotonic() - began > 1.9))
    stream.close()


def play(on):
    on.case("leases")
    granted, own = _granted(on)
    _keys(on, granted, own)
    _kept_alive(on, granted)
    _ended(on, granted)
    listed = [lease.ID for lease in on.call("LeaseLeases").leases]
    on.say("leases", str(own in listed and granted not in listed))
    on.call("LeaseRevoke", ID=own)

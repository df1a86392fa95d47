"""Formats responses as text that doesn't depend on the cluster or the time.

Revisions are relative to R, the revision at the start of the case. Leases are L1, L2 and so on.
Fields that only need to be present, such as IDs, are shown only if they are missing.
"""

PREFIX = b"probe/"
# These responses have no separate header inside a transaction.
_PARTS = ("RangeResponse", "PutResponse", "DeleteRangeResponse", "TxnResponse")


class Words:
    def __init__(self, base):
        self.base = base
        self._leases = {}

    def revision(self, number):
        if number == 0:
            return "0"
        return f"R{number - self.base:+d}" if number != self.base else "R"

    def lease(self, number):
        return self._leases.setdefault(number, f"L{len(self._leases) + 1}") if number else "0"

    def pair(self, kv):
        key = kv.key.decode("latin-1").replace(PREFIX.decode(), "")
        created, changed = self.revision(kv.create_revision), self.revision(kv.mod_revision)
        lease = f" {self.lease(kv.lease)}" if kv.lease else ""
        value = kv.value.decode("latin-1")[:20]
        return f"{key}={value}[c{created} m{changed} v{kv.version}{lease}]"

    def event(self, event):
        before = f" was {self.pair(event.prev_kv)}" if event.HasField("prev_kv") else ""
        return ("DEL " if event.type else "PUT ") + self.pair(event.kv) + before

    def header(self, kind, header):
        ids = ("cluster_id", "member_id", "raft_term")
        missing = [name for name in ids if not getattr(header, name)]
        if kind in _PARTS and len(missing) == len(ids):
            said = " (inner)"
        else:
            said = "".join(f" no-{name}" for name in missing)
        return f"@{self.revision(header.revision)}{said}"

    def part(self, response):
        which = response.WhichOneof("response")
        return self.text(getattr(response, which)) if which else "nothing"

    def field(self, kind, name, value):
        if name == "header":
            return self.header(kind, value)
        if name in ("kvs", "prev_kvs"):
            return f"{name}=({', '.join(map(self.pair, value))})"
        if name == "prev_kv":
            return f"{name}={self.pair(value)}"
        if name == "responses":
            return f"[{'; '.join(map(self.part, value))}]"
        if name == "events":
            return f"events=({', '.join(map(self.event, value))})"
        if name.endswith("revision"):
            return f"{name}={self.revision(value)}"
        if name == "ID":
            return f"ID={self.lease(value)}"
        return f"{name}={value}"

    def text(self, answer):
        """Formats only the fields that are set, as on the wire. An error is already text."""
        if isinstance(answer, str):
            return answer
        kind = answer.DESCRIPTOR.name
        shown = [self.field(kind, field.name, value) for field, value in answer.ListFields()]
        return " ".join(shown) or "(empty)"

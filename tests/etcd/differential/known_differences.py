"""The differences that the test tolerates. Each is named after its row in a table of docs/etcd.md."""

import copy
import itertools
from typing import Any, Callable, Iterator, Optional

from random_requests import StoreState
from servers import Json, decode, encode

SORT_TIES = "Keys that tie in a sort"
SEVERAL_ERRORS = "A request with several errors"
PUT_AFTER_DELETE = "`ignore_value` or `ignore_lease` after a delete"
PREVIOUS_IN_TXN = "`prev_kv` of a key that one transaction puts and deletes"
NEGATIVE_REVISION = "A negative revision of a range in a transaction"
NEGATIVE_LEASE = "`<` or `>` on a key with a negative lease id"
COMPACTION_AT_ZERO = "A compaction at revision 0"
WATCH_AT_COMPACTION = "A watch that starts at the compacted revision"
LARGE_TXN_RESPONSE = "The response to a transaction"
LARGE_SORTED_RANGE = "A sorted range with a limit"
ALL = (SORT_TIES, SEVERAL_ERRORS, PUT_AFTER_DELETE, PREVIOUS_IN_TXN, NEGATIVE_REVISION, NEGATIVE_LEASE,
       COMPACTION_AT_ZERO, WATCH_AT_COMPACTION, LARGE_TXN_RESPONSE, LARGE_SORTED_RANGE)

STABLE_SORT_KEYS_MAX = 12
RESPONSE_BYTES_MAX = 8 << 20
RESOURCE_EXHAUSTED = 8
UNUSED_LEASE_ID = -1
COMPACTED = "etcdserver: mvcc: required revision has been compacted"
SORT_FIELDS = {"VERSION": "version", "CREATE": "create_revision", "MOD": "mod_revision", "VALUE": "value"}


def operations(txn: Json, kind: str) -> Iterator[Json]:
    """Yields the operations of a kind in both branches, at any depth."""
    for operation in txn.get("success", []) + txn.get("failure", []):
        if kind in operation:
            yield operation[kind]
        yield from operations(operation.get("request_txn", {}), kind)


def keeps_part_of_key(put: Json) -> bool:
    return "ignore_value" in put or "ignore_lease" in put


def updates_deleted_key(txn: Json) -> bool:
    """Returns whether a put that needs its key follows an open-ended delete of that key in the same branch."""
    for branch in (txn.get("success", []), txn.get("failure", [])):
        for earlier, later in itertools.combinations(branch, 2):
            for delete in operations({"success": [earlier]}, "request_delete_range"):
                if delete.get("range_end") == encode(b"\0") and any(
                        keeps_part_of_key(put) and decode(put["key"]) >= decode(delete["key"])
                        for put in operations({"success": [later]}, "request_put")):
                    return True
        if any(updates_deleted_key(each["request_txn"]) for each in branch if "request_txn" in each):
            return True
    return False


def is_put_after_delete(request: Json, actual: Json) -> bool:
    """Such a request must not be sent to etcd, which would panic if it executed both operations."""
    return "duplicate key" in actual.get("message", "") and updates_deleted_key(request)


def without_negative_revisions(request: Json, expected: Json) -> Optional[Json]:
    """If etcd may have refused a transaction for a negative revision, returns the equivalent for a second attempt."""
    equivalent = copy.deepcopy(request)
    for read in operations(equivalent, "request_range"):
        if read.get("revision", 0) < 0:
            del read["revision"]
    return equivalent if expected.get("message") == COMPACTED and equivalent != request else None


def with_quorates_lease_order(request: Json, leases_of: Callable[[Json], list[int]]) -> Json:
    """Returns the request for etcd, with a constant for each comparison that a key's negative lease id reverses."""
    equivalent = copy.deepcopy(request)
    for txn in (equivalent, *operations(equivalent, "request_txn")):
        for comparison in txn.get("compare", []):
            if comparison["target"] != "LEASE" or comparison["result"] not in ("LESS", "GREATER"):
                continue
            leases, operand, greater = leases_of(comparison), comparison["lease"], comparison["result"] == "GREATER"
            in_etcd = all(lease != operand and (lease > operand) == greater for lease in leases)
            in_quorate = all(lease != operand and (lease > operand or lease < 0) == greater for lease in leases)
            if in_etcd != in_quorate:
                comparison.update(result="NOT_EQUAL" if in_quorate else "EQUAL", lease=UNUSED_LEASE_ID)
    return equivalent


def possible_errors(path: str, request: Json, state: StoreState) -> set[str]:
    """Returns the errors that the request's operations can cause in this state of the store."""
    errors = set()
    for put in [request] if path == "kv/put" else operations(request, "request_put"):
        if keeps_part_of_key(put):
            errors.add("etcdserver: key not found")
        if "lease" in put and put["lease"] not in state.leases:
            errors.add("etcdserver: requested lease not found")
    for read in operations(request, "request_range"):
        if read.get("revision", 0) > state.revision:
            errors.add("etcdserver: mvcc: required revision is a future revision")
        if 0 < read.get("revision", 0) < state.compacted:
            errors.add(COMPACTED)
    return errors


def payload_bytes(response: Any) -> int:
    if isinstance(response, list):
        return sum(map(payload_bytes, response))
    if isinstance(response, dict):
        return sum(len(decode(value)) if name in ("key", "value") else payload_bytes(value)
                   for name, value in response.items())
    return 0


def rule_for_error(path: str, request: Json, expected: Json, actual: Json, state: StoreState) -> Optional[str]:
    """Returns the rule that allows quorate's error instead of etcd's response."""
    if {expected.get("message"), actual["message"]} <= possible_errors(path, request, state):
        return SEVERAL_ERRORS
    if path == "kv/compaction" and request["revision"] == state.compacted == 0 and actual["message"] == COMPACTED:
        return COMPACTION_AT_ZERO
    if actual["code"] == RESOURCE_EXHAUSTED and payload_bytes(expected) > RESPONSE_BYTES_MAX:
        if path == "kv/txn":
            return LARGE_TXN_RESPONSE
        if path == "kv/range" and request.get("sort_target") in SORT_FIELDS and request.get("limit", 0) > 0:
            return LARGE_SORTED_RANGE
    return None


def differ_only_in_ties(request: Json, expected: Json, actual: Json) -> bool:
    """Compares two range responses. quorate's ties must be in key order."""
    field = SORT_FIELDS.get(request.get("sort_target", "KEY"))
    if field is None or int(expected.get("count", 0)) <= STABLE_SORT_KEYS_MAX:
        return False
    etcd_ties, quorate_ties = (
        [list(ties) for _, ties in itertools.groupby(response.get("kvs", []), lambda entry: entry.get(field))]
        for response in (expected, actual))
    if [(ties[0].get(field), len(ties)) for ties in etcd_ties] != [
            (ties[0].get(field), len(ties)) for ties in quorate_ties]:
        return False
    if expected.get("more") and quorate_ties:
        etcd_ties[-1] = quorate_ties[-1]  # The limit may select other keys of the last tie.
    return [sorted(ties, key=lambda entry: decode(entry["key"])) for ties in etcd_ties] == quorate_ties


def adopt_tie_order(path: str, request: Json, expected: Json, actual: Json) -> bool:
    """Gives the ranges in etcd's response quorate's order of ties. Returns whether that has changed a range."""
    if path == "kv/range" and expected.get("kvs") != actual.get("kvs"):
        if not differ_only_in_ties(request, expected, actual):
            return False
        expected["kvs"] = actual["kvs"]
        return True
    changed = False
    branch = request.get("success" if expected.get("succeeded") else "failure", [])
    for operation, etcd_result, result in zip(branch, expected.get("responses", []), actual.get("responses", [])):
        for kind in ("range", "txn"):
            if f"response_{kind}" in etcd_result and f"response_{kind}" in result:
                changed |= adopt_tie_order(f"kv/{kind}", operation[f"request_{kind}"],
                                           etcd_result[f"response_{kind}"], result[f"response_{kind}"])
    return changed


def adopt_events_at_compaction(expected: list[Json], actual: list[Json], compacted: int,
                               survives: Callable[[str], bool]) -> bool:
    """Gives etcd quorate's events of the compacted revision, and returns whether etcd has missed any.

    etcd may miss only deletes, and puts of keys that don't survive that revision.
    """
    etcd_events, events = (
        list(itertools.takewhile(lambda event: event.get("kv", {}).get("mod_revision") == str(compacted), each))
        for each in (expected, actual))
    unmatched = list(etcd_events)
    for event in events:
        if unmatched[:1] == [event]:
            del unmatched[0]
        elif event.get("type") != "DELETE" and survives(event["kv"]["key"]):
            return False
    if unmatched or etcd_events == events:
        return False
    expected[:len(etcd_events)] = events
    return True


def adopt_previous_in_txn(expected: list[Json], actual: list[Json], filters: list[str]) -> bool:
    """Gives etcd's events quorate's `prev_kv` if that is the result of the same revision's previous event of the key.

    Returns whether that has changed an event.
    """
    changed = False
    previous_events: dict[tuple[str, str], Json] = {}
    for etcd_event, event in zip(expected, actual):
        if "kv" not in event:
            break
        change = (event["kv"]["key"], event["kv"]["mod_revision"])
        before, earlier = event.get("prev_kv"), previous_events.get(change)
        previous_events[change] = event
        if before == etcd_event.get("prev_kv"):
            continue
        if event.get("type") == "DELETE":
            follows_put = before is not None and before["mod_revision"] == event["kv"]["mod_revision"]
            is_explained = follows_put and (filters == ["NOPUT"] or (earlier is not None and earlier["kv"] == before))
        else:
            recreates = before is None and event["kv"]["version"] == "1"
            is_explained = recreates and (filters == ["NODELETE"] or earlier is not None)
        if is_explained:
            etcd_event.pop("prev_kv", None)
            etcd_event.update({"prev_kv": before} if before else {})
            changed = True
    return changed

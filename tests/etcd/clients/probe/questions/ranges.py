"""Many keys: limits, orders, filters."""
from asking import EVERY_KEY, named


def _sorted(on):
    """Sorts a range limited to two keys by each field. Without a sort order, etcd limits before it sorts."""
    for target, what in enumerate(("KEY", "VERSION", "CREATE", "MOD", "VALUE")):
        for order, how in ((0, "NONE"), (2, "DESCEND")):
            found = on.call("Range", sort_target=target, sort_order=order, limit=2, **EVERY_KEY)
            names = " ".join(pair.key.decode()[-1] for pair in found.kvs)
            on.say(f"sort {what} {how} limit 2", f"{names} more={found.more} count={found.count}")


def play(on):
    on.case("ranges")
    for name, value in (("c", "2"), ("a", "3"), ("b", ""), ("b", "1")):
        on.put(name, value)
    every = {
        "prefix": {},
        "limit": {"limit": 2},
        "limit = count": {"limit": 3},
        "count_only": {"count_only": True},
        "count_only with limit": {"count_only": True, "limit": 1},
        "keys_only": {"keys_only": True},
        "min_mod": {"min_mod_revision": on.at(3)},
        "max_create": {"max_create_revision": on.at(2)},
        "max_create limit 1": {"max_create_revision": on.at(2), "limit": 1},
        "old revision": {"revision": on.at(1)},
    }
    for label, fields in every.items():
        on.ask(label, "Range", **fields, **EVERY_KEY)
    on.ask_any_member("serializable", limit=1, **EVERY_KEY)
    _sorted(on)
    on.ask("end before start", "Range", key=named("c"), range_end=named("a"))
    on.ask("end = start", "Range", key=named("c"), range_end=named("c"))
    on.ask("from key (end = one zero byte)", "Range", key=named("b"), range_end=b"\0", limit=1)
    on.ask("delete range", "DeleteRange", key=named("a"), range_end=named("c"), prev_kv=True)

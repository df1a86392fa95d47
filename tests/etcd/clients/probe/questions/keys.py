"""Single keys: revisions, versions, historical reads, and invalid requests."""
from asking import named


def play(on):
    on.case("keys")
    on.say("put new", on.put("a", "1"))
    on.say("put again, prev_kv", on.put("a", "2", prev_kv=True))
    on.say("get", on.get("a"))
    on.say("get absent", on.get("zz"))
    on.say("get old", on.get("a", revision=on.at(1)))
    on.say("get before it was there", on.get("a", revision=on.at(0)))
    on.say("get future", on.get("a", revision=on.at(999)))
    on.say("negative revision", on.get("a", revision=-5))
    on.ask("delete", "DeleteRange", key=named("a"), prev_kv=True)
    on.ask("delete absent", "DeleteRange", key=named("a"))
    on.say("get after", on.get("a"))
    on.say("get old value after delete", on.get("a", revision=on.at(2)))
    on.say("put again starts over", on.put("a", "3"))
    on.say("get", on.get("a"))

    on.ask("empty key", "Put", key=b"", value=b"x")
    on.ask("empty key get", "Range", key=b"")
    on.ask("empty key delete", "DeleteRange", key=b"")
    on.say("ignore_value", on.put("a", ignore_value=True))
    on.say("get", on.get("a"))
    on.say("ignore_value with a value", on.put("a", "x", ignore_value=True))
    on.say("ignore_value absent", on.put("b", ignore_value=True))
    on.say("ignore_lease with a lease", on.put("a", "x", lease=5, ignore_lease=True))
    on.say("ignore_lease absent", on.put("b", "x", ignore_lease=True))

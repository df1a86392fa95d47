"""Size limits, and the services other than KV, Watch and Lease."""

_REQUEST_MAX = 1_572_864


def play(on):
    on.case("sizes and the rest")
    on.say("1.5 MiB - 100", on.put("big", "x" * (_REQUEST_MAX - 100)))
    on.say("1.5 MiB", on.put("big", "x" * _REQUEST_MAX))
    on.say("3 MB", str(on.put("big", "x" * 3_000_000)).split("(", maxsplit=1)[0])

    said = on.call("MemberList")
    on.say("members have names", str(all(member.name for member in said.members)))
    on.say("members have client URLs", str(all(member.clientURLs for member in said.members)))
    on.say("who answers is a member", str(said.header.member_id in [x.ID for x in said.members]))
    status = on.call("Status")
    on.say("the leader is a member", str(status.leader in [x.ID for x in said.members]))
    numbers = (status.raftIndex, status.raftTerm, status.dbSize, status.version)
    on.say("status", f"{all(numbers)} {list(status.errors)}")
    on.ask("alarms", "Alarm")
    on.say("hashkv", str(on.call("HashKV").hash != 0))
    on.ask("authenticate", "Authenticate", name="a", password="b")
    on.ask("enable authentication", "AuthEnable")
    unknown = on.endpoint.call_unknown("/etcdserverpb.KV/Nothing")
    on.say("unknown method", unknown.split(":", maxsplit=1)[0])

"""Tests the queries and the failures of streams, with probe_service.cpp."""

import os
import re
import signal
import sys
import time
from pathlib import Path
from typing import Any

from fault_cluster import API_PORT, wait_until
from http_cluster import CONSOLE, ENTITIES, HttpCluster, Stream, call, log_events, main, probe_service

TOKEN = {"X-Token": "ann"}
DEFAULTS = {"cursor": "0", "topic": "all", "limit": 10, "is_live": False, "ratio": None, "tags": [], "first": "oldest",
            "since": "1970-01-01T00:00:00Z", "within": {"width": 0}}


def a_stream_s_message_takes_its_fields_from_the_query(cluster: HttpCluster) -> None:
    cluster.launch([probe_service()])
    for _ in range(3):
        call(ENTITIES, "/probes/k/visit", {}).json()
    accepted: dict[str, dict[str, Any]] = {
        "": {}, "&&token=x&_=17&=5&%FF=%FF": {},
        "topic=a+b%2B%26%3D%22%5C%0A%C3%A9": {"topic": 'a b+&="\\\né'},
        "topic=100%": {"topic": "100%"}, "topic": {"topic": ""}, "%74opic=null": {"topic": "null"},
        "topic=007&topic=007": {"topic": "007"}, 'topic=","limit":"1': {"topic": '","limit":"1'},
        "limit=-5&is_live=true&ratio=1.5&first=newest": {"limit": -5, "is_live": True, "ratio": 1.5, "first": "newest"},
        "is_live=True": {"is_live": True}, "lastEventID=1": {"cursor": "1"},
        "tags=a,b&limit=010&tags=1": {"tags": ["a,b", "1"]},
        "since=2027-06-01T14:00:00%2B02:00": {"since": "2027-06-01T12:00:00Z"},
        "since=1811851200000": {"since": "2027-06-01T12:00:00Z"},
        "within=%7B%22width%22:3%7D": {"within": {"width": 3}},
        "cursor=1&lastEventId=2": {"cursor": "2"}, "lastEventId=&cursor=1": {"cursor": "1"},
    }
    for query, changed in accepted.items():
        assert Stream(f"/probes/k/follow?{query}").next_data()["request"] == DEFAULTS | changed, query
    for query in ("topic=a&topic=b", "topic=%E9", "limit=", "limit=1,000", "limit=1.5", "limit=99999999999",
                  "is_live=yes", "is_live=1", "ratio=1,5", "first=NEWEST", "since=2027-06-01T14:00:00+02:00",
                  "since=1811851200", "since=01/06/2027", "within=3", "within=%7B%22wide%22:3%7D"):
        response = call(ENTITIES, f"/probes/k/follow?{query}", None, {"Accept": "text/event-stream"})
        assert response.status == 400 and f"'{query.split('=')[0]}" in response.text, (query, response)
    for name in "Topic", "+topic", "isLive", "tags[]", "Cursor":
        response = call(ENTITIES, f"/probes/k/follow?{name}=1")
        assert response.status == 400 and "resembles the field" in response.text, (name, response)
    for name in "within.width", "within[width]", "Within.width":
        response = call(ENTITIES, f"/probes/k/follow?{name}=1")
        assert response.status == 400 and "a part of the field 'within'" in response.text, (name, response)
    stream = Stream("/probes/k/follow?topic=sport&lastEventId=0", {"Last-Event-ID": "1"})
    assert [stream.next_data()["request"] for _ in "12"] == [DEFAULTS | {"topic": "sport", "cursor": x} for x in "12"]
    parameters = call(ENTITIES, "/openapi.json").json()["paths"]["/probes/{key}/follow"]["get"]["parameters"]
    assert {x["name"] for x in parameters if x.get("in") == "query"} == set(DEFAULTS)


def a_filtered_stream_advances_its_cursor_without_an_event(cluster: HttpCluster) -> None:
    def publish(topic: str) -> str:
        """Returns the article's cursor."""
        call(ENTITIES, "/channels/k/article", {"topic": topic}).json()
        return call(ENTITIES, "/channels/k/follow_topic", {"topic": topic}).json()[-1][0]

    cluster.launch([probe_service()], "--channels=on")
    _, second, _, fourth = map(publish, ("news", "sport", "news", "news"))
    stream = Stream("/channels/k/follow_topic?topic=sport")
    assert stream.next_event() == (second, {"topic": "sport"})
    lines = (x for x in stream.response if x.strip(b":\n"))
    assert next(lines) == f"id: {fourth}\n".encode()
    fifth = publish("news")
    assert next(lines) == f"id: {fifth}\n".encode()
    sixth = publish("sport")
    for each in stream, Stream("/channels/k/follow_topic?topic=sport", {"Last-Event-ID": fifth}):
        assert each.next_event() == (sixth, {"topic": "sport"})


def streams_share_a_read_only_with_the_same_caller_and_query(cluster: HttpCluster) -> None:
    def await_waits(streams: int, reads: int) -> None:
        wait_until(lambda: (cluster.metric("http_open_waits"), cluster.metric("durable_waiting_requests"))
                   == (streams, reads), f"{streams} streams wait in {reads} reads")

    def visit_and_expect(streams: list[tuple[Stream, str, str]]) -> None:
        cluster.run("entity call probes k visit")
        for stream, caller, topic in streams:
            event = stream.next_data()
            assert (event["caller"], event["request"]["topic"]) == (caller, topic), event

    cluster.launch([probe_service()], "--hook=authenticate")
    streams = [(Stream(f"/probes/k/follow?topic={topic}", {"X-Token": caller}), caller, topic)
               for caller, topic in [("ann", "a")] * 3 + [("bob", "a"), ("ann", "b")]]
    visit_and_expect(streams)
    await_waits(5, 3)
    streams.pop(0)[0].connection.close()
    await_waits(4, 3)
    visit_and_expect(streams)
    streams.pop()[0].connection.close()
    await_waits(3, 2)
    time.sleep(1)  # The hook's consent expires, which must not cost the streams their last event.
    cluster.stop(1, signal.SIGTERM)
    assert {stream.next_text() for stream, _, _ in streams} == {("failure", "shutting_down")}


def counted(status: int) -> int:
    pattern = rf'^quorate_http_requests_total\{{.*message="follow".*status="{status}".*\}} (\d+)$'
    return sum(map(int, re.findall(pattern, call(CONSOLE, "/metrics").text, re.MULTILINE)))


def temporary_failures_are_events_and_are_counted(cluster: HttpCluster) -> None:
    cluster.launch([probe_service()], "--hook=authenticate", "--access-log", "--allowed-origins=https://a.example:443")
    for fault, status, code in ("unreachable", 503, "unreachable"), ("throws", 500, "internal"):
        Path(fault).touch()
        stream = Stream("/probes/k/follow", {"Origin": "https://a.example", **TOKEN})
        assert stream.response.headers["Access-Control-Allow-Origin"] == "https://a.example"
        assert (stream.next_text(), stream.next_event()) == (("failure", code), None)
        assert call(ENTITIES, "/probes/k/follow", None, TOKEN).status == status  # Not an EventSource.
        Path(fault).unlink()
    assert call(ENTITIES, "/probes/k/follow", None, {"Accept": "text/event-stream"}).status == 401
    broken = Stream("/probes/k/follow?topic=broken", TOKEN)
    Stream("/probes/k/follow", TOKEN).connection.close()
    wait_until(lambda: cluster.metric("http_open_waits") == 1, "the closed stream has ended")
    call(ENTITIES, "/probes/k/visit", {}, TOKEN).json()
    assert broken.next_text() == ("failure", "handler_failed")
    assert [counted(x) for x in (200, 500, 503)] == [2, 3, 2]
    cluster.stop(1, signal.SIGINT)
    assert ("500", "ann") in {(x["status"], x.get("user")) for x in log_events("n1.log", "request")}


def a_stream_sends_no_event_a_second_after_a_logout(cluster: HttpCluster) -> None:
    cluster.launch([probe_service()], "--hook=authenticate")
    stream = Stream("/probes/k/follow", TOKEN)
    cluster.run("entity call probes k visit")
    assert stream.next_data()["caller"] == "ann"
    Path("revoked").touch()
    time.sleep(1)
    cluster.run("entity call probes k visit")
    assert stream.next_event() is None


def an_idle_stream_gets_comments_without_handler_calls(cluster: HttpCluster) -> None:
    cluster.launch([probe_service()])
    started, stream = time.monotonic(), Stream("/probes/k/follow")
    wait_until(lambda: cluster.metric("durable_waiting_requests") == 1, "the stream waits")
    waits = cluster.metric("durable_waits_total")
    assert b":\n" in stream.response
    # A read is renewed after 25 s at the earliest.
    assert cluster.metric("durable_waits_total") == waits or time.monotonic() - started > 24


OPEN_SOURCES = """
window.seen = [EventSource, EventSourcePolyfill].map((Source) => {
  const state = { ids: [], opens: 0, source: new Source("/probes/k/follow?token=ann&cursor=0") };
  state.source.onmessage = (event) => state.ids.push(event.lastEventId);
  state.source.onopen = () => ++state.opens;
  return state;
});
"""


def both_event_sources_survive_temporary_failures(cluster: HttpCluster) -> None:
    """The page's process is n1. Neither source has code for reconnecting."""
    if "QUORATE_NPM_TOOLS" not in os.environ:
        sys.exit(77)
    from look import browser  # Only the system's Python has Selenium.

    def add_event() -> None:
        ids.append(str(len(ids) + 1))
        key = {"Idempotency-Key": ids[-1], **TOKEN}
        wait_until(lambda: call(API_PORT + 2, "/probes/k/visit", {}, key).status == 200, "the visit is counted")
        wait_until(lambda: all(len(x) >= len(ids) for x in state("ids")), f"both sources have the event {ids[-1]}")
        assert state("ids") == [ids, ids]

    def state(name: str) -> Any:
        return page.execute_script(f"return seen.map((x) => x.{name})")

    ids: list[str] = []
    cluster.program, cluster.arguments = probe_service(), ["--hook=authenticate", "--request-timeout=5s"]
    cluster.start(1, 2, 3)
    with browser() as page:
        page.get(f"http://127.0.0.1:{ENTITIES}/openapi.json?token=ann")
        polyfill = Path(os.environ["QUORATE_NPM_TOOLS"], "event-source-polyfill/src/eventsource.js").read_text()
        page.execute_script(f"(0, eval)(arguments[0]); {OPEN_SOURCES}", polyfill)
        add_event()
        time.sleep(50)  # The polyfill reconnects after 45 s of silence.
        assert state("opens") == [1, 1]
        for signal_number, fault in (signal.SIGTERM, "unreachable"), (signal.SIGKILL, "throws"):
            Path(fault).touch()
            cluster.stop(1, signal_number)
            opens = state("opens")
            cluster.start(1)
            wait_until(lambda: all(map(int.__lt__, opens, state("opens"))), "both sources have met the fault")
            Path(fault).unlink()
            add_event()
        for node in 2, 3:
            cluster.stop(node, signal.SIGKILL)
        opens = state("opens")
        wait_until(lambda: all(map(int.__lt__, opens, state("opens"))), "both sources have met the outage")
        cluster.start(2, 3)
        add_event()


if __name__ == "__main__":
    main(globals())

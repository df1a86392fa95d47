"""Tests waiting requests, streams and rows, with the examples `saga` and `chat`."""

import json
import os
import signal
import socket
import subprocess
from contextlib import closing
from pathlib import Path

from fault_cluster import NODE_PORT, fetch, wait_until
from http_cluster import CONSOLE, ENTITIES, HttpCluster, OpenRequests, Stream, call, connect, credentials, main, receive

ORDER = {"wanted": {"tea": 1}, "cents": 5}
EXTRA_THREADS_MAX = 16  # The pools of the handlers and of the engine grow while a busy machine stalls them.


def say(text: str, room: str = "lobby") -> str:
    """Returns the line's cursor."""
    return call(ENTITIES, f"/rooms/{room}/say", {"who": "ada", "text": text}).json()


def await_waiters(cluster: HttpCluster, count: int) -> None:
    names = ("durable_waiting_requests", "http_open_waits")
    wait_until(lambda: all(cluster.metric(x) == count for x in names), f"{count} requests wait")


def process_status(cluster: HttpCluster, name: str) -> int:
    return int(Path(f"/proc/{cluster.process(1).pid}/status").read_text().split(f"{name}:")[1].split()[0])


def a_request_waits_for_the_outcome_as_long_as_it_prefers(cluster: HttpCluster) -> None:
    cluster.launch([cluster.saga])
    for seconds in (0, 1):
        response = call(ENTITIES, "/orders/o1/outcome", {}, {"Prefer": f"wait={seconds}"})
        error = json.loads(response.text)["error"]
        assert (response.status, error["code"], error["retry"]) == (412, "not_ready", "safe"), response
    with closing(connect(ENTITIES)) as connection:
        connection.putrequest("POST", "/orders/o1/outcome")
        for header in ("Content-Type", "application/json"), ("Prefer", "timeout-status=408"), ("Prefer", "wait=0"):
            connection.putheader(*header)
        connection.endheaders()
        response = receive(connection)
        assert response.status == 412 and '"retry":"safe"' in response.text, response
    with closing(connect(ENTITIES)) as connection:
        connection.request("POST", "/orders/o1/outcome", "{}",
                           {"Content-Type": "application/json", "Prefer": "wait=60"})
        await_waiters(cluster, 1)
        connection.sock.shutdown(socket.SHUT_WR)
        response = receive(connection)
        assert response.status == 412 and "has closed its side" in response.text, response
    waiters, impatient = OpenRequests(), OpenRequests()
    for requests in (waiters, waiters, impatient):
        requests.add(ENTITIES, "/orders/o1/outcome", {}, {"Prefer": "wait=60"})
    await_waiters(cluster, 3)
    impatient.disconnect()
    await_waiters(cluster, 2)
    call(ENTITIES, "/orders/o1/place", ORDER).json()
    assert [x.json()["status"] for x in waiters.await_responses()] == ["sold_out"] * 2
    await_waiters(cluster, 0)


def a_stream_ends_with_its_entity_s_last_event(cluster: HttpCluster) -> None:
    cluster.launch([cluster.saga])
    stream = Stream("/orders/o1/progress")
    call(ENTITIES, "/orders/o1/place", ORDER).json()
    *_, (last_id, phase), end = iter(stream.next_event, None)
    assert (phase, end) == ("sold_out", ("end", {})), (phase, end)
    assert call(ENTITIES, "/orders/o1/progress", None, {"Last-Event-ID": last_id}).status == 204
    assert call(ENTITIES, "/orders/o1/place").status == 405
    paths = call(ENTITIES, "/openapi.json").json()["paths"]
    assert "text/event-stream" in paths["/orders/{key}/progress"]["get"]["responses"]["200"]["content"]
    assert "get" not in paths["/orders/{key}/outcome"]


def a_stream_resumes_at_its_cursor_and_writes_nothing(cluster: HttpCluster) -> None:
    cluster.launch([cluster.chat])
    texts = ["one", "two\n\ndata: forged", "three\r\u2028"]
    first, second, third = map(say, texts)
    before = cluster.keys("_quorate/1/entities/")
    assert Stream(f"/rooms/lobby/follow?cursor={first}").next_text() == (second, texts[1])
    resumed = Stream(f"/rooms/lobby/follow?cursor={first}", {"Last-Event-ID": second, "Idempotency-Key": "ignored"})
    assert resumed.next_text() == (third, texts[2])
    unused = Stream("/rooms/unused/follow")
    assert cluster.keys("_quorate/1/entities/") == before
    assert [call(ENTITIES, f"/rooms/lobby/follow?cursor={x}").status for x in ("x", "-1")] == [400, 400]
    assert (say("four"), "four") == resumed.next_text()
    await_waiters(cluster, 2)
    cluster.run("entity rm rooms lobby")
    assert (resumed.next_text(), resumed.next_event()) == (("failure", "key_absent"), None)
    assert not cluster.keys("_quorate/1/entities/rooms/rows/")
    assert (say("first", "unused"), "first") == unused.next_text()


def a_cursor_from_before_an_erasure_skips_no_later_event(cluster: HttpCluster) -> None:
    cluster.launch([cluster.chat])
    say("old")
    kept = say("old")
    cluster.run("entity rm rooms lobby")
    lines = [(say(text), text) for text in ("one", "two", "three")]
    resumed = Stream("/rooms/lobby/follow", {"Last-Event-ID": kept})
    for line in lines:
        assert resumed.next_text() == line


def a_stream_ends_when_its_user_loses_the_grant(cluster: HttpCluster) -> None:
    def say_as_root(text: str) -> str:
        line = {"who": "root", "text": text}
        return cluster.call_as(credentials("root"), ENTITIES, "/rooms/lobby/say", line).json()

    def status_as(login: dict[str, str]) -> int:
        return cluster.call_as(login, ENTITIES, "/rooms/lobby/follow?cursor=x", None).status

    cluster.enable_tls()
    cluster.launch([cluster.chat])
    cluster.add_user("ann", "--entities rooms")
    cluster.add_user("bob", "--entities others")
    cluster.enable_auth()
    assert [status_as(x) for x in ({}, credentials("bob"), credentials("ann"))] == [401, 403, 400]
    stream = Stream("/rooms/lobby/follow", credentials("ann"), cluster.tls)
    assert (say_as_root("public"), "public") == stream.next_text()
    cluster.run("user revoke ann ann")
    wait_until(lambda: status_as(credentials("ann")) == 403, "the permit is revoked")
    say_as_root("secret")
    assert stream.next_event() is None


def a_slow_reader_holds_bounded_memory_and_misses_nothing(cluster: HttpCluster) -> None:
    line_count, reader_count = 10_000, 30
    cluster.launch([cluster.chat])
    posts, cursors = OpenRequests(), []
    for _ in range(line_count // 500):
        for _ in range(500):
            posts.add(ENTITIES, "/rooms/lobby/say", {"who": "ada", "text": "x" * 1_000})
        cursors += [int(x.json()) for x in posts.await_responses()]
    before_kb = process_status(cluster, "VmRSS")
    readers = [Stream("/rooms/lobby/follow") for _ in range(reader_count)]
    for reader in readers:
        reader.connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65_536)
    # Reads the newest stream: the oldest stream may have reached the write timeout while the others were opened.
    assert [int(readers[-1].next_text()[0]) for _ in range(line_count)] == sorted(cursors)
    # Without backpressure, each of the other readers would now hold the whole history of 10 MB.
    assert (grown_kb := process_status(cluster, "VmRSS") - before_kb) < reader_count * 4_000, grown_kb


def idle_streams_need_no_threads_and_delay_no_shutdown(cluster: HttpCluster) -> None:
    cluster.launch([cluster.chat])
    threads_max = cluster.thread_count() + EXTRA_THREADS_MAX
    streams = [Stream(f"/rooms/room{number % 100}/follow") for number in range(2_000)]
    posts = OpenRequests()
    posts.add(ENTITIES, "/rooms/quiet/follow", {}, {"Prefer": "wait=60"})
    # A room's streams share one request once they have renewed their waits.
    wait_until(lambda: cluster.metric("http_open_waits") == len(streams) + 1
               and cluster.metric("durable_waiting_requests") > 100, "all streams and the request wait")
    assert cluster.thread_count() <= threads_max
    cursor = say("hello", "room7")
    assert {x.next_text() for x in streams[7::100]} == {(cursor, "hello")}
    cluster.stop(1, signal.SIGTERM)
    assert {x.next_text() for x in streams} == {("failure", "shutting_down")}
    assert [x.status for x in posts.await_responses()] == [412]


def a_development_node_keeps_its_rows_in_a_backup(cluster: HttpCluster) -> None:
    def start(*options: str) -> None:
        ports = {"LISTEN": NODE_PORT + 1, "API": ENTITIES, "HTTP": CONSOLE}
        environment = os.environ | {f"QUORATE_{name}": f"127.0.0.1:{port}" for name, port in ports.items()}
        cluster.start_process("n1", [cluster.chat, "--dev", *options], env=environment)
        wait_until(lambda: cluster.serves(1), "the process is ready")

    refused = subprocess.run([cluster.chat, "--dev", "--history=0"], capture_output=True, text=True, check=False)
    assert refused.returncode != 0 and "--history: expected a positive number" in refused.stderr, refused
    start("--history=2")
    assert "<title>Chat</title>" in fetch(ENTITIES, "/")[1]
    _, *kept = map(say, ("one", "two", "three"))
    shown = cluster.run("entity show rooms lobby")
    assert [line.split()[:3] for line in shown.splitlines()[1:]] == [["row", "lines", x] for x in kept], shown
    cluster.run("backup save chat.backup")
    lost = say("lost")
    cluster.stop(1, signal.SIGTERM)
    subprocess.run([cluster.quorate, "backup", "restore", "chat.backup", "--data-dir=restored", "--name=dev",
                    f"--listen=127.0.0.1:{NODE_PORT + 1}"], check=True)
    start("--data-dir=restored")
    cluster.run("backup resume")
    assert Stream("/rooms/lobby/follow").next_text() == (kept[0], "two")
    assert (say("four"), "four") == Stream("/rooms/lobby/follow", {"Last-Event-ID": lost}).next_text()


if __name__ == "__main__":
    main(globals())

"""A fault-injecting proxy for a node's page: moody_proxy.py PORT TARGET MOOD.

The file MOOD selects how requests are handled: forward, buffer incomplete responses, respond with a fixed status, or
disconnect. Forwarded connections are closed when the file changes.
"""

import http.client
import http.server
import pathlib
import sys


class Proxy(http.server.BaseHTTPRequestHandler):
    target = ""
    mood = pathlib.Path()

    def log_message(self, format: str, *args: object) -> None:
        pass

    def do_GET(self) -> None:
        mood = self.mood.read_text().strip()
        if mood == "hang-up":
            self.close_connection = True
        elif mood.isdigit():
            self.send_response(int(mood))
            self.send_header("Content-Type", "text/html")
            self.end_headers()
            self.wfile.write(b"<html>The proxy is sorry.</html>")
        else:
            self.pass_on(mood)

    def pass_on(self, mood: str) -> None:
        node = http.client.HTTPConnection(self.target, timeout=2)
        try:
            node.request("GET", self.path)
            answer = node.getresponse()
            held = b""
            if mood == "hold-back" and answer.getheader("Content-Length") is None:
                while self.mood.read_text().strip() == mood:
                    held += answer.read1(4096)
                return
            self.send_response(answer.status)
            self.send_header("Content-Type", answer.getheader("Content-Type", ""))
            self.end_headers()
            while piece := answer.read1(4096):
                self.wfile.write(piece)
                if self.mood.read_text().strip() != mood:
                    return
        except OSError:
            self.close_connection = True
        finally:
            node.close()


if __name__ == "__main__":
    Proxy.target, Proxy.mood = sys.argv[2], pathlib.Path(sys.argv[3])
    http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Proxy).serve_forever()

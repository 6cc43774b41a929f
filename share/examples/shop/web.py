"""GET / counts visits in redis. GET /health answers as long as this program works."""
import os
import signal
import socket
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


def count_visit() -> int:
    host, port = os.environ["REDIS"].rsplit(":", 1)
    with socket.create_connection((host, int(port)), timeout=10) as redis:
        redis.sendall(b"INCR visits\r\n")
        return int(redis.makefile().readline().removeprefix(":"))


class Shop(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        try:
            body = b"ok\n" if self.path == "/health" else b"visit %d\n" % count_visit()
        except (OSError, ValueError) as error:
            self.send_error(503, explain=f"redis: {error}")
            return
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_request(self, code: int | str = "-", size: int | str = "-") -> None:
        if self.path != "/health":
            super().log_request(code, size)


with ThreadingHTTPServer((os.environ.get("LISTEN", "127.0.0.1"), int(os.environ["PORT_http"])), Shop) as server:
    server.daemon_threads = False  # requests that have begun are answered before the end
    signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=server.shutdown).start())
    server.serve_forever()

"""A faulty queen: forwards requests to a real one, and answers some reads with old values. It has the cluster's token."""

import http.client
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from signature import sign_answer

KEPT = ("ETag", "Retry-After", "Content-Type")


class StaleProxy:
    """Forwards to the queen at `address`. `others`: real address -> address of its proxy, for redirects; shared by all
    proxies."""

    def __init__(self, address, others, token):
        self.seen = {}  # path -> the first answer with a value; repeated for every third read
        self.reads = 0
        proxy = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def log_message(self, *_):
                pass

            def hand_on(self):
                length = int(self.headers.get("Content-Length", 0))
                headers = {name: value for name, value in self.headers.items() if name not in ("Host", "Content-Length")}
                headers["Authorization"] = f"Bearer {token}"
                path = proxy.reroute(self.command, self.path)
                connection = http.client.HTTPConnection(address, timeout=5)
                connection.request(self.command, path, body=self.rfile.read(length) if length else None, headers=headers)
                answer = connection.getresponse()
                kept = {name: answer.headers[name] for name in KEPT if name in answer.headers}
                if answer.status == 307:
                    real = answer.headers["Location"].split("/")[2]
                    kept["Location"] = answer.headers["Location"].replace(real, others[real])
                found = answer.status, kept, answer.read()
                connection.close()
                return found

            def answer(self):
                proxy.receive(self.path)
                try:
                    status, headers, body = self.hand_on()
                except OSError:
                    self.close_connection = True
                    return
                if self.command == "GET" and status == 200:
                    headers, body = proxy.change(self.path, headers, body)
                if (authorization := self.headers.get("Authorization", "")).startswith("Hive-HMAC "):
                    signed = body, headers.get("Location", ""), headers.get("ETag", "")
                    headers = headers | {"Hive-Proof": sign_answer(token, authorization, status, *signed)}
                self.send_response(status)
                for name, value in headers.items():
                    self.send_header(name, value)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            do_GET = do_PUT = do_DELETE = do_POST = answer

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.daemon_threads = True
        self.address = f"127.0.0.1:{self.server.server_address[1]}"
        others[address] = self.address
        self.thread = threading.Thread(target=self.server.serve_forever, daemon=True)
        self.thread.start()

    def receive(self, path):
        """Is called for each request before it is forwarded."""

    def reroute(self, _method, path):
        """Returns the path that the queen is asked for."""
        return path

    def change(self, path, headers, body):
        if not path.startswith("/kv/"):
            return headers, body
        first = self.seen.setdefault(path, (headers, body))
        self.reads += 1
        return first if self.reads % 3 == 0 else (headers, body)

    def close(self):
        self.server.shutdown()
        self.server.server_close()
        self.thread.join()

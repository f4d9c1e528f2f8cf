"""A server that knows nothing of payments, for the tests of `runnel proxy`. It prints its port."""
import hashlib
import json
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs, urlsplit

seen = []


class Handler(BaseHTTPRequestHandler):
    def answer(self):
        query = {name: values[0] for name, values in parse_qs(urlsplit(self.path).query).items()}
        upload = self.rfile.read(int(self.headers.get("content-length", 0)))
        seen.append(self.path)
        if "hangup" in query:
            return
        time.sleep(float(query.get("wait", 0)))
        self.send_response(int(query.get("status", 200)))
        if "charge" in query:
            self.send_header("Runnel-Charge-Msat", query["charge"])
        if "moved" in query:
            self.send_header("Location", "http://%s/elsewhere" % self.headers["host"])
        self.send_header("Set-Cookie", "a=1")
        self.send_header("Set-Cookie", "b=2")
        if "lines" in query:
            self.end_headers()
            for _ in range(int(query["lines"])):
                self.wfile.write(b"x" * 99 + b"\n")
                time.sleep(0.05)
            return
        headers = {name.lower(): value for name, value in self.headers.items()}
        body = json.dumps({"headers": headers, "sha256": hashlib.sha256(upload).hexdigest(), "seen": seen}).encode()
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body[:5] if "cut" in query else body)

    do_GET = do_HEAD = do_POST = do_OPTIONS = answer

    def log_message(self, *_):
        pass


server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
print(server.server_port, flush=True)
server.serve_forever()

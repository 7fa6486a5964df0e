"""A download server that requires a login, and a search for its leaked password."""

import base64
import http.server
import threading
from pathlib import Path

SECRET = "hunter2"
LOGIN = f"deploy:{SECRET}%2F%40"
HEADER = "Basic " + base64.b64encode(f"deploy:{SECRET}/@".encode()).decode()


class Server(http.server.ThreadingHTTPServer):
    """Serves bytes as a file and text as a redirect, and records each request's path and login."""

    def __init__(self, private: bool) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.private = private
        self.files: dict[str, bytes | str] = {}
        self.requests: list[tuple[str, str | None]] = []
        self.url = f"http://{LOGIN + '@' if private else ''}127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()


class Handler(http.server.BaseHTTPRequestHandler):
    server: Server

    def do_GET(self) -> None:
        self.server.requests.append((self.path, self.headers["Authorization"]))
        content = self.server.files.get(self.path)
        if self.server.private and self.headers["Authorization"] != HEADER:
            self.send_error(401)
        elif content is None:
            self.send_error(404)
        else:
            self.send_response(302 if isinstance(content, str) else 200)
            self.send_header(*(("Location", content) if isinstance(content, str) else ("Content-Type", "text/html")))
            self.end_headers()
            self.wfile.write(b"" if isinstance(content, str) else content)

    def log_message(self, *words: object) -> None:
        pass


def files_with_the_password(directory: Path) -> list[Path]:
    return [path for path in directory.rglob("*") if path.is_file() and path.suffix != ".whl" and SECRET.encode() in path.read_bytes()]

"""Minimal read-only WebHDFS and FTP servers on loopback, for Spark's Hadoop client."""

from __future__ import annotations

import contextlib
import http.server
import json
import socket
import socketserver
import threading
import time
import urllib.parse
from collections.abc import Iterator
from pathlib import Path


class WebHdfs(http.server.BaseHTTPRequestHandler):
    """A NameNode that is also the DataNode. The download of slow.jar stalls halfway."""

    root: Path
    users: list[str]

    def do_GET(self) -> None:
        parts = urllib.parse.urlsplit(self.path)
        query = dict(urllib.parse.parse_qsl(parts.query))
        path = self.root / urllib.parse.unquote(parts.path).removeprefix("/webhdfs/v1/")
        self.users.append(query.get("user.name", ""))
        if not path.exists():
            error = {"exception": "FileNotFoundException", "javaClassName": "java.io.FileNotFoundException"}
            self.answer(404, {"RemoteException": error | {"message": f"File does not exist: /{path.name}"}})
        elif query["op"] == "GETFILESTATUS":
            kind = "DIRECTORY" if path.is_dir() else "FILE"
            status = {"type": kind, "length": path.stat().st_size if path.is_file() else 0, "pathSuffix": "", "permission": "644"}
            status |= {"owner": "hdfs", "group": "hdfs", "modificationTime": 0, "accessTime": 0, "blockSize": 1 << 27, "replication": 1}
            self.answer(200, {"FileStatus": status})
        elif query["op"] == "LISTSTATUS_BATCH":
            self.answer(200, {"DirectoryListing": {"partialListing": {"FileStatuses": {"FileStatus": []}}, "remainingEntries": 0}})
        elif query["op"] == "OPEN" and "datanode" not in query:
            self.send_response(307)
            self.send_header("Location", f"http://127.0.0.1:{self.server.server_port}{self.path}&datanode=1")
            self.send_header("Content-Length", "0")
            self.end_headers()
        elif query["op"] == "OPEN":
            data = path.read_bytes()[int(query.get("offset", 0)) :]
            self.send_response(200)
            self.send_header("Content-Length", str(len(data)))
            self.end_headers()
            if path.name == "slow.jar":
                self.wfile.write(data[: len(data) // 2])
                time.sleep(60)
            else:
                self.wfile.write(data)
        else:
            self.answer(400, {"RemoteException": {"exception": "X", "javaClassName": "X", "message": f"not here: {query['op']}"}})

    def answer(self, code: int, body: dict[str, object]) -> None:
        text = json.dumps(body).encode()
        self.send_response(code)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def log_message(self, *_: object) -> None:
        pass


class Ftp(socketserver.StreamRequestHandler):
    """Passive mode, one directory."""

    root: Path
    users: list[str]

    def handle(self) -> None:
        self.reply("220 ready")
        user, data = "", None
        for line in self.rfile:
            verb, _, rest = line.decode().strip().partition(" ")
            verb = verb.upper()
            if verb == "USER":
                user = rest
                self.reply("331 password")
            elif verb == "PASS":
                self.users.append(f"{user}:{rest}")
                self.reply("230 welcome")
            elif verb == "PASV":
                data = socket.create_server(("127.0.0.1", 0))
                high, low = divmod(data.getsockname()[1], 256)
                self.reply(f"227 Entering Passive Mode (127,0,0,1,{high},{low})")
            elif verb in ("LIST", "RETR") and data is not None:
                path = self.root / rest.strip("/")
                if verb == "RETR" and not path.is_file():
                    self.reply("550 no such file")
                    continue
                self.reply("150 here it comes")
                with data, data.accept()[0] as peer:
                    peer.sendall(path.read_bytes() if verb == "RETR" else self.listing())
                self.reply("226 done")
            elif verb == "SYST":
                self.reply("215 UNIX Type: L8")
            elif verb == "PWD":
                self.reply('257 "/"')
            elif verb == "QUIT":
                self.reply("221 bye")
                return
            elif verb in ("TYPE", "CWD", "ALLO", "MODE", "STRU", "NOOP"):
                self.reply("200 yes")
            else:
                self.reply("502 not here")

    def listing(self) -> bytes:
        rows = (f"-rw-r--r-- 1 ftp ftp {path.stat().st_size} Jan 01 2024 {path.name}\r\n" for path in self.root.iterdir())
        return "".join(rows).encode()

    def reply(self, text: str) -> None:
        self.wfile.write(f"{text}\r\n".encode())


@contextlib.contextmanager
def serving(kind: type[WebHdfs] | type[Ftp], root: Path) -> Iterator[tuple[int, list[str]]]:
    """Serve the files in `root`. Yield the port and the list of users who have connected."""
    users: list[str] = []
    handler = type(kind.__name__, (kind,), {"root": root, "users": users})
    maker = http.server.ThreadingHTTPServer if kind is WebHdfs else socketserver.ThreadingTCPServer
    with maker(("127.0.0.1", 0), handler) as server:
        server.daemon_threads = True
        server.block_on_close = False
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield server.server_address[1], users
        server.shutdown()

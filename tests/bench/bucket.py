"""An S3 bucket in memory that counts its requests. It has what rclone needs for small objects."""

import bisect
import hashlib
import threading
import time
from email.utils import formatdate
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import NamedTuple
from urllib.parse import parse_qsl, unquote, urlsplit
from xml.sax.saxutils import escape

PAGE_SIZE = 1000
# It sorts after every character of a key.
LAST = "\x7f"


class StoredObject(NamedTuple):
    content: bytes
    md5: str
    time: float


class Bucket(ThreadingHTTPServer):
    """Serves on loopback until the program ends."""

    request_queue_size = 1024

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.lock = threading.Lock()
        self.objects: dict[str, StoredObject] = {}
        self.sorted_keys: list[str] = []
        self.requests = 0
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def rclone_conf(self) -> str:
        return f"[s3]\ntype = s3\nprovider = Other\nendpoint = http://127.0.0.1:{self.server_port}\n"

    def reset(self, objects: dict[str, StoredObject]) -> None:
        self.objects, self.sorted_keys = dict(objects), sorted(objects)

    def put(self, key: str, content: bytes) -> None:
        if key not in self.objects:
            bisect.insort(self.sorted_keys, key)
        self.objects[key] = StoredObject(content, hashlib.md5(content).hexdigest(), time.time())

    def delete(self, key: str) -> None:
        if self.objects.pop(key, None):
            del self.sorted_keys[bisect.bisect_left(self.sorted_keys, key)]

    def list_page(self, query: dict[str, str]) -> bytes:
        """Answers ListObjects of version 1."""
        prefix, marker, keys = query.get("prefix", ""), query.get("marker", ""), self.sorted_keys
        limit = min(PAGE_SIZE, int(query.get("max-keys", PAGE_SIZE)))
        entries: list[str] = []
        first = bisect.bisect_left(keys, prefix)
        while True:
            at = bisect.bisect_right(keys, marker + LAST if marker.endswith("/") else marker, first)
            has_more = at < len(keys) and keys[at].startswith(prefix)
            if not has_more or len(entries) == limit:
                break
            marker = keys[at]
            if query.get("delimiter") and "/" in marker[len(prefix) :]:
                marker = marker[: marker.index("/", len(prefix)) + 1]
                entries.append(f"<CommonPrefixes><Prefix>{escape(marker)}</Prefix></CommonPrefixes>")
            else:
                content, md5, seconds = self.objects[marker]
                modified = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))
                entries.append(
                    f'<Contents><Key>{escape(marker)}</Key><Size>{len(content)}</Size><ETag>"{md5}"</ETag>'
                    f"<LastModified>{modified}</LastModified></Contents>"
                )
        end = f"<IsTruncated>{str(has_more).lower()}</IsTruncated><NextMarker>{escape(marker)}</NextMarker>"
        return f"<ListBucketResult>{''.join(entries)}{end}</ListBucketResult>".encode()


class Handler(BaseHTTPRequestHandler):
    server: Bucket
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_request(self, code: int | str = "-", size: int | str = "-") -> None:
        with self.server.lock:
            self.server.requests += 1

    def apply(self, content: bytes) -> tuple[int, dict[str, str], bytes]:
        url, bucket = urlsplit(self.path), self.server
        key, query = unquote(url.path)[1:].partition("/")[2], dict(parse_qsl(url.query))
        if "Range" in self.headers or "X-Amz-Copy-Source" in self.headers or "list-type" in query:
            return 400, {}, b"<Error><Code>NotImplemented</Code></Error>"
        if not key:
            return 200, {}, bucket.list_page(query)
        if self.command == "DELETE":
            bucket.delete(key)
            return 204, {}, b""
        if self.command == "PUT":
            bucket.put(key, content)
        if not (found := bucket.objects.get(key)):
            return 404, {}, b"<Error><Code>NoSuchKey</Code></Error>"
        headers = {"ETag": f'"{found.md5}"', "Last-Modified": formatdate(found.time, usegmt=True)}
        return 200, headers, b"" if self.command == "PUT" else found.content

    def answer(self) -> None:
        content = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        with self.server.lock:
            status, headers, body = self.apply(content)
        self.send_response(status)
        for name, value in {**headers, "Content-Length": str(len(body))}.items():
            self.send_header(name, value)
        self.end_headers()
        if body and self.command != "HEAD":
            self.wfile.write(body)

    do_GET = do_HEAD = do_PUT = do_DELETE = answer

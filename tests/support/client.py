"""A small client of the server's REST API and its event streams."""

import http.client
import json
import ssl
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Self
from urllib.parse import urlsplit

from tests.support.waits import PATIENCE, wait_for


@dataclass(frozen=True)
class Answer:
    """A whole answer. The names of its headers are in lower case."""

    request: str
    status: int
    headers: dict[str, str]
    body: bytes

    def __str__(self) -> str:
        return f"{self.request} -> {self.status} {self.body[:1000].decode(errors='replace')}"

    @property
    def json(self) -> Any:
        return json.loads(self.body)

    def expect(self, *statuses: int) -> Self:
        assert self.status in statuses, f"expected {statuses}: {self}"
        return self

    def expect_problem(self, status: int | None = None, code: str | None = None) -> dict[str, Any]:
        """Checks that this is a 4xx problem with a code and a hint. Returns the problem."""
        assert 400 <= self.status < 500 and status in (None, self.status), f"expected {status or '4xx'}: {self}"
        assert self.headers.get("content-type") == "application/problem+json", f"not a problem: {self}"
        problem = self.json
        assert problem["status"] == self.status, str(self)
        assert problem["code"] and problem["detail"] and problem["hint"], f"no code, detail or hint: {self}"
        assert code in (None, problem["code"]), f"expected {code}: {self}"
        return problem


@dataclass(frozen=True)
class Event:
    """A server-sent event, with its data parsed."""

    name: str
    id: str | None
    data: Any


class EventStream:
    """The events of a stream. They end with the connection; a half-sent event is dropped."""

    def __init__(self, connection: http.client.HTTPConnection, response: http.client.HTTPResponse) -> None:
        self.connection, self.response = connection, response

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.response.close()
        self.connection.close()

    def __iter__(self) -> Iterator[Event]:
        fields: dict[str, str] = {}
        while (line := self._read_line()).endswith(b"\n"):
            if line.strip():
                key, _, value = line.decode().rstrip("\r\n").partition(":")
                fields[key] = fields.get(key, "") + value.removeprefix(" ")
                continue
            if "data" in fields:
                yield Event(fields.get("event", "message"), fields.get("id"), json.loads(fields["data"]))
            fields = {}

    def _read_line(self) -> bytes:
        try:
            return self.response.readline()
        except (http.client.IncompleteRead, ConnectionError):
            return b""


@dataclass(frozen=True)
class Client:
    """Sends each request on a new connection. A path without a leading `/` is below `/api/v1/`."""

    url: str
    token: str | None = None
    tls: ssl.SSLContext | None = None
    # Gets every answer of `request`.
    transcript: list[Answer] | None = field(default=None, repr=False)

    def with_token(self, token: str | None) -> Client:
        return replace(self, token=token)

    def _send(
        self, method: str, path: str, body: Any, headers: Mapping[str, str] | None
    ) -> tuple[http.client.HTTPConnection, http.client.HTTPResponse]:
        url = urlsplit(self.url)
        if url.scheme == "https":
            connection = http.client.HTTPSConnection(url.netloc, timeout=PATIENCE, context=self.tls)
        else:
            connection = http.client.HTTPConnection(url.netloc, timeout=PATIENCE)
        sent = {"Authorization": f"Bearer {self.token}"} if self.token else {}
        if body is not None and not isinstance(body, bytes):
            body, sent["Content-Type"] = json.dumps(body).encode(), "application/json"
        try:
            path = path if path.startswith("/") else f"/api/v1/{path}"
            connection.request(method, path, body, {**sent, **(headers or {})})
            return connection, connection.getresponse()
        except BaseException:
            connection.close()
            raise

    def request(self, method: str, path: str, body: Any = None, headers: Mapping[str, str] | None = None) -> Answer:
        """Sends bytes as they are, and any other body as JSON."""
        connection, response = self._send(method, path, body, headers)
        try:
            received = {name.lower(): value for name, value in response.getheaders()}
            line = f"{method} {path[:200]}" + ("" if body is None else f" {repr(body)[:300]}")
            answer = Answer(line, response.status, received, response.read())
        finally:
            connection.close()
        if self.transcript is not None:
            self.transcript.append(answer)
        return answer

    def get(self, path: str) -> Any:
        """Returns the JSON of a GET that must succeed."""
        return self.request("GET", path).expect(200).json

    def items(self, path: str) -> list[Any]:
        """Returns the items of all pages of a list."""
        page = self.get(path)
        found = page["items"]
        while page["next"] is not None:
            page = self.get(f"{path}{'&' if '?' in path else '?'}cursor={page['next']}")
            found += page["items"]
        return found

    def events(self, path: str, last_event_id: str | None = None) -> EventStream:
        """Opens an event stream, to be used in `with`."""
        headers = {} if last_event_id is None else {"Last-Event-ID": last_event_id}
        connection, response = self._send("GET", path, None, headers)
        assert response.status == 200, f"GET {path} -> {response.status} {response.read()!r}"
        return EventStream(connection, response)

    def create_token(self, name: str, role: str, **options: Any) -> Client:
        """Creates a token, and returns a client that uses it."""
        made = self.request("POST", "tokens", {"name": name, "role": role, **options}).expect(201)
        return self.with_token(made.json["secret"])

    def submit(self, cluster: str, command: str, **request: Any) -> str:
        """Queues a command. Returns the task's id."""
        body = {"cluster": cluster, "request": {"command": command, **request}}
        return self.request("POST", "tasks", body).expect(202).json["tasks"][0]["id"]

    def wait_for_task(self, task: str, state: str = "done", seconds: float = PATIENCE) -> dict[str, Any]:
        """Waits until a task is in a state. Fails at once if it ends in another."""

        def find() -> dict[str, Any] | None:
            found = self.get(f"tasks/{task}")
            assert found["state"] == state or found["ended"] is None, f"expected {state}: {found}"
            return found if found["state"] == state else None

        return wait_for(f"task {task} to be {state}", find, seconds)

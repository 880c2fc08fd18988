"""A stand-in for Keystone's login and the Compute API 2.1. Each task takes two reads of its server."""

import json
import os
import re
import uuid
from pathlib import Path

from quorate_cloud import Json
from werkzeug import Request, Response

from tests.providers.harness import Cloud

PASSWORD = "made-up-password"
PAGE_SIZE = 2
FLAVORS = [{"id": str(number), "name": name} for number, name in enumerate(["tiny", "small", "large"])]
TASK = "OS-EXT-STS:task_state"


def reply(body: Json, status: int = 200) -> Response:
    return Response(json.dumps(body), status, {"X-Subject-Token": "token"}, mimetype="application/json")


def error(status: int, message: str) -> Response:
    return reply({"error": {"code": status, "message": message}}, status)


def page(request: Request, collection: str, items: list[Json]) -> Response:
    start = [None, *(item["id"] for item in items)].index(request.args.get("marker"))
    shown = items[start : start + PAGE_SIZE]
    links = {f"{collection}_links": [{"rel": "next"}]} if len(shown) == PAGE_SIZE else {}
    return reply({collection: shown, **links})


class NovaCloud(Cloud):
    def __init__(self, home: Path) -> None:
        super().__init__()
        auth = {"auth_url": f"{self.url}/v3", "user_id": "ops", "password": PASSWORD, "project_id": "shop"}
        (home / "clouds.json").write_text(json.dumps({"clouds": {"test": {"auth_type": "v3password", "auth": auth}}}))
        os.environ["OS_CLIENT_CONFIG_FILE"] = os.environ["OS_CLIENT_SECURE_FILE"] = str(home / "clouds.json")
        self.password = PASSWORD
        self.servers: dict[str, Json] = {}
        self.launches: list[Json] = []
        self.launch_error: Response | None = None
        self.build_fault = ""
        self.stale_reads = 0
        """The number of coming lists that show no server."""

    def add_untagged(self, name: str) -> str:
        server = self._launch({"name": name, "metadata": {}, "availability_zone": "az1"})
        self._finish_task(server)
        return server["id"]

    def running_ids(self) -> list[str]:
        return [server["id"] for server in self.servers.values() if server["status"] == "ACTIVE"]

    def handle(self, request: Request) -> Response:
        match request.method, request.path.strip("/").split("/"):
            case "POST", ["v3", "auth", "tokens"]:
                return self._log_in(request.json["auth"]["identity"]["password"]["user"]["password"])
            case "GET", ["v2.1"]:
                version = {"id": "v2.1", "status": "CURRENT", "min_version": "2.1", "version": "2.96"}
                return reply({"version": {**version, "links": [{"rel": "self", "href": f"{self.url}/v2.1"}]}})
            case _ if request.headers.get("X-Auth-Token") != "token":
                return error(401, "no token")
            case "GET", ["v2.1", "flavors", "detail"]:
                return page(request, "flavors", FLAVORS)
            case "GET", ["v2.1", "servers", "detail"]:
                visible = [] if self.stale_reads else reversed(self.servers.values())
                self.stale_reads = max(self.stale_reads - 1, 0)
                pattern = request.args.get("name", "")
                return page(request, "servers", [one for one in visible if re.search(pattern, one["name"])])
            case "POST", ["v2.1", "servers"]:
                return self.launch_error or reply({"server": {"id": self._launch(request.json["server"])["id"]}}, 202)
            case _, ["v2.1", "servers", server_id, *rest] if server_id in self.servers:
                return self._handle_server(request, rest, self.servers[server_id])
        return error(404, "not found")

    def _log_in(self, password: str) -> Response:
        if password != self.password:
            return error(401, "wrong password")
        endpoint = {"interface": "public", "region_id": "one", "url": f"{self.url}/v2.1"}
        catalog = [{"type": "compute", "endpoints": [endpoint]}]
        return reply({"token": {"expires_at": "2999-01-01T00:00:00Z", "catalog": catalog}}, 201)

    def _handle_server(self, request: Request, rest: list[str], server: Json) -> Response:
        match request.method, rest, request.get_json(silent=True):
            case "GET", [], None:
                response = reply({"server": server})
                self._finish_task(server)
                return response
            case "DELETE", [], None:
                server[TASK] = "deleting"
                return Response(status=204)
            case "POST", ["action"], _ if server["status"] != "ACTIVE" or server[TASK]:
                return error(409, "wrong state")
            case "POST", ["action"], {"os-stop": None}:
                server[TASK] = "powering-off"
                return Response(status=202)
            case "POST", ["action"], {"os-getConsoleOutput": {}}:
                return reply({"output": self.read_console()})
        return error(400, "unknown request")

    def _launch(self, request: Json) -> Json:
        self.launches.append(request)
        server = {
            "id": str(uuid.uuid4()),
            "name": request["name"],
            "metadata": request["metadata"],
            "created": f"2026-01-01T00:00:{len(self.launches):02}Z",
            "status": "BUILD",
            "addresses": {},
            "OS-EXT-AZ:availability_zone": request["availability_zone"],
            "OS-SRV-USG:launched_at": None,
            TASK: "spawning",
        }
        self.servers[server["id"]] = server
        self.after_launch()
        return server

    def _finish_task(self, server: Json) -> None:
        task, server[TASK] = server[TASK], None
        if task == "deleting":
            del self.servers[server["id"]]
        elif task == "powering-off":
            server["status"] = "SHUTOFF"
        elif task == "spawning" and self.build_fault:
            server.update(status="ERROR", fault={"code": 500, "message": self.build_fault})
        elif task == "spawning":
            server.update({"status": "ACTIVE", "OS-SRV-USG:launched_at": server["created"]})
            server["addresses"]["private"] = [
                {"addr": "203.0.113.1", "version": 4, "OS-EXT-IPS:type": "floating"},
                {"addr": "2001:db8::1", "version": 6, "OS-EXT-IPS:type": "fixed"},
                {"addr": f"192.0.2.{len(self.launches)}", "version": 4, "OS-EXT-IPS:type": "fixed"},
            ]

"""A Debian machine with the packaged server behind nginx, set up as the manual says."""

import os
import re
import shutil
import ssl
from pathlib import Path
from typing import Self

from install import locked

from tests.machines.container import Container, overlay
from tests.machines.supplies import build_image
from tests.support.client import Client
from tests.support.key_pairs import make_pair
from tests.support.paths import ROOT, TARGET
from tests.support.waits import wait_for
from tests.upgrade.releases import Release

HOME = "/var/lib/quorate"
URL = "https://127.0.0.1"


def system_image() -> Path:
    with locked(TARGET / "machines"):
        return build_image(TARGET / "machines", "systemd,systemd-sysv,dbus,sudo,nginx,openssl,rclone")


def documented(page: str, part: str) -> str:
    """Returns the one block or span of code on a page of the manual that contains `part`."""
    pieces = re.findall(r"```\w*\n(.*?)\n```|`([^`]+)`", (ROOT / "docs" / page).read_text(), re.DOTALL)
    found = {block + span for block, span in pieces if part in block + span}
    assert len(found) == 1, f"{page} has {len(found)} pieces of code with {part!r}"
    return found.pop()


class ServerMachine(Container):
    """It shares the tests' loopback, where the mock nodes are."""

    def __init__(self, directory: Path) -> None:
        super().__init__(f"ops{os.getpid()}", "127.0.0.1", system_image(), directory / "machine")
        self.authority = make_pair(directory, "ca")
        self.token_file = self.path(f"{HOME}/server/admin-token")
        self.login = {
            "QUORATE_SERVER": URL,
            "QUORATE_SERVER_CA": str(self.authority.certificate),
            "QUORATE_TOKEN_FILE": str(self.token_file),
        }

    def __enter__(self) -> Self:
        self.stack.enter_context(overlay(self.image, self.directory))
        self.namespace = Path(f"/proc/{os.getpid()}/ns/net")
        return self

    def set_up(self) -> None:
        self.write("/etc/hostname", f"{self.name}\n")
        self.write("/etc/hosts", f"127.0.0.1 localhost {self.name}\n")
        self.write("/etc/resolv.conf", "")
        self.write("/etc/apt/sources.list", "")
        self.write(documented("how-to/proxy.md", "/etc/nginx/"), documented("how-to/proxy.md", "proxy_pass"))
        pair = make_pair(self.directory, "proxy", self.authority)
        shutil.copy(pair.certificate, self.path("/etc/ssl/certs/quorate.pem"))
        shutil.copy(pair.key, self.path("/etc/ssl/private/quorate.key"))
        self.boot()
        self.stack.callback(lambda: print(self.run("journalctl", "--unit=quorate", "--lines=60").stdout))
        self.shell("nginx -t; systemctl status nginx")

    def type(self, lines: str) -> str:
        """Runs an admin's commands, in a directory that the server's user cannot read."""
        return self.shell(f"cd /root\n{lines}")

    def install(self, release: Release) -> None:
        release.write_package(self.path("/srv/quorate.deb"))
        self.type("dpkg --install /srv/quorate.deb")

    def add_options(self, options: str) -> None:
        file = self.path("/etc/default/quorate")
        file.write_text(file.read_text().replace('="', f'="{options} '))

    def unit_property(self, name: str) -> str:
        return self.shell(f"systemctl show --value --property={name} quorate").strip()

    def log(self) -> str:
        return self.shell("journalctl --unit=quorate --output=cat")

    def client(self, token: str | None) -> Client:
        return Client(URL, token, ssl.create_default_context(cafile=self.authority.certificate))

    @property
    def admin(self) -> Client:
        return self.client(self.token_file.read_text().strip())

    def wait_until_serving(self) -> None:
        def serves() -> bool:
            assert self.unit_property("NRestarts") == "0", "the server has exited by itself"
            return self.client(None).request("GET", "/livez").status == 200

        wait_for("the server behind nginx", serves)

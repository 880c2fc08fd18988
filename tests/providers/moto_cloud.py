"""moto's EC2, with what moto lacks: client tokens, eventual consistency, a console and faults."""

import base64
import functools
import os
from typing import Any

from moto.core import DEFAULT_ACCOUNT_ID
from moto.ec2.models import ec2_backends
from moto.moto_server.werkzeug_app import create_backend_app
from werkzeug import Request, Response

from tests.providers.harness import Cloud

REGION = "us-east-1"
IMAGE = "ami-12345678"
moto_app = functools.cache(create_backend_app)


def error(code: str, status: int = 400) -> Response:
    details = f"<Error><Code>{code}</Code><Message>as arranged</Message></Error>"
    return Response(f"<Response><Errors>{details}</Errors></Response>", status)


class MotoCloud(Cloud):
    def __init__(self) -> None:
        super().__init__()
        os.environ.update(
            AWS_ACCESS_KEY_ID="made-up",
            AWS_SECRET_ACCESS_KEY="made-up",
            AWS_ENDPOINT_URL=self.url,
            AWS_EC2_METADATA_DISABLED="true",
            AWS_CONFIG_FILE=os.devnull,
            AWS_SHARED_CREDENTIALS_FILE=os.devnull,
            BOTO_CONFIG=os.devnull,
            MOTO_EC2_LOAD_DEFAULT_AMIS="false",
        )
        for backend in ec2_backends[DEFAULT_ACCOUNT_ID].values():
            backend.reservations.clear()
        self.backend = ec2_backends[DEFAULT_ACCOUNT_ID][REGION]
        self.stale_reads = 0
        """The number of coming DescribeInstances that see no instance."""
        self.launch_error: Response | None = None
        self.is_nitro = True
        self.launches: dict[str, tuple[dict[str, str], bytes]] = {}
        """The parameters and the answer of each client token."""

    def add_subnet(self, zone: str) -> str:
        backend = ec2_backends[DEFAULT_ACCOUNT_ID][zone[:-1]]
        return backend.create_subnet(backend.create_vpc("192.0.2.0/24").id, "192.0.2.0/24", availability_zone=zone).id

    def add_untagged(self, name: str) -> str:
        options = {"instance_type": "m5.large", "is_instance_type_default": False, "tags": {"instance": {"Name": name}}}
        return self.backend.run_instances(IMAGE, 1, None, [], **options).instances[0].id

    def running(self) -> list[Any]:
        return self.backend.all_running_instances()

    def running_ids(self) -> list[str]:
        return [instance.id for instance in self.running()]

    def handle(self, request: Request) -> Response:
        request.get_data()  # Keeps the body for moto.
        form = request.form
        if form["Action"] == "RunInstances":
            return self.launch_error or self._launch(request)
        if form["Action"] == "DescribeInstances" and self.stale_reads:
            self.stale_reads -= 1
            nothing = Response("<Response><reservationSet/></Response>")
            return error("InvalidInstanceID.NotFound") if "InstanceId.1" in form else nothing
        if form["Action"] == "GetConsoleOutput":
            if "Latest" in form and not self.is_nitro:
                return error("UnsupportedOperation")
            output = base64.b64encode(self.read_console().encode()).decode()
            return Response(f"<Response><output>{output}</output></Response>")
        return self._forward(request)

    def _launch(self, request: Request) -> Response:
        token = request.form["ClientToken"]
        if token in self.launches:
            parameters, answer = self.launches[token]
            if parameters != request.form.to_dict():
                return error("IdempotentParameterMismatch")
            if all(instance.client_token != token for instance in self.running()):
                return error("IdempotentInstanceTerminated")
            return Response(answer)
        response = self._forward(request)
        if response.status_code == 200:
            self.launches[token] = request.form.to_dict(), response.data
            self.after_launch()
        return response

    def _forward(self, request: Request) -> Response:
        return moto_app("ec2").test_client().post("/", data=request.get_data(), headers=dict(request.headers))

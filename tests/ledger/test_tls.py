"""`tls` turns TLS on, rotates the certificates and changes the CA under the ledger's clients. Each job is killed once."""

import contextlib
import re
import ssl
import time

from scenarios import say

from tests.ledger import checker
from tests.ledger.console import EVENT, IS_PAUSED
from tests.ledger.fault_cluster import LOGIN
from tests.ledger.probes import probing
from tests.support import native
from tests.support.certificates import RSA_KEY, Authority, openssl

PASSWORD = "pass: #of the stores"


def issue_all(bed, authority, name, **options):
    directory = bed.cluster.directory / name
    for node in bed.nodes:
        authority.issue(directory, node.address, key=RSA_KEY, **options)
    return directory


def configuration(bed):
    files = (path for node in bed.nodes for path in node.yaml.parent.rglob("*"))
    return {path: path.read_bytes() for path in files if path.is_file()}


def run_with_kill(bed, words, moment):
    """Kills quorate when it prints this, and then follows its advice. Returns the number of pauses."""
    console, pauses = bed.console, 0

    def kill_at_moment(run):
        if re.search(moment, "\n".join(run.matching(EVENT))):
            run.kill()

    run = console.run(["tls", *map(str, words), "--stable", "1s"], kill_at_moment)
    assert run.process.returncode < 0, f"the job has ended before the kill: {run.tail()}"
    while (run := console.run(console.next_command(run))).process.returncode == IS_PAUSED:
        pauses += 1
    run.succeeds(timeout=0)
    return pauses


def assert_served(bed, authority, directory):
    context = ssl.create_default_context(cafile=authority.certificate)
    for node in bed.nodes:
        with native.connect(node.address, LOGIN, tls=context) as connection:
            served = connection.stream.getpeercert(binary_form=True)
        assert served == ssl.PEM_cert_to_DER_cert((directory / f"{node.address}.pem").read_text())


def assert_changes_nothing(bed, words, why):
    before, run = configuration(bed), bed.console.run(["tls", *map(str, words)])
    assert run.process.returncode == 1 and run.matching(why), run.tail()
    assert configuration(bed) == before


def test_tls_changes_lose_no_request(fresh_bed):
    bed = fresh_bed
    for node in bed.nodes:
        for jar in bed.cluster.installation.jars:
            if jar.name.startswith(("snakeyaml-", "ecj-")):
                (node.directory / "lib" / jar.name).symlink_to(jar)
    old, new = (Authority(bed.cluster.directory / name) for name in ("old-ca", "new-ca"))
    first, second = issue_all(bed, old, "first"), issue_all(bed, old, "second")
    third, expired = issue_all(bed, new, "third"), issue_all(bed, old, "expired", days=-1)
    password = ["--password-from", f"file:{bed.file('store-password', PASSWORD)}"]
    stores = bed.cluster.directory / "stores"
    stores.mkdir()
    for node in bed.nodes:
        export = f"pkcs12 -export -passout 'pass:{PASSWORD}' -inkey {node.address}.key -in {node.address}.pem"
        openssl(second, f"{export} -out {stores}/{node.address}.p12")
    store_format = "pem" if bed.cluster.shape.version >= "5" else "jks"
    began = time.time()

    with bed.ledger.running(), probing(bed):
        enable = ["enable", "--ca", old.certificate, "--format", store_format, *password]
        assert_changes_nothing(bed, [*enable, "--cert", third], "issued by CN=new-ca")
        bed.console.succeed("tls", *map(str, enable), "--cert", str(first), "--dry-run")
        run_with_kill(bed, [*enable, "--cert", first], r"(?s)stage.* encrypt.*stopping")
        assert_served(bed, old, first)
        assert len(bed.console.succeed("tls", "status").matching(r"internode +required")) == len(bed.nodes)

        assert_changes_nothing(bed, ["rotate", "--cert", expired], "expired on")
        assert_changes_nothing(bed, ["rotate", "--cert", third], "issued by CN=new-ca")
        assert run_with_kill(bed, ["rotate", "--cert", stores, *password], "stopping") == 0
        assert_served(bed, old, second)

        issue = f'cat {third}/"$NODE_ADDRESS".key {third}/"$NODE_ADDRESS".pem'
        assert run_with_kill(bed, ["rotate", "--issue", issue, "--ca", new.certificate], "trusts the new CA") == 1
        assert_served(bed, new, third)
        # Only new connections show that the peers accept each other without the old CA.
        bed.console.succeed("restart", "--node", bed.nodes[-1].address, "--stable", "1s")

    verdict = checker.check(bed.ledger, bed.placement(), checker.Promise(began))
    say(str(verdict))
    verdict.require_no_violation()
    assert not [path for path in configuration(bed) if ".quorate" in str(path)]
    for path in bed.console.home.rglob("*"):
        assert not path.is_file() or not re.search(f"{PASSWORD}|PRIVATE KEY-----\n".encode(), path.read_bytes()), path

    assert_changes_nothing(bed, ["rotate", "--cert", second], "issued by CN=old-ca")
    check_rotation_after_expiry(bed, new, third)
    check_required_clients(bed, new)
    bed.is_intact = True


def check_rotation_after_expiry(bed, authority, valid):
    """The ring lives on its old connections, so a restart would cut the node off."""
    expired = issue_all(bed, authority, "ran-out", days=-1)
    for node in bed.nodes:
        (keystore,), name = node.yaml.parent.glob("quorate-internode-keystore.*"), node.address
        if keystore.suffix == ".pem":
            keystore.write_text((expired / f"{name}.key").read_text() + (expired / f"{name}.pem").read_text())
        else:
            # Java reads PKCS#12 also where it expects JKS.
            export = f"pkcs12 -export -passout 'pass:{PASSWORD}' -inkey {name}.key -in {name}.pem"
            openssl(expired, f"{export} -out {keystore}")
        node.tell("reloadssl")
    run = bed.console.run(["tls", "status"])
    assert run.process.returncode == 6 and run.matching("the internode certificate expired on"), run.tail()
    assert not bed.console.succeed("tls", "rotate", "--cert", str(valid)).matching("stopping")
    bed.console.succeed("tls", "status")


def check_required_clients(bed, authority):
    bed.console.succeed("cluster", "set", "ledger", "--cql-tls", "--cql-ca", str(authority.certificate))
    words = ["tls", "enable", "--for", "client", "--require-clients", "--watch-clients", "2s", "--stable", "0s"]
    with bed.ledger.connect(bed.nodes[0].address):
        run = bed.console.run(words)
    assert run.process.returncode == 1 and run.matching("clients connect without TLS"), run.tail()
    bed.console.succeed(*bed.console.next_command(run))
    for node in bed.nodes:
        with contextlib.suppress(OSError, native.CqlError), bed.ledger.connect(node.address):
            raise AssertionError(f"{node} still accepts a plain client")

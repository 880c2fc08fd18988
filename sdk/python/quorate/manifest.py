"""What a component says of itself, and the arguments that it is given."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Callable, Iterable, Literal, Sequence, TypeVar, get_args

from .checks import check_parameters, check_value
from .contract import Argument, ArgumentRole, CommandHelp, CommandRole, PlanContext, Stage, WritableAttribute
from .contract import Manifest, PlanDocument, StrategyManifest
from .documents import from_document
from .files import Upload
from .sent import Failure, as_document

if TYPE_CHECKING:
    from . import Group, Node, Outcome, View

Impact = Literal["none", "load", "down"]
ClusterChange = Literal["create", "delete"]
ArgumentKind = Literal["text", "integer", "flag", "duration", "file", "upload"]
Stages = Sequence[Stage | dict[str, Any]] | PlanDocument | dict[str, Any]
Plan = Callable[["Args", PlanContext], Stages] | Callable[["Args", dict[str, Any]], Stages]
T = TypeVar("T")


class Args:
    """Arguments by name. One that wasn't given and has no default is None.

    The host has checked the values against the manifest; a name that the manifest doesn't have and
    a value of another type mean that manifest and code disagree: a `Failure` with the code `usage`.
    """

    def __init__(self, /, **values: Any) -> None:
        self._values = {name.replace("_", "-"): value for name, value in values.items()}

    def text(self, name: str) -> str | None:
        """A text, or a file's text."""
        return self._get(name, "text", lambda value: isinstance(value, str))

    def texts(self, name: str) -> list[str]:
        """Every text of a repeated argument; empty where none was given."""
        return self._all(name, "a list of strings", lambda one: isinstance(one, str))

    def flag(self, name: str) -> bool:
        """Whether a flag was given."""
        return self._get(name, "a flag", lambda value: isinstance(value, bool)) or False

    def integer(self, name: str) -> int | None:
        """A whole number."""
        return self._get(name, "an integer", _is_integer)

    def integers(self, name: str) -> list[int]:
        """Every whole number of a repeated argument; empty where none was given."""
        return self._all(name, "a list of integers", _is_integer)

    def duration_ms(self, name: str) -> int | None:
        """A duration in milliseconds."""
        return self._get(name, "a duration", _is_duration)

    def durations_ms(self, name: str) -> list[int]:
        """Every duration of a repeated argument, in milliseconds; empty where none was given."""
        return self._all(name, "a list of durations", _is_duration)

    def upload(self, name: str) -> Upload | None:
        """A local file that `node.files.put` can send to the node."""
        value = self._get(name, "an upload", _is_upload)
        return None if value is None else _as_upload(value)

    def uploads(self, name: str) -> list[Upload]:
        """Every upload of a repeated argument; empty if none was given."""
        return [_as_upload(one) for one in self._all(name, "a list of uploads", _is_upload)]

    def _all(self, name: str, what: str, fits: Callable[[Any], bool]) -> Any:
        all_fit = lambda value: isinstance(value, list) and all(fits(one) for one in value)
        return self._get(name, what, all_fit) or []

    def _get(self, name: str, what: str, fits: Callable[[Any], bool]) -> Any:
        _check_declared(name)
        value = self._values.get(name.replace("_", "-"))
        if value is not None and not fits(value):
            raise Failure("usage", f"argument {name} is not {what}")
        return value


def _check_declared(name: str) -> None:
    """Tests of logic may have no manifest: then any name will do."""
    if exported is None:
        return
    names = [one["name"] for one in exported.manifest["arguments"]]
    if name.replace("_", "-") not in (one.replace("_", "-") for one in names):
        has = ", ".join(names) or "none"
        raise Failure("usage", f"argument {name} is not in the manifest (declared: {has})")


def argument(
    name: str,
    kind: ArgumentKind,
    help: str,
    *,
    default: str | None = None,
    required: bool = False,
    repeated: bool = False,
    trailing: bool = False,
    secret: bool = False,
    conflicts: Sequence[str] = (),
    program: bool = False,
    tunable: bool = False,
    new_hosts: bool = False,
    positional: bool = False,
    needs_approval: bool = False,
    roles: Sequence[ArgumentRole] = (),
    choices: Sequence[str] = (),
    reading_values: Sequence[str] = (),
    irreversible_values: Sequence[str] = (),
    drill_values: Sequence[str] = (),
    scheduled_default: str | None = None,
    heading: str | None = None,
    value_name: str | None = None,
    shown_as: str | None = None,
    hidden: bool = False,
) -> dict[str, Any]:
    """One argument, given as `--NAME`. The default is text, as it would be typed. The value of a
    `program` is a command line, whose first word `shell` may run. `quorate set` can change a
    `tunable` while the job runs: see `Node.tuned`. The value of `new_hosts` lists hosts that are to
    join the cluster; they become targets. A `secret` is one text, given as `file:PATH`, `env:NAME`
    or `exec:COMMAND`; its value is a handle, which stands for a password in `Node.cql`. A
    `positional` is a single text that is typed without `--NAME`; a command has at most one. An
    argument with `needs_approval` overrides a safety check: on a server, it needs an admin or a
    second operator. `contract.Argument` describes the other parameters."""
    _check_name("argument", name)
    _check_word(f"the kind of the argument {name}", kind, ArgumentKind)
    return as_document(
        name=name,
        kind=kind,
        help=help,
        default=default,
        required=required,
        repeated=repeated,
        trailing=trailing,
        secret=secret,
        conflicts=_list(conflicts),
        program=program or None,
        tunable=tunable or None,
        new_hosts=new_hosts or None,
        positional=positional or None,
        needs_approval=needs_approval or None,
        roles=_list(roles) or None,
        choices=_list(choices) or None,
        reading_values=_list(reading_values) or None,
        irreversible_values=_list(irreversible_values) or None,
        drill_values=_list(drill_values) or None,
        scheduled_default=scheduled_default,
        heading=heading,
        value_name=value_name,
        shown_as=shown_as,
        hidden=hidden or None,
    )


@dataclass(frozen=True)
class Exported:
    """What a module makes of itself by `command` or `strategy`."""

    manifest: dict[str, Any]
    function: Callable[..., Any]
    check: Callable[[Args], None] | None = None
    plan: Plan | None = None


exported: Exported | None = None
"""The one command or strategy of this component."""

Run = TypeVar("Run", bound="Callable[[Node, Args], Outcome]")
Propose = TypeVar("Propose", bound="Callable[[View, Args], Iterable[Group]]")


def command(
    *,
    name: str,
    version: str,
    summary: str,
    impact: Impact,
    arguments: Sequence[Argument | dict[str, Any]] = (),
    strategy: str | None = None,
    cluster_parallel: bool = False,
    dc_parallel: bool = False,
    gates: Sequence[str] = (),
    programs: Sequence[str] = (),
    minimum_host: str | None = None,
    check: Callable[[Args], None] | None = None,
    plan: Plan | None = None,
    lighter_stages: Sequence[str] = (),
    variables: Sequence[str] = (),
    cluster_change: ClusterChange | None = None,
    optional_cql: bool = False,
    optional_ring: bool = False,
    report: bool = False,
    permissions: Sequence[str] = (),
    nodetool_commands: Sequence[str] = (),
    tables: Sequence[str] = (),
    writable_tables: Sequence[str] = (),
    directories: Sequence[str] = (),
    writable_directories: Sequence[str] = (),
    beans: Sequence[str] = (),
    settings: Sequence[str] = (),
    roles: Sequence[CommandRole] | None = None,
    heal_through: str | None = None,
    help: CommandHelp | None = None,
    no_canary: str | None = None,
    dry_run_stages: Sequence[str] = (),
    jmx_operations: Sequence[str] = (),
    writable_attributes: Sequence[tuple[str, str]] = (),
    saved_settings: Sequence[str] = (),
) -> Callable[[Run], Run]:
    """Makes a function the command of this component.

    The name is letters, digits, dashes and underscores; the summary one line for `--help`; the
    impact what the command does to its node: nothing, slow it, or take it down for a while. The
    strategy is used where none is given, and clusters or data centers run at the same time where
    nothing else is said. Gates are conditions beyond the host's own before a node counts as back.
    Programs are what `shell` may run; none: any. `check` refuses arguments, with a `Failure`, while
    nothing is touched yet. `plan` gets the arguments and the contract's `PlanContext`, and gives
    stages as the contract writes them: a list, or `{"stages": […]}`. `lighter_stages` names those
    with less than the impact.
    `variables` names the environment variables that it sets for its programs. `cluster_change` says
    that the command creates or deletes a whole cluster. With `optional_cql`, it imports CQL but can
    work without it. With `optional_ring`, a job that lists new hosts runs on them alone and reads
    no ring. With `report`, standard output has only the answer: remote output, then the report.
    `permissions` names what it needs besides its imports, such as `report-repairs`. Give `roles`,
    even if the list is empty. `writable_attributes` has pairs of a bean's pattern and an attribute's
    name. `contract.Manifest` describes these and the other parameters.
    """
    _check_name("command", name)
    _check_word("impact", impact, Impact)
    if cluster_change is not None:
        _check_word("cluster_change", cluster_change, ClusterChange)
    manifest = as_document(
        name=name,
        version=version,
        summary=summary,
        impact=impact,
        arguments=_list(arguments),
        strategy=strategy,
        cluster_parallel=cluster_parallel,
        dc_parallel=dc_parallel,
        lighter_stages=_list(lighter_stages) or None,
        dry_run_stages=_list(dry_run_stages) or None,
        gates=_list(gates),
        programs=_list(programs),
        variables=_list(variables) or None,
        cluster_change=cluster_change,
        optional_cql=optional_cql or None,
        optional_ring=optional_ring or None,
        report=report or None,
        permissions=_list(permissions) or None,
        nodetool_commands=_list(nodetool_commands) or None,
        tables=_list(tables) or None,
        writable_tables=_list(writable_tables) or None,
        directories=_list(directories) or None,
        writable_directories=_list(writable_directories) or None,
        beans=_list(beans) or None,
        jmx_operations=_list(jmx_operations) or None,
        writable_attributes=[_writable_attribute(pair) for pair in _list(writable_attributes)] or None,
        settings=_list(settings) or None,
        saved_settings=_list(saved_settings) or None,
        roles=None if roles is None else _list(roles),
        heal_through=heal_through,
        help=help,
        no_canary=no_canary,
        minimum_host=minimum_host,
    )
    check_value("manifest", manifest, Manifest)
    if check:
        check_parameters("check", check, "args")
    if plan:
        check_parameters("plan", plan, "args", "context")
    return lambda run: _export(Exported(manifest, run, check, plan), "the command", "node", "args")


def strategy(
    *,
    name: str,
    version: str,
    summary: str,
    arguments: Sequence[Argument | dict[str, Any]] = (),
    dynamic: bool = False,
    minimum_host: str | None = None,
    needs: Sequence[str] = (),
) -> Callable[[Propose], Propose]:
    """Makes a function the strategy of this component. A `dynamic` one is asked again whenever a
    node is confirmed, not only when the map of the cluster changes. `needs` lists the facts that the
    host has to read for it: `seeds`, `load`."""
    _check_name("strategy", name)
    manifest = as_document(
        name=name,
        version=version,
        summary=summary,
        arguments=_list(arguments),
        dynamic=dynamic,
        needs=_list(needs) or None,
        minimum_host=minimum_host,
    )
    check_value("manifest", manifest, StrategyManifest)
    return lambda propose: _export(Exported(manifest, propose), "the strategy", "view", "args")


def _export(new: Exported, role: str, *parameters: str) -> Any:
    global exported
    if exported is not None:
        raise TypeError("a plugin can define only one command or strategy")
    check_parameters(role, new.function, *parameters)
    exported = new
    return new.function


def _check_name(what: str, name: Any) -> None:
    """As the host does it."""
    if not isinstance(name, str) or not re.fullmatch(
        "[A-Za-z0-9]([A-Za-z0-9_-]*[A-Za-z0-9_])?", name
    ):
        raise ValueError(
            f"invalid {what} name {name!r}: use letters, digits, - and _; "
            "begin with a letter or digit, and do not end with -"
        )


def _check_word(what: str, word: Any, known: Any) -> None:
    if word not in get_args(known):
        raise ValueError(f"{what} must be one of {', '.join(get_args(known))}, got {word!r}")


def _list(given: Sequence[T]) -> list[T]:
    """A text is a sequence as well, of its letters: nobody means that."""
    if isinstance(given, str):
        raise TypeError(f"expected a list, got {given!r}")
    return list(given)


def _writable_attribute(pair: tuple[str, str]) -> WritableAttribute:
    match pair:
        case (str(bean), str(attribute)):
            return {"bean": bean, "attribute": attribute}
    raise TypeError(f"writable_attributes takes a list of pairs (bean, attribute), but has {pair!r}")


def _is_upload(value: Any) -> bool:
    return isinstance(value, Upload) or isinstance(value, dict) and "sha256" in value


def _as_upload(value: Any) -> Upload:
    return value if isinstance(value, Upload) else from_document(Upload, value)


def _is_integer(value: Any) -> bool:
    return type(value) is int


def _is_duration(value: Any) -> bool:
    return type(value) is int and value >= 0

"""The part of `testing.Scripted` that serves `node.results`, within the real limits."""

import json
from abc import ABC, abstractmethod
from typing import Any

from .results import NodeValue
from .sent import Failure

_MIN_VALUE_LIMIT_BYTES = 8 << 10
_MAX_VALUE_BYTES_OF_RUN = 4 << 20
_MAX_VALUE_BYTES_OF_STAGE = 64 << 20
_MAX_FINDING_BYTES = 1_000
_MAX_REPORT_BYTES_OF_RUN = 4 << 20
_MAX_REPORT_BYTES_OF_STAGE = 32 << 20
_TEXT_OVERHEAD_BYTES = 32


class ScriptedResults(ABC):
    """Collects the value and the report. These calls are in the script, unless the host's cluster
    knows the answer: `results targets`: a list of keys; `results values STAGE` and
    `results value-of STAGE KEY`: a list of `NodeValue`.
    """

    def __init__(self) -> None:
        self._targets: list[str] = []
        self._stages: dict[str, list[NodeValue]] = {}
        self._begin_run(1)
        # A host without a cluster takes only the size that fits every ring.
        self._value_limit = _MIN_VALUE_LIMIT_BYTES

    def _begin_run(self, target_count: int) -> None:
        self.value: Any = None
        """The value that was set last."""
        self.report: list[dict[str, Any]] = []
        """Each item as `{"text": …}`, `{"table": {"columns": …, "rows": …}}` or `{"finding": …}`."""
        share = min(_MAX_VALUE_BYTES_OF_RUN, _MAX_VALUE_BYTES_OF_STAGE // target_count)
        self._value_limit = max(_MIN_VALUE_LIMIT_BYTES, share)
        self._report_bytes = 0
        self._report_limit = min(_MAX_REPORT_BYTES_OF_RUN, _MAX_REPORT_BYTES_OF_STAGE // target_count)

    @abstractmethod
    def _next(self, call: str) -> Any:
        """Returns the reply to a call, which must be the next one of the script."""

    def job_targets(self) -> list[str]:
        return list(self._targets or self._next("results targets"))

    def set_value(self, text: str) -> None:
        _check_size("the run's value", len(text.encode()), self._value_limit)
        self.value = json.loads(text)

    def stage_values(self, stage: str) -> list[NodeValue]:
        return list(self._stages.get(stage) or self._next(f"results values {stage}"))

    def value_of(self, stage: str, key: str) -> NodeValue:
        results: list[NodeValue] = self._stages.get(stage) or self._next(f"results value-of {stage} {key}")
        for result in results:
            if result.node == key:
                return result
        raise Failure("invalid", f'"{key}" is not a target')

    def print_text(self, text: str) -> None:
        self._add({"text": text}, [text])

    def print_table(self, columns: list[str], rows: list[list[str]]) -> None:
        if not columns or any(len(row) != len(columns) for row in rows):
            raise Failure("invalid", "a table needs columns, and each row needs one cell for each column")
        self._add({"table": {"columns": columns, "rows": rows}}, [cell for row in [columns, *rows] for cell in row])

    def add_finding(self, text: str) -> None:
        if not text.strip():
            raise Failure("invalid", "a finding needs a text")
        _check_size("a finding", len(text.encode()), _MAX_FINDING_BYTES)
        self._add({"finding": text}, [text])

    def _add(self, item: dict[str, Any], texts: list[str]) -> None:
        size = self._report_bytes + sum(len(text.encode()) + _TEXT_OVERHEAD_BYTES for text in texts)
        _check_size("this run's part of the report", size, self._report_limit)
        self._report_bytes = size
        self.report.append(item)


def _check_size(subject: str, size: int, limit: int) -> None:
    if size > limit:
        raise Failure("too-large", f"{subject} would have {size} bytes, but the limit is {limit}")

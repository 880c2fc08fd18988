"""Statements for the last line of the job: for `Node.note`, or for the `notes` of a stage."""

import math

from .contract import ResultNote
from .sent import told


def partial_result(text: str) -> ResultNote:
    """States that the job's result is partial."""
    return {"kind": "partial", "text": told(text)}


def covered_share(of: str, fraction: float) -> ResultNote:
    """States that this fraction of a subject, from 0 to 1, is covered."""
    return {"kind": "share", "of": told(of), "billionths": math.ceil(fraction * 1e9)}


def product(text: str) -> ResultNote:
    """Names what the job has made, such as a backup."""
    return {"kind": "product", "text": told(text)}


def next_step(text: str) -> ResultNote:
    """Names a step that must follow the job."""
    return {"kind": "next-step", "text": told(text)}

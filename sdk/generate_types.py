"""Generates the contract's types for Python, TypeScript and Go from its JSON Schema.

With `--check`, it changes nothing, and exits with 1 if a file is stale. wit/tests/schema runs it.
"""

import json
import re
import sys
import textwrap
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

SDK = Path(__file__).parent
NOTICE = "Code generated from contract.schema.json. DO NOT EDIT."
SUMMARY = "The JSON documents of the plugin contract"
# Plugins store these documents, so JavaScript keeps the contract's spelling in them.
STORED = ("RingRecord", "RingRecordMember")
GO_INITIALISMS = ("cql", "dc", "id", "json", "ms", "sha256")

Schema = dict[str, Any]
SHAPES = ("string", "integer", "boolean", "any", "array", "object")
PYTHON = dict(zip(SHAPES, ("str", "int", "bool", "Any", "list[{}]", "dict[str, {}]")))
TYPESCRIPT = dict(zip(SHAPES, ("string", "number", "boolean", "unknown", "{}[]", "Record<string, {}>")))
GO = dict(zip(SHAPES, ("string", "int64", "bool", "any", "[]{}", "map[string]{}")))


@dataclass(frozen=True)
class Member:
    """A member of an object. Its schema no longer allows null."""

    name: str
    schema: Schema
    is_required: bool
    is_nullable: bool


def members(definition: Schema) -> Iterator[Member]:
    """Yields the members of an object, the required ones first."""
    required, properties = definition.get("required", []), definition.get("properties", {})
    for name in dict.fromkeys([*required, *properties]):
        schema = dict(properties[name])
        if "anyOf" in schema:
            (inner,) = (choice for choice in schema.pop("anyOf") if choice != {"type": "null"})
            schema = inner | schema
        elif isinstance(schema.get("type"), list):
            (schema["type"],) = set(schema["type"]) - {"null"}
        yield Member(name, schema, name in required, schema != properties[name])


def enum_values(definition: Schema) -> dict[str, Schema]:
    """Returns the schema of each value of an enum, and nothing for another type."""
    values: dict[str, Schema] = {}
    for choice in definition.get("oneOf", [definition]):
        values |= {choice["const"]: choice} if "const" in choice else {value: {} for value in choice.get("enum", [])}
    return values


def tag(variant: Schema) -> Member:
    """Returns the member that tells this variant of a union from the others."""
    return next(member for member in members(variant) if "const" in member.schema)


def type_name(schema: Schema | bool, language: dict[str, str]) -> str:
    """Returns a type in a language. An unknown shape is a KeyError."""
    if isinstance(schema, bool) or schema.keys() == {"description"}:
        return language["any"]
    if "$ref" in schema:
        return str(schema["$ref"]).removeprefix("#/$defs/")
    element: Any = schema.get("items", schema.get("additionalProperties", True))
    return language[schema["type"]].format(type_name(element, language))


def pascal_case(name: str, initialisms: tuple[str, ...] = ()) -> str:
    return "".join(word.upper() if word in initialisms else word.capitalize() for word in name.split("-"))


def comment(schema: Schema, prefix: str) -> list[str]:
    """Returns the lines of a description, without the links of rustdoc."""
    text = re.sub(r"\[(`[^`]+`)\](\([^)]*\))?", r"\1", " ".join(schema.get("description", "").split()))
    return [prefix + line for line in textwrap.wrap(text.replace("::", "."), 90, break_on_hyphens=False)]


def in_dependency_order(definitions: dict[str, Schema]) -> dict[str, Schema]:
    ordered: dict[str, Schema] = {}

    def add(name: str) -> None:
        for used in re.findall(r"#/\$defs/(\w+)", json.dumps(definitions[name])):
            add(used)
        ordered[name] = definitions[name]

    for name in definitions:
        add(name)
    return ordered


def python_dict(name: str, fields: Iterator[Member]) -> Iterator[str]:
    yield f'{name} = TypedDict("{name}", {{'
    for member in fields:
        constant = member.schema.get("const")
        kind = f'Literal["{constant}"]' if constant else type_name(member.schema, PYTHON)
        yield from comment(member.schema, "    # ")
        kind += " | None" if member.is_nullable else ""
        yield f'    "{member.name}": {kind if member.is_required else f"NotRequired[{kind}]"},'
    yield "})"


def python_definition(name: str, definition: Schema) -> Iterator[str]:
    yield ""
    yield from comment(definition, "# ")
    if values := enum_values(definition):
        yield f"{name} = Literal["
        for value, schema in values.items():
            yield from [*comment(schema, "    # "), f'    "{value}",']
        yield "]"
    elif "oneOf" in definition:
        variants = {name + pascal_case(tag(variant).schema["const"]): variant for variant in definition["oneOf"]}
        for variant_name, variant in variants.items():
            yield from python_definition(variant_name, variant)
        yield from ["", f"{name} = (", "    " + "\n    | ".join(variants), ")"]
    elif definition["type"] != "object":
        yield f"{name} = {type_name(definition, PYTHON)}"
    else:
        yield from python_dict(name, members(definition))


def python(definitions: dict[str, Schema]) -> Iterator[str]:
    yield from [f"# {NOTICE}", f'"""{SUMMARY}, as typed dicts."""', ""]
    yield "from typing import Any, Literal, NotRequired, TypedDict"
    for name, definition in in_dependency_order(definitions).items():
        yield from python_definition(name, definition)


def jsdoc(schema: Schema, indent: str) -> list[str]:
    lines = [line.replace("*/", "*\\/") for line in comment(schema, "")]
    if len(lines) > 1:
        return [f"{indent}/**", *(f"{indent} * {line}" for line in lines), f"{indent} */"]
    return [f"{indent}/** {line} */" for line in lines]


def typescript_members(name: str, definition: Schema, indent: str) -> Iterator[str]:
    for member in members(definition):
        key = f"'{member.name}'" if name in STORED else member.name[0] + pascal_case(member.name)[1:]
        constant = member.schema.get("const")
        kind = f"'{constant}'" if constant else type_name(member.schema, TYPESCRIPT)
        yield from jsdoc(member.schema, indent)
        yield f"{indent}{key}{'' if member.is_required else '?'}: {kind};"


def typescript(definitions: dict[str, Schema]) -> Iterator[str]:
    yield from [f"// {NOTICE}", f"// {SUMMARY}, as the SDK passes them: in camel case, and without null."]
    for name, definition in definitions.items():
        lines = ["", *jsdoc(definition, ""), f"export type {name} ="]
        if values := enum_values(definition):
            for value, schema in values.items():
                lines += [*jsdoc(schema, "  "), f"  | '{value}'"]
        elif "oneOf" in definition:
            for variant in definition["oneOf"]:
                lines += [*jsdoc(variant, "  "), "  | {", *typescript_members(name, variant, "    "), "  }"]
        elif "properties" in definition:
            lines[-1] += " {"
            lines += [*typescript_members(name, definition, "  "), "}"]
        else:
            lines[-1] += f" {type_name(definition, TYPESCRIPT)}"
        yield "\n".join(lines) + ";"


def merged_members(variants: list[Schema]) -> list[Member]:
    """Returns the members of all variants, since Go has no unions."""
    merged = {}
    for variant in variants:
        for member in members(variant):
            is_tag = member == tag(variant)
            users = [f"`{tag(other).schema['const']}`" for other in variants if member.name in other["properties"]]
            schema = member.schema | {"description": f"{'One of' if is_tag else 'Only for'} {', '.join(users)}."}
            merged[member.name] = replace(member, schema=schema, is_required=is_tag, is_nullable=not is_tag)
    return list(merged.values())


def go_field(member: Member, definitions: dict[str, Schema]) -> str:
    kind = type_name(member.schema, GO)
    # An empty text and a nil list already mean that the member is absent.
    if member.is_nullable and (kind in ("int64", "bool") or "properties" in definitions.get(kind, {})):
        kind = f"*{kind}"
    key = member.name if member.is_required else f"{member.name},omitzero"
    field = f'\t{pascal_case(member.name, GO_INITIALISMS)} {kind} `json:"{key}"`'
    return "\n".join([*comment(member.schema, "\t// "), field])


def go(definitions: dict[str, Schema]) -> Iterator[str]:
    yield from [f"// {NOTICE}", "", f"// {SUMMARY}. The constants are untyped, so they also fit a string."]
    yield "package contract"
    for name, definition in definitions.items():
        yield from ["", *comment(definition, "// ")]
        if (values := enum_values(definition)) or definition.get("type") == "string":
            yield f"type {name} string"
            for value, schema in values.items():
                yield from ["", *comment(schema, "// ")]
                yield f'const {name}{pascal_case(value, GO_INITIALISMS)} = "{value}"'
        else:
            fields = merged_members(definition["oneOf"]) if "oneOf" in definition else list(members(definition))
            # gofmt aligns no fields across a blank line.
            body = "\n\n".join(go_field(member, definitions) for member in fields)
            yield f"type {name} struct {{\n{body}\n}}" if body else f"type {name} struct{{}}"


def main(arguments: list[str]) -> None:
    if arguments not in ([], ["--check"]):
        sys.exit("usage: generate_types.py [--check]")
    definitions = json.loads((SDK.parent / "wit/schema/contract.schema.json").read_bytes())["$defs"]
    for path, lines in [
        (SDK / "python/quorate/contract.py", python(definitions)),
        (SDK / "javascript/quorate/contract.d.ts", typescript(definitions)),
        (SDK / "go/quorate/contract/contract.go", go(definitions)),
    ]:
        content = ("\n".join(lines) + "\n").encode()
        if not path.exists() or path.read_bytes() != content:
            if arguments:
                sys.exit(f"{path} is stale")
            path.write_bytes(content)


if __name__ == "__main__":
    main(sys.argv[1:])

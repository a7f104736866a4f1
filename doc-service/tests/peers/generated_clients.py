"""Generates a Python and a TypeScript client from `/openapi.json`, and calls every operation with each."""

import importlib
import io
import json
import re
import sys
import typing
from contextlib import contextmanager, suppress
from enum import Enum

import httpx

import api_tour
from support import HERE, equal, node_client, run


def test(client, services):
    description = httpx.get(f"{services.urls[0]}/api/v1/openapi.json")
    file = services.directory / "openapi.json"
    file.write_bytes(description.content)
    operations = {
        operation["operationId"]: operation | {"method": method.upper(), "path": path}
        for path, methods in description.json()["paths"].items()
        for method, operation in methods.items()
    }
    equal(len(operations), sum(map(len, description.json()["paths"].values())))
    unused = set(operations)
    with client(file, services) as send:

        def call(operation, *path, body=None, media_type=None, token=services.admin, status=None, **query):
            """Returns the response body. Bodies with a `media_type` are bytes, as Latin-1 strings."""
            unused.discard(operation)
            actual, result = send(operations[operation], path, query, body, media_type, token)
            is_expected = actual == status if status else str(actual) in operations[operation]["responses"]
            assert is_expected, f"{operation}: {actual} {result}"
            return result

        api_tour.visit_all(call, services)
    equal(unused, set())


@contextmanager
def python(file, services):
    """openapi-python-client. Requests and responses pass through the generated models."""
    output = ["--meta", "none", "--output-path", file.with_name("generated")]
    result = run("openapi-python-client", "generate", "--path", file, *output)
    # The generator also warns about each media type that it does not support, which is harmless.
    omission = r"^(?:Unable to|.*will not be generated|Cannot parse (?!.*Unsupported content_type)).*"
    equal(re.findall(omission, result.stdout + result.stderr, re.M), [])
    sys.path.append(str(file.parent))
    from generated import AuthenticatedClient
    from generated.types import File

    def convert(value, hint):
        if typing.get_origin(hint) is list and isinstance(value, list):
            return [convert(item, *typing.get_args(hint)) for item in value]
        for variant in typing.get_args(hint):
            with suppress(KeyError, TypeError, ValueError):
                return convert(value, variant)
        if hasattr(hint, "from_dict") and isinstance(value, dict):
            return hint.from_dict(value)
        if hint is File and isinstance(value, str):
            return File(io.BytesIO(value.encode("latin1")))
        if hint is type(value) or isinstance(hint, type(Enum)):
            return hint(value)
        raise TypeError(f"{value!r} does not fit {hint}")

    def send(operation, path, query, body, media_type, token):
        module = importlib.import_module(f"generated.api.{operation['tags'][0]}.{operation['operationId']}")
        hints = typing.get_type_hints(module.sync_detailed)
        values = query if body is None else query | {"body": body}
        arguments = {name: convert(value, hints[name]) for name, value in values.items()}
        # The generated code labels every file as application/octet-stream.
        if media_type == "text/plain":
            arguments["as_"] = convert("text", hints["as_"])
        with AuthenticatedClient(services.urls[0], token) as client:
            response = module.sync_detailed(*path, client=client, **arguments)
        parsed = response.content.decode("latin1") if response.parsed is None else response.parsed
        plain = lambda value: value.to_dict() if hasattr(value, "to_dict") else value
        return response.status_code.value, list(map(plain, parsed)) if isinstance(parsed, list) else plain(parsed)

    yield send


@contextmanager
def typescript(file, services):
    """openapi-typescript and openapi-fetch. Afterwards, tsc checks each request and each JSON response."""
    run("node_modules/.bin/openapi-typescript", file, "--output", file.with_name("api.d.ts"))
    source = [
        "import createClient from 'openapi-fetch'",
        "import type { operations, paths } from './api.js'",
        "const client = createClient<paths>()",
    ]

    def send(operation, path, query, body, media_type, token):
        names = [part[1:-1] for part in operation["path"].split("/") if part.startswith("{")]
        params = {"path": dict(zip(names, path)), "query": {name.rstrip("_"): query[name] for name in query}}
        init = {"params": {place: values for place, values in params.items() if values}}
        init |= {} if body is None else {"body": body}
        status, result = client("request", operation["method"], operation["path"], init, media_type, token)
        source.append(f"client.{operation['method']}('{operation['path']}', {json.dumps(init)})")
        if status < 300 and isinstance(result, dict):
            content = f"operations['{operation['operationId']}']['responses'][{status}]['content']"
            source.append(f"void ({json.dumps(result)} satisfies {content}['application/json'])")
        return status, result

    with node_client("openapi", services.admin, services.urls[0]) as client:
        yield send
    file.with_name("node_modules").symlink_to(HERE / "node_modules")
    file.with_name("calls.mts").write_text("\n".join(source))
    flags = ["--strict", "--noEmit", "--skipDefaultLibCheck", "--module", "nodenext"]
    try:
        run("node_modules/.bin/tsc", *flags, file.with_name("calls.mts"))
    except AssertionError as error:
        for line in dict.fromkeys(re.findall(r"calls\.mts\((\d+)", str(error))):
            error.add_note(f"{line}: {source[int(line) - 1]}")
        raise

"""Calls every MCP tool with the official clients. Their requests alternate between two services."""

import itertools
import json
from contextlib import contextmanager

import httpx2
from anyio.from_thread import start_blocking_portal
from mcp import Client
from mcp.client.streamable_http import streamable_http_client

from support import equal, eventually, node_client

# The negotiation mode that must lead to each revision. Both clients use the same names.
MODES = {"2025-11-25": "legacy", "2026-07-28": "auto"}


@contextmanager
def python(token, mode, urls):
    """Yields the negotiated revision, the tool names, and a function that calls a tool."""
    targets = itertools.cycle(urls)

    async def alternate(request):
        request.url = httpx2.URL(f"{next(targets)}/mcp")

    headers = {"Authorization": f"Bearer {token}"}
    http = httpx2.AsyncClient(headers=headers, event_hooks={"request": [alternate]}, timeout=None)
    client = Client(streamable_http_client(f"{urls[0]}/mcp", http_client=http), mode=mode)
    with start_blocking_portal() as portal, portal.wrap_async_context_manager(client):
        yield (
            client.protocol_version,
            {tool.name for tool in portal.call(client.list_tools).tools},
            lambda name, arguments: portal.call(client.call_tool, name, arguments).model_dump(by_alias=True),
        )


@contextmanager
def typescript(token, mode, urls):
    with node_client("mcp", token, mode, *urls) as client:
        yield (
            client("getNegotiatedProtocolVersion"),
            {tool["name"] for tool in client("listTools")["tools"]},
            lambda name, arguments: client("callTool", {"name": name, "arguments": arguments}),
        )


def test(client, revision, services):
    token = services.token("Assistant", "write", "--workspace", "default")
    with client(token, MODES[revision], services.urls) as (negotiated, unused_tools, call_tool):

        def call(tool, document=None, fails=False, **arguments):
            unused_tools.discard(tool)
            result = call_tool(tool, arguments | ({"document": document} if document else {}))
            assert bool(result.get("isError")) == fails, f"{tool}: {result}"
            return json.loads(result["content"][0]["text"])

        equal(negotiated, revision)
        edits_beside_a_user(call, services)
        updates_a_budget(call)
        equal(unused_tools, set())


def edits_beside_a_user(call, services):
    text = "# Plan\n\nTea on Monday"
    plan = call("create_document", kind="text", title="Plan", content=text)["id"]
    eventually(lambda: [it["id"] for it in call("search", search="monday")["data"]], [plan])
    equal(call("list_folders")["data"], [])

    # The agent has never written this document, so only the read can announce it.
    headers, notes = {"Authorization": f"Bearer {services.admin}"}, {"kind": "text", "id": "notes"}
    httpx2.post(f"{services.urls[0]}/api/v1/documents", headers=headers, json=notes).raise_for_status()
    first, second = (node_client("user", services.admin, url, "notes") for url in services.urls)
    with first as ana, second as ben:
        assert "Assistant" not in ana("collaborators") + ben("collaborators")
        call("read_document", "notes")
        eventually(lambda: ["Assistant" in user("collaborators") for user in [ana, ben]], [True, True])

    with node_client("user", services.admin, services.urls[0], plan) as ana:
        part = call("read_document", plan)
        equal((part["text"], part["outline"]), (text, [{"level": 1, "heading": "Plan", "offset": 0}]))
        commands = [{"do": "replace", "find": "Tea", "with": "Coffee"}]
        started_at = call("edit_document", plan, commands=commands)["started_at"]
        assert call("edit_document", plan, commands=commands, fails=True)["detail"]
        ana("append", " at noon")
        for read in [lambda: ana("text"), lambda: call("read_document", plan)["text"]]:
            eventually(read, "# Plan\n\nCoffee on Monday at noon")

        thread = call("comment", plan, find="Monday", suggestion="Friday", text="Closed")["thread"]["id"]
        call("comment", plan, thread=thread, text="All day")
        comments = call("comment", plan)["data"][0]["comments"]
        equal([it["text"] for it in comments], ["Closed", "All day"])
        equal({it["author"]["name"] for it in comments}, {"Assistant"})
        equal(call("resolve_thread", plan, thread=thread, action="reject")["thread"]["state"], "rejected")

        before_revert = call("revert_changes", plan, since=started_at)["undo"]
        eventually(lambda: ana("text"), text + " at noon")
        eventually(lambda: "Assistant" in json.dumps(call("list_changes", plan)["data"]), True)
        runs = call("list_changes", plan, base=before_revert)["runs"]
        equal({it["text"] for it in runs if it["change"] != "kept"}, {"Coffee", "Tea"})


def updates_a_budget(call):
    budget = call("create_document", kind="sheet", title="Budget", content="Item,Cost\nRent,900\nTea,5")["id"]
    call("write_range", budget, range="Sheet1!A4", values=[["Total", "=SUM(B2:B3)"]])
    table = call("describe_workbook", budget)["data"][0]["name"]
    records = [{"fields": {"Item": "Rent", "Cost": 950}}, {"fields": {"Item": "Jam", "Cost": 3}}]
    written = call("upsert_records", budget, table=table, key=["Item"], records=records)
    equal(written["added"], 1)
    found = call("list_records", budget, table=table, filter={"Item": ["Rent", "Jam"]})["data"]
    equal([it["id"] for it in found], written["ids"])
    equal([{"fields": it["fields"]} for it in found], records)
    equal(call("read_range", budget, range="A5:B5")["values"], [["Total", 958]])

"""One scenario that uses every operation of the HTTP API. A new operation needs a call here."""

import base64
import json

from support import equal, eventually

BINARY = "application/octet-stream"
GIF = base64.b64decode("R0lGODlhAQABAIAAAAAAAP///yH5BAEAAAAALAAAAAABAAEAAAIBRAA7").decode("latin1")


def visit_all(call, services):
    for part in [spreadsheets, records, text, versions, files, team, administration]:
        part(call)
    # The generated clients read a response to its end, and this one ends when its token expires.
    token = services.token("Reader", "read", "--everything", "--expires", "5s")
    assert "Friday" in call("follow", "plan", token=token)


def spreadsheets(call):
    call("create_document", body={"kind": "sheet", "id": "shop"})
    call("write_values", "shop", "A1", body={"values": [["Item", "Net", "Gross"], ["tea", 1, "=B2*2"]]})
    equal(len(call("append_rows", "shop", body={"values": [["cake", 4.5, "=B3*2"]]})["ids"]), 1)
    commands = [{"do": "type", "at": "B2", "text": "3"}, {"do": "insert_chart", "range": "A1:B3"}]
    commands.append({"do": "table", "what": "sort", "range": "A1:C3", "by": [{"col": "B", "down": True}]})
    commands.append({"do": "format", "sheet": "Sheet1", "range": "A1", "change": {"fill": "#fbd3d3"}})
    equal(len(call("edit", "shop", body=commands)["results"]), 4)
    equal(call("read_values", "shop", "Sheet1!A2:C3")["values"], [["cake", 4.5, 9], ["tea", 3, 6]])
    equal(len(call("read_excerpt", "shop", "A1:B2")["rows"]), 2)
    equal(call("list_conflicts", "shop")["total"], 0)
    chart = call("list_charts", "shop")["charts"][0]["address"].split("/")[-1]
    assert "<svg" in call("draw_chart", "shop", chart)


def records(call):
    table = ["shop", call("list_tables", "shop")["tables"][0]["name"]]
    [jam] = call("add_records", *table, body={"records": [{"fields": {"Item": "jam", "Net": 1}}]})["ids"]
    call("update_records", *table, body={"records": [{"id": jam, "fields": {"Net": 5}}]})
    rows = [{"fields": {"Item": item, "Net": 7}} for item in ["tea", "pie"]]
    written = call("upsert_records", *table, body={"key": ["Item"], "records": rows})
    equal(written["added"], 1)
    call("delete_records", *table, ids=",".join(written["ids"]))
    [found] = call("list_records", *table, filter_=json.dumps({"Item": ["jam", "tea", "pie"]}))["records"]
    equal((found["id"], found["fields"]), (jam, {"Item": "jam", "Net": 5, "Gross": 10}))


def text(call):
    call("create_document", body={"kind": "text", "id": "plan", "content": "Draft"})
    call("write_content", "plan", body="Tea on Monday", media_type="text/plain")
    commands = [{"do": "replace", "find": "Monday", "with": "Friday"}]
    equal(call("edit", "plan", body=commands), {"results": [{"places": 1}]})
    assert call("edit", "plan", body=commands, status=422)["detail"]
    equal(call("read_content", "plan", as_="text"), "Tea on Friday")
    thread = call("change_comments", "plan", body={"do": "add", "find": "Tea", "text": "Green?"})["thread"]
    equal([it["id"] for it in call("list_comments", "plan")["threads"]], [thread["id"]])

    call("create_document", body={"kind": "text", "id": "team/news"})
    bold = {"type": "text", "text": "Hi", "marks": [{"type": "bold"}]}
    paragraph = {"type": "paragraph", "content": [bold]}
    heading = {"type": "heading", "attrs": {"level": 2}, "content": [{"type": "text", "text": "End"}]}
    call("write_content", "team/news", body={"type": "doc", "content": [paragraph]}, editor="tiptap")
    call("edit", "team/news", body=[{"do": "append_rich", "content": {"type": "doc", "content": [heading]}}])
    equal(call("read_content", "team/news", as_="html"), "<p><strong>Hi</strong></p><h2>End</h2>")
    call("list_roots", "team/news")
    call("remove_roots", "plan")


def versions(call):
    version = call("name_version", "plan", body={"name": "Agreed"})["id"]
    assert version in [it["id"] for it in call("list_versions", "plan")["versions"]]
    call("revert", "plan", body={"author": {"id": "admin"}, "since": 0})
    call("changes", "plan", "current", since=version)
    equal(call("read_version", "plan", version, as_="text"), "Tea on Friday")
    call("restore_version", "plan", version)


def files(call):
    call("import_file", body="a,b\n1,2", media_type=BINARY, name="list.csv")
    equal(call("convert_paste", "plan", body="<i>Cake</i>", media_type="text/html")["markdown"], "*Cake*")
    image = call("add_picture", "plan", body=GIF, media_type=BINARY)["address"].split("/")[-1]
    call("read_picture", "plan", image)
    call("delete_picture", "plan", image)
    copy = call("copy", "plan", body={"title": "Copy"})["id"]
    equal(call("rename_document", copy, body={"title": "Old"})["title"], "Old")
    equal([it["id"] for it in call("list_references", "plan", link="Old.md")], [copy])
    call("read_document", copy, format_="info")
    equal(call("read_document", copy, format_="text"), "Tea on Friday")
    call("delete_document", copy)
    call("list_trash")
    for operation in ["trash_status", "restore_document", "delete_document", "delete_for_ever"]:
        call(operation, copy)


def team(call):
    ana, ben = (call("add_member", body={"name": name, "role": "write"})["member"]["id"] for name in "AB")

    def sign_in(member):
        return call("sign_in", body={"invitation": call("invite", member)["address"].split("=")[-1]})["token"]

    as_ana, as_ben = sign_in(ana), sign_in(ben)
    call("share", "plan", body={"owner": ana, "people": {ben: "read"}})
    for operation in ["star", "unstar", "opened"]:
        call(operation, "plan", token=as_ana)
    call("request_access", "plan", body={"role": "write"}, token=as_ben)
    call("grant_access_request", call("list_inbox", token=as_ana)["items"][0]["id"], token=as_ana)
    call("dismiss_inbox_item", call("list_inbox", token=as_ben)["items"][0]["id"], token=as_ben)
    eventually(lambda: call("access", document="plan", token=as_ben)["role"], "write")

    link = call("make_link", "plan", body={"role": "read"})["id"]
    call("change_link", "plan", link=link, body={"role": "write"})
    call("list_links", "plan")
    call("revoke_link", "plan", link=link)
    call("share_folder", "Projects/2026", body={"owner": ana, "workspace": "read"})
    call("list_folders")
    call("rename_folder", "Projects/2026", body={"path": "Archive"})
    call("unshare_folder", "Archive")

    call("usage", ben)
    call("change_member", ben, body={"name": "Ben"})
    call("end_session", ben, call("list_sessions", ben)["sessions"][0]["id"])
    call("remove_member", ben)
    call("sign_out", token=as_ana)
    # The service has no mail server.
    assert "mail" in call("send_link", body={"email": "ana@example.com"}, status=409)["detail"]


def administration(call):
    webhook = call("add_webhook", body={"url": "http://127.0.0.1:9/hook"})["id"]
    call("list_webhooks")
    call("remove_webhook", webhook)
    for operation in ["list_documents", "list_members", "sign_in_ways", "audit", "export_audit"]:
        call(operation)
    for operation in ["release_quarantine", "healthz", "metrics", "cluster"]:
        call(operation)

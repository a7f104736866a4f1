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
    assert "Friday" in call("follow_events", "plan", token=token)


def spreadsheets(call):
    call("create_document", body={"kind": "sheet", "id": "shop"})
    call("write_values", "shop", "A1", body={"values": [["Item", "Net", "Gross"], ["tea", 1, "=B2*2"]]})
    call("write_values", "shop", "A3", body={"values": [["cake", 4.5, "=B3*2"]]})
    commands = [{"do": "type", "cell": "B2", "text": "3"}, {"do": "insert_chart", "range": "A1:B3"}]
    commands.append({"do": "sort", "range": "A1:C3", "by": [{"column": "B", "descending": True}]})
    commands.append({"do": "format", "sheet": "Sheet1", "range": "A1", "style": {"fill": "#fbd3d3"}})
    equal(len(call("run_commands", "shop", body={"commands": commands})["results"]), 4)
    equal(call("read_values", "shop", "Sheet1!A2:C3")["values"], [["cake", 4.5, 9], ["tea", 3, 6]])
    equal(len(call("read_excerpt", "shop", "A1:B2")["rows"]), 2)
    equal(call("list_conflicts", "shop")["total"], 0)
    chart = call("list_charts", "shop")["data"][0]["address"].split("/")[-1]
    assert "<svg" in call("draw_chart", "shop", chart)


def records(call):
    table = ["shop", call("list_tables", "shop")["data"][0]["name"]]
    [jam] = call("add_records", *table, body={"records": [{"fields": {"Item": "jam", "Net": 1}}]})["ids"]
    call("update_records", *table, body={"records": [{"id": jam, "fields": {"Net": 5}}]})
    rows = [{"fields": {"Item": item, "Net": 7}} for item in ["tea", "pie"]]
    written = call("upsert_records", *table, body={"key": ["Item"], "records": rows})
    equal(written["added"], 1)
    call("delete_records", *table, ids=",".join(written["ids"]))
    [found] = call("list_records", *table, filter_=json.dumps({"Item": ["jam", "tea", "pie"]}))["data"]
    equal((found["id"], found["fields"]), (jam, {"Item": "jam", "Net": 5, "Gross": 10}))


def text(call):
    call("create_document", body={"kind": "text", "id": "plan", "content": "Draft"})
    call("write_content", "plan", body="Tea on Monday", media_type="text/plain")
    commands = [{"do": "replace", "find": "Monday", "with": "Friday"}]
    equal(call("run_commands", "plan", body={"commands": commands})["results"], [{"places": 1}])
    assert call("run_commands", "plan", body={"commands": commands}, status=422)["detail"]
    equal(call("read_content", "plan", as_="text"), "Tea on Friday")
    thread = call("change_comments", "plan", body={"do": "add", "find": "Tea", "text": "Green?"})["thread"]
    equal([it["id"] for it in call("list_comments", "plan")["data"]], [thread["id"]])

    call("create_document", body={"kind": "text", "id": "team/news"})
    bold = {"type": "text", "text": "Hi", "marks": [{"type": "bold"}]}
    paragraph = {"type": "paragraph", "content": [bold]}
    heading = {"type": "heading", "attrs": {"level": 2}, "content": [{"type": "text", "text": "End"}]}
    call("write_content", "team/news", body={"type": "doc", "content": [paragraph]}, editor="tiptap")
    append = {"do": "append_rich", "content": {"type": "doc", "content": [heading]}}
    call("run_commands", "team/news", body={"commands": [append]})
    equal(call("read_content", "team/news", as_="html"), "<p><strong>Hi</strong></p><h2>End</h2>")
    call("patch_data", "team/news", body=[{"op": "add", "path": "/settings/theme", "value": "dark"}])
    equal(call("read_data", "team/news"), {"settings": {"theme": "dark"}})
    call("list_roots", "team/news")
    call("remove_roots", "plan")


def versions(call):
    version = call("name_revision", "plan", body={"name": "Agreed"})["revision"]
    assert version in [it["revision"] for it in call("list_revisions", "plan")["data"]]
    call("revert_edits", "plan", body={"author": {"id": "admin"}, "since": "1970-01-01T00:00:00Z"})
    call("list_changes", "plan", "current", base=version)
    equal(call("read_revision", "plan", version, as_="text"), "Tea on Friday")
    call("restore_revision", "plan", version)


def files(call):
    call("import_file", body="a,b\n1,2", media_type=BINARY, name="list.csv")
    equal(call("convert_paste", "plan", body="<i>Cake</i>", media_type="text/html")["markdown"], "*Cake*")
    image = call("add_picture", "plan", body=GIF, media_type=BINARY)["address"].split("/")[-1]
    call("read_picture", "plan", image)
    call("delete_picture", "plan", image)
    copy = call("copy_document", "plan", body={"title": "Copy"})["id"]
    equal(call("update_document", copy, body={"title": "Old"})["title"], "Old")
    equal([it["id"] for it in call("list_references", "plan", link="Old.md")["data"]], [copy])
    equal(call("read_document", copy)["title"], "Old")
    equal(call("read_content", copy, as_="text"), "Tea on Friday")
    call("delete_document", copy)
    call("list_trash")
    for operation in ["read_trash_status", "restore_document", "delete_document", "delete_permanently"]:
        call(operation, copy)


def team(call):
    ana, ben = (call("add_member", body={"name": name, "role": "write"})["member"]["id"] for name in "AB")

    def sign_in(member):
        return call("sign_in", body={"invitation": call("create_invitation", member)["address"].split("=")[-1]})["token"]

    as_ana, as_ben = sign_in(ana), sign_in(ben)
    call("share_document", "plan", body={"owner": ana, "people": {ben: "read"}})
    call("update_sharing", "plan", body={"people": {ben: "comment"}})
    for operation in ["star_document", "unstar_document", "mark_document_opened"]:
        call(operation, "plan", token=as_ana)
    call("request_access", "plan", body={"role": "write"}, token=as_ben)
    call("grant_access_request", call("list_inbox", token=as_ana)["data"][0]["id"], token=as_ana)
    call("dismiss_inbox_item", call("list_inbox", token=as_ben)["data"][0]["id"], token=as_ben)
    eventually(lambda: call("read_document_access", "plan", token=as_ben)["role"], "write")

    link = call("create_link", "plan", body={"role": "read"})["id"]
    call("update_link", "plan", link, body={"role": "write"})
    call("list_links", "plan")
    call("list_all_links")
    call("revoke_link", "plan", link)
    call("write_link_policy", body={"allowed": True, "max_days": 30})
    call("read_link_policy")
    token = call("create_token", ben, body={"name": "Script", "role": "read", "expires_in": "1d"}, token=as_ben)["id"]
    call("list_tokens", ben)
    call("revoke_token", ben, token)
    group = call("create_group", body={"name": "Finance"})["id"]
    call("rename_group", group, body={"name": "Accounting"})
    call("add_group_member", group, ben)
    call("list_groups")
    call("remove_group_member", group, ben)
    call("delete_group", group)
    call("read_sharing", "plan")
    folder = call("create_folder", body={"name": "Projects"}, token=as_ana)["id"]
    grant = {"people": {ben: "read"}}
    assert call("preview_folder_sharing", folder, body={"sharing": grant}, token=as_ana)["gains"]
    call("update_folder_sharing", folder, body=grant, token=as_ana)
    call("preview_sharing", "plan", body={"move_to": folder}, token=as_ana)
    for operation in ["read_folder", "read_folder_sharing"]:
        call(operation, folder, token=as_ben)
    call("list_folders")
    call("update_folder", folder, body={"name": "Archive"}, token=as_ana)
    call("delete_folder", folder, token=as_ana)

    call("read_usage", ben)
    call("update_member", ben, body={"name": "Ben"})
    call("change_email", ben, body={"email": "ben@example.org"})
    call("confirm_email", ben, body={"code": "1"}, token=as_ben, status=400)
    call("end_session", ben, call("list_sessions", ben)["data"][0]["id"])
    call("remove_member", ben)
    call("erase_member", ben)
    call("sign_out", token=as_ana)
    # The service has no mail server.
    assert "mail" in call("send_sign_in_link", body={"email": "ana@example.com"}, status=409)["detail"]


def administration(call):
    webhook = call("add_webhook", body={"url": "http://127.0.0.1:9/hook"})["id"]
    call("list_webhooks")
    call("remove_webhook", webhook)
    for operation in ["list_documents", "list_members", "list_sign_in_methods", "list_audit_entries", "export_audit"]:
        call(operation)
    for operation in ["release_quarantine", "check_health", "read_metrics", "read_cluster", "read_access", "read_openapi"]:
        call(operation)

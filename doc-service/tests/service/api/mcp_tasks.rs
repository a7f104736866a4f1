//! Tests that an agent can do its work with only the MCP descriptions, and that their examples are right.

use serde_json::{Deserializer, Value, json};

use super::events::Events;
use crate::support::fixture::ServiceFixture;
use crate::support::http::{request, send};

const PLAN: &str =
    "Tea on Monday\n\n| Name | Status |\n| --- | --- |\n| Ana | paid |\n| Ben | open |\n| Cleo | open |\n";

/// The kinds of document that the description of the commands has a section for.
const SECTIONS: [&str; 4] =
    ["For plain text", "For rich text", "For an application's maps", "For spreadsheets"];

struct Agent(ServiceFixture);

impl Agent {
    fn send(&self, method: &str, params: Value) -> Value {
        let body = json!({ "jsonrpc": "2.0", "id": 1, "method": method, "params": params });
        let headers = [("accept", "application/json, text/event-stream")];
        send(&self.0.address(), "POST", "/mcp", &headers, Some(body)).json()["result"].take()
    }

    fn try_call(&self, tool: &str, arguments: Value) -> Result<Value, Value> {
        let result = self.send("tools/call", json!({ "name": tool, "arguments": arguments }));
        let content = serde_json::from_str(result["content"][0]["text"].as_str().unwrap()).unwrap();
        if result["isError"] == true { Err(content) } else { Ok(content) }
    }

    fn call(&self, tool: &str, arguments: Value) -> Value {
        self.try_call(tool, arguments.clone()).unwrap_or_else(|error| panic!("{tool} {arguments}: {error}"))
    }

    fn edit(&self, document: &Value, command: Value) -> Value {
        self.call("edit_document", json!({ "document": document, "commands": [command] }))
    }

    /// Returns the description of a tool's argument.
    fn description(&self, tool: &str, argument: &str) -> String {
        let tools = self.send("tools/list", json!({}))["tools"].take();
        let tool = tools.as_array().unwrap().iter().find(|listed| listed["name"] == tool).unwrap();
        tool["inputSchema"]["properties"][argument]["description"].as_str().unwrap().to_owned()
    }

    /// Creates a spreadsheet with three records and a total. Returns its id.
    fn create_budget(&self) -> Value {
        let content = "Item,Cost,Plan\nTea,5,4\nRent,900,900\nJam,30,20";
        let created =
            self.call("create_document", json!({ "kind": "sheet", "title": "Budget", "content": content }));
        let total = json!([["Total", "=SUM(B2:B4)"]]);
        self.call("write_range", json!({ "document": created["id"], "range": "Sheet1!A5", "values": total }));
        created["id"].clone()
    }

    /// Creates a text document, which is rich text if it has an editor. Returns its id.
    fn create_plan(&self, editor: Option<&str>) -> Value {
        let document = json!({ "kind": "text", "content": PLAN, "editor": editor });
        request(&self.0.service, "POST", "/documents", Some(document)).json()["id"].take()
    }

    fn create_board(&self) -> Value {
        let id = self.call("create_document", json!({ "kind": "text", "title": "Board" }))["id"].take();
        let card = json!({ "op": "add", "path": "/cards/-", "value": { "title": "Paint" } });
        self.edit(&id, json!({ "do": "patch", "patch": [card] }));
        id
    }
}

/// Returns the first JSON object or array in a description.
fn example(text: &str) -> Value {
    let json = &text[text.find(['{', '[']).unwrap()..];
    Deserializer::from_str(json).into_iter().next().unwrap().unwrap()
}

#[test]
fn agent_can_sort_and_add_a_chart() {
    let agent = Agent(ServiceFixture::rustidocs());
    let budget = agent.create_budget();
    let table = agent.call("describe_workbook", json!({ "document": budget }))["data"][0].take();

    // An agent may use either the table's name or its range.
    for (range, descending, items) in
        [(&table["name"], true, ["Rent", "Jam", "Tea"]), (&table["range"], false, ["Tea", "Jam", "Rent"])]
    {
        let by = json!([{ "column": "Cost", "descending": descending }]);
        let base = agent.edit(&budget, json!({ "do": "sort", "range": range, "by": by }))["revision"].take();
        let expected = json!([["Item"], [items[0]], [items[1]], [items[2]], ["Total"]]);
        let read = agent.call("read_range", json!({ "document": budget, "range": "A1:A5" }));
        assert_eq!((&read["values"], &read["revision"]), (&expected, &base), "{range}");
    }

    let insert = json!({ "do": "insert_chart", "range": table["range"], "kind": "pie", "title": "Costs" });
    let id = agent.edit(&budget, insert)["results"][0]["chart"].take();
    let chart = agent.call("describe_workbook", json!({ "document": budget }))["charts"][0].take();
    assert_eq!(json!([chart["id"], chart["kind"], chart["title"]]), json!([id, "pie", "Costs"]));
}

#[test]
fn agent_can_add_a_pivot_table_and_read_it_after_an_edit() {
    let agent = Agent(ServiceFixture::rustidocs());
    let budget = agent.create_budget();
    let rows = json!([{ "column": "Item", "sort_by_value": 0 }]);
    let values = json!([{ "column": "Cost" }]);
    let insert = json!({ "do": "insert_pivot_table", "range": "A1", "rows": rows, "values": values });
    let cell = agent.edit(&budget, insert)["results"][0]["pivot_table"].take();
    agent.edit(&budget, json!({ "do": "append_rows", "sheet": "Sheet1", "values": [["Oil", 7]] }));

    let table = agent.call("describe_workbook", json!({ "document": budget }))["pivot_tables"][0].take();
    assert_eq!([&table["cell"], &table["range"]], [&cell, &json!("Sheet2!A1:B6")]);
    let read = agent.call("read_range", json!({ "document": budget, "range": table["range"] }));
    let expected = json!([
        ["Item", "Sum of Cost"],
        ["Tea", 5],
        ["Oil", 7],
        ["Jam", 30],
        ["Rent", 900],
        ["Grand Total", 942]
    ]);
    assert_eq!(read["values"], expected);

    // A document that embeds the sheet shows all of the pivot table.
    let path = format!("/documents/{}/excerpts/Sheet2", budget.as_str().unwrap());
    let excerpt = request(&agent.0.service, "GET", &path, None).json();
    assert_eq!(
        [&excerpt["rows"][5][1]["text"], &excerpt["rows"][5][1]["bold"]],
        [&json!("942"), &json!(true)]
    );
}

#[test]
fn agent_can_add_a_row_resolve_a_thread_and_give_a_link() {
    let agent = Agent(ServiceFixture::rustidocs());
    for editor in ["tiptap", "blocknote", "lexical"] {
        let plan = agent.create_plan(Some(editor));
        agent.edit(&plan, json!({ "do": "insert_row", "after": "Cleo", "cells": ["Dora", "**late**"] }));
        let read = agent.call("read_document", json!({ "document": plan }));
        assert_eq!(read["text"], format!("{PLAN}| Dora | **late** |\n"), "{editor}");
    }

    let created = agent.call(
        "create_document",
        json!({ "kind": "text", "title": "Menu", "id": "team/é", "content": "Tea" }),
    );
    let document = &created["id"];
    agent.call("comment", json!({ "document": document, "find": "Tea", "text": "Green?" }));
    let thread = || agent.call("comment", json!({ "document": document }))["data"][0].take();
    let resolved = agent.call("resolve_thread", json!({ "document": document, "thread": thread()["id"] }));
    assert_eq!(thread()["state"], "resolved");
    let delete = json!({ "document": document, "thread": thread()["id"], "action": "delete" });
    assert!(agent.try_call("resolve_thread", delete).is_err());

    let path = "/d/team/%C3%A9";
    let found = agent.call("search", json!({ "search": "Menu" }))["data"][0].take();
    for result in [&created, &found, &resolved] {
        assert_eq!(result["url"], format!("http://{}{path}", agent.0.address()));
    }
    assert_eq!(request(&agent.0.service, "GET", path, None).status, 200);
}

#[test]
fn every_example_in_the_descriptions_works() {
    let agent = Agent(ServiceFixture::rustidocs());
    let commands = agent.description("edit_document", "commands");
    let sections: Vec<&str> = commands.split("\n\n").skip(1).collect();
    assert_eq!(sections.len(), SECTIONS.len());

    for (kind, section) in sections.into_iter().enumerate() {
        assert!(section.starts_with(SECTIONS[kind]), "{section}");
        for line in section.lines().skip(1) {
            let document = match kind {
                0 => agent.create_plan(None),
                1 => agent.create_plan(Some("tiptap")),
                2 => agent.create_board(),
                _ => agent.create_budget(),
            };
            let mut line = line.to_owned();
            if line.contains("CHART_ID") {
                let inserted = agent.edit(&document, json!({ "do": "insert_chart", "range": "A1" }));
                line = line.replace("CHART_ID", inserted["results"][0]["chart"].as_str().unwrap());
            }
            if line.contains("change_pivot_table") {
                agent.edit(&document, json!({ "do": "insert_pivot_table", "range": "A1" }));
            }
            if line.contains("RECORD_ID") {
                let records = agent.call("list_records", json!({ "document": document, "table": "Sheet1" }));
                line = line.replace("RECORD_ID", records["data"][0]["id"].as_str().unwrap());
            }

            let before = agent.call("edit_document", json!({ "document": document, "commands": [] }));
            let edit =
                json!({ "document": document, "commands": [example(&line)], "base": before["revision"] });
            assert_ne!(agent.call("edit_document", edit)["revision"], before["revision"], "{line}");
        }
    }

    let budget = agent.create_budget();
    let filter = example(&agent.description("list_records", "filter"));
    let found =
        agent.call("list_records", json!({ "document": budget, "table": "Sheet1", "filter": filter }));
    assert_eq!(found["data"].as_array().unwrap().len(), 1);
    let records = example(&agent.description("upsert_records", "records"));
    let upsert = json!({ "document": budget, "table": "Sheet1", "key": ["Item"], "records": records });
    assert_eq!(agent.call("upsert_records", upsert)["ids"], json!([found["data"][0]["id"]]));
}

#[test]
fn edits_have_the_mcp_origin_and_respect_their_base() {
    let agent = Agent(ServiceFixture::rustidocs());
    let budget = agent.create_budget();
    let mut events =
        Events::open(&agent.0.service, &format!("{}/events", budget.as_str().unwrap()), &Value::Null);
    events.next();

    let base = agent.call("read_range", json!({ "document": budget, "range": "B2" }))["revision"].take();
    let write = |value: u8| json!({ "document": budget, "range": "B2", "values": [[value]], "base": base });
    agent.call("write_range", write(6));
    let change = std::iter::repeat_with(|| events.next().0).find(|event| event["type"] == "change").unwrap();
    assert_eq!(change["origin"], "mcp");

    agent.edit(&budget, json!({ "do": "delete", "range": "A2", "axis": "rows" }));
    assert!(agent.try_call("write_range", write(7)).is_err());
    let rent = agent.call("read_range", json!({ "document": budget, "range": "A2:B2" }));
    assert_eq!(rent["values"], json!([["Rent", 900]]));
}

#[test]
fn agent_finds_a_folder_and_creates_a_document_in_it() {
    let agent = Agent(ServiceFixture::rustidocs());
    request(&agent.0.service, "POST", "/folders", Some(json!({ "name": "Minutes" })));
    let folder = agent.call("list_folders", json!({}))["data"][0]["id"].take();
    let created =
        agent.call("create_document", json!({ "kind": "text", "title": "May", "folder_id": folder }));
    let found = agent.call("search", json!({ "folder_id": folder }));
    assert_eq!(found["data"][0]["id"], created["id"]);
    assert_eq!(found["data"][0]["folder"], "Minutes");
}

//! Tests that failures have the codes that `docs/building/errors.md` lists.

use serde_json::{Value, json};

use crate::support::team::start_fixture;

#[test]
fn each_kind_of_missing_resource_has_its_own_code() {
    let (_stage, root) = start_fixture(&[]);
    root.request("POST /documents", json!({ "kind": "text", "id": "plan" }));
    root.request("POST /documents", json!({ "kind": "sheet", "id": "budget" }));

    for (request, code) in [
        ("GET /nothing", "not_found"),
        ("GET /documents/nothing", "no_document"),
        ("GET /documents/plan/pictures/0123456789abcdef0123456789abcdef.png", "no_image"),
        ("GET /documents/budget/values/Nothing", "no_range"),
        ("GET /documents/budget/tables/Nothing/records", "no_table"),
        ("DELETE /documents/plan/links/nothing", "no_share_link"),
        ("DELETE /webhooks/nothing", "no_webhook"),
        ("DELETE /trash/nothing", "not_in_trash"),
    ] {
        let response = root.try_request(request, Value::Null);
        let problem = response.json();
        assert_eq!((response.status, &problem["code"]), (404, &json!(code)), "{request}: {problem}");
        assert!(problem["detail"].is_string() && problem.get("error").is_none(), "{request}: {problem}");
    }
}

#[test]
fn error_carries_the_parameter_of_its_code() {
    let (_stage, root) = start_fixture(&[]);
    root.request("POST /members", json!({ "name": "Mara", "role": "write" }));

    let problem = root.try_request("POST /members", json!({ "name": "mara", "role": "write" })).json();
    assert_eq!((&problem["code"], &problem["name"]), (&json!("name_taken"), &json!("Mara")), "{problem}");
}

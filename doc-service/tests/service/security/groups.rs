//! Sharing with groups.

use serde_json::{Value, json};

use crate::support::team::{TestUser, start_fixture};

const NULL: Value = Value::Null;

fn create_group(admin: &TestUser, name: &str, members: &[&TestUser]) -> String {
    let id = admin.request("POST /groups", json!({ "name": name }))["id"].as_str().unwrap().to_owned();
    for member in members {
        admin.request(&format!("PUT /groups/{id}/members/{}", member.id), NULL);
    }
    id
}

#[test]
fn access_through_a_group_ends_with_the_membership() {
    let (_stage, root) = start_fixture(&[]);
    let [ana, ben, cleo] = ["Ana", "Ben", "Cleo"].map(|name| root.add_member(name, "write"));
    let hr = create_group(&root, "HR", &[&ben]);
    let [direct, inherited] = ["Direct", "Inherited"].map(|title| ana.create_text(title, "text"));
    ana.request(&format!("PATCH /documents/{inherited}"), json!({ "folder": "HR" }));
    ana.request(&format!("PATCH /documents/{direct}/sharing"), json!({ "people": { &hr: "admin" } }));
    ana.request(
        &format!("PATCH /folders/{}/sharing", ana.folder_of(&inherited)),
        json!({ "people": { &hr: "comment" } }),
    );

    let agent = ben.create_token(json!({ "role": "read" }));
    let guest = ben.create_link(&direct, json!({ "role": "read" }));
    let roles =
        || json!([&ben, &cleo, &agent, &guest].map(|user| [user.role(&direct), user.role(&inherited)]));
    let listed = |user: &TestUser| {
        ["/documents", "/documents?view=shared"].map(|path| user.list_field(path, "title").len())
    };
    assert_eq!(roles(), json!([["admin", "comment"], [null, null], ["read", "read"], ["read", null]]));
    assert_eq!([listed(&ben), listed(&cleo)], [[2, 2], [0, 0]]);
    assert_eq!(ben.list_field("/inbox", "kind"), ["share", "share"]);

    root.request(&format!("DELETE /groups/{hr}/members/{}", ben.id), NULL);
    root.request(&format!("PUT /groups/{hr}/members/{}", cleo.id), NULL);
    assert_eq!(roles(), json!([[null, null], ["admin", "comment"], [null, null], [null, null]]));
    assert_eq!([listed(&ben), listed(&cleo)], [[0, 0], [2, 2]]);

    // A new group with the same name is another group, and the old one does not get in the way.
    root.request(&format!("DELETE /groups/{hr}"), NULL);
    create_group(&root, "HR", &[&cleo]);
    assert_eq!(listed(&cleo), [0, 0]);
    let meta =
        ana.request(&format!("PATCH /documents/{direct}/sharing"), json!({ "people": { &ben.id: "read" } }));
    assert_eq!(meta["sharing"]["people"], json!({ &ben.id: "read" }));
}

#[test]
fn only_administrators_change_groups() {
    let (_stage, root) = start_fixture(&[]);
    let ana = root.add_member("Ana", "write");
    let hr = create_group(&root, "HR", &[]);
    let plan = ana.create_text("Plan", "text");
    assert_eq!(ana.list_field("/groups", "name"), ["HR"]);

    let sharing = format!("PATCH /documents/{plan}/sharing");
    for (user, request, body, status) in [
        (&ana, "POST /groups", json!({ "name": "Mine" }), 403),
        (&ana, &format!("PATCH /groups/{hr}"), json!({ "name": "Mine" }), 403),
        (&ana, &format!("PUT /groups/{hr}/members/{}", ana.id), NULL, 403),
        (&ana, &format!("DELETE /groups/{hr}"), NULL, 403),
        (&ana, &sharing, json!({ "owner": hr }), 400),
        (&ana, &sharing, json!({ "people": { "group-unknown": "read" } }), 400),
        (&root, "POST /groups", json!({ "name": "hr" }), 409),
        (&root, "POST /groups", json!({ "name": "Staff", "provider_group": "staff" }), 409),
        (&root, &format!("PUT /groups/{hr}/members/{hr}"), NULL, 404),
        (&root, &format!("PUT /groups/group-unknown/members/{}", ana.id), NULL, 404),
    ] {
        assert_eq!(user.status(request, body), status, "{request}");
    }
}

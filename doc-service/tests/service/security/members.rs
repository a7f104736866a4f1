//! Tests members, owners, sessions and the audit log, as described in `docs/using/sharing.md`.

use std::time::{Duration, Instant};

use rustidocs_runtime::testing::ports;
use serde_json::{Value, json};

use crate::support::fixture::start_service_on;
use crate::support::http::{TestResponse, send};
use crate::support::team::{TestUser, start_fixture};
use crate::support::tokens::write_keys;
use crate::support::yjs::Yjs;

const NULL: Value = Value::Null;

fn role(user: &TestUser, id: &str) -> Value {
    user.try_request(&format!("GET /documents/{id}/access"), NULL).json()["role"].take()
}

#[tokio::test(flavor = "multi_thread")]
async fn removed_member_is_disconnected_within_two_seconds() {
    let (stage, root) = start_fixture(&[]);
    let other = start_service_on(
        &stage.cluster,
        &write_keys(stage.cluster.dir().path()).each_ref().map(String::as_str),
    );
    let ben = root.add_member("Ben", "write");
    let id = ben.create_text("Plan", "text");
    let friend = ben.create_link(&id, json!({ "role": "write" }));
    let stranger = ben.create_link(&id, json!({ "role": "read" }));
    let mut open = [
        ben.with_service(&other).open(&id).await,
        friend.open(&id).await,
        stranger.with_service(&other).open(&id).await,
    ];

    // The service never closes a connection in its first two seconds.
    open[2].receive_until(rustidocs_runtime::time::Instant::now() + Duration::from_secs(2)).await;
    let start = Instant::now();
    root.request(&format!("DELETE /members/{}", ben.id), NULL);
    for socket in &mut open {
        assert_eq!(socket.wait_closed().await.code, 4401);
    }
    assert!(start.elapsed() < Duration::from_secs(2), "{:?}", start.elapsed());
    assert_eq!(
        [&ben, &friend, &stranger].map(|user| user.try_request(&format!("GET /documents/{id}"), NULL).status),
        [401; 3]
    );
    assert_eq!(root.read(&id), "text");
    let actions = root.list_field("/audit", "action");
    for action in ["invited", "signed_in", "shared", "removed_member", "exported"] {
        assert!(actions.contains(&json!(action)), "{action}: {actions:?}");
    }
    assert_eq!(root.get("/audit")["data"][0]["from"], "127.0.0.1");
}

#[tokio::test(flavor = "multi_thread")]
async fn link_cannot_grant_more_access_than_its_creator_has() {
    let (_stage, root) = start_fixture(&[]);
    let [ana, ben, rita] = [("Ana", "write"), ("Ben", "write"), ("Rita", "read")]
        .map(|(name, role)| root.add_member(name, role));
    let id = ana.create_text("Plan", "text");
    let share = |workspace: Value, people: Value| {
        ana.request(
            &format!("PUT /documents/{id}/sharing"),
            json!({ "owner": ana.id, "workspace": workspace, "people": people }),
        );
    };
    assert_eq!(json!([&ana, &ben, &rita].map(|user| role(user, &id))), json!(["admin", null, null]));
    share(json!("write"), json!({}));
    assert_eq!([&ben, &rita].map(|user| role(user, &id)), ["write", "read"]);

    share(NULL, json!({ &ben.id: "admin" }));
    let (guest, mut open) = (ben.create_link(&id, json!({ "role": "write" })), ben.open(&id).await);
    assert_eq!(role(&guest, &id), "write");
    share(NULL, json!({}));
    assert_eq!((open.wait_closed().await.code, role(&guest, &id)), (4403, NULL));
}

#[test]
fn invitation_expires_when_creator_is_no_longer_admin() {
    let (_stage, root) = start_fixture(&[]);
    let ana = root.add_member("Ana", "admin");
    let (_, invitation) = ana.invite("Ana again", "admin");
    root.request(&format!("PATCH /members/{}", ana.id), json!({ "role": "write" }));
    assert_eq!(root.try_request("POST /session", json!({ "invitation": invitation })).status, 401);
}

#[test]
fn administrator_cannot_stay_in_another_account_after_removal() {
    let (_stage, root) = start_fixture(&[]);
    let [ana, ben, eve] = ["Ana", "Ben", "Eve"].map(|name| root.add_member(name, "admin"));
    let carl = eve.add_member("Carl", "write");
    let status = |user: &TestUser| user.try_request("GET /documents", NULL).status;
    let (as_ana, _own_device) = (eve.sign_in_as(&ana.id), ben.sign_in_as(&ben.id));
    assert_eq!([&ana, &as_ana, &ben].map(status), [401, 200, 200]);
    assert!(root.list_field("/audit", "detail").contains(&json!("account recovery by an administrator")));
    let (second_device, as_ben) = (as_ana.sign_in_as(&ana.id), as_ana.sign_in_as(&ben.id));
    root.invite("Dora", "admin");
    let members = root.get("/members")["data"].take();
    let dora = members.as_array().unwrap().iter().find(|it| it["name"] == "Dora").unwrap();
    let as_dora = eve.sign_in_as(dora["id"].as_str().unwrap());
    let id = root.create_text("Plan", "text");
    let guest = as_ana.create_link(&id, json!({ "role": "write" }));
    as_ana.request("POST /webhooks", json!({ "url": "http://127.0.0.1:1/" }));
    assert_eq!(guest.role(&id), "write");
    root.request(&format!("DELETE /members/{}", eve.id), NULL);
    assert_eq!([&as_ana, &second_device, &as_ben, &as_dora, &carl].map(status), [401, 401, 401, 401, 200]);
    assert_eq!([guest.role(&id), root.get("/webhooks")["data"].take()], [NULL, json!([])]);
}

#[test]
fn member_cannot_take_the_name_of_another() {
    let (_stage, root) = start_fixture(&[]);
    let [ana, eve] = ["Ana Souza", "Eve"].map(|name| root.add_member(name, "write"));
    let rename =
        |name: &str| eve.try_request(&format!("PATCH /members/{}", eve.id), json!({ "name": name })).status;
    assert_eq!(
        [
            "Ana Souza",
            "ana  sóuza.",
            "Ana\u{200b} Souza",
            "Ana Souza\u{3164}",
            "\u{202e}azuoS anA",
            "EVE",
            "Ana S."
        ]
        .map(rename),
        [409, 409, 409, 409, 409, 200, 200]
    );
    assert_eq!(root.try_request("POST /members", json!({ "name": "Ana Souza", "role": "read" })).status, 409);
    root.request(&format!("DELETE /members/{}", ana.id), NULL);
    assert_eq!(rename("Ana Souza"), 409);
    root.invite("Ana Souza", "write");
}

#[test]
fn removed_members_name_and_address_can_be_erased() {
    let (_stage, root) = start_fixture(&[]);
    let [ana, ben] = ["Ana", "Benedikt"].map(|name| root.add_member(name, "write"));
    root.request(&format!("PUT /members/{}/email", ben.id), json!({ "email": "benedikt@team.example" }));
    let id = ana.create_text("Plan", "text");
    ana.share_with_all(&id);
    for author in [&ben, &ben.create_token(json!({ "role": "comment" })), &ana] {
        author.request(
            &format!("POST /documents/{id}/comments"),
            json!({ "do": "add", "find": "text", "text": "Fine" }),
        );
    }
    ben.append(&id, " by a member who will leave");
    ana.name_version(&id, "Reviewed");
    ben.request(&format!("DELETE /documents/{}", ben.create_text("Draft", "text")), NULL);
    let erase = |user: &TestUser| user.status(&format!("DELETE /members/{}/personal-data", ben.id), NULL);
    assert_eq!(erase(&root), 409);
    root.request(&format!("DELETE /members/{}", ben.id), NULL);
    assert_eq!([&ana, &root].map(erase), [403, 204]);

    let trash = root.get("/trash").to_string();
    assert!(!trash.contains("enedikt") && trash.contains("Former member"), "{trash}");
    let of_document = ["comments", "revisions", "revisions/current/changes"];
    let paths = of_document.map(|path| format!("/documents/{id}/{path}"));
    for path in paths.into_iter().chain(["/members".to_owned()]) {
        let shown = root.get(&path).to_string();
        assert!(
            !shown.contains("enedikt") && shown.contains("Former member") && shown.contains("Ana"),
            "{shown}"
        );
    }
}

#[test]
fn browser_manages_accounts_folders_and_access_requests() {
    let (stage, root) = start_fixture(&[]);
    let [(_, ana), (_, eve)] = ["Ana", "Eve"].map(|name| root.invite(name, "admin"));
    let mut browser = Yjs::run(&["accounts.mjs", &stage.address()]);
    let token = root.add_member("Mal", "write").token;
    assert_eq!(browser.call("switch", json!({ "ana": ana, "eve": eve, "token": token })), json!([]));
    assert_eq!(browser.call("manageMember", json!({})), json!([]));

    let ben = root.add_member("Ben", "write");
    let id = root.create_text("Pay", "text");
    root.request(&format!("PUT /documents/{id}/sharing"), json!({ "owner": "" }));
    assert_eq!(browser.call("shareFolder", json!({})), json!([]));
    assert_eq!(ben.list_field("/documents", "folder"), ["Archive/Plans"; 2]);
    let (_, cleo) = root.invite("Cleo", "write");
    assert_eq!(browser.call("requestAccess", json!({ "cleo": cleo, "id": id })), json!([]));
    let members = root.get("/members")["data"].take();
    let budget =
        |name: &str| &members.as_array().unwrap().iter().find(|it| it["name"] == name).unwrap()["budget"];
    assert_eq!([&budget("Mal")["storage_mib"], &budget("Ben")["storage_mib"]], [64, 512]);

    let diary = ben.create_text("Diary", "Dear diary");
    assert_eq!(browser.call("openAsAdministrator", json!({ "id": diary })), json!([]));
    root.request(&format!("DELETE /members/{}", ben.id), NULL);
    assert_eq!(browser.call("eraseMember", json!({})), json!([]));
    assert!(!root.list_field("/members", "name").contains(&json!("Ben")));
}

#[test]
fn browser_changes_permissions_only_after_confirmation() {
    let (stage, root) = start_fixture(&[]);
    let (ana, invitation) = root.invite("Ana", "admin");
    let members = ["Mara", "Mia", "Mike"].map(|name| root.add_member(name, "write"));
    let roles = |id: &str| json!(members.each_ref().map(|member| member.role(id)));
    for (id, folder) in [("plan", ""), ("budget", "Work")] {
        root.request("POST /documents", json!({ "kind": "text", "id": id, "folder": folder }));
    }
    root.request("PUT /documents/plan/sharing", json!({ "owner": ana }));
    root.request(&format!("PATCH /folders/{}/sharing", root.folder_of("budget")), json!({ "owner": ana }));
    let mut browser = Yjs::run(&["permissions.mjs", &stage.address()]);

    browser.call("addPerson", json!({ "invitation": invitation }));
    assert_eq!(roles("plan"), json!([null, null, "comment"]));
    browser.call("browseAndClose", json!({}));
    assert_eq!(roles("plan"), json!([null, null, "comment"]));
    browser.call("changeAccess", json!({}));
    assert_eq!(roles("plan"), json!(["read", "read", "admin"]));

    browser.call("shareFolder", json!({}));
    assert_eq!(roles("budget"), json!([null, null, "comment"]));

    assert_eq!(browser.call("changeRole", json!({})), json!([]));
    let team_roles = members.each_ref().map(|member| member.get("/access")["role"].take());
    assert_eq!(team_roles, ["write", "read", "write"]);
}

#[test]
fn token_shapes_of_common_identity_providers_are_supported() {
    let port = ports::free_port().to_string();
    let issuer = format!("http://127.0.0.1:{port}");
    let options = ["--oidc-issuer", &issuer, "--oidc-client-id", "docs", "--oidc-domain", "team.example"];
    let (stage, root) = start_fixture(&options);
    let keys = write_keys(stage.cluster.dir().path());
    let trust = [&keys[0], &keys[1], "--oidc-trust-email", "--oidc-audience", "project"];
    let trusting = start_service_on(&stage.cluster, &[&options[..], &trust].concat());
    let mut provider = Yjs::run(&["token-shapes.mjs", &port]);
    let (verified, unverified) = (json!({ "email_verified": true }), json!({ "email_verified": false }));
    let with = |claim: &str, value: Value| json!({ "email_verified": true, claim: value });
    let cases = [
        ("a date in updated_at", with("updated_at", json!("2026-01-02T03:04:05.678Z")), json!({}), [true; 2]),
        ("verified at userinfo", json!({}), verified, [true; 2]),
        ("no email_verified", json!({}), json!({}), [false, true]),
        ("a second audience", with("aud", json!(["docs", "project"])), json!({}), [false, true]),
        ("an unknown audience", with("aud", json!(["docs", "other"])), json!({}), [false; 2]),
        ("only the second audience", with("aud", json!("project")), json!({}), [false; 2]),
        ("another client", with("azp", json!("project")), json!({}), [false; 2]),
        ("unverified", unverified.clone(), json!({}), [false; 2]),
        ("unverified at userinfo", json!({}), unverified, [false; 2]),
    ];
    for (number, (shape, token, userinfo, expected)) in cases.into_iter().enumerate() {
        let results = [stage.address(), trusting.address()].map(|service| {
            let user = json!({ "sub": format!("{number}"), "email": format!("{number}@team.example") });
            provider.call(
                "signIn",
                json!({ "service": service, "user": user, "token": token, "userinfo": userinfo }),
            )
        });
        assert_eq!(results.each_ref().map(|it| it["token"].is_string()), expected, "{shape}: {results:?}");
    }

    // A suspended member cannot sign in.
    let request = json!({ "service": stage.address(), "user": { "sub": "0", "email_verified": true } });
    let mut user = root.clone();
    user.token = provider.call("signIn", request.clone())["token"].as_str().unwrap().to_owned();
    let id = user.get("/access")["member"].as_str().unwrap().to_owned();
    root.request(&format!("PATCH /members/{id}"), json!({ "suspended": true }));
    assert!(provider.call("signIn", request).to_string().contains("is suspended"));
}

#[test]
fn sessions_can_be_listed_and_ended() {
    let (_stage, root) = start_fixture(&[]);
    let laptop = root.add_member("Ana", "write");
    let (phone, path) = (laptop.sign_in_as(&laptop.id), format!("/members/{}/sessions", laptop.id));
    let invitation =
        phone.request(&format!("POST /members/{}/invitations", phone.id), NULL)["address"].take();
    let mut sessions = laptop.get(&path)["data"].as_array().unwrap().clone();
    sessions.sort_by_key(|session| session["current"] == true);
    assert_eq!((sessions.len(), &sessions[0]["from"]), (2, &json!("127.0.0.1")));
    let status = |user: &TestUser| user.try_request("GET /documents", NULL).status;
    for (by, session, expected) in [(&laptop, &sessions[0], [200, 401]), (&root, &sessions[1], [401, 401])] {
        by.request(&format!("DELETE {path}/{}", session["id"].as_str().unwrap()), NULL);
        assert_eq!([&laptop, &phone].map(status), expected);
    }
    let invitation = invitation.as_str().unwrap().split_once("#join=").unwrap().1;
    assert_eq!(root.try_request("POST /session", json!({ "invitation": invitation })).status, 401);
}

#[test]
fn suspended_member_has_no_access_until_reinstated() {
    let (_stage, root) = start_fixture(&[]);
    let ana = root.add_member("Ana", "write");
    let id = ana.create_text("Plan", "text");
    let guest = ana.create_link(&id, json!({ "role": "read" }));
    for (suspended, status) in [(true, 401), (false, 200)] {
        root.request(&format!("PATCH /members/{}", ana.id), json!({ "suspended": suspended }));
        // Opening Share must not destroy her links.
        assert_eq!(root.list_field(&format!("/documents/{id}/links"), "id"), [&guest.id[..]]);
        assert_eq!(
            [&ana, &guest].map(|user| user.try_request(&format!("GET /documents/{id}"), NULL).status),
            [status; 2]
        );
    }
}

#[test]
fn removal_transfers_documents_and_stops_webhooks() {
    let (_stage, root) = start_fixture(&[]);
    let [ana, eve, ben] = [("Ana", "admin"), ("Eve", "admin"), ("Ben", "write")]
        .map(|(name, role)| root.add_member(name, role));
    let id = eve.create_text("Plan", "text");
    for admin in [&ana, &eve] {
        admin.request(
            "POST /webhooks",
            json!({ "url": "http://127.0.0.1:1/", "events": ["document.deleted"] }),
        );
    }
    assert_eq!(ana.try_request(&format!("DELETE /members/{0}?new_owner={0}", eve.id), NULL).status, 409);
    ana.request(&format!("DELETE /members/{}?new_owner={}", eve.id, ben.id), NULL);
    assert_eq!(role(&ben, &id), "admin");
    assert_eq!(root.list_field("/webhooks", "by_member"), [&ana.id[..]]);
    ana.request(&format!("DELETE /members/{}", ben.id), NULL);
    assert_eq!(root.get(&format!("/documents/{id}"))["sharing"]["owner"], ana.id);
}

#[test]
fn api_token_can_be_listed_and_revoked() {
    let (_stage, root) = start_fixture(&[]);
    let issued = root.request("POST /members", json!({ "name": "Shop", "role": "write", "program": true }));
    let mut program = root.clone();
    program.token = issued["token"].as_str().unwrap().to_owned();
    let id = program.create_text("Orders", "tea");
    assert_eq!(root.list_field("/members", "state"), ["program"]);
    root.request(&format!("DELETE /members/{}", issued["member"]["id"].as_str().unwrap()), NULL);
    assert_eq!(program.try_request(&format!("GET /documents/{id}"), NULL).status, 401);
}

#[test]
fn session_cookie_is_same_origin_only() {
    let (stage, root) = start_fixture(&["--allow-origin", "https://app.example"]);
    let (address, (_, invitation)) = (stage.address(), root.invite("Ana", "write"));
    let own = format!("http://{address}");
    let join =
        || send(&address, "POST", "/session", &[("origin", &own)], Some(json!({ "invitation": invitation })));
    let TestResponse { head, body, .. } = join();
    let line = head.lines().find_map(|line| line.strip_prefix("set-cookie: rustidocs_session")).unwrap();
    assert!(
        line.contains("HttpOnly")
            && line.contains("; Path=/;")
            && line.contains("SameSite=Lax")
            && !body.contains("eyJ"),
        "{head}{body}"
    );
    assert_eq!(join().status, 401);
    assert_eq!(root.get("/audit")["data"][0]["action"], "sign_in_failed");

    let cookie = format!("rustidocs_session{}", line.split(';').next().unwrap());
    let ask = |method, path, header| {
        send(&address, method, path, &[("cookie", &cookie), header], Some(json!({ "kind": "text" }))).status
    };
    assert_eq!(ask("POST", "/documents", ("origin", &own)), 201);
    assert_eq!(ask("POST", "/documents", ("origin", "https://app.example")), 401);
    assert_eq!(ask("POST", "/documents", ("origin", "https://other.example")), 403);
    assert_eq!(ask("POST", "/documents", ("accept", "*/*")), 401);
    assert_eq!(ask("DELETE", "/session", ("origin", &own)), 204);
    assert_eq!(ask("GET", "/documents", ("origin", &own)), 401);
}

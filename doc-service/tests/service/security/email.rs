//! Invitations by email, changes of address, and delivery, through a real SMTP server.

use std::time::{Duration, Instant};

use rustidocs_runtime::testing::{ports, wait};
use serde_json::{Value, json};

use crate::support::mail::{MailServer, invitation_in, start_fixture_sending_to, start_fixture_with_mail};
use crate::support::team::{TestUser, start_fixture};
use crate::support::yjs::Yjs;

const INVITED: &str = "Root invited you to RustiDocs";
const CHANGED: &str = "Your email address was changed";
const SIGN_IN: &str = "Sign in to RustiDocs";

fn invite(root: &TestUser, name: &str, email: &str) -> Value {
    root.request("POST /members", json!({ "name": name, "role": "write", "email": email }))
}

fn set_email(by: &TestUser, member: &TestUser, email: &str) -> Value {
    by.request(&format!("PUT /members/{}/email", member.id), json!({ "email": email }))["needs_code"].take()
}

fn confirm(member: &TestUser, code: &str) -> u16 {
    member.status(&format!("POST /members/{}/email/confirmation", member.id), json!({ "code": code }))
}

fn email_of(root: &TestUser, member: &TestUser) -> Value {
    let members = root.get("/members")["data"].take();
    members.as_array().unwrap().iter().find(|it| it["id"] == member.id).unwrap()["email"].clone()
}

fn sign_in_by_mail(smtp: &mut MailServer, root: &TestUser, email: &str) -> TestUser {
    root.request("POST /session/link", json!({ "email": email }));
    let text = smtp.expect(email, SIGN_IN);
    let session = root.request("POST /session", json!({ "invitation": invitation_in(&text) }));
    let mut user = root.clone();
    user.token = session["token"].as_str().unwrap().to_owned();
    user
}

#[test]
fn full_or_slow_mailbox_delays_nobody_else() {
    let (mut smtp, _stage, root) = start_fixture_with_mail();
    for mailbox in ["full", "slow"] {
        let id = invite(&root, mailbox, &format!("{mailbox}@team.example"))["member"]["id"].take();
        root.request(&format!("POST /members/{}/invitations", id.as_str().unwrap()), Value::Null);
    }
    for number in 0..10 {
        invite(&root, &format!("Slow {number}"), &format!("slow{number}@team.example"));
    }
    let start = Instant::now();
    assert_eq!(invite(&root, "Ben", "ben@team.example")["mailed"], true);
    smtp.expect("ben@team.example", INVITED);
    // An attempt at the slow mailbox takes 30 s.
    assert!(start.elapsed() < Duration::from_secs(20), "{:?}", start.elapsed());
}

#[test]
fn queued_invitation_survives_a_crash_and_is_only_sent_while_it_is_valid() {
    let port = ports::free_port();
    let (mut stage, root) = start_fixture_sending_to(port);
    let removed = invite(&root, "Eve", "eve@team.example")["member"]["id"].take();
    root.request(&format!("DELETE /members/{}", removed.as_str().unwrap()), Value::Null);
    invite(&root, "Ben", "ben@team.example");

    let key = "docs:{mail}:queue";
    let mut node = stage.cluster.node(stage.cluster.owner_of(key)).connect();
    let queued = format!("{:?}", node.call(&["ZRANGE", key, "0", "-1"]));
    assert!(queued.contains("ben@team.example") && !queued.contains("eyJ"), "no token is stored: {queued}");
    wait::until("an attempt has failed", || {
        node.call(&["EXISTS", &format!("{key}:failure")]).as_int() == Some(1)
    });
    stage.service.kill();

    let mut smtp = MailServer::start(port);
    stage.service.start();
    let text = smtp.expect("ben@team.example", INVITED);
    let root = root.with_service(&stage.service);
    let session = root.request("POST /session", json!({ "invitation": invitation_in(&text) }));
    assert_eq!(session["member"]["name"], "Ben");
}

#[test]
fn correcting_an_address_revokes_the_invitation_that_was_sent_there() {
    let (mut smtp, _stage, root) = start_fixture_with_mail();
    let id = invite(&root, "Ben", "bem@team.example")["member"]["id"].take();
    let text = smtp.expect("bem@team.example", INVITED);
    root.request(
        &format!("PUT /members/{}/email", id.as_str().unwrap()),
        json!({ "email": "ben@team.example" }),
    );
    assert_eq!(root.status("POST /session", json!({ "invitation": invitation_in(&text) })), 401);
}

#[test]
fn administrator_repairs_an_address_that_a_thief_has_changed() {
    let (mut smtp, _stage, root) = start_fixture_with_mail();
    let ana = root.add_member("Ana", "admin");
    let ben = root.add_member("Ben", "write");
    set_email(&root, &ben, "ben@team.example");

    let thief = ben.clone();
    assert_eq!(set_email(&thief, &ben, "thief@else.example"), true);
    let code = smtp.code("thief@else.example");
    assert_eq!(confirm(&thief, "wrong"), 400);
    assert_eq!(email_of(&root, &ben), "ben@team.example");
    assert_eq!(confirm(&thief, &code), 200);
    assert!(smtp.expect("ben@team.example", CHANGED).contains("thief@else.example"));
    root.request("POST /session/link", json!({ "email": "thief@else.example" }));
    let spare = smtp.expect("thief@else.example", SIGN_IN);

    assert_eq!(set_email(&ana, &ben, "ben@team.example"), false);
    smtp.expect("thief@else.example", CHANGED);
    assert_eq!(root.status("POST /session", json!({ "invitation": invitation_in(&spare) })), 401);

    // Ben has used this address before, so it does not depend on Ana.
    let again = sign_in_by_mail(&mut smtp, &root, "ben@team.example");
    root.request(&format!("DELETE /members/{}", ana.id), Value::Null);
    assert_eq!(again.get("/access")["name"], "Ben");
}

#[test]
fn administrator_cannot_stay_in_an_account_through_its_address() {
    let (mut smtp, _stage, root) = start_fixture_with_mail();
    let eve = root.add_member("Eve", "admin");
    let [ben, cleo] = ["Ben", "Cleo"].map(|name| root.add_member(name, "write"));
    set_email(&eve, &ben, "eve1@else.example");
    let as_ben = sign_in_by_mail(&mut smtp, &root, "eve1@else.example");
    let as_cleo = eve.sign_in_as(&cleo.id);
    set_email(&as_cleo, &cleo, "eve2@else.example");
    assert_eq!(confirm(&as_cleo, &smtp.code("eve2@else.example")), 200);

    root.request(&format!("DELETE /members/{}", eve.id), Value::Null);
    assert_eq!([&as_ben, &ben].map(|user| user.status("GET /documents", Value::Null)), [401, 200]);
    assert_eq!([&ben, &cleo].map(|member| email_of(&root, member)), [Value::Null, Value::Null]);
}

#[test]
fn member_cannot_have_codes_sent_without_limit() {
    let (_smtp, _stage, root) = start_fixture_with_mail();
    let ben = root.add_member("Ben", "write");
    let path = format!("PUT /members/{}/email", ben.id);
    let statuses =
        [1, 2, 3, 4, 5, 6].map(|number| ben.status(&path, json!({ "email": format!("{number}@x.example") })));
    assert_eq!(statuses, [200, 200, 200, 200, 200, 429]);
}

#[test]
fn only_administrators_change_addresses_without_a_mail_server() {
    let (_stage, root) = start_fixture(&[]);
    let ana = root.add_member("Ana", "admin");
    let ben = root.add_member("Ben", "write");
    assert_eq!(
        ben.status(&format!("PUT /members/{}/email", ben.id), json!({ "email": "ceo@team.example" })),
        409
    );
    assert_eq!(set_email(&ana, &ana, "ana@team.example"), false);
    assert_eq!(email_of(&root, &ana), "ana@team.example");
}

#[test]
fn browser_confirms_and_repairs_addresses() {
    let (mut smtp, stage, root) = start_fixture_with_mail();
    let (_, invitation) = root.invite("Ana", "admin");
    let ben = root.add_member("Ben", "write");
    let mut browser = Yjs::run(&["accounts.mjs", &stage.address()]);
    browser.call("changeEmail", json!({ "invitation": invitation, "email": "ana@team.example" }));
    let code = smtp.code("ana@team.example");
    browser.call("confirmAndRepairEmail", json!({ "code": code }));
    assert_eq!(email_of(&root, &ben), "ben@team.example");
    smtp.expect("cleo@team.example", "Ana invited you to RustiDocs");
}

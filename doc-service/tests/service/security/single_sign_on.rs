//! Single sign-on against a real identity provider, npm's `oidc-provider`.

use rustidocs_runtime::testing::{ports, wait};
use serde_json::{Value, json};

use crate::support::fixture::{ServiceFixture, start_service_on};
use crate::support::team::{TestUser, start_fixture};
use crate::support::tokens::write_keys;
use crate::support::yjs::Yjs;

const NULL: Value = Value::Null;

/// A provider, and a service that uses it.
struct Setup {
    stage: ServiceFixture,
    root: TestUser,
    provider: Yjs,
    options: Vec<String>,
}

impl Setup {
    fn start() -> Setup {
        let port = ports::free_port().to_string();
        let issuer = format!("http://127.0.0.1:{port}");
        let client = ["--oidc-client-id", "docs", "--oidc-client-secret", "a secret"];
        let options = [&["--oidc-issuer", &issuer, "--oidc-domain", "team.example"], &client[..]].concat();
        let (stage, root) = start_fixture(&options);
        let provider = Yjs::run(&["provider.mjs", &port, &stage.address()]);
        Setup { stage, root, provider, options: options.into_iter().map(str::to_owned).collect() }
    }

    fn try_sign_in(&mut self, email: &str) -> Value {
        self.provider.call("signIn", json!({ "email": email }))
    }

    fn sign_in(&mut self, email: &str) -> TestUser {
        let outcome = self.try_sign_in(email);
        let mut user = self.root.clone();
        user.token = outcome["token"].as_str().unwrap_or_else(|| panic!("{outcome}")).to_owned();
        user.id = user.get("/access")["member"].as_str().unwrap().to_owned();
        user
    }

    /// Replaces claims of an account at the provider, or deletes it if they are `null`.
    fn set_account(&mut self, email: &str, claims: Value) {
        self.provider.call("setAccount", json!({ "email": email, "claims": claims }));
    }

    /// Creates a group that follows the provider. This makes the service check all accounts at once.
    fn add_group(&self, name: &str) -> String {
        let group = self.root.request("POST /groups", json!({ "name": name, "provider_group": name }));
        group["id"].as_str().unwrap().to_owned()
    }
}

#[test]
fn users_sign_in_with_identity_provider() {
    let mut setup = Setup::start();
    setup
        .root
        .request("POST /members", json!({ "name": "Ben", "email": "ben@else.example", "role": "read" }));
    let [ana, ben] = ["ana@team.example", "ben@else.example"].map(|email| setup.sign_in(email));
    let names_and_roles =
        [&ana, &ben].map(|user| ["name", "role"].map(|field| user.get("/access")[field].take()));
    assert_eq!(json!(names_and_roles), json!([["ana", "write"], ["Ben", "read"]]));

    // Only the first sign-in needs a second consent, for the refresh token.
    let again = setup.try_sign_in("ana@team.example");
    assert_eq!([&again["page"], &again["prompts"]], [&json!("/d/plan"), &json!(["login", "consent"])]);
    assert_eq!(
        setup.try_sign_in("eve@else.example"),
        "Sign-in failed: eve@else.example has not been invited: contact an administrator.\n"
    );
    setup.root.request(&format!("DELETE /members/{}", ana.id), NULL);
    assert_eq!(setup.try_sign_in("ana@team.example"), "Sign-in failed: ana was removed.\n");
}

#[test]
fn accounts_addresses_and_groups_follow_the_provider() {
    const ANA: &str = "ana@team.example";
    let mut setup = Setup::start();
    setup.set_account(ANA, json!({ "groups": ["hr", "unknown"] }));
    let [ana, ben] = [ANA, "ben@team.example"].map(|email| setup.sign_in(email));
    let salaries = ben.create_text("Salaries", "text");
    let hr = setup.add_group("hr");
    ben.request(&format!("PATCH /documents/{salaries}/sharing"), json!({ "people": { &hr: "read" } }));
    wait::until("Ana is in the group", || ana.role(&salaries) == "read");
    assert_eq!(setup.root.status(&format!("PUT /groups/{hr}/members/{}", ben.id), NULL), 409);

    setup.set_account(ANA, json!({ "email": "Ana.Ruiz@team.example" }));
    setup.add_group("second check");
    wait::until("Ana has left the group", || ana.role(&salaries).is_null());
    assert_eq!(ana.list_field("/members", "email")[0], "ana.ruiz@team.example");

    let notes = ana.create_text("Notes", "text");
    let link = ana.create_link(&notes, json!({ "role": "read" }));
    let ways_in = [ana.sign_in_as(&ana.id), ana.create_token(json!({ "role": "read" })), link.clone()];
    setup.set_account(ANA, NULL);
    setup.add_group("third check");
    wait::until("Ana is signed out", || ana.status("GET /access", NULL) == 401);
    assert_eq!(ways_in.map(|user| user.role(&notes)), [NULL; 3]);
    assert_eq!(ben.role(&salaries), "admin");

    // The provider gives the same answer for a refresh token that has merely expired.
    setup.root.get(&format!("/documents/{notes}/links"));
    setup.set_account(ANA, json!({}));
    setup.sign_in(ANA);
    assert_eq!(link.role(&notes), "read");
}

#[test]
fn required_single_sign_on_closes_the_other_ways_in() {
    let mut setup = Setup::start();
    let ana = setup.sign_in("ana@team.example");
    let ben = setup.root.add_member("Ben", "admin");
    let (_, invitation) = setup.root.invite("Cleo", "write");
    let mut client = setup.root.clone();
    let issued =
        client.request("POST /members", json!({ "name": "Script", "role": "read", "program": true }));
    client.token = issued["token"].as_str().unwrap().to_owned();

    let keys = write_keys(setup.stage.cluster.dir().path());
    let options =
        Vec::from_iter(keys.iter().chain(&setup.options).map(String::as_str).chain(["--oidc-required"]));
    let strict = start_service_on(&setup.stage.cluster, &options);
    let [root, ana, ben, client] = [&setup.root, &ana, &ben, &client].map(|user| user.with_service(&strict));

    wait::until("Ben is signed out", || ben.status("GET /access", NULL) == 401);
    assert_eq!(root.status("POST /session", json!({ "invitation": invitation })), 409);
    assert_eq!(root.status(&format!("POST /members/{}/invitations", ben.id), NULL), 409);
    assert_eq!(root.status("POST /members", json!({ "name": "Dan", "role": "read" })), 400);
    for user in [&root, &client, &ana, &ana.sign_in_as(&ana.id)] {
        assert_eq!(user.status("GET /members", NULL), 200);
    }
}

//! Test helpers for a service configured with a secret and an object store, and for the users of that
//! service.

use std::path::Path;

use rustidocs_runtime::testing::{Cluster, Service};
use serde_json::{Value, json};

use super::fixture::ServiceFixture;
use super::http::{TestResponse, send};
use super::tokens::{token, write_keys};
use super::ws::Ws;

/// A user who sends requests.
#[derive(Clone)]
pub(crate) struct TestUser {
    address: String,
    pub(crate) token: String,
    /// The member or link id.
    pub(crate) id: String,
}

/// Returns a new object store location: a subdirectory, or a prefix in the bucket when running `cargo xtask
/// test --s3`.
pub(crate) fn new_object_store(folder: &Path) -> String {
    std::env::var("RUSTIDOCS_TEST_BUCKET").unwrap_or_default() + &folder.join("objects").to_string_lossy()
}

/// Starts a service with these extra options. Also returns an admin user.
pub(crate) fn start_fixture(more: &[&str]) -> (ServiceFixture, TestUser) {
    let cluster = Cluster::start_rustidocs(3, 0);
    let (keys, objects) = (write_keys(cluster.dir().path()), new_object_store(cluster.dir().path()));
    let stage = ServiceFixture::with_cluster(
        cluster,
        &[&[&keys[0], &keys[1], "--objects", &objects, "--save-every", "50ms"], more].concat(),
    );
    let admin = TestUser::admin(&stage.service);
    (stage, admin)
}

impl TestUser {
    pub(crate) fn admin(service: &Service) -> TestUser {
        let token = token(json!({ "everything": true, "role": "admin", "name": "Root" }));
        TestUser { address: service.address(), token, id: String::new() }
    }

    /// Returns a copy of this user that sends its requests to another service.
    pub(crate) fn with_service(&self, service: &Service) -> TestUser {
        TestUser { address: service.address(), ..self.clone() }
    }

    /// Returns a user of the same service with another token.
    pub(crate) fn with_token(&self, token: &str) -> TestUser {
        TestUser { token: token.to_owned(), id: String::new(), ..self.clone() }
    }

    /// Sends a request such as `GET /trash`.
    pub(crate) fn try_request(&self, request: &str, body: Value) -> TestResponse {
        let ((method, path), bearer) = (request.split_once(' ').unwrap(), format!("Bearer {}", self.token));
        send(
            &self.address,
            method,
            path,
            &[("authorization", &bearer)],
            Some(body).filter(|it| !it.is_null()),
        )
    }

    /// Sends a request and returns its status.
    pub(crate) fn status(&self, request: &str, body: Value) -> u16 {
        self.try_request(request, body).status
    }

    /// Returns this user's role for a document, or `null`.
    pub(crate) fn role(&self, id: &str) -> Value {
        self.try_request(&format!("GET /documents/{id}/access"), Value::Null).json()["role"].clone()
    }

    /// Sends a request that must succeed. Returns the response body as JSON, falling back to plain text.
    #[track_caller]
    pub(crate) fn request(&self, request: &str, body: Value) -> Value {
        let answer = self.try_request(request, body);
        assert!(answer.status < 300, "{request}: {answer:?}");
        if answer.head.contains("application/json") { answer.json() } else { answer.body.into() }
    }

    #[track_caller]
    pub(crate) fn get(&self, path: &str) -> Value {
        self.request(&format!("GET {path}"), Value::Null)
    }

    /// Returns one field from each item on the first page of a list.
    #[track_caller]
    pub(crate) fn list_field(&self, path: &str, field: &str) -> Vec<Value> {
        self.get(path)["data"].as_array().unwrap().iter().map(|element| element[field].clone()).collect()
    }

    /// Creates a text document and returns its id.
    #[track_caller]
    pub(crate) fn create_text(&self, title: &str, text: &str) -> String {
        let id = self.request("POST /documents", json!({ "kind": "text", "title": title }))["id"]
            .as_str()
            .unwrap()
            .to_owned();
        self.append(&id, text);
        id
    }

    /// Creates a folder in another one, or in `private` or `team`. Returns its id.
    #[track_caller]
    pub(crate) fn create_folder(&self, name: &str, parent: &str) -> String {
        let folder = self.request("POST /folders", json!({ "name": name, "parent_id": parent }));
        folder["id"].as_str().unwrap().to_owned()
    }

    /// Returns the id of a document's folder.
    #[track_caller]
    pub(crate) fn folder_of(&self, id: &str) -> String {
        self.get(&format!("/documents/{id}"))["folder_id"].as_str().unwrap().to_owned()
    }

    /// Lets all members edit a document.
    #[track_caller]
    pub(crate) fn share_with_all(&self, id: &str) {
        self.request(&format!("PATCH /documents/{id}/sharing"), json!({ "workspace": "write" }));
    }

    #[track_caller]
    pub(crate) fn append(&self, id: &str, text: &str) {
        self.request(
            &format!("POST /documents/{id}/commands"),
            json!({ "commands": [{ "do": "append", "text": text }] }),
        );
    }

    #[track_caller]
    pub(crate) fn read(&self, id: &str) -> Value {
        self.get(&format!("/documents/{id}/content?as=text"))
    }

    /// Creates a named version and returns its path.
    pub(crate) fn name_version(&self, id: &str, name: &str) -> String {
        let version = self.request(&format!("POST /documents/{id}/revisions"), json!({ "name": name }));
        format!("/documents/{id}/revisions/{}", version["revision"].as_str().unwrap())
    }

    /// Invites a user. Returns their id and the invitation token.
    pub(crate) fn invite(&self, name: &str, role: &str) -> (String, String) {
        let issued = self.request("POST /members", json!({ "name": name, "role": role }));
        let (_, invitation) = issued["address"].as_str().unwrap().split_once("#join=").unwrap();
        (issued["member"]["id"].as_str().unwrap().to_owned(), invitation.to_owned())
    }

    /// Invites a user and signs them in.
    pub(crate) fn add_member(&self, name: &str, role: &str) -> TestUser {
        let (id, invitation) = self.invite(name, role);
        let session = self.request("POST /session", json!({ "invitation": invitation }));
        TestUser { id, token: session["token"].as_str().unwrap().to_owned(), ..self.clone() }
    }

    /// Creates another invitation for a member and redeems it.
    pub(crate) fn sign_in_as(&self, id: &str) -> TestUser {
        let issued = self.request(&format!("POST /members/{id}/invitations"), Value::Null);
        let (_, invitation) = issued["address"].as_str().unwrap().split_once("#join=").unwrap();
        let session = self.request("POST /session", json!({ "invitation": invitation }));
        TestUser { id: id.to_owned(), token: session["token"].as_str().unwrap().to_owned(), ..self.clone() }
    }

    /// Creates a share link and returns a guest user who authenticates with it.
    #[track_caller]
    pub(crate) fn create_link(&self, id: &str, link: Value) -> TestUser {
        let link = self.request(&format!("POST /documents/{id}/links"), link);
        let token = link["address"].as_str().unwrap().split_once('#').unwrap().1.to_owned();
        TestUser { id: link["id"].as_str().unwrap().to_owned(), token, ..self.clone() }
    }

    /// Creates a personal token that expires in a day, and returns a user who authenticates with it.
    #[track_caller]
    pub(crate) fn create_token(&self, mut limits: Value) -> TestUser {
        limits["name"] = json!("Assistant");
        limits["expires_in"] = json!("1d");
        let issued = self.request(&format!("POST /members/{}/tokens", self.id), limits);
        let [id, token] = ["id", "token"].map(|field| issued[field].as_str().unwrap().to_owned());
        TestUser { id, token, ..self.clone() }
    }

    pub(crate) async fn open(&self, id: &str) -> Ws {
        Ws::join(&self.address, &format!("{id}?saved=1&token={}", self.token)).await
    }
}

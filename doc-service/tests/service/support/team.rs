//! A service with a secret and an object store, and the people who use it.

use std::path::Path;

use rustidocs_runtime::testing::{Cluster, Service};
use serde_json::{Value, json};

use super::http::{Answer, send};
use super::stage::Stage;
use super::tokens::{keys, token};
use super::ws::Ws;

/// The sender of requests.
#[derive(Clone)]
pub(crate) struct User {
    address: String,
    pub(crate) token: String,
    /// The id of the member, or of the link.
    pub(crate) id: String,
}

/// Returns a new object store: a folder in this one, or a part of the bucket of `cargo xtask test --s3`.
pub(crate) fn objects(folder: &Path) -> String {
    std::env::var("RUSTIDOCS_TEST_BUCKET").unwrap_or_default() + &folder.join("objects").to_string_lossy()
}

/// Starts a service with these further options. Returns somebody who may do everything, too.
pub(crate) fn stage(more: &[&str]) -> (Stage, User) {
    let cluster = Cluster::ours(3, 0);
    let (keys, objects) = (keys(cluster.folder().path()), objects(cluster.folder().path()));
    let stage = Stage::on(
        cluster,
        &[&[&keys[0], &keys[1], "--objects", &objects, "--save-every", "50ms"], more].concat(),
    );
    let admin = User::admin(&stage.service);
    (stage, admin)
}

impl User {
    pub(crate) fn admin(service: &Service) -> User {
        let token = token(json!({ "everything": true, "role": "admin", "name": "Root" }));
        User { address: service.address(), token, id: String::new() }
    }

    /// The same person at another service.
    pub(crate) fn at(&self, service: &Service) -> User {
        User { address: service.address(), ..self.clone() }
    }

    /// Sends a request such as `GET /trash`.
    pub(crate) fn tries(&self, request: &str, body: Value) -> Answer {
        let ((method, path), bearer) = (request.split_once(' ').unwrap(), format!("Bearer {}", self.token));
        send(
            &self.address,
            method,
            path,
            &[("authorization", &bearer)],
            Some(body).filter(|it| !it.is_null()),
        )
    }

    /// Sends a request that must succeed. Returns its JSON, or else its text.
    #[track_caller]
    pub(crate) fn does(&self, request: &str, body: Value) -> Value {
        let answer = self.tries(request, body);
        assert!(answer.status < 300, "{request}: {answer:?}");
        if answer.head.contains("application/json") { answer.json() } else { answer.body.into() }
    }

    #[track_caller]
    pub(crate) fn gets(&self, path: &str) -> Value {
        self.does(&format!("GET {path}"), Value::Null)
    }

    /// Returns one field of each element of a list in an answer.
    #[track_caller]
    pub(crate) fn lists(&self, path: &str, list: &str, field: &str) -> Vec<Value> {
        self.gets(path)[list].as_array().unwrap().iter().map(|element| element[field].clone()).collect()
    }

    /// Creates a text. Returns its id.
    #[track_caller]
    pub(crate) fn writes(&self, title: &str, text: &str) -> String {
        let id = self.does("POST /documents", json!({ "kind": "text", "title": title }))["id"]
            .as_str()
            .unwrap()
            .to_owned();
        self.appends(&id, text);
        id
    }

    #[track_caller]
    pub(crate) fn appends(&self, id: &str, text: &str) {
        self.does(&format!("POST /documents/{id}/edits"), json!([{ "do": "append", "text": text }]));
    }

    #[track_caller]
    pub(crate) fn reads(&self, id: &str) -> Value {
        self.gets(&format!("/documents/{id}/content?as=text"))
    }

    /// Names the current content. Returns the path of the version.
    pub(crate) fn names(&self, id: &str, name: &str) -> String {
        let version = self.does(&format!("POST /documents/{id}/versions"), json!({ "name": name }));
        format!("/documents/{id}/versions/{}", version["id"].as_str().unwrap())
    }

    /// Invites a person. Returns their id, and the token of the invitation.
    pub(crate) fn invites(&self, name: &str, role: &str) -> (String, String) {
        let issued = self.does("POST /members", json!({ "name": name, "role": role }));
        let (_, invitation) = issued["address"].as_str().unwrap().split_once("#join=").unwrap();
        (issued["member"]["id"].as_str().unwrap().to_owned(), invitation.to_owned())
    }

    /// Invites a person, who signs in.
    pub(crate) fn welcomes(&self, name: &str, role: &str) -> User {
        let (id, invitation) = self.invites(name, role);
        let session = self.does("POST /session", json!({ "invitation": invitation }));
        User { id, token: session["token"].as_str().unwrap().to_owned(), ..self.clone() }
    }

    /// Makes a link. Returns somebody who has it.
    #[track_caller]
    pub(crate) fn links(&self, id: &str, link: Value) -> User {
        let link = self.does(&format!("POST /links/{id}"), link);
        let token = link["address"].as_str().unwrap().split_once('#').unwrap().1.to_owned();
        User { id: link["id"].as_str().unwrap().to_owned(), token, ..self.clone() }
    }

    pub(crate) async fn opens(&self, id: &str) -> Ws {
        Ws::join(&self.address, &format!("{id}?saved=1&token={}", self.token)).await
    }
}

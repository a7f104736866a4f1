//! Tests tokens signed by applications and identity providers.

use std::process::Command;

use rustidocs_runtime::testing::{Cluster, Service};
use serde_json::{Value, json};

use super::{send_request, setup};
use crate::support::fixture::start_service_on;
use crate::support::tokens::{forge_token, hmac_signer, token};
use crate::support::yjs::Yjs;

/// Returns a token's role in a document, or the rejection message.
fn role(service: &Service, token: &str, document: &str) -> String {
    let path = format!("/documents/{}/access", document.replace('/', "%2F"));
    let answer = send_request(service, token, "GET", &path, None);
    if answer.status == 200 { answer.json()["role"].as_str().unwrap().to_owned() } else { answer.error() }
}

fn text(issuer: &mut Yjs, op: &str, request: Value) -> String {
    issuer.call(op, request).as_str().unwrap().to_owned()
}

#[test]
fn token_scope_covers_documents_prefixes_and_subdocuments() {
    let (stage, options) = setup();
    let service = &stage.service;
    let admin = token(json!({ "everything": true, "role": "admin" }));
    let create = |token: &str, body| send_request(service, token, "POST", "/documents", Some(body)).status;
    assert_eq!(create(&admin, json!({ "kind": "text", "id": "notes", "workspace": "team" })), 201);
    assert_eq!(create(&admin, json!({ "kind": "text", "id": "notes/subdocuments/7" })), 201);
    let link =
        send_request(service, &admin, "POST", "/documents/notes/links", Some(json!({ "role": "write" })))
            .json();
    let (_, link) = link["address"].as_str().unwrap().split_once('#').unwrap();
    let list = token(json!({ "documents": ["notes", "project/*"], "role": "write" }));
    let one = token(json!({ "document": "notes", "role": "write" }));
    let [team, default] =
        ["team", "default"].map(|name| token(json!({ "workspace": name, "role": "write" })));
    let printed = Command::new(env!("CARGO_BIN_EXE_rustidocs-server"))
        .args("token --role write --documents notes --documents project/* --secret-file".split(' '))
        .arg(&options[1])
        .output();
    let printed = String::from_utf8(printed.unwrap().stdout).unwrap();
    for (token, opened, refused) in [
        (&*list, "notes project/a project/a/b notes/subdocuments/7", "plan project projects/a notes/7"),
        (printed.trim(), "notes project/a", "plan"),
        (&one, "notes notes/subdocuments/7", "notes/7 plan/subdocuments/notes"),
        (&team, "notes notes/subdocuments/7 notes/subdocuments/8", "plan/subdocuments/7"),
        (&default, "", "notes notes/subdocuments/7"),
        (link, "notes", "notes/subdocuments/7"),
    ] {
        for document in opened.split_whitespace() {
            assert_eq!(role(service, token, document), "write", "{document} by {token}");
        }
        for document in refused.split_whitespace() {
            assert!(
                role(service, token, document).contains("does not grant access"),
                "{document} by {token}"
            );
        }
    }
    assert_eq!(create(&list, json!({ "kind": "text", "id": "project/new" })), 201);
    assert_eq!(create(&list, json!({ "kind": "text", "id": "plan" })), 403);
    assert_eq!(create(&list, json!({ "kind": "text", "id": "project/b", "workspace": "team" })), 403);
    assert_eq!(create(&list, json!({ "kind": "text" })), 403);
    assert_eq!(send_request(service, &list, "GET", "/documents", None).status, 200);
}

#[test]
fn public_key_accepts_only_tokens_with_a_matching_algorithm() {
    let (cluster, mut issuer) = (Cluster::start_rustidocs(3, 0), Yjs::run(&["issuer.mjs"]));
    let claims = json!({ "document": "notes", "role": "read" });
    for alg in ["RS256", "ES256"] {
        let pem = text(&mut issuer, "add", json!({ "kid": "ours", "alg": alg }));
        issuer.call("add", json!({ "kid": "other", "alg": alg }));
        let file = cluster.dir().path().join(alg);
        std::fs::write(&file, &pem).unwrap();
        let service = start_service_on(&cluster, &["--public-key", file.to_str().unwrap()]);
        let mut sign =
            |kid, head| text(&mut issuer, "sign", json!({ "kid": kid, "head": head, "claims": claims }));
        for (token, message) in [
            (sign("ours", json!({})), "read"),
            (sign("other", json!({})), "the token signature is invalid"),
            (sign("ours", json!({ "alg": "EdDSA" })), "not signed with a trusted key"),
            (
                forge_token(json!({ "alg": "HS256" }), claims.clone(), hmac_signer(&pem)),
                "not signed with a trusted key",
            ),
        ] {
            let answer = role(&service, &token, "notes");
            assert!(answer.contains(message), "{alg}, {message}: {answer}");
        }
    }
}

#[test]
fn jwks_tokens_must_be_issued_for_this_service() {
    let (cluster, mut issuer) = (Cluster::start_rustidocs(3, 0), Yjs::run(&["issuer.mjs"]));
    let keys = [("r", "RS256"), ("e", "ES256"), ("e2", "ES256"), ("d", "EdDSA")];
    let [pem, ..] = keys.map(|(kid, alg)| text(&mut issuer, "add", json!({ "kid": kid, "alg": alg })));
    let url = text(&mut issuer, "url", json!({}));
    let plain = start_service_on(&cluster, &["--jwks", &url]);
    let strict =
        start_service_on(&cluster, &["--jwks", &url, "--jwks-audience", "docs", "--jwks-issuer", "shop"]);
    let claims = |mut claims: Value| {
        (claims["document"], claims["role"]) = (json!("notes"), json!("read"));
        claims
    };
    let ours = || json!({ "aud": "rustidocs" });
    for (service, kid, head, more, message) in [
        (&plain, "r", json!({}), ours(), "read"),
        (&plain, "e", json!({}), ours(), "read"),
        (&plain, "e2", json!({}), ours(), "read"),
        (&plain, "d", json!({}), json!({ "aud": ["mail", "rustidocs"] }), "read"),
        (&plain, "e", json!({ "kid": "e2" }), ours(), "the token signature is invalid"),
        (&plain, "r", json!({}), json!({}), "aud does not include"),
        (&plain, "r", json!({}), json!({ "aud": [] }), "aud does not include"),
        (&plain, "r", json!({}), json!({ "aud": "mail" }), "aud does not include"),
        (&strict, "r", json!({}), json!({ "aud": "docs", "iss": "shop" }), "read"),
        (&strict, "r", json!({}), json!({ "aud": "rustidocs", "iss": "shop" }), "aud does not include"),
        (&strict, "r", json!({}), json!({ "aud": "docs", "iss": "other" }), "iss does not match"),
        (&strict, "r", json!({}), json!({ "aud": "docs" }), "iss does not match"),
    ] {
        let request = json!({ "kid": kid, "head": head, "claims": claims(more) });
        let answer = role(service, &text(&mut issuer, "sign", request.clone()), "notes");
        assert!(answer.contains(message), "{request}: {answer}");
    }
    let confused = forge_token(json!({ "alg": "HS256", "kid": "r" }), claims(ours()), hmac_signer(&pem));
    assert!(role(&plain, &confused, "notes").contains("not signed with a trusted key"));
    assert!(role(&plain, "", "notes").contains("token"), "a token should be required when a JWKS is set");
    assert_eq!(issuer.call("fetches", json!({})), 2, "expected one fetch per service");

    let mislabelled = json!({ "kid": "e", "head": { "kid": "r" }, "claims": claims(ours()) });
    assert!(
        role(&strict, &text(&mut issuer, "sign", mislabelled), "notes")
            .contains("not signed with a trusted key")
    );
    // The very first token signed with a new key is accepted.
    issuer.call("add", json!({ "kid": "new", "alg": "ES256" }));
    let fresh = text(&mut issuer, "sign", json!({ "kid": "new", "claims": claims(ours()) }));
    assert_eq!(role(&plain, &fresh, "notes"), "read");
}

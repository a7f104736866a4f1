//! Tests when published keys are read, and what is refused. The tests of the service sign with them.

use std::path::Path;
use std::sync::Arc;

use jsonwebtoken::Algorithm;
use rustidocs_runtime::net::TcpListener;
use rustidocs_runtime::testing::TempFolder;
use rustidocs_runtime::testing::certificates::Certificates;
use rustidocs_runtime::time::Instant;
use rustidocs_runtime::tls::pem::Identity;
use rustidocs_runtime::tls::{ClientCertificates, ServerTls, Versions};
use serde_json::json;
use shared::limits::JWKS_BYTES_MAX;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::*;

fn jwk(kid: &str) -> Value {
    json!({ "kty": "OKP", "crv": "Ed25519", "kid": kid, "x": "A".repeat(43) })
}

fn publish(path: &Path, keys: &[Value]) {
    std::fs::write(path, json!({ "keys": keys }).to_string()).unwrap();
}

async fn open(source: JwksSource) -> Result<Jwks, String> {
    Jwks::open(JwksSettings { source, audience: "rustidocs".into(), issuer: None }).await
}

/// Answers every request with these bytes, and leaves the connection open. Returns the address.
async fn serve(tls: Option<ServerTls>, answer: String) -> JwksSource {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let scheme = if tls.is_some() { "https" } else { "http" };
    let url = format!("{scheme}://{}/keys", listener.local_addr().unwrap());
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            if let Some(tls) = &tls {
                stream = stream.with_server_tls(tls).unwrap();
            }
            let _ = stream.read(&mut [0; 1024]).await;
            let _ = stream.write_all(answer.as_bytes()).await;
            let _ = stream.flush().await;
            let _ = stream.read_to_end(&mut Vec::new()).await;
        }
    });
    url.parse().unwrap()
}

fn answer(status: &str, body: &str) -> String {
    format!("HTTP/1.1 {status}\r\ncontent-length: {}\r\n\r\n{body}", body.len())
}

#[tokio::test(start_paused = true)]
async fn keys_are_read_again_with_a_pause_and_stay_when_that_fails() {
    let folder = TempFolder::new("jwks");
    let path = folder.path().join("keys.json");
    publish(&path, &[jwk("old")]);
    let jwks = Arc::new(open(JwksSource::File(path.clone())).await.unwrap());
    let refreshing = Arc::clone(&jwks);
    tokio::spawn(async move { refreshing.refresh().await });
    let has = |kid: &str| {
        let mut head = Header::new(Algorithm::EdDSA);
        head.kid = Some(kid.into());
        jwks.key(&head).is_some()
    };
    assert!(has("old") && !has("new"));

    let start = Instant::now();
    std::fs::write(&path, "<html>").unwrap();
    for _ in 0..3 {
        jwks.refreshed().await;
    }
    assert!(has("old"));
    assert!((2 * READ_PAUSE..3 * READ_PAUSE).contains(&start.elapsed()), "{:?}", start.elapsed());

    publish(&path, &[jwk("new")]);
    jwks.refreshed().await;
    assert!(!has("old") && has("new"));

    // No token asks for this read.
    publish(&path, &[]);
    sleep(READ_EVERY + READ_PAUSE).await;
    assert!(!has("new"));
}

#[tokio::test]
async fn an_answer_without_keys_is_refused_in_words() {
    let with = |name: &str, value: Value| {
        let mut jwk = jwk("a");
        jwk[name] = value;
        jwk
    };
    let useless = json!({ "keys": [
        { "kty": "oct", "k": "A".repeat(43) },
        { "kty": "RSA", "n": "_".repeat(172), "e": "AQAB" },
        with("use", json!("enc")),
        with("alg", json!("HS256")),
        with("key_ops", json!(["encrypt"])),
        with("crv", json!("X25519")),
    ] });
    for (answer, words) in [
        (answer("200 OK", &useless.to_string()), "it has no key"),
        (answer("200 OK", "<html>"), "this is no JWKS"),
        (answer("302 Found", ""), "the answer is 302"),
        (answer("200 OK", &" ".repeat(JWKS_BYTES_MAX + 1)), "a JWKS has at most"),
    ] {
        let refused = open(serve(None, answer).await).await.unwrap_err();
        assert!(refused.contains(words), "{words}: {refused}");
    }
    let endless = open(JwksSource::File("/dev/zero".into())).await.unwrap_err();
    assert!(endless.contains("a JWKS has at most"), "{endless}");
}

#[tokio::test(start_paused = true)]
async fn a_silent_server_is_given_up() {
    assert_eq!(open(serve(None, String::new()).await).await.unwrap_err(), "no answer within 5 s");
}

#[tokio::test]
async fn keys_of_other_machines_need_https_and_a_trusted_certificate() {
    for (text, is_taken) in [
        ("https://id.example/keys", true),
        ("http://localhost:3000/keys", true),
        ("http://[::1]/keys", true),
        ("http://id.example/keys", false),
        ("http://localhost@id.example/keys", false),
        ("ftp://localhost/keys", false),
    ] {
        assert_eq!(text.parse::<JwksSource>().is_ok(), is_taken, "{text}");
    }
    let folder = TempFolder::new("jwks-tls");
    let certificates = Certificates::new(folder.path(), "ours");
    let [certificate, key] = certificates.issue("provider");
    let identity = Identity::read(certificate.as_ref(), key.as_ref()).unwrap();
    let tls = ServerTls::new(&identity, &ClientCertificates::Ignored, &Versions::default(), &[]).unwrap();
    let source = serve(Some(tls), answer("200 OK", "keys")).await;
    let trusting = Encryption { authorities: Some(certificates.authority().into()), ..Encryption::default() };
    assert_eq!(source.read(&trusting).await.unwrap(), "keys");
    assert!(source.read(&Encryption::default()).await.is_err());
}

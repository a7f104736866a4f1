//! Tests JWKS refresh timing and rejections. The service tests cover signing with these keys.

use std::path::Path;
use std::sync::Arc;

use jsonwebtoken::Algorithm;
use rustidocs_runtime::net::TcpListener;
use rustidocs_runtime::testing::TestDir;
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

/// Starts a server that responds to every request with the given bytes and leaves the connection open.
/// Returns its URL.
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

fn http_response(status: &str, body: &str) -> String {
    format!("HTTP/1.1 {status}\r\ncontent-length: {}\r\n\r\n{body}", body.len())
}

#[tokio::test(start_paused = true)]
async fn key_refresh_is_rate_limited_and_keeps_old_keys_on_failure() {
    let folder = TestDir::new("jwks");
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
        jwks.request_refresh().await;
    }
    assert!(has("old"));
    assert!((2 * READ_PAUSE..3 * READ_PAUSE).contains(&start.elapsed()), "{:?}", start.elapsed());

    publish(&path, &[jwk("new")]);
    jwks.request_refresh().await;
    assert!(!has("old") && has("new"));

    // This refresh is periodic rather than triggered by a token.
    publish(&path, &[]);
    sleep(READ_EVERY + READ_PAUSE).await;
    assert!(!has("new"));
}

#[tokio::test]
async fn response_without_keys_is_rejected_with_reason() {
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
    for (answer, message) in [
        (http_response("200 OK", &useless.to_string()), "no RS256, ES256 or EdDSA key"),
        (http_response("200 OK", "<html>"), "invalid JWKS"),
        (http_response("302 Found", ""), "the server returned 302"),
        (http_response("200 OK", &" ".repeat(JWKS_BYTES_MAX + 1)), "the JWKS exceeds the limit"),
    ] {
        let refused = open(serve(None, answer).await).await.unwrap_err();
        assert!(refused.contains(message), "{message}: {refused}");
    }
    let endless = open(JwksSource::File("/dev/zero".into())).await.unwrap_err();
    assert!(endless.contains("the JWKS exceeds the limit"), "{endless}");
}

#[tokio::test(start_paused = true)]
async fn unresponsive_server_times_out() {
    assert_eq!(open(serve(None, String::new()).await).await.unwrap_err(), "timed out after 5 s");
}

#[tokio::test]
async fn remote_jwks_requires_https_and_trusted_certificate() {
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
    let folder = TestDir::new("jwks-tls");
    let certificates = Certificates::new(folder.path(), "ours");
    let [certificate, key] = certificates.issue("provider");
    let identity = Identity::read(certificate.as_ref(), key.as_ref()).unwrap();
    let tls = ServerTls::new(&identity, &ClientCertificates::Ignored, &Versions::default(), &[]).unwrap();
    let source = serve(Some(tls), http_response("200 OK", "keys")).await;
    let trusting =
        Encryption { authorities: Some(certificates.ca_certificate().into()), ..Encryption::default() };
    assert_eq!(source.read(&trusting).await.unwrap(), "keys");
    assert!(source.read(&Encryption::default()).await.is_err());
}

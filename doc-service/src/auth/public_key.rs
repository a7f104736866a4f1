//! Token issuers' public keys, from PEM or a JWK. Each key has exactly one algorithm.

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use jsonwebtoken::{Algorithm, DecodingKey};
use serde_json::Value;

/// DER prefix of an Ed25519 public key (RFC 8410). The key follows.
pub(super) const ED25519_DER: &[u8] = b"\x30\x2a\x30\x05\x06\x03\x2b\x65\x70\x03\x21\x00";

/// DER prefix of a P-256 public key (RFC 5480). The point follows.
const P256_DER: &[u8] =
    b"\x30\x59\x30\x13\x06\x07\x2a\x86\x48\xce\x3d\x02\x01\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07\x03\x42\x00";

/// The fixed bytes in the middle of a DER-encoded RSA public key (RFC 3279): the algorithm identifier and the
/// start of the bit string.
const RSA_DER: &[u8] = b"\x30\x0d\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x01\x01\x05\x00\x03\x82";

/// Size of an Ed25519 key and of each P-256 coordinate, in bytes.
const COORDINATE_BYTES: usize = 32;

/// Minimum RSA modulus size, in bytes: 2,048 bits (RFC 7518, 3.3).
const RSA_BYTES_MIN: usize = 256;

/// A signature verification key.
#[derive(Debug, Clone)]
pub(super) struct PublicKey {
    pub(super) algorithm: Algorithm,
    pub(super) key: DecodingKey,
}

impl PublicKey {
    /// Parses the output of `openssl pkey -pubout`. Returns `None` unless it is Ed25519, P-256 or RSA.
    pub(super) fn from_pem(text: &str) -> Option<PublicKey> {
        let (_, rest) = text.split_once("-----BEGIN PUBLIC KEY-----")?;
        let (body, _) = rest.split_once("-----END PUBLIC KEY-----")?;
        let der = STANDARD.decode(body.split_whitespace().collect::<String>()).ok()?;
        let (algorithm, key) = if let Some(key) = der.strip_prefix(ED25519_DER) {
            (key.len() == COORDINATE_BYTES).then(|| (Algorithm::EdDSA, DecodingKey::from_ed_der(key)))?
        } else if let Some(point) = der.strip_prefix(P256_DER) {
            let is_whole = point.len() == 1 + 2 * COORDINATE_BYTES;
            is_whole.then(|| (Algorithm::ES256, DecodingKey::from_ec_der(point)))?
        } else {
            // Both length fields are two bytes long. A one-byte length only occurs in keys that are far too
            // short.
            let [0x30, 0x82, _, _, rest @ ..] = &der[..] else { return None };
            let [_, _, 0, key @ ..] = rest.strip_prefix(RSA_DER)? else { return None };
            (Algorithm::RS256, DecodingKey::from_rsa_der(key))
        };
        Some(PublicKey { algorithm, key })
    }

    /// Parses a JWK (RFC 7517). Returns `None` for unsupported key types or uses. Shared secrets are
    /// unsupported because anyone who can fetch the key could sign tokens.
    pub(super) fn from_jwk(jwk: &Value) -> Option<PublicKey> {
        let text = |name: &str| jwk.get(name)?.as_str();
        let bytes = |name: &str| URL_SAFE_NO_PAD.decode(text(name)?.trim_end_matches('=')).ok();
        let coordinate = |name: &str| bytes(name).filter(|bytes| bytes.len() == COORDINATE_BYTES);
        let (algorithm, name, key) = match (text("kty")?, text("crv")) {
            ("OKP", Some("Ed25519")) => {
                (Algorithm::EdDSA, "EdDSA", DecodingKey::from_ed_der(&coordinate("x")?))
            }
            ("EC", Some("P-256")) => {
                // The 4 marks an uncompressed point.
                let point = [vec![4], coordinate("x")?, coordinate("y")?].concat();
                (Algorithm::ES256, "ES256", DecodingKey::from_ec_der(&point))
            }
            ("RSA", _) => {
                // Some libraries add a leading zero, which `ring` rejects.
                let modulus: Vec<u8> = bytes("n")?.into_iter().skip_while(|byte| *byte == 0).collect();
                if modulus.len() < RSA_BYTES_MIN {
                    return None;
                }
                (Algorithm::RS256, "RS256", DecodingKey::from_rsa_raw_components(&modulus, &bytes("e")?))
            }
            _ => return None,
        };
        let verifies = |operations: &Vec<Value>| operations.iter().any(|operation| operation == "verify");
        let is_for_tokens = text("alg").is_none_or(|alg| alg == name)
            && text("use").is_none_or(|purpose| purpose == "sig")
            && jwk.get("key_ops").and_then(Value::as_array).is_none_or(verifies);
        is_for_tokens.then_some(PublicKey { algorithm, key })
    }
}

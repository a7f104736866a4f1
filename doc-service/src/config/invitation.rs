//! The invitation for joining a cluster: `KEY@HOST[:PORT],…`. The node password and certificates are all
//! derived from the key, so nothing else has to be copied.

use std::fmt;
use std::str::FromStr;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use rcgen::{BasicConstraints, CertificateParams, DistinguishedName, DnType, IsCa, Issuer, KeyPair};
use ring::hmac;
use rustidocs_runtime::client::Address;
use shared::limits::TOKEN_SECRET_BYTES_MIN;

/// Preferred port for a machine's first node. This is the conventional Redis Cluster port.
pub const FIRST_PORT: u16 = 7_000;

/// PKCS #8 prefix of an Ed25519 key (RFC 8410, section 7).
const ED25519_HEAD: [u8; 16] = [0x30, 0x2e, 2, 1, 0, 0x30, 5, 6, 3, 0x2b, 0x65, 0x70, 4, 0x22, 4, 0x20];

/// A cluster's key and the addresses of some of its machines. An invitation is a secret and is never logged.
#[derive(Clone, PartialEq, Eq)]
pub struct Invitation {
    /// The key.
    pub key: String,
    /// The first node of each listed machine. Never empty.
    pub seeds: Vec<Address>,
}

/// PEM files that nodes and services use to authenticate each other.
#[derive(Debug)]
pub(crate) struct Certificates {
    pub(crate) authority: String,
    pub(crate) certificate: String,
    pub(crate) key: String,
}

impl Invitation {
    /// Returns the password shared by all nodes.
    pub fn password(&self) -> String {
        // Avoid a leading dash, which redis-cli would parse as an option.
        format!("p{}", URL_SAFE_NO_PAD.encode(self.derive("password")))
    }

    /// Returns an identifier that is specific to this cluster and reveals nothing about the key.
    pub fn fingerprint(&self) -> String {
        self.derive("mark").as_ref().iter().take(16).map(|byte| format!("{byte:02x}")).collect()
    }

    /// Generates this machine's certificate and the CA certificate, which is the same on all machines. The
    /// certificates never expire, since anyone with the key could issue new ones anyway.
    pub(crate) fn certificates(&self, machine: &str) -> Result<Certificates, rcgen::Error> {
        let named = |names: Vec<String>, common_name: &str| {
            let mut params = CertificateParams::new(names)?;
            params.distinguished_name = DistinguishedName::new();
            params.distinguished_name.push(DnType::CommonName, common_name);
            Ok::<_, rcgen::Error>(params)
        };
        let key =
            |purpose: &str| KeyPair::try_from([&ED25519_HEAD[..], self.derive(purpose).as_ref()].concat());
        let (signer, key) = (key("authority")?, key("node")?);
        let mut authority = named(Vec::new(), "RustiDocs cluster")?;
        authority.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        let issuer = Issuer::from_params(&authority, &signer);
        let certificate = named(vec![machine.to_owned()], machine)?.signed_by(&key, &issuer)?;
        let authority = authority.self_signed(&signer)?.pem();
        Ok(Certificates { authority, certificate: certificate.pem(), key: key.serialize_pem() })
    }

    /// The key may also be used to sign tokens. A token's signing input contains a dot and no spaces, so it
    /// cannot collide with the inputs used for key derivation.
    fn derive(&self, purpose: &str) -> hmac::Tag {
        let key = hmac::Key::new(hmac::HMAC_SHA256, self.key.as_bytes());
        hmac::sign(&key, format!("rustidocs cluster {purpose}").as_bytes())
    }
}

/// Returns true if a string is a valid cluster key.
pub(crate) fn is_key(text: &str) -> bool {
    text.len() >= TOKEN_SECRET_BYTES_MIN && text.bytes().all(|it| it.is_ascii_graphic() && it != b'@')
}

/// Validates a machine name. Host names are case-insensitive.
///
/// # Errors
///
/// Fails if the name is neither a host name nor an IPv4 address.
pub fn machine_name(text: &str) -> Result<String, &'static str> {
    let is_name = text.bytes().all(|it| it.is_ascii_alphanumeric() || b"-.".contains(&it));
    if is_name && (1..=253).contains(&text.len()) && !text.starts_with('-') && text != "0.0.0.0" {
        Ok(text.to_ascii_lowercase())
    } else {
        Err("expected a host name or IPv4 address without a port")
    }
}

impl FromStr for Invitation {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Invitation, &'static str> {
        let seed = |seed: &str| {
            let (host, port) = seed.split_once(':').map_or((seed, Ok(FIRST_PORT)), |it| (it.0, it.1.parse()));
            Some(Address::new(&machine_name(host).ok()?, port.ok()?))
        };
        let parsed = text.trim().split_once('@').filter(|(key, _)| is_key(key)).and_then(|(key, seeds)| {
            Some(Invitation {
                key: key.to_owned(),
                seeds: seeds.split(',').map(seed).collect::<Option<_>>()?,
            })
        });
        parsed.ok_or("expected KEY@HOST: copy the whole invitation printed by `rustidocs-server invite`")
    }
}

impl fmt::Display for Invitation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seed = |it: &Address| if it.port() == FIRST_PORT { it.host().to_owned() } else { it.to_string() };
        write!(f, "{}@{}", self.key, self.seeds.iter().map(seed).collect::<Vec<_>>().join(","))
    }
}

impl fmt::Debug for Invitation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Invitation").field("seeds", &self.seeds).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &str = "0123456789abcdef0123456789abcdef";

    #[test]
    fn invitation_round_trips_and_rejects_incomplete_input() {
        let text = format!("{KEY}@one.example,10.0.0.2:7004");
        assert_eq!(text.parse::<Invitation>().unwrap().to_string(), text);
        for bad in [KEY.to_owned(), format!("{KEY}@"), text[1..].to_owned(), format!("{KEY}@a:b")] {
            assert!(bad.parse::<Invitation>().is_err(), "{bad}");
        }
    }

    /// Machines running different versions must derive the same values. The expected values were generated
    /// with `openssl dgst -hmac`.
    #[test]
    fn key_derivation_is_stable() {
        let invitation: Invitation = format!("{KEY}@a").parse().unwrap();
        assert_eq!(invitation.password(), "psyItJqHb2OgkUb7RDjVIdblovNgboRyNXn--j-w-c1U");
        assert_eq!(invitation.fingerprint(), "9990848dfba2f42937c803e4f07079fa");
        let [a, b] = ["a", "b"].map(|name| invitation.certificates(name).unwrap());
        assert!(a.authority == b.authority && a.certificate != b.certificate);
    }
}

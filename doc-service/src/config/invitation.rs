//! The invitation with which a machine joins a cluster: `KEY@HOST[:PORT],…`. The password of the nodes and
//! their certificates all follow from the key, so nothing else has to be copied.

use std::fmt;
use std::str::FromStr;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use rcgen::{BasicConstraints, CertificateParams, DistinguishedName, DnType, IsCa, Issuer, KeyPair};
use ring::hmac;
use rustidocs_runtime::client::Address;
use shared::limits::TOKEN_SECRET_BYTES_MIN;

/// The port of a machine's first node, unless it is taken. It is the usual one for Redis Cluster.
pub const FIRST_PORT: u16 = 7_000;

/// The bytes before an Ed25519 key in PKCS #8 (RFC 8410, section 7).
const ED25519_HEAD: [u8; 16] = [0x30, 0x2e, 2, 1, 0, 0x30, 5, 6, 3, 0x2b, 0x65, 0x70, 4, 0x22, 4, 0x20];

/// The key of a cluster, and some of its machines. It is a secret, so it is not shown in logs.
#[derive(Clone, PartialEq, Eq)]
pub struct Invitation {
    /// The key.
    pub key: String,
    /// The first node of each named machine. There is at least one.
    pub seeds: Vec<Address>,
}

/// The files with which nodes and services know each other, in PEM.
#[derive(Debug)]
pub(crate) struct Certificates {
    pub(crate) authority: String,
    pub(crate) certificate: String,
    pub(crate) key: String,
}

impl Invitation {
    /// The password of all nodes.
    pub fn password(&self) -> String {
        // Without a dash in front, redis-cli cannot take it for an option.
        format!("p{}", URL_SAFE_NO_PAD.encode(self.derive("password")))
    }

    /// A name that only this cluster knows, and that tells nothing of the key.
    pub fn mark(&self) -> String {
        self.derive("mark").as_ref().iter().take(16).map(|byte| format!("{byte:02x}")).collect()
    }

    /// Makes the authority, which is the same on all machines, and the certificate of this one. They do
    /// not expire: whoever has the key could make new ones anyway.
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

    /// The key may also sign tokens. What a token signs has a dot and no space, so it is never one of these.
    fn derive(&self, purpose: &str) -> hmac::Tag {
        let key = hmac::Key::new(hmac::HMAC_SHA256, self.key.as_bytes());
        hmac::sign(&key, format!("rustidocs cluster {purpose}").as_bytes())
    }
}

/// Returns true if a text can be the key of a cluster.
pub(crate) fn is_key(text: &str) -> bool {
    text.len() >= TOKEN_SECRET_BYTES_MIN && text.bytes().all(|it| it.is_ascii_graphic() && it != b'@')
}

/// Checks the name of a machine. Names of hosts are the same in upper and lower case.
///
/// # Errors
///
/// It is neither a host name nor an IPv4 address.
pub fn machine_name(text: &str) -> Result<String, &'static str> {
    let is_name = text.bytes().all(|it| it.is_ascii_alphanumeric() || b"-.".contains(&it));
    if is_name && (1..=253).contains(&text.len()) && !text.starts_with('-') && text != "0.0.0.0" {
        Ok(text.to_ascii_lowercase())
    } else {
        Err("a machine is named by its host name or its IPv4 address, without a port")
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
        parsed.ok_or("an invitation is KEY@HOST, as `rustidocs-server invite` prints it: copy all of it")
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
    fn an_invitation_is_read_as_it_is_printed_and_a_part_of_one_is_refused() {
        let text = format!("{KEY}@one.example,10.0.0.2:7004");
        assert_eq!(text.parse::<Invitation>().unwrap().to_string(), text);
        for bad in [KEY.to_owned(), format!("{KEY}@"), text[1..].to_owned(), format!("{KEY}@a:b")] {
            assert!(bad.parse::<Invitation>().is_err(), "{bad}");
        }
    }

    /// Machines of different versions must agree on these. The values are from `openssl dgst -hmac`.
    #[test]
    fn what_follows_from_a_key_never_changes() {
        let invitation: Invitation = format!("{KEY}@a").parse().unwrap();
        assert_eq!(invitation.password(), "psyItJqHb2OgkUb7RDjVIdblovNgboRyNXn--j-w-c1U");
        assert_eq!(invitation.mark(), "9990848dfba2f42937c803e4f07079fa");
        let [a, b] = ["a", "b"].map(|name| invitation.certificates(name).unwrap());
        assert!(a.authority == b.authority && a.certificate != b.certificate);
    }
}

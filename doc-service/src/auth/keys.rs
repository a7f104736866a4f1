//! The keys of tokens: the secret of this service, and the public keys of programs that sign their own.
//!
//! The secret is the text of its file without white space at the ends. A program that shares it can sign
//! tokens too.

use std::convert::Infallible;
use std::io;
use std::path::{Path, PathBuf};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::{Algorithm, DecodingKey, EncodingKey, Header, Validation, decode, decode_header, encode};
use rustidocs_runtime::{fs, rng};
use shared::limits::{TOKEN_BYTES_MAX, TOKEN_SECRET_BYTES_MIN};

use super::claims::{BadToken, Claims, RawClaims};
use super::jwks::{Jwks, JwksSettings};
use super::public_key::PublicKey;
use super::settings::AuthSettings;
use super::signature;

/// The audience of tokens that name one.
pub const AUDIENCE: &str = "rustidocs";

/// The keys of a service.
#[derive(Debug)]
pub struct Keys {
    secret: Option<Secret>,
    public: Option<PublicKey>,
    jwks: Option<Jwks>,
}

#[derive(Debug)]
struct Secret {
    signs: EncodingKey,
    checks: DecodingKey,
}

/// A key that cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum BadKey {
    /// Its file cannot be read or made.
    #[error("{}: {error}", .path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// The system's error.
        error: io::Error,
    },
    /// The secret is short enough to be guessed.
    #[error("{}: a secret has at least {TOKEN_SECRET_BYTES_MIN} bytes", .0.display())]
    Short(PathBuf),
    /// The file has no key of a kind that is accepted.
    #[error(
        "{}: this is no public key (Ed25519, P-256, or RSA of 2048 bits or more); `openssl pkey -in PRIVATE \
         -pubout` writes one",
        .0.display()
    )]
    Public(PathBuf),
    /// The published keys cannot be read. The text gives the reason.
    #[error("--jwks: {0}")]
    Jwks(String),
}

impl Keys {
    /// Reads the keys. Returns `None` if the settings name none. Makes the secret if its file is missing, and
    /// then calls `made`.
    ///
    /// # Errors
    ///
    /// [`BadKey::File`] if a file cannot be read or made, [`BadKey::Short`] if the secret is too short,
    /// [`BadKey::Public`] if the public key cannot be used, [`BadKey::Jwks`] if no published key can.
    pub async fn open(settings: &AuthSettings, made: impl FnOnce(&Path)) -> Result<Option<Keys>, BadKey> {
        if settings.secret_file.is_none() && settings.public_key.is_none() && settings.jwks.is_none() {
            return Ok(None);
        }
        if let Some(path) = settings.secret_file.as_ref().filter(|path| is_missing(path)) {
            make_secret(path).map_err(|error| BadKey::File { path: path.clone(), error })?;
            made(path);
        }
        let mut keys = match &settings.secret_file {
            Some(path) => Keys::of_secret_file(path)?,
            None => Keys { secret: None, public: None, jwks: None },
        };
        keys.public = settings.public_key.as_deref().map(public_key).transpose()?;
        if let Some(jwks) = &settings.jwks {
            keys.jwks = Some(Jwks::open(jwks.clone()).await.map_err(BadKey::Jwks)?);
        }
        signature::install();
        Ok(Some(keys))
    }

    /// Reads a secret that exists.
    ///
    /// # Errors
    ///
    /// [`BadKey::File`] if the file cannot be read, [`BadKey::Short`] if the secret has fewer than
    /// [`TOKEN_SECRET_BYTES_MIN`] bytes.
    pub fn of_secret_file(path: &Path) -> Result<Keys, BadKey> {
        let text = fs::read(path).map_err(|error| BadKey::File { path: path.to_owned(), error })?;
        let secret = text.trim_ascii();
        let key = || {
            Some(Secret {
                signs: EncodingKey::from_secret(secret).ok()?,
                checks: DecodingKey::from_secret(secret).ok()?,
            })
        };
        match key().filter(|_| secret.len() >= TOKEN_SECRET_BYTES_MIN) {
            Some(secret) => {
                signature::install();
                Ok(Keys { secret: Some(secret), public: None, jwks: None })
            }
            None => Err(BadKey::Short(path.to_owned())),
        }
    }

    /// Returns true if tokens can be signed here.
    pub fn can_sign(&self) -> bool {
        self.secret.is_some()
    }

    /// Signs a token. Returns `None` without a secret.
    pub fn sign(&self, claims: &Claims) -> Option<String> {
        let secret = self.secret.as_ref()?;
        encode(&Header::new(Algorithm::HS256), &claims.raw_claims(), &secret.signs).ok()
    }

    /// Checks a token, and returns the permissions that it gives.
    ///
    /// # Errors
    ///
    /// [`BadToken::Malformed`] if it is too long or not a JWT, [`BadToken::Algorithm`] if there is no key for
    /// it, [`BadToken::Signature`] if the signature is wrong. Also for a wrong audience, and the errors of
    /// [`Claims::read`].
    pub fn check(&self, token: &str, now_s: u64) -> Result<Claims, BadToken> {
        if token.len() > TOKEN_BYTES_MAX {
            return Err(BadToken::Malformed);
        }
        // The head only chooses one of our keys. Each key has one algorithm, so a token cannot use a public
        // key as a secret.
        let head = decode_header(token).map_err(|error| match error.kind() {
            ErrorKind::Json(_) => BadToken::Algorithm,
            _ => BadToken::Malformed,
        })?;
        let mut validation = Validation::new(head.alg);
        // `Claims::read` checks the times, by the clock of `rustidocs_runtime`.
        validation.validate_exp = false;
        validation.required_spec_claims.clear();
        validation.set_audience(&[AUDIENCE]);
        let published = self.jwks.as_ref().and_then(|jwks| Some((jwks.key(&head)?, &jwks.settings)));
        let key = match &published {
            // These keys sign for other services too, so the token must say that it is for this one.
            Some((key, JwksSettings { audience, issuer, .. })) => {
                validation.set_audience(&[audience]);
                validation.set_required_spec_claims(&["aud"]);
                if let Some(issuer) = issuer {
                    validation.set_issuer(&[issuer]);
                    validation.set_required_spec_claims(&["aud", "iss"]);
                }
                Some(key)
            }
            None if head.alg == Algorithm::HS256 => self.secret.as_ref().map(|secret| &secret.checks),
            None => {
                self.public.as_ref().filter(|public| public.algorithm == head.alg).map(|public| &public.key)
            }
        };
        let checked = decode::<RawClaims>(token, key.ok_or(BadToken::Algorithm)?, &validation);
        Claims::read(&checked.map_err(|error| refusal(error.kind()))?.claims, now_s)
    }

    /// Reads the published keys again if the key of a token may have been added. Returns true if it is there
    /// now.
    pub(super) async fn look_for(&self, token: &str) -> bool {
        let (Some(jwks), Ok(head)) = (&self.jwks, decode_header(token)) else { return false };
        if matches!(head.alg, Algorithm::RS256 | Algorithm::ES256 | Algorithm::EdDSA)
            && jwks.key(&head).is_none()
        {
            jwks.refreshed().await;
        }
        jwks.key(&head).is_some()
    }

    /// Keeps the published keys up to date.
    pub(super) async fn refresh(&self) -> Infallible {
        match &self.jwks {
            Some(jwks) => jwks.refresh().await,
            None => std::future::pending().await,
        }
    }
}

fn refusal(error: &ErrorKind) -> BadToken {
    let claim = match error {
        ErrorKind::InvalidSignature => return BadToken::Signature,
        ErrorKind::InvalidAudience => "aud",
        ErrorKind::InvalidIssuer => "iss",
        ErrorKind::InvalidClaimFormat(claim) | ErrorKind::MissingRequiredClaim(claim) => claim.as_str(),
        _ => return BadToken::Malformed,
    };
    BadToken::Claim(match claim {
        "iss" => "iss is not the issuer that this service trusts",
        _ => "aud does not name this service",
    })
}

fn is_missing(path: &Path) -> bool {
    fs::metadata(path).is_err_and(|error| error.kind() == io::ErrorKind::NotFound)
}

fn make_secret(path: &Path) -> io::Result<()> {
    fs::create_private(path, format!("{}\n", new_secret()?).as_bytes())
}

/// Makes a secret that nobody can guess. It never begins with a dash, so it can be the value of a flag.
pub(crate) fn new_secret() -> io::Result<String> {
    let mut bits = [0; TOKEN_SECRET_BYTES_MIN];
    rng::fill_secret(&mut bits)?;
    Ok(format!("k{}", URL_SAFE_NO_PAD.encode(bits)))
}

fn public_key(path: &Path) -> Result<PublicKey, BadKey> {
    let text = fs::read_to_string(path).map_err(|error| BadKey::File { path: path.to_owned(), error })?;
    PublicKey::of_pem(&text).ok_or_else(|| BadKey::Public(path.to_owned()))
}

#[cfg(test)]
#[path = "keys_test.rs"]
mod tests;

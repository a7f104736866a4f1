//! Token keys: the service's secret, and the public keys of applications that sign their own tokens.
//!
//! The secret is the file's content, with surrounding whitespace trimmed. Any application that shares it can
//! sign tokens too.

use std::io;
use std::path::{Path, PathBuf};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::{Algorithm, DecodingKey, EncodingKey, Header, Validation, decode, decode_header, encode};
use rustidocs_runtime::nonblocking::or_pending;
use rustidocs_runtime::{fs, rng};
use shared::limits::{TOKEN_BYTES_MAX, TOKEN_SECRET_BYTES_MIN};

use super::claims::{Claims, RawClaims, TokenValidationError};
use super::jwks::{Jwks, JwksSettings};
use super::public_key::PublicKey;
use super::settings::AuthSettings;
use super::signature;

/// The expected value of a token's `aud` claim, if present.
pub const AUDIENCE: &str = "rustidocs";

/// The service's token keys.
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

/// An error loading a key.
#[derive(Debug, thiserror::Error)]
pub enum KeyLoadError {
    /// The key file cannot be read or created.
    #[error("{}: {error}", .path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// The OS error.
        error: io::Error,
    },
    /// The secret is short enough to be guessed.
    #[error("{}: the secret must be at least {TOKEN_SECRET_BYTES_MIN} bytes", .0.display())]
    Short(PathBuf),
    /// The file contains no key of a supported type.
    #[error(
        "{}: not a supported public key (Ed25519, P-256, or RSA with at least 2048 bits); create one with \
         `openssl pkey -in PRIVATE -pubout`",
        .0.display()
    )]
    Public(PathBuf),
    /// The JWKS cannot be loaded. Contains the reason.
    #[error("--jwks: {0}")]
    Jwks(String),
}

impl Keys {
    /// Loads the keys. Returns `None` if none are configured. If the secret file is missing, generates it and
    /// calls `made`.
    ///
    /// # Errors
    ///
    /// Returns [`KeyLoadError::File`] if a file cannot be read or created, [`KeyLoadError::Short`] if the
    /// secret is too short, [`KeyLoadError::Public`] if the public key is unusable, or [`KeyLoadError::Jwks`]
    /// if the JWKS has no usable key.
    pub async fn open(
        settings: &AuthSettings,
        made: impl FnOnce(&Path),
    ) -> Result<Option<Keys>, KeyLoadError> {
        if settings.secret_file.is_none() && settings.public_key.is_none() && settings.jwks.is_none() {
            return Ok(None);
        }
        if let Some(path) = settings.secret_file.as_ref().filter(|path| is_missing(path)) {
            create_secret_file(path).map_err(|error| KeyLoadError::File { path: path.clone(), error })?;
            made(path);
        }
        let mut keys = match &settings.secret_file {
            Some(path) => Keys::from_secret_file(path)?,
            None => Keys { secret: None, public: None, jwks: None },
        };
        keys.public = settings.public_key.as_deref().map(public_key).transpose()?;
        if let Some(jwks) = &settings.jwks {
            keys.jwks = Some(Jwks::open(jwks.clone()).await.map_err(KeyLoadError::Jwks)?);
        }
        signature::install();
        Ok(Some(keys))
    }

    /// Reads an existing secret.
    ///
    /// # Errors
    ///
    /// Returns [`KeyLoadError::File`] if the file cannot be read, or [`KeyLoadError::Short`] if the secret
    /// has fewer than [`TOKEN_SECRET_BYTES_MIN`] bytes.
    pub fn from_secret_file(path: &Path) -> Result<Keys, KeyLoadError> {
        let text = fs::read(path).map_err(|error| KeyLoadError::File { path: path.to_owned(), error })?;
        let secret = text.trim_ascii();
        let keys = EncodingKey::from_secret(secret).ok().zip(DecodingKey::from_secret(secret).ok());
        let keys = keys.filter(|_| secret.len() >= TOKEN_SECRET_BYTES_MIN);
        let (signs, checks) = keys.ok_or_else(|| KeyLoadError::Short(path.to_owned()))?;
        signature::install();
        Ok(Keys { secret: Some(Secret { signs, checks }), public: None, jwks: None })
    }

    /// Returns true if this service can sign tokens.
    pub fn can_sign(&self) -> bool {
        self.secret.is_some()
    }

    /// Signs a token. Returns `None` if no secret is configured.
    pub fn sign(&self, claims: &Claims) -> Option<String> {
        let secret = self.secret.as_ref()?;
        encode(&Header::new(Algorithm::HS256), &claims.raw_claims(), &secret.signs).ok()
    }

    /// Verifies a token and returns the permissions it grants.
    ///
    /// # Errors
    ///
    /// Returns [`TokenValidationError::Malformed`] if the token is too long or is not a JWT,
    /// [`TokenValidationError::Algorithm`] if no key matches it, or [`TokenValidationError::Signature`] if
    /// the signature is invalid. Also fails if the audience does not match or [`Claims::read`] returns an
    /// error.
    pub fn check(&self, token: &str, now_s: u64) -> Result<Claims, TokenValidationError> {
        if token.len() > TOKEN_BYTES_MAX {
            return Err(TokenValidationError::Malformed);
        }
        // The header only selects one of our keys. Each key has one algorithm, so a token cannot use a public
        // key as a secret.
        let head = decode_header(token).map_err(|error| match error.kind() {
            ErrorKind::Json(_) => TokenValidationError::Algorithm,
            _ => TokenValidationError::Malformed,
        })?;
        let mut validation = Validation::new(head.alg);
        // `Claims::read` checks timestamps against the `rustidocs_runtime` clock.
        validation.validate_exp = false;
        validation.required_spec_claims.clear();
        validation.set_audience(&[AUDIENCE]);
        let published = self.jwks.as_ref().and_then(|jwks| Some((jwks.key(&head)?, &jwks.settings)));
        let key = match &published {
            // These keys also sign tokens for other services, so the token must list this service as its
            // audience.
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
        let checked = decode::<RawClaims>(token, key.ok_or(TokenValidationError::Algorithm)?, &validation);
        Claims::read(&checked.map_err(|error| token_error(error.kind()))?.claims, now_s)
    }

    /// Refreshes the JWKS if the token may have been signed with a new key. Returns true if the key is now
    /// available.
    pub(super) async fn fetch_missing_key(&self, token: &str) -> bool {
        let (Some(jwks), Ok(head)) = (&self.jwks, decode_header(token)) else { return false };
        if matches!(head.alg, Algorithm::RS256 | Algorithm::ES256 | Algorithm::EdDSA)
            && jwks.key(&head).is_none()
        {
            jwks.request_refresh().await;
        }
        jwks.key(&head).is_some()
    }

    /// Keeps the JWKS up to date.
    pub(super) async fn refresh(&self) -> ! {
        or_pending(self.jwks.as_ref().map(Jwks::refresh)).await
    }
}

fn token_error(error: &ErrorKind) -> TokenValidationError {
    let claim = match error {
        ErrorKind::InvalidSignature => return TokenValidationError::Signature,
        ErrorKind::InvalidAudience => "aud",
        ErrorKind::InvalidIssuer => "iss",
        ErrorKind::InvalidClaimFormat(claim) | ErrorKind::MissingRequiredClaim(claim) => claim.as_str(),
        _ => return TokenValidationError::Malformed,
    };
    TokenValidationError::Claim(match claim {
        "iss" => "iss does not match the trusted issuer",
        _ => "aud does not include this service",
    })
}

fn is_missing(path: &Path) -> bool {
    fs::metadata(path).is_err_and(|error| error.kind() == io::ErrorKind::NotFound)
}

fn create_secret_file(path: &Path) -> io::Result<()> {
    fs::create_private(path, format!("{}\n", new_secret()?).as_bytes())
}

/// Generates an unguessable secret. It never starts with a dash, so it can be passed as a flag value.
pub(crate) fn new_secret() -> io::Result<String> {
    let mut bits = [0; TOKEN_SECRET_BYTES_MIN];
    rng::fill_secret(&mut bits)?;
    Ok(format!("k{}", URL_SAFE_NO_PAD.encode(bits)))
}

fn public_key(path: &Path) -> Result<PublicKey, KeyLoadError> {
    let text =
        fs::read_to_string(path).map_err(|error| KeyLoadError::File { path: path.to_owned(), error })?;
    PublicKey::from_pem(&text).ok_or_else(|| KeyLoadError::Public(path.to_owned()))
}

#[cfg(test)]
#[path = "keys_test.rs"]
mod tests;

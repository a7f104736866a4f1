//! The keys of tokens: the secret of this service, and the public key of a program that signs its own.
//!
//! The secret is the text of its file without white space at the ends. A program that shares it can sign
//! tokens too.

use std::io;
use std::path::{Path, PathBuf};

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::{Algorithm, DecodingKey, EncodingKey, Header, Validation, decode, decode_header, encode};
use shared::limits::{TOKEN_BYTES_MAX, TOKEN_SECRET_BYTES_MIN};
use shared::rt::{fs, rng};

use super::claims::{BadToken, Claims, RawClaims};
use super::signature;
use crate::config::RightsSettings;

/// The audience of tokens that name one.
const AUDIENCE: &str = "rustidocs";

/// Start of an Ed25519 public key in the DER form of RFC 8410. The 32 bytes of the key follow.
const ED25519_DER: [u8; 12] = [0x30, 0x2a, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, 0x03, 0x21, 0x00];
/// Length of the key, bytes.
const ED25519_BYTES: usize = 32;

/// The keys of a service.
#[derive(Debug)]
pub struct Keys {
    secret: Option<Secret>,
    public: Option<DecodingKey>,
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
    /// The file has no Ed25519 key.
    #[error("{}: this is no Ed25519 public key; `openssl pkey -in PRIVATE -pubout` writes one", .0.display())]
    Public(PathBuf),
}

impl Keys {
    /// Reads the keys. Returns `None` if the settings name none. Makes the secret if its file is missing, and
    /// then calls `made`.
    ///
    /// # Errors
    ///
    /// [`BadKey::File`] if a file cannot be read or made, [`BadKey::Short`] if the secret is too short,
    /// [`BadKey::Public`] if the public key is not an Ed25519 key.
    pub fn open(settings: &RightsSettings, made: impl FnOnce(&Path)) -> Result<Option<Keys>, BadKey> {
        if settings.secret_file.is_none() && settings.public_key.is_none() {
            return Ok(None);
        }
        if let Some(path) = settings.secret_file.as_ref().filter(|path| is_missing(path)) {
            make_secret(path).map_err(|error| BadKey::File { path: path.clone(), error })?;
            made(path);
        }
        let mut keys = match &settings.secret_file {
            Some(path) => Keys::of_secret_file(path)?,
            None => Keys { secret: None, public: None },
        };
        keys.public = settings.public_key.as_deref().map(public_key).transpose()?;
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
                Ok(Keys { secret: Some(secret), public: None })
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

    /// Checks a token, and returns the rights that it gives.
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
        let key = match head.alg {
            Algorithm::HS256 => self.secret.as_ref().map(|secret| &secret.checks),
            Algorithm::EdDSA => self.public.as_ref(),
            _ => None,
        };
        let mut validation = Validation::new(head.alg);
        // `Claims::read` checks the times, by the clock of `shared::rt`.
        validation.validate_exp = false;
        validation.required_spec_claims.clear();
        validation.set_audience(&[AUDIENCE]);
        let checked = decode::<RawClaims>(token, key.ok_or(BadToken::Algorithm)?, &validation);
        let raw_claims = checked.map_err(|error| match error.kind() {
            ErrorKind::InvalidSignature => BadToken::Signature,
            ErrorKind::InvalidAudience | ErrorKind::InvalidClaimFormat(_) => {
                BadToken::Claim("aud is not rustidocs")
            }
            _ => BadToken::Malformed,
        })?;
        Claims::read(&raw_claims.claims, now_s)
    }
}

fn is_missing(path: &Path) -> bool {
    fs::metadata(path).is_err_and(|error| error.kind() == io::ErrorKind::NotFound)
}

fn make_secret(path: &Path) -> io::Result<()> {
    let mut bits = [0; TOKEN_SECRET_BYTES_MIN];
    rng::fill_secret(&mut bits)?;
    fs::create_private(path, format!("{}\n", URL_SAFE_NO_PAD.encode(bits)).as_bytes())
}

fn public_key(path: &Path) -> Result<DecodingKey, BadKey> {
    let text = fs::read_to_string(path).map_err(|error| BadKey::File { path: path.to_owned(), error })?;
    let key = || {
        let (_, rest) = text.split_once("-----BEGIN PUBLIC KEY-----")?;
        let (body, _) = rest.split_once("-----END PUBLIC KEY-----")?;
        let der = STANDARD.decode(body.split_whitespace().collect::<String>()).ok()?;
        let key = der.strip_prefix(&ED25519_DER)?;
        (key.len() == ED25519_BYTES).then(|| DecodingKey::from_ed_der(key))
    };
    key().ok_or_else(|| BadKey::Public(path.to_owned()))
}

#[cfg(test)]
#[path = "keys_test.rs"]
mod tests;

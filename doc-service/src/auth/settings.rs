//! Authentication flags: token keys and allowed origins.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use rustidocs_oidc::Provider;

use crate::auth::allowed_origins::{self, AllowedOrigins};
use crate::auth::jwks::{JwksSettings, JwksSource};
use crate::auth::keys::AUDIENCE;
use crate::runtime::bad_settings::SettingsError;
use crate::runtime::mail::MailSettings;

/// Name of the secret file in the data directory.
pub const SECRET_FILE: &str = "secret";

#[derive(Debug, Clone, Default, clap::Args)]
#[expect(missing_docs, reason = "clap would use a doc comment as the program description")]
pub struct AuthFlags {
    /// Token signing secret, generated on first start if missing. Required if other machines can reach the
    /// service. Default with --data and without --public-key: DIR/secret
    #[arg(long, env = "RUSTIDOCS_SECRET_FILE", value_name = "FILE")]
    pub secret_file: Option<String>,
    /// Public key (PEM: Ed25519, P-256 or RSA) of an app that signs tokens
    #[arg(long, env = "RUSTIDOCS_PUBLIC_KEY", value_name = "FILE")]
    pub public_key: Option<String>,
    /// Public keys (JWKS) of an app or identity provider that signs tokens
    #[arg(long, env = "RUSTIDOCS_JWKS", value_name = "URL|FILE")]
    pub jwks: Option<String>,
    /// Required audience (aud) of JWKS tokens. Default: rustidocs
    #[arg(long, env = "RUSTIDOCS_JWKS_AUDIENCE", value_name = "AUD", requires = "jwks")]
    pub jwks_audience: Option<String>,
    /// Required issuer (iss) of JWKS tokens. Set it if the provider uses the same keys for other tenants
    #[arg(long, env = "RUSTIDOCS_JWKS_ISSUER", value_name = "ISS", requires = "jwks")]
    pub jwks_issuer: Option<String>,
    /// OpenID Connect provider for signing in, such as `https://id.example`
    #[arg(long, env = "RUSTIDOCS_OIDC_ISSUER", value_name = "URL", requires = "oidc_client_id")]
    pub oidc_issuer: Option<String>,
    /// OpenID Connect client id. Register ADDRESS/oidc as its redirect URI
    #[arg(long, env = "RUSTIDOCS_OIDC_CLIENT_ID", value_name = "ID", requires = "oidc_issuer")]
    pub oidc_client_id: Option<String>,
    /// Client secret. Use the environment variable to keep it out of the process list
    #[arg(
        long,
        env = "RUSTIDOCS_OIDC_CLIENT_SECRET",
        value_name = "SECRET",
        hide_env_values = true,
        allow_hyphen_values = true
    )]
    pub oidc_client_secret: Option<String>,
    /// Let users with a verified email in this domain join without an invitation
    #[arg(
        long,
        env = "RUSTIDOCS_OIDC_DOMAIN",
        value_name = "DOMAIN",
        value_delimiter = ',',
        requires = "oidc_issuer"
    )]
    pub oidc_domain: Vec<String>,
    /// Let members sign in only through the provider. API clients and `rustidocs-server token` still work
    #[arg(long, env = "RUSTIDOCS_OIDC_REQUIRED", requires = "oidc_issuer")]
    pub oidc_required: bool,
    /// Trust addresses that this provider sends without email_verified. Only safe if users cannot choose
    /// their own address
    #[arg(long, env = "RUSTIDOCS_OIDC_TRUST_EMAIL", requires = "oidc_issuer")]
    pub oidc_trust_email: bool,
    /// Additional audience (aud) to accept in this provider's ID tokens, such as a project id
    #[arg(
        long,
        env = "RUSTIDOCS_OIDC_AUDIENCE",
        value_name = "AUD",
        value_delimiter = ',',
        requires = "oidc_issuer"
    )]
    pub oidc_audience: Vec<String>,
    /// Id of the folder for documents that no member creates, such as those written over Redis. Everyone with
    /// access to the folder can open them. Without it, only administrators and applications can
    #[arg(long, env = "RUSTIDOCS_DEFAULT_FOLDER", value_name = "ID")]
    pub default_folder: Option<String>,
    /// SMTP server for notifications and sign-in links: `smtps://USER:PASSWORD@HOST`, or
    /// `smtp://USER:PASSWORD@HOST?tls=required` for STARTTLS. Use the environment variable to keep the
    /// password out of the process list
    #[arg(
        long,
        env = "RUSTIDOCS_SMTP",
        value_name = "URL",
        hide_env_values = true,
        requires_all = ["mail_from", "public_url"]
    )]
    pub smtp: Option<String>,
    /// Sender of emails, such as docs@example.org
    #[arg(long, env = "RUSTIDOCS_MAIL_FROM", value_name = "ADDRESS", requires = "smtp")]
    pub mail_from: Option<String>,
    /// This service's URL for the links in emails, such as `https://docs.example`
    #[arg(long, env = "RUSTIDOCS_PUBLIC_URL", value_name = "URL", requires = "smtp")]
    pub public_url: Option<String>,
    /// Additional origins that can use the service, such as `https://app.example`
    #[arg(long, env = "RUSTIDOCS_ALLOW_ORIGIN", value_name = "URL", value_delimiter = ',')]
    pub allow_origin: Vec<String>,
    /// Host names of this service besides localhost, such as docs.example
    #[arg(long, env = "RUSTIDOCS_ALLOW_HOST", value_name = "NAME", value_delimiter = ',')]
    pub allow_host: Vec<String>,
}

/// Authentication settings. Without a key, anyone who can reach the service has full access.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AuthSettings {
    /// File containing the token signing secret. Generated if missing.
    pub secret_file: Option<PathBuf>,
    /// File containing an external token issuer's public key.
    pub public_key: Option<PathBuf>,
    /// The key set (JWKS) published by an external token issuer.
    pub jwks: Option<JwksSettings>,
    /// The identity provider for members.
    pub oidc: Option<OidcSettings>,
    /// The SMTP server, if the service sends email.
    pub mail: Option<MailSettings>,
    /// The id of the folder for documents that no member creates.
    pub default_folder: Option<String>,
    /// The origins that can use the service.
    pub allowed_origins: AllowedOrigins,
}

/// The identity provider settings, including which users can join through the provider.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OidcSettings {
    /// The provider.
    pub provider: Provider,
    /// Lowercase email domains whose users can join without an invitation.
    pub domains: Vec<String>,
    /// True if members cannot sign in any other way.
    pub is_required: bool,
}

impl AuthSettings {
    /// Validates the flags for a service listening on this address. `data` is the data directory, which holds
    /// the secret if tokens are required and no key is given.
    ///
    /// # Errors
    ///
    /// Returns [`SettingsError`] if an allowed origin, a host or the JWKS URL is malformed, or if tokens are
    /// required and there is neither a key nor a data directory.
    pub fn new(
        flags: AuthFlags,
        listen: SocketAddr,
        data: Option<&Path>,
    ) -> Result<AuthSettings, SettingsError> {
        let bad = |name, value: &str, why: String| SettingsError { name, value: value.to_owned(), why };
        let (mut secret_file, public_key) =
            (flags.secret_file.map(PathBuf::from), flags.public_key.map(PathBuf::from));
        let jwks = match &flags.jwks {
            Some(text) => Some(JwksSettings {
                source: text.parse().map_err(|why| bad("--jwks", text, why))?,
                audience: flags.jwks_audience.unwrap_or_else(|| AUDIENCE.to_owned()),
                issuer: flags.jwks_issuer,
            }),
            None => None,
        };
        let oidc = flags.oidc_issuer.zip(flags.oidc_client_id).map(|(issuer, client_id)| OidcSettings {
            provider: Provider {
                issuer,
                client_id,
                client_secret: flags.oidc_client_secret,
                trusts_email: flags.oidc_trust_email,
                audiences: flags.oidc_audience,
            },
            domains: flags
                .oidc_domain
                .iter()
                .map(|domain| domain.trim_start_matches('@').to_ascii_lowercase())
                .collect(),
            is_required: flags.oidc_required,
        });
        if let Some(Provider { issuer, .. }) = oidc.as_ref().map(|oidc| &oidc.provider) {
            secret_file = secret_file.or_else(|| Some(data?.join(SECRET_FILE)));
            let reject = |why: &str| Err(bad("--oidc-issuer", issuer, why.into()));
            if !rustidocs_oidc::IS_ENABLED {
                return reject("this build does not include OpenID Connect: rebuild with the `oidc` feature");
            } else if !matches!(issuer.parse(), Ok(JwksSource::Url(_))) {
                return reject("the provider URL must use https unless it is on localhost");
            } else if secret_file.is_none() {
                return reject("sessions require a secret: add --secret-file FILE");
            }
        }
        let has_public_keys = public_key.is_some() || jwks.is_some();
        let is_loopback = listen.ip().to_canonical().is_loopback();
        let host = flags.allow_host.first();
        let needs_tokens = !is_loopback || host.is_some();
        if needs_tokens && !has_public_keys {
            secret_file = secret_file.or_else(|| Some(data?.join(SECRET_FILE)));
        }
        let is_open = secret_file.is_none() && !has_public_keys;
        if is_open && needs_tokens {
            let (name, value) = match host {
                Some(host) if is_loopback => ("--allow-host", host.clone()),
                _ => ("--listen", listen.to_string()),
            };
            let why = "authentication is required when the service is reachable from other machines: add \
                       --secret-file FILE (the file is created automatically)";
            return Err(bad(name, &value, why.to_owned()));
        }
        let origin = |text: &String| {
            allowed_origins::normalize_origin(text)
                .map_err(|error| bad("--allow-origin", text, error.to_string()))
        };
        let origins = flags.allow_origin.iter().map(origin).collect::<Result<_, _>>()?;
        let is_host = |host: &str| !host.is_empty() && !host.contains(['/', '@', ' ']);
        if let Some(host) = flags.allow_host.iter().find(|host| !is_host(host)) {
            return Err(bad("--allow-host", host, "expected HOST or HOST:PORT, such as docs.example".into()));
        }
        let allowed_origins = AllowedOrigins { origins, hosts: flags.allow_host, checks_host: is_open };
        let (from, url) = (flags.mail_from.unwrap_or_default(), flags.public_url.unwrap_or_default());
        let mail = flags.smtp.map(|smtp| MailSettings::new(&smtp, &from, &url)).transpose()?;
        Ok(AuthSettings {
            secret_file,
            public_key,
            jwks,
            oidc,
            mail,
            default_folder: flags.default_folder,
            allowed_origins,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings(listen: &str, secret_file: Option<&str>) -> Result<AuthSettings, SettingsError> {
        let flags = AuthFlags { secret_file: secret_file.map(str::to_owned), ..AuthFlags::default() };
        AuthSettings::new(flags, listen.parse().unwrap(), None)
    }

    #[test]
    fn anonymous_access_is_allowed_only_on_loopback() {
        for listen in ["127.0.0.1:80", "127.9.9.9:80", "[::1]:80", "[::ffff:127.0.0.1]:80"] {
            assert!(settings(listen, None).unwrap().allowed_origins.checks_host, "{listen}");
        }
        for listen in ["0.0.0.0:80", "10.0.0.1:80", "[::]:80", "[fe80::1]:80"] {
            let refused = settings(listen, None).unwrap_err().to_string();
            assert!(refused.contains(listen) && refused.contains("--secret-file FILE"), "{refused}");
            assert!(!settings(listen, Some("secret")).unwrap().allowed_origins.checks_host);
        }
    }

    #[test]
    fn token_secret_is_stored_in_the_data_directory_by_default() {
        let secret = |listen: &str, host: &[&str], public_key: Option<&str>| {
            let allow_host = host.iter().map(|host| (*host).to_owned()).collect();
            let flags =
                AuthFlags { allow_host, public_key: public_key.map(str::to_owned), ..AuthFlags::default() };
            AuthSettings::new(flags, listen.parse().unwrap(), Some(Path::new("d"))).unwrap().secret_file
        };
        assert_eq!(secret("0.0.0.0:80", &[], None), Some("d/secret".into()));
        assert_eq!(secret("127.0.0.1:80", &["docs.example"], None), Some("d/secret".into()));
        assert_eq!(secret("127.0.0.1:80", &[], None), None);
        assert_eq!(secret("0.0.0.0:80", &[], Some("key")), None);
    }

    #[test]
    fn origins_and_hosts_are_validated() {
        let mut flags = AuthFlags {
            allow_origin: vec!["https://a.example/".into(), "http://localhost:5173".into()],
            allow_host: vec!["docs.example".into()],
            ..AuthFlags::default()
        };
        let new = |flags| AuthSettings::new(flags, ([127, 0, 0, 1], 0).into(), None);
        let refused = new(flags.clone()).unwrap_err().to_string();
        assert!(refused.contains("docs.example") && refused.contains("--secret-file FILE"), "{refused}");
        flags.secret_file = Some("secret".into());
        let allowed_origins = new(flags.clone()).unwrap().allowed_origins;
        assert_eq!(allowed_origins.origins, ["https://a.example", "http://localhost:5173"]);
        assert_eq!(allowed_origins.hosts, ["docs.example"]);
        for (name, value) in [("--allow-origin", "*"), ("--allow-host", "http://docs.example")] {
            let mut flags = flags.clone();
            let list = if name == "--allow-host" { &mut flags.allow_host } else { &mut flags.allow_origin };
            list.push(value.into());
            let refused = new(flags).unwrap_err().to_string();
            assert!(refused.contains(name), "{refused}");
        }
    }
}

//! Sends email through an SMTP server.

use std::fmt;

use lettre::message::header::ContentType;
use lettre::message::{Mailbox, Message};
use lettre::transport::smtp::Error as SmtpError;
use lettre::transport::smtp::extension::ClientId;
use lettre::{AsyncSmtpTransport, AsyncTransport, Tokio1Executor};
use url::{Host, Url};

use super::bad_settings::SettingsError;

type Transport = AsyncSmtpTransport<Tokio1Executor>;

/// Validated mail settings.
#[derive(Clone, PartialEq, Eq)]
pub struct MailSettings {
    smtp: Url,
    from: Mailbox,
    public_url: Url,
}

impl MailSettings {
    /// Validates the values of `--smtp`, `--mail-from` and `--public-url`.
    ///
    /// # Errors
    ///
    /// Fails if a value is malformed, or if mail would leave this machine unencrypted.
    pub fn new(smtp: &str, from: &str, public_url: &str) -> Result<MailSettings, SettingsError> {
        let bad = |name, value: &str, why: &str| SettingsError { name, value: value.into(), why: why.into() };
        // The value may contain a password, so it is not repeated.
        let bad_smtp = || {
            let why = "expected smtps://USER:PASSWORD@HOST, or smtp://USER:PASSWORD@HOST?tls=required for \
                       STARTTLS. Only a server on this machine can be used without TLS";
            bad("--smtp", "URL", why)
        };
        let smtp = Url::parse(smtp).map_err(|_| bad_smtp())?;
        let is_local = match smtp.host_str().map(Host::parse) {
            Some(Ok(Host::Ipv4(address))) => address.is_loopback(),
            Some(Ok(Host::Ipv6(address))) => address.is_loopback(),
            _ => smtp.host_str() == Some("localhost"),
        };
        let is_encrypted = smtp.scheme() == "smtps" || smtp.query() == Some("tls=required");
        if !(is_local || is_encrypted) || Transport::from_url(smtp.as_str()).is_err() {
            return Err(bad_smtp());
        }
        let is_web = |url: &Url| matches!(url.scheme(), "http" | "https");
        let web = Url::parse(public_url).ok().filter(is_web);
        Ok(MailSettings {
            smtp,
            from: from.parse().map_err(|_| bad("--mail-from", from, "expected an email address"))?,
            public_url: web
                .ok_or_else(|| bad("--public-url", public_url, "expected an http or https URL"))?,
        })
    }

    /// Returns the public URL for a path. A request's `Host` header could be forged, so it is never used.
    pub fn url(&self, path: &str) -> String {
        format!("{}{path}", self.public_url.as_str().trim_end_matches('/'))
    }

    /// Builds a plain text message. Returns `None` if the address is invalid.
    pub fn compose(&self, id: &str, to: &str, subject: &str, text: String) -> Option<Message> {
        Message::builder()
            .from(self.from.clone())
            .to(Mailbox::new(None, to.parse().ok()?))
            .subject(subject)
            .message_id(Some(format!("<{id}@{}>", self.from.email.domain())))
            .header(ContentType::TEXT_PLAIN)
            .body(text)
            .ok()
    }

    /// Sends a message over a new connection. The caller must set a deadline.
    ///
    /// # Errors
    ///
    /// Fails if the server is unreachable or rejects the message.
    pub async fn send(&self, message: Message) -> Result<(), SmtpError> {
        let mut transport = Transport::from_url(self.smtp.as_str())?;
        if let Some(domain) = self.public_url.domain() {
            transport = transport.hello_name(ClientId::Domain(domain.to_owned()));
        }
        transport.build::<Tokio1Executor>().send(message).await.map(drop)
    }
}

impl fmt::Debug for MailSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MailSettings").field("host", &self.smtp.host_str()).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remote_servers_require_tls() {
        for (smtp, is_valid) in [
            ("smtps://ana:secret@mail.example", true),
            ("smtp://mail.example?tls=required", true),
            ("smtp://127.0.0.1:25", true),
            ("smtp://ana:secret@mail.example", false),
            ("smtp://mail.example?tls=opportunistic", false),
            ("https://localhost", false),
        ] {
            let settings = MailSettings::new(smtp, "Docs <docs@example.org>", "https://docs.example");
            assert_eq!(settings.is_ok(), is_valid, "{smtp}");
            assert!(!format!("{settings:?}").contains("secret"));
        }
    }
}

//! Sends email through an SMTP server. Messages wait in memory, so they are lost if the service stops.

use std::convert::Infallible;
use std::fmt;

use lettre::message::header::ContentType;
use lettre::message::{Mailbox, Message};
use lettre::transport::smtp::extension::ClientId;
use lettre::{AsyncSmtpTransport, AsyncTransport, Tokio1Executor};
use rustidocs_runtime::time::{Duration, sleep, timeout};
use tokio::sync::{Mutex, mpsc};
use url::{Host, Url};

use super::bad_settings::SettingsError;
use super::rate::KeyedRateLimiter;

/// Maximum number of queued messages.
const QUEUED_MAX: usize = 1_000;

/// Timeout for sending one message.
const SEND_DEADLINE: Duration = Duration::from_secs(30);

/// Delays before each attempt to send a message, in seconds.
const ATTEMPT_DELAYS_S: [u64; 4] = [0, 2, 20, 120];

/// Number of messages that one sender can cause for one recipient at once, and per second after that.
const BURST: f64 = 10.0;
const PER_SECOND: f64 = 1.0 / 300.0;

type Transport = AsyncSmtpTransport<Tokio1Executor>;

/// Validated mail settings.
#[derive(Clone, PartialEq, Eq)]
pub struct MailSettings {
    smtp: Url,
    from: Mailbox,
    public_url: Url,
}

/// The queue of outgoing messages.
#[derive(Debug)]
pub struct Mailer {
    settings: MailSettings,
    limiter: KeyedRateLimiter,
    sender: mpsc::Sender<Message>,
    queue: Mutex<mpsc::Receiver<Message>>,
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
}

impl fmt::Debug for MailSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MailSettings").field("host", &self.smtp.host_str()).finish_non_exhaustive()
    }
}

impl Mailer {
    /// Creates an empty queue.
    pub fn new(settings: MailSettings) -> Mailer {
        let (sender, queue) = mpsc::channel(QUEUED_MAX);
        Mailer { settings, limiter: KeyedRateLimiter::default(), sender, queue: Mutex::new(queue) }
    }

    /// Returns the public URL for a path. A request's `Host` header could be forged, so it is never used.
    pub fn url(&self, path: &str) -> String {
        format!("{}{path}", self.settings.public_url.as_str().trim_end_matches('/'))
    }

    /// Queues a plain text message, unless `cause`, which identifies a user, has recently caused too many
    /// messages to this address.
    pub fn send(&self, cause: &str, to: &str, subject: &str, body: String) {
        if self.limiter.take(&format!("{cause} {to}"), PER_SECOND, BURST, Duration::ZERO).is_none() {
            return;
        }
        let MailSettings { from, .. } = &self.settings;
        let id = format!("<{:016x}@{}>", rustidocs_runtime::rng::random_u64(), from.email.domain());
        let message = Message::builder().from(from.clone()).subject(subject).message_id(Some(id));
        let message = message.header(ContentType::TEXT_PLAIN);
        match to.parse().ok().and_then(|to| message.to(Mailbox::new(None, to)).body(body).ok()) {
            Some(message) if self.sender.try_send(message.clone()).is_ok() => {}
            Some(_) => tracing::warn!(to, "dropped an email because the queue is full"),
            None => tracing::warn!(to, "cannot send email to this address"),
        }
    }

    /// Sends queued messages.
    pub async fn run(&self) -> Infallible {
        let mut queue = self.queue.lock().await;
        while let Some(message) = queue.recv().await {
            for delay_s in ATTEMPT_DELAYS_S {
                sleep(Duration::from_secs(delay_s)).await;
                let (error, is_final) = match timeout(SEND_DEADLINE, self.deliver(message.clone())).await {
                    Ok(Ok(())) => break,
                    Ok(Err(error)) => (error.to_string(), error.is_permanent()),
                    Err(_) => ("the SMTP server did not respond in time".to_owned(), false),
                };
                tracing::warn!(error, "failed to send an email");
                if is_final {
                    break;
                }
            }
        }
        std::future::pending().await
    }

    async fn deliver(&self, message: Message) -> Result<(), lettre::transport::smtp::Error> {
        let mut transport = Transport::from_url(self.settings.smtp.as_str())?;
        if let Some(domain) = self.settings.public_url.domain() {
            transport = transport.hello_name(ClientId::Domain(domain.to_owned()));
        }
        transport.build::<Tokio1Executor>().send(message).await.map(drop)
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

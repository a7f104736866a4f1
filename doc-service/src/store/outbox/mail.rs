//! Email to members.

use std::sync::Arc;

use rustidocs_runtime::client::{Client, ClientError};
use rustidocs_runtime::time::{Duration, now_ms, timeout};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::courier::{Courier, DeliveryError, Message};
use super::queue::DeliveryQueue;
use crate::auth::{Auth, address};
use crate::runtime::mail::MailSettings;
use crate::runtime::rate::KeyedRateLimiter;

const QUEUE_KEY: &str = "docs:{mail}:queue";

/// Timeout for saving an email in the queue.
const SAVE_DEADLINE: Duration = Duration::from_secs(4);

/// Number of messages that one sender can cause for one recipient at once, and per second after that.
const BURST: f64 = 10.0;
const PER_SECOND: f64 = 1.0 / 300.0;

/// A plain text email.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Email {
    /// The recipient's member id. The email is dropped if they lose access before it is sent.
    pub member: String,
    /// The recipient's address.
    pub to: String,
    /// The subject line.
    pub subject: String,
    /// The body.
    pub text: String,
    /// The id of an invitation whose link follows the text. The link is only signed when it is sent, so that
    /// the cluster stores no token. The email is dropped if the invitation is no longer valid.
    pub invitation: Option<String>,
}

/// Queues and sends email.
#[derive(Debug)]
pub struct Mailer {
    courier: SmtpCourier,
    queue: DeliveryQueue,
    limiter: KeyedRateLimiter,
}

#[derive(Debug, Clone)]
struct SmtpCourier {
    settings: MailSettings,
    auth: Arc<Auth>,
}

impl Mailer {
    /// Creates a handle to the cluster's queue of email. Does no I/O.
    pub fn new(client: Client, auth: Arc<Auth>, settings: MailSettings) -> Mailer {
        Mailer {
            courier: SmtpCourier { settings, auth },
            queue: DeliveryQueue::new(client, QUEUE_KEY.to_owned()),
            limiter: KeyedRateLimiter::default(),
        }
    }

    /// Returns the public URL for a path.
    pub fn url(&self, path: &str) -> String {
        self.courier.settings.url(path)
    }

    /// Queues an email, and waits until it is saved. Returns false if that fails, or if `cause`, which
    /// identifies a user, has recently caused too many messages to this address.
    pub async fn send(&self, cause: &str, email: Email) -> bool {
        let sender_and_recipient = format!("{cause} {}", email.to);
        if self.limiter.take(&sender_and_recipient, PER_SECOND, BURST, Duration::ZERO).is_none() {
            return false;
        }
        let saved = timeout(SAVE_DEADLINE, self.queue.add(json!(email).to_string(), now_ms())).await;
        let saved = saved.unwrap_or_else(|_| Err(ClientError::Deadline("saving an email".into())));
        if let Err(error) = &saved {
            tracing::warn!(%error, member = email.member, "failed to queue an email");
        }
        saved.is_ok()
    }

    /// Sends queued messages until the future is dropped.
    pub async fn run(&self) -> ! {
        super::deliver(self.queue.clone(), self.courier.clone()).await
    }
}

impl SmtpCourier {
    /// Returns an email's final text, or `None` if it is no longer needed.
    async fn text_of(&self, email: &Email) -> Result<Option<String>, ClientError> {
        let found = self.auth.members.find(&email.member, email.invitation.as_deref().unwrap_or_default());
        Ok(match (found.await?, &email.invitation) {
            (Some(_), None) => Some(email.text.clone()),
            (Some((member, Some(invitation))), Some(id)) => {
                let token = self.auth.sign_credential(&(member, id.clone(), invitation));
                let link = token.map(|token| self.settings.url(&address::invitation(&token)));
                link.map(|link| format!("{}\n\n{link}\n", email.text))
            }
            _ => None,
        })
    }
}

impl Courier for SmtpCourier {
    const DEADLINE: Duration = Duration::from_secs(30);
    const ATTEMPTS_MAX: usize = 64;

    fn recipient(message: &Message) -> String {
        serde_json::from_str(&message.body).map(|email: Email| email.to).unwrap_or_default()
    }

    async fn deliver(&self, message: &Message) -> Result<(), DeliveryError> {
        let malformed = || DeliveryError::Permanent("the email is malformed".into());
        let email: Email = serde_json::from_str(&message.body).map_err(|_| malformed())?;
        let text = self.text_of(&email).await.map_err(|error| DeliveryError::Temporary(error.to_string()))?;
        let Some(text) = text else { return Ok(()) };

        let composed = self.settings.compose(&message.id, &email.to, &email.subject, text);
        self.settings.send(composed.ok_or_else(malformed)?).await.map_err(|error| {
            if error.is_permanent() {
                DeliveryError::Permanent(error.to_string())
            } else {
                DeliveryError::Temporary(error.to_string())
            }
        })
    }
}

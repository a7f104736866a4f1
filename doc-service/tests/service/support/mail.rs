//! A real SMTP server, and the options that make a service use it.

use rustidocs_runtime::testing::ports;
use serde_json::json;

use super::fixture::ServiceFixture;
use super::team::{TestUser, start_fixture};
use super::yjs::Yjs;

/// A running SMTP server (`tests/node/mail.mjs`).
pub(crate) struct MailServer(Yjs);

/// Starts a mail server, and a service that uses it. Also returns an admin user.
pub(crate) fn start_fixture_with_mail() -> (MailServer, ServiceFixture, TestUser) {
    let port = ports::free_port();
    let server = MailServer::start(port);
    let (stage, root) = start_fixture_sending_to(port);
    (server, stage, root)
}

/// Starts a service that sends its email to this port. Also returns an admin user.
pub(crate) fn start_fixture_sending_to(port: u16) -> (ServiceFixture, TestUser) {
    let url = format!("smtp://docs:secret@127.0.0.1:{port}");
    start_fixture(&[
        "--smtp",
        &url,
        "--mail-from",
        "docs@team.example",
        "--public-url",
        "https://docs.example/",
    ])
}

/// Returns the token of the sign-in link or invitation in an email.
pub(crate) fn invitation_in(text: &str) -> &str {
    text.split_once("https://docs.example/#join=").unwrap().1.trim()
}

impl MailServer {
    pub(crate) fn start(port: u16) -> MailServer {
        let mut server = Yjs::run(&["mail.mjs", &port.to_string()]);
        server.call("ready", json!({}));
        MailServer(server)
    }

    /// Waits for the next email, checks its recipient and subject, and returns its text.
    #[track_caller]
    pub(crate) fn expect(&mut self, to: &str, subject: &str) -> String {
        let mail = self.0.call("next", json!({}));
        assert_eq!([&mail["to"], &mail["subject"]], [to, subject]);
        mail["text"].as_str().unwrap().to_owned()
    }

    /// Waits for a confirmation code.
    #[track_caller]
    pub(crate) fn code(&mut self, to: &str) -> String {
        self.expect(to, "Confirm your email address").lines().nth(2).unwrap().to_owned()
    }
}

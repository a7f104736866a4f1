//! Every saved edit reaches the snapshot, the search index and a webhook, even if nobody opens its document.
//!
//! The edits are published directly to the cluster, which is all that a service has done if it crashes right
//! after confirming an edit.

use std::cell::RefCell;
use std::error::Error;
use std::rc::Rc;
use std::time::Duration;

use rustidocs_document::TextDocument;
use rustidocs_runtime::client::document::DocumentClient;
use rustidocs_runtime::client::{Client, Command};
use shared::names::{CONTROL_CHANNEL, DocumentId};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::task::spawn_local;
use tokio::time::{sleep, timeout};
use turmoil::net::TcpListener;

use super::convergence::get;
use crate::plan::LOAD_MS;
use crate::service;
use crate::world::World;

const WEBHOOK: &str = r#"{"id":"sim","url":"http://admin:9000/","events":["document.changed"],
    "filter":{"documents":["orphan/*"]},"secret":"whsec_AAAA"}"#;
/// Number of edits. Each document receives two.
const EDITS: u64 = 6;
/// Timeout for the announcements after all faults are repaired. A webhook's second retry takes 30 s.
const TIMEOUT: Duration = Duration::from_secs(90);

/// The edits that were confirmed as saved, and the webhook requests received.
pub(crate) struct Announcements {
    client: Client,
    /// Each edit's document, and the word that is both its text and its author's name.
    saved: RefCell<Vec<(DocumentId, String)>>,
    requests: RefCell<Vec<u8>>,
}

impl Announcements {
    /// Registers the webhook, and starts editing.
    pub(crate) async fn start(world: &World) -> Result<Rc<Announcements>, Box<dyn Error>> {
        let (client, key) = (Client::connect(service::cluster(world)).await?, "docs:{webhooks}:all");
        client.durable_transaction(key, &[Command::new("HSET").key(key).arg("sim").arg(WEBHOOK)]).await?;
        client.call(Command::new("PUBLISH").arg(CONTROL_CHANNEL).arg(r#"{"event":"webhooks"}"#)).await?;
        let this = Rc::new(Announcements { client, saved: RefCell::default(), requests: RefCell::default() });
        spawn_local(Rc::clone(&this).receive(TcpListener::bind(("0.0.0.0", 9_000)).await?));
        (0..EDITS).for_each(|number| drop(spawn_local(Rc::clone(&this).edit(number))));
        Ok(this)
    }

    async fn edit(self: Rc<Self>, number: u64) -> Result<(), Box<dyn Error>> {
        sleep(Duration::from_millis(number * LOAD_MS / EDITS)).await;
        let (id, word) = (format!("orphan/{}", number % (EDITS / 2)).parse()?, format!("word{number}"));
        let update = TextDocument::new(number + 1)?.splice(0, 0, &format!("{word} "), 0)?.ok_or("no edit")?;
        let document = DocumentClient::new(&self.client, &id);
        document.publish_as(update.into(), format!(r#"{{"name":"{word}"}}"#).into()).await?;
        document.wait_until_saved().await;
        self.saved.borrow_mut().push((id, word));
        Ok(())
    }

    async fn receive(self: Rc<Self>, listener: TcpListener) {
        while let Ok((mut stream, _)) = listener.accept().await {
            let (this, mut request) = (Rc::clone(&self), Vec::new());
            spawn_local(async move {
                while !request.ends_with(b"changed\"}") && stream.read_buf(&mut request).await? > 0 {}
                this.requests.borrow_mut().extend(request);
                stream.write_all(b"HTTP/1.1 204 No Content\r\n\r\n").await
            });
        }
    }

    /// Waits until every saved edit has been announced.
    pub(crate) async fn check(&self, world: &World) {
        for (id, word) in self.saved.take() {
            let mut last = "services";
            let announced = async {
                while let Some(target) = self.first_missing(world, &id, &word).await {
                    last = target;
                    sleep(Duration::from_millis(200)).await;
                }
            };
            if timeout(TIMEOUT, announced).await.is_err() {
                return world
                    .report_failure(format!("{word} was saved in {id}, but never reached the {last}"));
            }
            world.count("edits announced");
        }
    }

    async fn first_missing(&self, world: &World, id: &DocumentId, word: &str) -> Option<&'static str> {
        let snapshot = self.client.call(Command::new("GET").key(id.snapshot_key())).await;
        if !snapshot.is_ok_and(|value| value.as_str().is_some_and(|text| text.contains(word))) {
            return Some("snapshot");
        }
        if !String::from_utf8_lossy(&self.requests.borrow()).contains(word) {
            return Some("webhook");
        }
        let found = get(&world.services[0].name, &format!("/api/v1/documents?search={word}")).await;
        found.is_none_or(|found| !found.contains(id.as_str())).then_some("search index")
    }
}

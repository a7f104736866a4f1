//! A simulated user that connects directly to the cluster, like the desktop app with `--server redis://…`.

use std::sync::Arc;

use rustidocs_document::TextDocument;
use rustidocs_runtime::client::Client;
use rustidocs_runtime::client::document::{CatchUp, DocumentClient};
use rustidocs_runtime::client::subscription::SubscriptionEvent;
use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::wait;
use rustidocs_runtime::time::{self, Instant, now_ms, timeout};
use shared::protocol::Message;

use super::oracle::{BETWEEN_WORDS, Oracle, word_boundary};
use super::typist::apply;

/// Number of words between save checks.
const WORDS: usize = 4;

pub(crate) struct DirectTypist {
    pub(crate) number: usize,
    pub(crate) document: usize,
    pub(crate) client: Client,
    pub(crate) rng: Rng,
    pub(crate) oracle: Arc<Oracle>,
}

impl DirectTypist {
    /// Types until stopped, then keeps reading until all words have been received. Returns the final text.
    pub(crate) async fn run(mut self) -> String {
        let id = super::document_name(self.document).parse().expect("the document name should be valid");
        let opened = DocumentClient::open(&self.client, &id).await.expect("the document should open");
        let (document_client, mut subscription) = (opened.document_client, opened.subscription);
        let mut text = TextDocument::new(self.rng.next_u64() >> 32).expect("failed to create the document");
        read(&mut text, &opened.content);
        // Missed ticks fire immediately, so a delayed typist catches up on all overdue words.
        let mut ticks = time::interval(BETWEEN_WORDS);
        let (mut written, mut unsaved) = (0, Vec::new());
        while !self.oracle.is_stopped() {
            tokio::select! {
                biased;
                event = subscription.next() => handle_event(&mut text, &document_client, event.expect("the subscription should stay open")).await,
                _ = ticks.tick() => {
                    let word = format!("<{}.{written}>", self.number);
                    written += 1;
                    let visible = text.visible().to_string();
                    let at = word_boundary(&visible, self.rng.below(visible.len() as u64 + 1) as usize);
                    let update = text.splice(at, 0, &word, now_ms()).expect("sound").expect("the edit should produce an update");
                    self.oracle.record_typed(self.document, &word);
                    let typed_at = Instant::now();
                    unsaved.push((word, typed_at));
                    document_client.publish(update).await.expect("loading should be retried until it succeeds");
                    if unsaved.len() >= WORDS {
                        self.confirm_saved(&document_client, &mut unsaved).await;
                    }
                }
            }
        }
        self.confirm_saved(&document_client, &mut unsaved).await;
        self.oracle.record_typist_done();
        let deadline = Instant::now() + wait::TIMEOUT;
        loop {
            let visible = text.visible().to_string();
            if self.oracle.is_complete(self.document, &visible) || Instant::now() > deadline {
                return visible;
            }
            if let Ok(event) = timeout(BETWEEN_WORDS, subscription.next()).await {
                handle_event(&mut text, &document_client, event.expect("the subscription should stay open"))
                    .await;
            }
        }
    }

    async fn confirm_saved(&self, document_client: &DocumentClient, unsaved: &mut Vec<(String, Instant)>) {
        timeout(wait::TIMEOUT, document_client.wait_until_saved())
            .await
            .expect("timed out waiting for the save");
        for (word, typed_at) in unsaved.drain(..) {
            self.oracle.record_saved(self.document, word, typed_at);
        }
    }
}

async fn handle_event(text: &mut TextDocument, document_client: &DocumentClient, event: SubscriptionEvent) {
    match event {
        SubscriptionEvent::Message { payload, .. } => {
            if let Ok(Message::Update(update)) = Message::decode(&payload) {
                apply(text, update);
            }
        }
        SubscriptionEvent::Lost => {}
        SubscriptionEvent::Resumed => {
            read(text, &document_client.load().await.expect("loading should be retried until it succeeds"))
        }
    }
}

fn read(text: &mut TextDocument, content: &CatchUp) {
    if let Some(state) = &content.state {
        apply(text, &state.update);
    }
    content.entries.iter().for_each(|entry| apply(text, &entry.update));
}

//! The sheets that are open in browsers. Finds the task of a sheet, or starts it.

use std::sync::Arc;

use dashmap::DashMap;
use dashmap::mapref::entry::Entry;
use rustidocs_document::Kind;
use rustidocs_document::catalog::Found;
use rustidocs_document::people::Author;
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, timeout};
use shared::limits::{SHEET_INBOX_MESSAGES_MAX, SHEETS_SHOWN_MAX};
use shared::names::DocumentId;
use tokio::sync::{mpsc, oneshot};

use super::task::{ToSheet, run};
use super::view::pages::Pages;
use super::view::request::{Numbered, RequestError};
use super::view::session::SheetClientId;
use super::view::view_outbox::ViewOutbox;
use crate::auth::Rights;
use crate::auth::quota::QuotaPermit;
use crate::runtime::outbox::CloseReason;
use crate::service::Service;

/// Time limit for opening a sheet while a browser waits.
const OPEN_DEADLINE: Duration = Duration::from_secs(30);

/// Attempts to reach a sheet. It may end after it was found and before it gets the message.
const TRIES: usize = 5;

/// The sheets that are open in browsers.
#[derive(Debug)]
pub struct OpenSheets {
    service: Arc<Service>,
    sheets: DashMap<DocumentId, mpsc::Sender<ToSheet>>,
    /// The pages that show them.
    pub(crate) pages: Pages,
}

/// A browser's place at a sheet.
#[derive(Debug)]
pub struct Place {
    id: SheetClientId,
    sheet: mpsc::Sender<ToSheet>,
    /// The messages for the browser.
    pub view_outbox: ViewOutbox,
}

impl Place {
    /// Hands over a message of the browser, and waits until it was handled. Returns the time that this took.
    /// If the sheet has ended, its outbox has the reason.
    pub async fn ask(&self, asked: Numbered) -> Duration {
        let (reply, took) = oneshot::channel();
        let _ = self.sheet.send(ToSheet::Ask(self.id, Box::new(asked), reply)).await;
        took.await.unwrap_or_default()
    }

    /// Tells the browser that its message was not understood.
    pub async fn refuse(&self, why: RequestError) {
        let _ = self.sheet.send(ToSheet::Refuse(self.id, why)).await;
    }

    /// Changes the rights of the browser.
    pub async fn allow(&self, rights: Rights) {
        let _ = self.sheet.send(ToSheet::Allow(self.id, rights)).await;
    }

    /// Leaves the sheet. The permit is given back when others show it, or when it is closed.
    pub async fn leave(&self, permit: QuotaPermit) {
        let _ = self.sheet.send(ToSheet::Leave(self.id, permit)).await;
    }
}

impl OpenSheets {
    /// Makes the list without sheets.
    pub fn new(service: Arc<Service>) -> OpenSheets {
        OpenSheets { service, sheets: DashMap::new(), pages: Pages::default() }
    }

    /// The service to which the sheets belong.
    pub fn service(&self) -> &Arc<Service> {
        &self.service
    }

    /// Adds a browser to a sheet. Opens the sheet if necessary.
    ///
    /// # Errors
    /// There is no such document, it is no sheet, or it cannot be opened now.
    pub async fn join(
        self: &Arc<Self>,
        id: &DocumentId,
        rights: Rights,
        author: Author,
    ) -> Result<Place, CloseReason> {
        let found = self.service.catalog.find(id).await;
        match found.map_err(|error| CloseReason::ClusterAway(error.to_string()))? {
            Found::Document(meta) if meta.kind == Kind::Sheet => {}
            Found::Document(_) => {
                return Err(CloseReason::BadAddress("this document is not a sheet".into()));
            }
            Found::Nothing | Found::Deleted => {
                return Err(CloseReason::BadAddress("there is no such document".into()));
            }
        }
        for _ in 0..TRIES {
            let sheet = self.sheet(id)?;
            let (reply, answer) = oneshot::channel();
            let asked = async {
                sheet.send(ToSheet::Join(rights, author.clone(), reply)).await.ok()?;
                answer.await.ok()
            };
            match timeout(OPEN_DEADLINE, asked).await {
                Ok(Some(joined)) => {
                    let (id, view_outbox) = joined?;
                    return Ok(Place { id, sheet, view_outbox });
                }
                Ok(None) => self.forget(id, &sheet),
                Err(_) => break,
            }
        }
        Err(CloseReason::ClusterAway("the sheet cannot be opened".into()))
    }

    fn sheet(self: &Arc<Self>, id: &DocumentId) -> Result<mpsc::Sender<ToSheet>, CloseReason> {
        let count = self.sheets.len();
        match self.sheets.entry(id.clone()) {
            Entry::Occupied(known) => Ok(known.get().clone()),
            Entry::Vacant(_) if count >= SHEETS_SHOWN_MAX => Err(CloseReason::Full("open sheets")),
            Entry::Vacant(place) => {
                let (sheet, inbox) = mpsc::channel(SHEET_INBOX_MESSAGES_MAX);
                let (sheets, id, own) = (self.clone(), id.clone(), sheet.downgrade());
                task::spawn(async move {
                    let forget = || {
                        if let Some(own) = own.upgrade() {
                            sheets.forget(&id, &own);
                        }
                    };
                    run(&sheets.service, &id, inbox, forget).await;
                });
                Ok(place.insert(sheet).clone())
            }
        }
    }

    fn forget(&self, id: &DocumentId, sheet: &mpsc::Sender<ToSheet>) {
        self.sheets.remove_if(id, |_, known| known.same_channel(sheet));
    }
}

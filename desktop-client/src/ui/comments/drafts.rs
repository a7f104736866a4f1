//! The open composers. Each keeps its text while the user switches threads or documents.

use std::cell::RefCell;
use std::rc::Rc;

use rustidocs_editor::comments::{Comment, Thread};
use shared::names::DocumentId;

use super::IntentHandler;
use super::composer::Composer;
use super::mentions::Names;

pub(super) struct Drafts {
    pub(super) names: Names,
    composers: RefCell<Vec<(DocumentId, Rc<Composer>)>>,
    act: IntentHandler,
}

impl Drafts {
    pub(super) fn new(act: &IntentHandler) -> Drafts {
        Drafts { names: Names::default(), composers: RefCell::default(), act: Rc::clone(act) }
    }

    /// Returns a document's composers.
    pub(super) fn for_document(&self, document: &DocumentId) -> Vec<Rc<Composer>> {
        self.composers.borrow().iter().filter(|(id, _)| id == document).map(|(_, it)| Rc::clone(it)).collect()
    }

    /// Returns the composer for a thread or one of its comments, creating it if necessary.
    pub(super) fn open(
        &self,
        document: &DocumentId,
        thread: &Thread,
        edited: Option<&Comment>,
    ) -> Rc<Composer> {
        let is_same = |it: &Rc<Composer>| {
            it.thread.id == thread.id && it.edited_comment_id() == edited.map(|it| &it.id)
        };
        self.for_document(document).into_iter().find(is_same).unwrap_or_else(|| {
            let composer = Composer::new(thread.clone(), edited.cloned(), Rc::clone(&self.names), &self.act);
            self.composers.borrow_mut().push((document.clone(), Rc::clone(&composer)));
            composer
        })
    }

    pub(super) fn has_text(&self) -> bool {
        self.composers.borrow().iter().any(|(_, it)| it.action().is_some())
    }

    pub(super) fn focused(&self) -> Option<Rc<Composer>> {
        self.composers.borrow().iter().map(|(_, it)| it).find(|it| it.focused().is_some()).cloned()
    }

    pub(super) fn retain(&self, keep: impl Fn(&Composer) -> bool) {
        self.composers.borrow_mut().retain(|(_, it)| keep(it));
    }
}

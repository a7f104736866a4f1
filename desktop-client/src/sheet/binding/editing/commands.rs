//! Hands commands to the editor, and shows their outcome.

use std::rc::Rc;

use gtk::prelude::*;
use relm4::gtk;
use rustidocs_document::guard::Broken;
use rustidocs_document::people::Role;
use rustidocs_editor::user::SelectedCells;
use rustidocs_editor::{Notice, Operation, Outcome, Refusal, User, apply};
use rustidocs_sheet::conflict::Seen;
use rustidocs_sheet::document::changes::PARTIAL;
use rustidocs_sheet::{Edit, EditError, Selection, SheetId};

use super::background::Places;
use crate::i18n::{filled, tr, trn};
use crate::session::notice::sentence;
use crate::sheet::binding::{Binding, BindingEvent};
use crate::sheet::grid::GridEvent;

impl Binding {
    /// Carries out an operation on the shown sheet.
    pub(crate) fn run(self: &Rc<Self>, operation: Operation) {
        let sheet = self.shown.borrow().clone();
        self.run_then(&sheet, operation, |_| {});
    }

    /// Carries out an operation and shows the outcome. `then` follows, unless the operation is refused. If it
    /// takes long, all this happens after the call.
    pub(crate) fn run_then(
        self: &Rc<Self>,
        sheet: &SheetId,
        mut operation: Operation,
        then: impl FnOnce(&Rc<Binding>) + 'static,
    ) {
        let is_edit = operation.is_edit();
        if is_edit && !self.editable.get() {
            return;
        }
        let has_formula = operation.formula().is_some();
        let places = match operation {
            Operation::Undo | Operation::Redo => Places::ANY,
            _ if has_formula => self.all_places(),
            _ => self.places(sheet),
        };
        let (sheet, selection) = (sheet.clone(), self.selection());
        // Edits that are being merged in the background are not on screen yet.
        let seen = self.seen.borrow().clone().filter(|_| self.is_busy());
        let run = move |binding: &Rc<Binding>| {
            let (mut user, values, command) =
                (User { seen, ..binding.user() }, binding.latest_values(), operation.on(&sheet));
            binding.work(
                move |document| (apply(document, &values, &mut user, command), user),
                move |binding, (outcome, user)| {
                    binding.keep_user(user);
                    match outcome {
                        Ok(outcome) => {
                            let next = outcome.selection;
                            binding.show_outcome(outcome);
                            next.into_iter().for_each(|next| binding.select_next(&sheet, selection, next));
                            then(binding);
                        }
                        Err(refusal) => binding.refuse(&refusal),
                    }
                },
            );
        };
        if is_edit { self.change_when_back(places, run) } else { self.when_back(places, run) }
    }

    /// Carries out a short operation. If the document is in a background job, the window waits for it. The
    /// caller shows the outcome.
    pub(crate) fn run_now(
        self: &Rc<Self>,
        sheet: &SheetId,
        operation: Operation,
    ) -> Result<Outcome, Refusal> {
        self.run_as_seen(sheet, operation, None)
    }

    /// Like [`Self::run_now`], for an operation that the user began before the latest edits arrived.
    pub(crate) fn run_as_seen(
        self: &Rc<Self>,
        sheet: &SheetId,
        operation: Operation,
        seen: Option<Seen>,
    ) -> Result<Outcome, Refusal> {
        let places = self.places(sheet);
        self.wait();
        if !self.are_same(&places) {
            return Err(EditError::Moved.into());
        }
        let (mut user, values) = (User { seen, ..self.user() }, self.latest_values());
        let mut replica = self.replica.borrow_mut();
        apply(replica.document().ok_or(EditError::Broken(Broken))?, &values, &mut user, operation.on(sheet))
    }

    /// Publishes the edit of a command, and shows all that it did.
    pub(crate) fn show_outcome(self: &Rc<Self>, outcome: Outcome) {
        let Outcome { edit, notices, copied, is_filtered_anew, selection: _, pages: _ } = outcome;
        self.publish(edit);
        if let Some(copied) = copied {
            self.put_on_clipboard(copied);
        }
        if is_filtered_anew {
            self.show_lines();
            self.fill(true);
            self.show_charts();
        }
        self.show_cut();
        for words in notices.into_iter().filter_map(words) {
            (self.report)(BindingEvent::Message(words));
        }
        (self.report)(BindingEvent::Changed);
    }

    /// Tells the person why a command is refused.
    pub(crate) fn refuse(&self, refusal: &Refusal) {
        (self.report)(match refusal {
            Refusal::Edit(EditError::Broken(_)) => BindingEvent::Failed,
            other => BindingEvent::Message(reason(other)),
        });
    }

    /// The person at this window, as the editor sees them.
    fn user(&self) -> User {
        self.set_year();
        User {
            role: if self.editable.get() { Role::Write } else { Role::Read },
            context: *self.replica.borrow().workbook().input_context(),
            selected: self.with_sheet(|_, sheet| SelectedCells::of(sheet, self.selection())).flatten(),
            own_filters: self.own_filters.borrow().clone(),
            clipboard: self.copied.borrow().clone(),
            ..User::writer(&self.person.borrow())
        }
    }

    fn keep_user(&self, user: User) {
        self.own_filters.replace(user.own_filters);
        self.copied.replace(user.clipboard);
    }

    fn publish(self: &Rc<Self>, edit: Edit) {
        if edit.updates.is_empty() && edit.changes.is_empty() {
            return;
        }
        self.replica.borrow_mut().touch();
        for update in edit.updates {
            self.outgoing.push(update.into());
        }
        if self.outgoing.has_ended() {
            (self.report)(BindingEvent::Ended);
        }
        self.show(&edit.changes);
    }

    /// Selects the cells that a command names, unless the person has gone on since `before` was selected.
    fn select_next(self: &Rc<Self>, sheet: &SheetId, before: Selection, next: Selection) {
        if *self.shown.borrow() == *sheet && self.selection() == before && !self.parts.editor.is_editing() {
            // `Grid::select` would scroll to the far end of whole rows.
            self.parts.grid.update(|model| model.selection = model.merges.selected(next));
            self.parts.grid.reveal(next.active);
            self.parts.grid.queue_draw();
            self.grid_event(GridEvent::Selected(next));
        }
    }
}

/// The reason of a refusal as a sentence.
pub(crate) fn reason(refusal: &Refusal) -> String {
    match refusal {
        Refusal::NotListed => tr("This cell takes only what is in its list. Alt+Down opens it.").into(),
        other => sentence(&other.to_string()),
    }
}

fn words(notice: Notice) -> Option<String> {
    Some(match notice {
        Notice::Partial => tr(PARTIAL).into(),
        Notice::Emptied(count) => trn!(
            "One cell was emptied, because merged cells have one content. Ctrl+Z brings it back.",
            "{count} cells were emptied, because merged cells have one content. Ctrl+Z brings it back.",
            count,
            count
        ),
        Notice::Unlisted => tr("This is not in the list of the cell. It was entered all the same.").into(),
        Notice::Extended(total) => filled(
            tr("The total in {cell} now includes the new value. Undo to leave it out."),
            &[("cell", &total.name())],
        ),
        // The find bar shows it.
        Notice::Replaced { .. } => return None,
    })
}

//! Passes commands to the editor and shows the outcome.

use std::rc::Rc;

use gtk::prelude::*;
use relm4::{adw, gtk};
use rustidocs_document::guard::EnginePanic;
use rustidocs_document::users::AccessRole;
use rustidocs_editor::user::SelectedCells;
use rustidocs_editor::{
    CommandNotice, CommandOutcome, CommandRejection, EditorUser, Gesture, Operation, apply,
};
use rustidocs_sheet::conflict::SeenToken;
use rustidocs_sheet::document::changes::PARTIAL;
use rustidocs_sheet::{EditError, Selection, SheetEdit, SheetId};

use super::background::OrderSnapshot;
use crate::i18n::{interpolate, tr, trn};
use crate::session::error_message::error_message;
use crate::session::notice::to_sentence;
use crate::sheet::binding::{Binding, BindingEvent};
use crate::sheet::grid::GridEvent;

impl Binding {
    /// Runs an operation on the current sheet.
    pub(crate) fn run(self: &Rc<Self>, operation: impl Into<Operation>) {
        let sheet = self.shown.borrow().clone();
        self.run_with_callback(&sheet, operation.into(), |_| {});
    }

    /// Runs an operation, shows the result, and calls `then` unless the operation was rejected. A slow
    /// operation completes asynchronously.
    pub(crate) fn run_with_callback(
        self: &Rc<Self>,
        sheet: &SheetId,
        mut operation: Operation,
        then: impl FnOnce(&Rc<Binding>) + 'static,
    ) {
        let is_edit = operation.is_edit();
        if is_edit && !self.editable.get() {
            return;
        }

        let is_restoring = matches!(operation, Operation::Gesture(Gesture::RestoreFilter(_)));
        let moves_target = moves_keyboard_target(&operation);
        let has_formula = operation.formula().is_some();
        let places = match operation {
            Operation::Gesture(Gesture::Undo | Gesture::Redo) => OrderSnapshot::ANY,
            _ if has_formula => self.full_order_snapshot(),
            _ => self.order_snapshot(sheet),
        };
        let sheet = sheet.clone();
        let selection = self.selection();
        // Edits that are being merged in the background are not on screen yet.
        let seen = self.seen.borrow().clone().filter(|_| self.is_busy());

        let run = move |binding: &Rc<Binding>| {
            let mut user = EditorUser { seen, ..binding.user() };
            let values = binding.latest_values();
            let command = operation.on_sheet(&sheet);
            binding.run_job(
                move |document| (apply(document, &values, &mut user, command), user),
                move |binding, (outcome, user)| {
                    binding.own_filters.replace(user.own_filters);
                    binding.copied.replace(user.clipboard);
                    match outcome {
                        Ok(outcome) => {
                            let next = outcome.selection;
                            binding.show_outcome(outcome);
                            if let Some(next) = next {
                                binding.apply_command_selection(&sheet, selection, next);
                            }
                            then(binding);
                        }
                        // The table may have been deleted since the last session.
                        Err(_) if is_restoring => {}
                        Err(rejection) => binding.show_rejection(&rejection),
                    }
                },
            );
        };
        if is_edit {
            self.edit_when_idle(places, run)
        } else {
            self.when_idle(places, run)
        }
        if moves_target && self.is_busy() {
            self.hold_keys();
        }
    }

    /// Buffers keystrokes until all queued commands have finished.
    fn hold_keys(self: &Rc<Self>) {
        // A message to the window would arrive after the next key.
        let _ = self.parts.grid.activate_action("win.hold-keys", None);
        self.key_holds.set(self.key_holds.get() + 1);
        self.when_idle(OrderSnapshot::ANY, |binding| {
            binding.key_holds.set(binding.key_holds.get() - 1);
            (binding.report)(BindingEvent::KeysReleased);
        });
    }

    /// Returns true while keystrokes must wait for a command.
    pub(in crate::sheet) fn holds_keys(&self) -> bool {
        self.key_holds.get() > 0
    }

    /// Runs a short operation, blocking if a background job is using the document. The caller is responsible
    /// for showing the result.
    pub(crate) fn run_now(
        self: &Rc<Self>,
        sheet: &SheetId,
        operation: Operation,
    ) -> Result<CommandOutcome, CommandRejection> {
        self.run_with_seen_token(sheet, operation, None)
    }

    /// Like [`Self::run_now`], but for an operation that the user started before the latest edits arrived.
    pub(crate) fn run_with_seen_token(
        self: &Rc<Self>,
        sheet: &SheetId,
        operation: Operation,
        seen: Option<SeenToken>,
    ) -> Result<CommandOutcome, CommandRejection> {
        let places = self.order_snapshot(sheet);
        self.wait_until_idle();
        if !self.is_order_unchanged(&places) {
            return Err(EditError::Moved.into());
        }

        let mut user = EditorUser { seen, ..self.user() };
        let values = self.latest_values();
        let mut replica = self.replica.borrow_mut();
        let document = replica.document().ok_or(EditError::Broken(EnginePanic))?;
        apply(document, &values, &mut user, operation.on_sheet(sheet))
    }

    /// Publishes the edit made by a command and updates the display.
    pub(crate) fn show_outcome(self: &Rc<Self>, outcome: CommandOutcome) {
        let CommandOutcome { edit, notices, copied, is_filtered_anew, new_sheet, .. } = outcome;
        let moves_cells = edit.changes.iter().any(rustidocs_sheet::WorkbookChange::moves_cells);
        self.publish(edit);
        // Collaborators locate the selection by row ID, and a sort puts a different row under it.
        if moves_cells {
            self.publish_selection();
        }

        if let Some(sheet) = new_sheet
            && !self.parts.editor.is_editing()
        {
            self.switch_to_sheet(sheet, None);
        }
        if let Some(copied) = copied {
            self.write_to_clipboard(copied);
        }
        if is_filtered_anew {
            (self.report)(BindingEvent::Filters(self.user().saved_filters(self.replica.borrow().workbook())));
            self.show_dimensions();
            self.load_cells(true);
            self.show_charts();
        }
        self.show_clipboard_outline();

        for notice in notices {
            let can_undo = matches!(notice, CommandNotice::Extended(_) | CommandNotice::Removed(1..));
            match notice_message(notice) {
                Some(message) if can_undo => self.offer_undo(&message),
                Some(message) => self.show_message(message),
                None => {}
            }
        }
        (self.report)(BindingEvent::Changed);
    }

    /// Shows a message with a button that undoes the latest edit.
    fn offer_undo(self: &Rc<Self>, message: &str) {
        let overlay = self.parts.grid.ancestor(adw::ToastOverlay::static_type());
        let Some(overlay) = overlay.and_downcast::<adw::ToastOverlay>() else { return };

        let toast = crate::ui::toast(message);
        let binding = Rc::downgrade(self);
        toast.set_button_label(Some(tr("Undo")));
        toast.connect_button_clicked(move |_| {
            if let Some(binding) = binding.upgrade().filter(|binding| binding.parts.grid.is_mapped()) {
                binding.undo_toast.set(None);
                binding.undo();
                binding.focus_editor_or_grid();
            }
        });

        // Otherwise, the new toast would wait for the previous one.
        if let Some(previous) = self.undo_toast.upgrade() {
            previous.dismiss();
        }
        self.undo_toast.set(Some(&toast));
        overlay.add_toast(toast);
    }

    /// Shows the user why a command was rejected.
    pub(crate) fn show_rejection(&self, rejection: &CommandRejection) {
        let event = match rejection {
            CommandRejection::Edit(EditError::Broken(_)) => BindingEvent::Failed,
            other => BindingEvent::Message(rejection_message(other)),
        };
        (self.report)(event);
    }

    /// Returns the local user's details in the form that the editor expects.
    fn user(&self) -> EditorUser {
        self.set_default_year();
        EditorUser {
            role: if self.editable.get() { AccessRole::Write } else { AccessRole::Read },
            context: *self.replica.borrow().workbook().input_context(),
            selected: self
                .with_sheet(|_, sheet| SelectedCells::from_selection(sheet, self.selection()))
                .flatten(),
            own_filters: self.own_filters.borrow().clone(),
            clipboard: self.copied.borrow().clone(),
            ..EditorUser::writer(&self.person.borrow())
        }
    }

    fn publish(self: &Rc<Self>, edit: SheetEdit) {
        if edit.updates.is_empty() && edit.changes.is_empty() {
            return;
        }
        // The button would now undo this edit instead.
        if let Some(toast) = self.undo_toast.upgrade() {
            toast.set_button_label(None);
        }

        self.replica.borrow_mut().untouched = false;
        for update in edit.updates {
            self.outgoing.push(update.into());
        }
        if self.outgoing.is_session_closed() {
            (self.report)(BindingEvent::Ended);
        }
        self.show(&edit.changes);
    }

    /// Applies the selection requested by a command, provided that the user's selection still equals
    /// `before`.
    fn apply_command_selection(self: &Rc<Self>, sheet: &SheetId, before: Selection, next: Selection) {
        if *self.shown.borrow() == *sheet && self.selection() == before && !self.parts.editor.is_editing() {
            // `Grid::select` would scroll to the last column when entire rows are selected.
            self.parts.grid.update(|model| model.selection = model.merges.snap_selection(next));
            self.parts.grid.reveal(next.active);
            self.parts.grid.queue_draw();
            self.handle_grid_event(GridEvent::Selected(next));
        }
    }
}

/// Returns true if an operation can change which sheet or cell the next keystrokes reach.
fn moves_keyboard_target(operation: &Operation) -> bool {
    !matches!(
        operation,
        Operation::Type { .. }
            | Operation::Paste { .. }
            | Operation::Clear { .. }
            | Operation::Format { .. }
            | Operation::Resize { .. }
            | Operation::Gesture(Gesture::Copy { .. } | Gesture::Print | Gesture::RestoreFilter(_))
    )
}

/// Returns a user-facing message explaining why a command was rejected.
pub(crate) fn rejection_message(rejection: &CommandRejection) -> String {
    match rejection {
        // The parser knows more than the code says.
        CommandRejection::Edit(EditError::Formula(error)) => to_sentence(&error.to_string()),
        other => error_message(&other.code(), &other.to_string()),
    }
}

fn notice_message(notice: CommandNotice) -> Option<String> {
    Some(match notice {
        CommandNotice::Partial => tr(PARTIAL).into(),
        CommandNotice::Emptied(count) => trn!(
            "Merging keeps only one value, so one cell was cleared. Undo to restore it.",
            "Merging keeps only one value, so {count} cells were cleared. Undo to restore them.",
            count,
            count
        ),
        CommandNotice::Removed(0) => tr("No duplicate rows were found.").into(),
        CommandNotice::Removed(count) => {
            trn!("One duplicate row was removed.", "{count} duplicate rows were removed.", count, count)
        }
        CommandNotice::Unlisted => {
            tr("The value was entered, but it isn’t in this cell’s dropdown list.").into()
        }
        CommandNotice::Extended(total) => interpolate(
            tr("The total in {cell} now includes the new value. Undo to leave it out."),
            &[("cell", &total.name())],
        ),
        // This notice is shown in the find bar instead.
        CommandNotice::Replaced { .. } => return None,
    })
}

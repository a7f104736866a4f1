//! Displays and resolves conflicts in the workbook.

use std::rc::Rc;

use rustidocs_editor::Operation;

use crate::sheet::binding::Binding;
use crate::sheet::conflicts::{self, ConflictEvent};

impl Binding {
    /// Updates the conflict bar.
    pub(crate) fn show_conflicts(self: &Rc<Self>) {
        let locale = self.replica.borrow().workbook().input_context().locale;
        let Some(conflicts) = self.replica.borrow_mut().document().map(|it| it.conflicts(&locale)) else {
            return;
        };
        let binding = Rc::downgrade(self);
        self.parts.conflicts.show(conflicts::list(&conflicts), move |event| {
            let Some(binding) = binding.upgrade() else { return };
            binding.end_typing();
            binding.focus();
            match event {
                ConflictEvent::Go(address) => binding.go_to_name(&address),
                ConflictEvent::Resolve(conflicts, keep) => {
                    binding.run(Operation::ResolveConflicts { conflicts, keep })
                }
            }
        });
    }
}

//! Actions that need the values of formulas, such as a sort. They wait until these are computed.

use std::rc::{Rc, Weak};
use std::sync::Arc;
use std::time::Duration;

use gtk::glib;
use relm4::gtk;
use rustidocs_calc::{EvaluatorClient, Values};
use rustidocs_document::people::presence::SheetCursor;
use shared::limits::VALUES_WAIT_SECONDS_MAX;

use super::background::{MOVED, Places};
use crate::i18n::{msgid, tr};
use crate::sheet::binding::{Binding, BindingEvent};
use crate::sheet::selection::Selection;

/// Time between two looks at the evaluator.
const LOOK_EVERY: Duration = Duration::from_millis(10);

const TOO_SLOW: &str = msgid("Formulas are still being computed. Try again in a moment.");

type Act = Box<dyn FnOnce(&Rc<Binding>, &Values, Selection)>;

impl Binding {
    /// Acts when the document is back and its formulas are computed. Later edits wait behind it, also those
    /// of others. `act` gets the values, and the place that `cells` have by then.
    pub(crate) fn with_values(
        self: &Rc<Self>,
        cells: Selection,
        act: impl FnOnce(&Rc<Binding>, &Values, Selection) + 'static,
    ) {
        if let Some(cells) = self.with_sheet(|_, sheet| sheet.cursor(&cells)).flatten() {
            self.when_back(Places::ANY, |binding| binding.when_computed(cells, Box::new(act)));
        }
    }

    fn when_computed(self: &Rc<Self>, cells: SheetCursor, act: Act) {
        let Some(values) = self.settled_values() else {
            let limit = Duration::from_secs(VALUES_WAIT_SECONDS_MAX);
            let computed = glib::future_with_timeout(limit, computed(Rc::downgrade(self)));
            return self.expect(computed, |binding, computed| match computed {
                Ok(()) => binding.when_computed(cells, act),
                Err(_) => (binding.report)(BindingEvent::Message(tr(TOO_SLOW).into())),
            });
        };
        match self.with_sheet(|_, sheet| sheet.selected(&cells)).flatten() {
            Some(cells) => act(self, &values, cells),
            None => (self.report)(BindingEvent::Message(tr(MOVED).into())),
        }
    }

    /// The newest values. Those that are drawn may be a moment behind.
    pub(crate) fn latest_values(&self) -> Arc<Values> {
        self.evaluator.borrow().as_ref().map_or_else(Arc::default, EvaluatorClient::values)
    }

    /// The values of all formulas, if they include every edit.
    fn settled_values(&self) -> Option<Arc<Values>> {
        let evaluator = self.evaluator.borrow();
        evaluator.as_ref().map_or_else(|| Some(Arc::default()), |one| one.wait(Duration::ZERO))
    }
}

/// Waits until the formulas are computed, or the page is gone.
async fn computed(binding: Weak<Binding>) {
    while binding.upgrade().is_some_and(|binding| binding.settled_values().is_none()) {
        glib::timeout_future(LOOK_EVERY).await;
    }
}

//! Keys that the page cannot take when they are pressed: its document has not arrived, or the focus is on a
//! button. They are kept, and GTK gets them again when the page is ready. So they mean the same as ever, also
//! with dead keys and input methods.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::rc::Rc;

use adw::prelude::*;
use gtk::{gdk, glib};
use relm4::{adw, gtk};

use crate::session::limits::TYPE_AHEAD_KEYS_MAX;
use crate::ui::keys::types;

/// The kept keys of one window.
#[derive(Default)]
pub(super) struct TypeAhead {
    keys: RefCell<VecDeque<gdk::Event>>,
    /// True while a document is on its way.
    is_waiting: Cell<bool>,
    /// The key that GTK got again last. `None` while no keys are replayed.
    replayed: RefCell<Option<gdk::Event>>,
}

impl TypeAhead {
    /// Listens to the keys of a window. `pages` holds its page. `focus` is called for a letter that no widget
    /// took. It must move the focus to the page, and then call [`TypeAhead::replay`] if the page is ready.
    pub(super) fn attach(
        root: &adw::ApplicationWindow,
        pages: &impl IsA<gtk::Widget>,
        focus: impl Fn() + 'static,
    ) -> Rc<TypeAhead> {
        let this = Rc::new(TypeAhead::default());
        // The shortcuts of the window come before this, so they work while a document does not arrive.
        let (early, own) = (gtk::EventControllerKey::new(), Rc::clone(&this));
        early.set_propagation_phase(gtk::PropagationPhase::Capture);
        early.connect_key_pressed(move |keys, _, _, _| (own.is_holding() && own.keep(keys)).into());
        pages.add_controller(early);

        let (lost, own) = (gtk::EventControllerKey::new(), Rc::clone(&this));
        lost.connect_key_pressed(move |keys, key, _, modifiers| {
            let widget = keys.widget().and_then(|window| window.root()?.focus());
            let in_menu =
                widget.as_ref().is_some_and(|it| it.ancestor(gtk::Popover::static_type()).is_some());
            let was_holding = own.is_holding();
            let is_for_page = types(key, modifiers) && !in_menu || was_holding && widget.is_none();
            let is_kept = is_for_page && own.keep(keys);
            if is_kept && (!was_holding || widget.is_some()) {
                focus();
            }
            is_kept.into()
        });
        root.add_controller(lost);
        this
    }

    /// Keeps all keys for the page from now on.
    pub(super) fn wait(&self) {
        self.is_waiting.set(true);
    }

    /// Gives the kept keys to the widget with the focus.
    pub(super) fn replay(self: &Rc<Self>) {
        self.is_waiting.set(false);
        if self.replayed.borrow().is_none() && self.replay_next().is_continue() {
            // Each key has had its effect when GTK is idle again.
            let own = Rc::clone(self);
            glib::idle_add_local(move || own.replay_next());
        }
    }

    /// Drops the kept keys, because their document will not come. Returns the letters among them.
    pub(super) fn give_up(&self) -> String {
        self.is_waiting.set(false);
        let keys = self.keys.take().into_iter().filter_map(|event| event.downcast::<gdk::KeyEvent>().ok());
        let letter = |key: gdk::KeyEvent| match key.keyval() {
            gdk::Key::Return | gdk::Key::Tab => Some(' '),
            other => other.to_unicode().filter(|_| types(other, key.modifier_state())),
        };
        keys.filter_map(letter).collect()
    }

    fn is_holding(&self) -> bool {
        self.is_waiting.get() || !self.keys.borrow().is_empty()
    }

    /// Keeps the current key. Returns false if it was kept before, and has its turn now.
    fn keep(&self, controller: &gtk::EventControllerKey) -> bool {
        let Some(event) = controller.current_event() else { return false };
        if self.replayed.borrow().as_ref().is_some_and(|replayed| replayed.as_ptr() == event.as_ptr()) {
            return false;
        }
        let mut keys = self.keys.borrow_mut();
        if keys.len() < TYPE_AHEAD_KEYS_MAX {
            keys.push_back(event);
        } else if let Some(display) = event.display() {
            display.beep();
        }
        true
    }

    fn replay_next(&self) -> glib::ControlFlow {
        let next = if self.is_waiting.get() { None } else { self.keys.borrow_mut().pop_front() };
        self.replayed.replace(next.clone());
        let Some(event) = next else { return glib::ControlFlow::Break };
        if let Some(display) = event.display() {
            display.put_event(event);
        }
        glib::ControlFlow::Continue
    }
}

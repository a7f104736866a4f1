//! Buffers keystrokes that the page cannot handle yet, because its document has not loaded, a command is
//! still running, or a button has focus. They are replayed through GTK once the page is ready, so they behave
//! as usual, even with dead keys and input methods.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::rc::Rc;

use adw::prelude::*;
use gtk::{gdk, glib};
use relm4::{adw, gtk};

use crate::session::limits::TYPE_AHEAD_KEYS_MAX;
use crate::ui::keys::is_text_input;

/// One window's buffered keystrokes.
#[derive(Default)]
pub(super) struct TypeAhead {
    keys: RefCell<VecDeque<gdk::Event>>,
    /// True while a document is loading, or a command is running.
    is_waiting: Cell<bool>,
    /// The most recently replayed key. `None` when not replaying.
    replayed: RefCell<Option<gdk::Event>>,
}

impl TypeAhead {
    /// Listens for a window's key events. `pages` is the widget that contains the page. The `focus` callback
    /// runs when no widget handles a typed character. The callback must focus the page, then call
    /// [`TypeAhead::replay`] if the page is ready.
    pub(super) fn attach(
        root: &adw::ApplicationWindow,
        pages: &impl IsA<gtk::Widget>,
        focus: impl Fn() + 'static,
    ) -> Rc<TypeAhead> {
        let this = Rc::new(TypeAhead::default());
        // The window's shortcuts run first, so they work while a document is still loading.
        let (early, own) = (gtk::EventControllerKey::new(), Rc::clone(&this));
        early.set_propagation_phase(gtk::PropagationPhase::Capture);
        early.connect_key_pressed(move |keys, _, _, _| (own.is_buffering() && own.buffer_key(keys)).into());
        pages.add_controller(early);

        let (lost, own) = (gtk::EventControllerKey::new(), Rc::clone(&this));
        lost.connect_key_pressed(move |keys, key, _, modifiers| {
            let widget = keys.widget().and_then(|window| window.root()?.focus());
            let in_menu =
                widget.as_ref().is_some_and(|it| it.ancestor(gtk::Popover::static_type()).is_some());
            let was_holding = own.is_buffering();
            let is_for_page = is_text_input(key, modifiers) && !in_menu || was_holding && widget.is_none();
            let is_kept = is_for_page && own.buffer_key(keys);
            if is_kept && (!was_holding || widget.is_some()) {
                focus();
            }
            is_kept.into()
        });
        root.add_controller(lost);
        this
    }

    /// Starts buffering all keystrokes for the page.
    pub(super) fn start_buffering(&self) {
        self.is_waiting.set(true);
    }

    /// Replays the buffered keystrokes to the focused widget.
    pub(super) fn replay(self: &Rc<Self>) {
        self.is_waiting.set(false);
        if self.replayed.borrow().is_none() && self.replay_next().is_continue() {
            // By the time GTK is idle again, all replayed keystrokes have been processed.
            let own = Rc::clone(self);
            glib::idle_add_local(move || own.replay_next());
        }
    }

    /// Discards the buffered keystrokes because their document will not load. Returns the characters typed.
    pub(super) fn discard(&self) -> String {
        self.is_waiting.set(false);
        let keys = self.keys.take().into_iter().filter_map(|event| event.downcast::<gdk::KeyEvent>().ok());
        let letter = |key: gdk::KeyEvent| match key.keyval() {
            gdk::Key::Return | gdk::Key::Tab => Some(' '),
            other => other.to_unicode().filter(|_| is_text_input(other, key.modifier_state())),
        };
        keys.filter_map(letter).collect()
    }

    fn is_buffering(&self) -> bool {
        self.is_waiting.get() || !self.keys.borrow().is_empty()
    }

    /// Buffers the current key. Returns false if it is being replayed.
    fn buffer_key(&self, controller: &gtk::EventControllerKey) -> bool {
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

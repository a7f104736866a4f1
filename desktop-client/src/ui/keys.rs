//! Distinguishes text input keys from keyboard shortcuts, and from the keys that an input method needs.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use relm4::gtk;
use relm4::gtk::gdk::{Key, ModifierType};
use relm4::gtk::glib;
use relm4::gtk::prelude::*;

/// Returns true if a key types a character or starts a compose sequence, as dead keys and the Compose key do.
pub fn is_text_input(key: Key, modifiers: ModifierType) -> bool {
    let shortcut = ModifierType::CONTROL_MASK
        | ModifierType::ALT_MASK
        | ModifierType::SUPER_MASK
        | ModifierType::META_MASK;
    let begins = key == Key::Multi_key || key.name().is_some_and(|name| name.starts_with("dead_"));
    !modifiers.intersects(shortcut) && (begins || key.to_unicode().is_some_and(|letter| !letter.is_control()))
}

/// Passes key presses to `on_key` before the text fields in `widget` get them. `on_key` returns true if it
/// has handled the key. While an input method is composing text, it gets the keys instead.
///
/// Korean input has no confirmation step, so a key such as Enter ends the syllable and also has its usual
/// effect. `on_key` then gets the key once the syllable is in the field.
pub fn intercept(widget: &impl IsA<gtk::Widget>, on_key: impl Fn(Key, ModifierType) -> bool + 'static) {
    let interceptor = Interceptor::new(widget.as_ref(), on_key);
    let keys = gtk::EventControllerKey::new();
    keys.set_propagation_phase(gtk::PropagationPhase::Capture);
    keys.connect_key_pressed(move |_, key, _, modifiers| interceptor.press(key, modifiers).into());
    widget.add_controller(keys);
}

struct Interceptor {
    on_key: Box<dyn Fn(Key, ModifierType) -> bool>,
    /// The text that the input method is composing.
    preedit: RefCell<String>,
    /// The key that is ending a Korean syllable.
    held: Cell<Option<(Key, ModifierType)>>,
}

impl Interceptor {
    fn new(widget: &gtk::Widget, on_key: impl Fn(Key, ModifierType) -> bool + 'static) -> Rc<Interceptor> {
        let on_key = Box::new(on_key);
        let interceptor = Rc::new(Interceptor { on_key, preedit: RefCell::default(), held: Cell::default() });
        interceptor.watch(widget);
        interceptor
    }

    /// Follows the composition in a widget's text fields.
    fn watch(self: &Rc<Self>, widget: &gtk::Widget) {
        let weak = Rc::downgrade(self);
        let on_preedit = move |text: &str| _ = weak.upgrade().map(|it| it.preedit.replace(text.to_owned()));
        let weak = Rc::downgrade(self);
        let on_change = move || _ = weak.upgrade().map(Interceptor::release_held_key);

        if let Some(field) = widget.downcast_ref::<gtk::Text>() {
            field.connect_preedit_changed(move |_, text| on_preedit(text));
            field.connect_changed(move |_| on_change());
        } else if let Some(field) = widget.downcast_ref::<gtk::TextView>() {
            field.connect_preedit_changed(move |_, text| on_preedit(text));
            field.buffer().connect_changed(move |_| on_change());
        } else {
            for child in std::iter::successors(widget.first_child(), gtk::Widget::next_sibling) {
                self.watch(&child);
            }
        }
    }

    fn press(&self, key: Key, modifiers: ModifierType) -> bool {
        self.held.set(None);
        let last = self.preedit.borrow().chars().next_back();
        let Some(last) = last else { return (self.on_key)(key, modifiers) };
        // Escape switches the input method to Latin letters.
        let ends_syllable = is_hangul(last) && !is_text_input(key, modifiers) && key != Key::Escape;
        self.held.set(ends_syllable.then_some((key, modifiers)));
        false
    }

    fn release_held_key(self: Rc<Self>) {
        // The field is still inserting the text. An input method that sends the key again cancels this.
        if self.held.get().is_some() {
            glib::idle_add_local_once(move || {
                _ = self.held.take().map(|(key, held)| (self.on_key)(key, held))
            });
        }
    }
}

/// Returns true for a Korean letter or syllable.
fn is_hangul(character: char) -> bool {
    matches!(character, '\u{1100}'..='\u{11ff}' | '\u{3130}'..='\u{318f}' | '\u{ac00}'..='\u{d7a3}')
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ui::testing::run_on_display;

    #[test]
    fn input_method_gets_keys_first_and_only_korean_passes_enter_on() {
        run_on_display(|| {
            for (composed, expected) in [("글", vec!["글"]), ("にほん", vec![])] {
                let entry = gtk::Entry::new();
                let field = entry.delegate().and_downcast::<gtk::Text>().unwrap();
                let entered: Rc<RefCell<Vec<String>>> = Rc::default();
                let texts = Rc::clone(&entered);
                let source = field.clone();
                let on_key = move |_, _| {
                    texts.borrow_mut().push(source.text().into());
                    true
                };
                let interceptor = Interceptor::new(entry.upcast_ref(), on_key);

                field.emit_preedit_changed(composed);
                assert!(!interceptor.press(Key::Return, ModifierType::empty()));
                field.emit_preedit_changed("");
                field.set_text(composed);
                while glib::MainContext::default().iteration(false) {}
                assert_eq!(*entered.borrow(), expected);
                assert!(interceptor.press(Key::Return, ModifierType::empty()));
            }
        });
    }
}

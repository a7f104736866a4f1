//! Distinguishes text input keys from keyboard shortcuts.

use relm4::gtk::gdk::{Key, ModifierType};

/// Returns true if a key types a character or starts a compose sequence, as dead keys and the Compose key do.
pub fn is_text_input(key: Key, modifiers: ModifierType) -> bool {
    let shortcut = ModifierType::CONTROL_MASK
        | ModifierType::ALT_MASK
        | ModifierType::SUPER_MASK
        | ModifierType::META_MASK;
    let begins = key == Key::Multi_key || key.name().is_some_and(|name| name.starts_with("dead_"));
    !modifiers.intersects(shortcut) && (begins || key.to_unicode().is_some_and(|letter| !letter.is_control()))
}

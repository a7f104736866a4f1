//! The ways to show texts that a person chooses: the source view and the zoom. Each is kept in a small file.

use std::cell::Cell;
use std::path::PathBuf;
use std::str::FromStr;

use gtk::gdk::{Key, ModifierType};
use gtk::glib;
use gtk::prelude::*;
use relm4::gtk;

/// The name under which the choice of the source view is kept.
pub(super) const SOURCE: &str = "source-view";
const ZOOM: &str = "text-zoom";

/// Sizes of the text, percent.
const ZOOM_USUAL: u32 = 100;
const ZOOM_STEP: u32 = 10;
const ZOOM_MIN: u32 = 50;
const ZOOM_MAX: u32 = 300;

/// Returns what was kept under a name.
pub(crate) fn recall<T: FromStr>(name: &str) -> Option<T> {
    std::fs::read_to_string(folder().join(name)).ok()?.parse().ok()
}

/// Keeps a choice for all later texts and windows.
pub(crate) fn keep(name: &str, value: impl ToString) {
    let made = rustidocs_runtime::fs::create_private_dir(&folder());
    if let Err(error) = made.and_then(|()| std::fs::write(folder().join(name), value.to_string())) {
        tracing::warn!(%error, name, "a choice is not remembered");
    }
}

fn folder() -> PathBuf {
    glib::user_state_dir().join("rustidocs")
}

/// Lets Ctrl with `+`, `-` and `0` change the size of the letters in a view.
pub(super) fn zoom_by_keys(view: &impl IsA<gtk::Widget>) {
    let style = gtk::CssProvider::new();
    view.style_context().add_provider(&style, gtk::STYLE_PROVIDER_PRIORITY_USER);
    let show = move |percent: u32| {
        let percent = percent.clamp(ZOOM_MIN, ZOOM_MAX);
        // Texts have letters that are a fifth larger than those of the desktop.
        style.load_from_data(&format!("textview {{ font-size: {}%; }}", percent * 6 / 5));
        percent
    };
    let percent = Cell::new(show(recall(ZOOM).unwrap_or(ZOOM_USUAL)));
    let keys = gtk::EventControllerKey::new();
    keys.connect_key_pressed(move |_, key, _, modifiers| {
        percent.set(show(match key {
            _ if !modifiers.contains(ModifierType::CONTROL_MASK) => return glib::Propagation::Proceed,
            Key::plus | Key::equal | Key::KP_Add => percent.get() + ZOOM_STEP,
            Key::minus | Key::KP_Subtract => percent.get() - ZOOM_STEP,
            Key::_0 | Key::KP_0 => ZOOM_USUAL,
            _ => return glib::Propagation::Proceed,
        }));
        keep(ZOOM, percent.get());
        glib::Propagation::Stop
    });
    view.add_controller(keys);
}

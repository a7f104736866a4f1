//! Display preferences for text documents: source view and zoom. Each is stored in a small file.

use std::cell::Cell;
use std::path::PathBuf;
use std::rc::Rc;
use std::str::FromStr;

use gtk::gdk::{Key, ModifierType};
use gtk::glib;
use gtk::prelude::*;
use relm4::gtk;

/// The key for the source view preference.
pub(super) const SOURCE: &str = "source-view";
const ZOOM: &str = "text-zoom";

/// Zoom levels, in percent.
const ZOOM_USUAL: u32 = 100;
const ZOOM_STEP: u32 = 10;
const ZOOM_MIN: u32 = 50;
const ZOOM_MAX: u32 = 300;

/// Loads a stored preference.
pub(crate) fn load<T: FromStr>(name: &str) -> Option<T> {
    std::fs::read_to_string(directory().join(name)).ok()?.parse().ok()
}

/// Stores a preference for all future documents and windows.
pub(crate) fn store(name: &str, value: impl ToString) {
    let made = rustidocs_runtime::fs::create_private_dir(&directory());
    if let Err(error) = made.and_then(|()| std::fs::write(directory().join(name), value.to_string())) {
        tracing::warn!(%error, name, "failed to save a preference");
    }
}

fn directory() -> PathBuf {
    glib::user_state_dir().join("rustidocs")
}

/// Adds the zoom shortcuts Ctrl+`+`, Ctrl+`-` and Ctrl+`0`, which control a view's font size.
pub(super) fn add_zoom_shortcuts(view: &impl IsA<gtk::Widget>) {
    let style = gtk::CssProvider::new();
    view.style_context().add_provider(&style, gtk::STYLE_PROVIDER_PRIORITY_USER);
    let show = move |percent: u32| {
        let percent = percent.clamp(ZOOM_MIN, ZOOM_MAX);
        // Document text is 20% larger than the desktop font.
        style.load_from_data(&format!("textview {{ font-size: {}%; }}", percent * 6 / 5));
        percent
    };
    let percent = Rc::new(Cell::new(show(load(ZOOM).unwrap_or(ZOOM_USUAL))));
    // The user may have zoomed in another document while this one was hidden.
    let (current, restore) = (Rc::clone(&percent), show.clone());
    view.connect_realize(move |_| {
        if let Some(saved) = load(ZOOM).filter(|saved| *saved != current.get()) {
            current.set(restore(saved));
        }
    });
    let keys = gtk::EventControllerKey::new();
    keys.connect_key_pressed(move |_, key, _, modifiers| {
        percent.set(show(match key {
            _ if !modifiers.contains(ModifierType::CONTROL_MASK) => return glib::Propagation::Proceed,
            Key::plus | Key::equal | Key::KP_Add => percent.get() + ZOOM_STEP,
            Key::minus | Key::KP_Subtract => percent.get() - ZOOM_STEP,
            Key::_0 | Key::KP_0 => ZOOM_USUAL,
            _ => return glib::Propagation::Proceed,
        }));
        store(ZOOM, percent.get());
        glib::Propagation::Stop
    });
    view.add_controller(keys);
}

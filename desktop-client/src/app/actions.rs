//! Actions of menus and keys.

use adw::prelude::*;
use gtk::gio::ActionEntry;
use gtk::glib;
use relm4::prelude::*;
use relm4::{adw, gtk};
use rustidocs_document::Kind;

use super::asking::{Ask, AskAbout};
use super::{App, AppMsg};
use crate::page::PageInput;

type Entry = ActionEntry<adw::ApplicationWindow>;

/// Keys of the window's actions. `ui/shortcuts.ui` shows the same keys to the person.
const KEYS: &[(&str, &[&str])] = &[
    ("win.new-text", &["<Control>n"]),
    ("win.new-sheet", &["<Control><Shift>n"]),
    ("win.open-file", &["<Control>o"]),
    ("win.save-file", &["<Control>s"]),
    ("win.print", &["<Control>p"]),
    ("win.rename-open", &["<Shift>F2"]),
    ("win.history", &["<Control><Shift>h"]),
    ("win.search-documents", &["<Control>k"]),
    ("win.undo", &["<Control>z"]),
    ("win.redo", &["<Control><Shift>z", "<Control>y"]),
    ("win.find", &["<Control>f", "<Control>h"]),
    ("win.comment", &["<Control><Alt>m"]),
    ("win.shortcuts", &["<Control>question"]),
    ("window.close", &["<Control>w", "<Control>q"]),
];

/// Installs the actions of a window and their keys.
pub(super) fn install(window: &adw::ApplicationWindow, sender: &ComponentSender<App>) {
    let does = |name: &str, message: fn() -> AppMsg| {
        let sender = sender.input_sender().clone();
        Entry::builder(name).activate(move |_, _, _| sender.emit(message())).build()
    };
    window.add_action_entries([
        does("new-text", || AppMsg::Create(Kind::Text)),
        does("new-sheet", || AppMsg::Create(Kind::Sheet)),
        does("open-file", || AppMsg::OpenFile(None)),
        does("open-folder", || AppMsg::OpenFolder),
        does("save-file", || AppMsg::SaveFile),
        does("print", || AppMsg::Print),
        does("rename-open", || AppMsg::AskAbout(AskAbout::Rename, None)),
        does("delete-open", || AppMsg::AskAbout(AskAbout::Delete, None)),
        does("share", || AppMsg::AskAbout(AskAbout::Share, None)),
        does("history", || AppMsg::AskAbout(AskAbout::History, None)),
        does("trash", || AppMsg::Ask(Ask::Trash)),
        does("members", || AppMsg::Ask(Ask::Members)),
        does("audit", || AppMsg::Ask(Ask::Audit)),
        does("cluster", || AppMsg::Ask(Ask::Cluster)),
        does("account", || AppMsg::Ask(Ask::Account)),
        does("search-documents", || AppMsg::SearchDocuments),
        does("undo", || AppMsg::ToPage(PageInput::Undo)),
        does("redo", || AppMsg::ToPage(PageInput::Redo)),
        does("find", || AppMsg::ToPage(PageInput::Find)),
        does("comment", || AppMsg::Comment),
        does("shortcuts", || AppMsg::Shortcuts),
        does("about", || AppMsg::About),
        about_one("rename", sender, AskAbout::Rename),
        about_one("star", sender, AskAbout::Star),
        about_one("copy", sender, AskAbout::Copy),
        about_one("move", sender, AskAbout::Move),
        about_one("delete", sender, AskAbout::Delete),
        appearance(),
    ]);
    let app = relm4::main_application();
    for (action, keys) in KEYS {
        app.set_accels_for_action(action, keys);
    }
}

/// Makes an action on one document. The target of the action is the id of the document.
fn about_one(name: &str, sender: &ComponentSender<App>, ask: AskAbout) -> Entry {
    let sender = sender.input_sender().clone();
    Entry::builder(name)
        .parameter_type(Some(glib::VariantTy::STRING))
        .activate(move |_, _, target| {
            let id = target.and_then(|target| target.str()).and_then(|id| id.parse().ok());
            if let Some(id) = id {
                sender.emit(AppMsg::AskAbout(ask, Some(id)));
            }
        })
        .build()
}

/// Makes the action that chooses a light look, a dark look, or that of the desktop.
fn appearance() -> Entry {
    Entry::builder("appearance")
        .parameter_type(Some(glib::VariantTy::STRING))
        .state("default".to_variant())
        .activate(|_, action, target| {
            let Some(target) = target else { return };
            let scheme = match target.str() {
                Some("light") => adw::ColorScheme::ForceLight,
                Some("dark") => adw::ColorScheme::ForceDark,
                _ => adw::ColorScheme::Default,
            };
            adw::StyleManager::default().set_color_scheme(scheme);
            action.set_state(target);
        })
        .build()
}

//! Actions for menus and keyboard shortcuts.

use adw::prelude::*;
use gtk::gio::ActionEntry;
use gtk::glib;
use relm4::prelude::*;
use relm4::{adw, gtk};
use rustidocs_document::DocumentKind;

use super::prompts::{DocumentAction, FolderAction, ServiceDialog};
use super::{App, AppMsg};
use crate::page::PageInput;
use crate::text::preferences;

type WindowAction = ActionEntry<adw::ApplicationWindow>;

/// The key for the theme preference.
const APPEARANCE: &str = "appearance";

/// Keyboard shortcuts for the window's actions. The user-facing list of these shortcuts is in
/// `ui/shortcuts.ui`.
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

/// Installs a window's actions and their shortcuts.
pub(super) fn install(window: &adw::ApplicationWindow, sender: &ComponentSender<App>) {
    let does = |name: &str, message: fn() -> AppMsg| {
        let sender = sender.input_sender().clone();
        WindowAction::builder(name).activate(move |_, _, _| sender.emit(message())).build()
    };
    let with_target = |name: &str, message: Box<dyn Fn(String) -> Option<AppMsg>>| {
        let sender = sender.input_sender().clone();
        let action = WindowAction::builder(name).parameter_type(Some(glib::VariantTy::STRING));
        action.activate(move |_, _, it| _ = it.and_then(|it| sender.send(message(it.get()?)?).ok())).build()
    };
    let on_document = |name, ask| {
        with_target(name, Box::new(move |id| Some(AppMsg::AskAbout(ask, Some(id.parse().ok()?)))))
    };
    window.add_action_entries([
        does("new-text", || AppMsg::Create(DocumentKind::Text)),
        does("new-sheet", || AppMsg::Create(DocumentKind::Sheet)),
        does("from-template", || AppMsg::Ask(ServiceDialog::Template)),
        does("open-file", || AppMsg::OpenFile(None)),
        does("open-folder", || AppMsg::OpenFolder),
        does("save-file", || AppMsg::SaveFile),
        does("print", || AppMsg::Print),
        does("rename-open", || AppMsg::AskAbout(DocumentAction::Rename, None)),
        does("delete-open", || AppMsg::AskAbout(DocumentAction::Delete, None)),
        does("share", || AppMsg::AskAbout(DocumentAction::Share, None)),
        does("history", || AppMsg::AskAbout(DocumentAction::History, None)),
        does("your-name", || AppMsg::Ask(ServiceDialog::Name)),
        does("inbox", || AppMsg::Ask(ServiceDialog::Inbox)),
        does("new-folder", || AppMsg::Folder(FolderAction::Create)),
        does("share-folder", || AppMsg::Folder(FolderAction::Share)),
        does("rename-folder", || AppMsg::Folder(FolderAction::Rename)),
        does("move-folder", || AppMsg::Folder(FolderAction::Move)),
        does("delete-folder", || AppMsg::Folder(FolderAction::Delete)),
        does("trash", || AppMsg::Ask(ServiceDialog::Trash)),
        does("members", || AppMsg::Ask(ServiceDialog::Members)),
        does("audit", || AppMsg::Ask(ServiceDialog::Audit)),
        does("cluster", || AppMsg::Ask(ServiceDialog::Cluster)),
        does("account", || AppMsg::Ask(ServiceDialog::Account)),
        does("search-documents", || AppMsg::SearchDocuments),
        does("undo", || AppMsg::ToPage(PageInput::Undo)),
        does("redo", || AppMsg::ToPage(PageInput::Redo)),
        does("find", || AppMsg::ToPage(PageInput::Find)),
        does("comment", || AppMsg::Comment),
        does("shortcuts", || AppMsg::Shortcuts),
        does("about", || AppMsg::About),
        on_document("rename", DocumentAction::Rename),
        on_document("star", DocumentAction::Star),
        on_document("copy", DocumentAction::Copy),
        on_document("move", DocumentAction::Move),
        on_document("delete", DocumentAction::Delete),
        with_target("open-link", Box::new(|url| Some(AppMsg::OpenLink(url)))),
        create_theme_action(),
    ]);
    let app = relm4::main_application();
    for (action, keys) in KEYS {
        app.set_accels_for_action(action, keys);
    }
}

/// Restores the saved theme, and creates the action that selects the light, dark or system theme.
fn create_theme_action() -> WindowAction {
    let saved = preferences::load(APPEARANCE).unwrap_or_else(|| "default".to_owned());
    apply_theme(&saved);
    WindowAction::builder("appearance")
        .parameter_type(Some(glib::VariantTy::STRING))
        .state(saved.to_variant())
        .activate(|_, action, target| {
            let Some(theme) = target.and_then(glib::Variant::str) else { return };
            apply_theme(theme);
            preferences::store(APPEARANCE, theme);
            action.set_state(&theme.to_variant());
        })
        .build()
}

fn apply_theme(theme: &str) {
    adw::StyleManager::default().set_color_scheme(match theme {
        "light" => adw::ColorScheme::ForceLight,
        "dark" => adw::ColorScheme::ForceDark,
        _ => adw::ColorScheme::Default,
    });
}

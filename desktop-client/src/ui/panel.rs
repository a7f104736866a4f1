//! Dialogs that stay open while sending requests, and their shared widgets.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use adw::prelude::*;
use gtk::glib;
use relm4::{adw, gtk};
use rustidocs_document::users::Author;

use super::accessible::{flat_icon_button, with_accessible_name};
use super::adaptive::{is_narrow, wrap_box};
use super::clipboard::copy_text;
use super::widgets::vbox;
use crate::i18n::tr;
use crate::session::{Api, DirectoryError};

/// The result of a dialog's requests. Errors are shown to the user.
pub type PanelResult = Result<(), DirectoryError>;

/// An open dialog, with its dialog-specific state in `parts`. Handlers hold only weak references, so it is
/// dropped when its window closes.
pub struct Panel<T> {
    /// The dialog window.
    pub window: adw::Window,
    /// The dialog's header bar.
    pub header: adw::HeaderBar,
    /// The overlay that displays toasts.
    pub toasts: adw::ToastOverlay,
    /// The client for the document service.
    pub api: Api,
    /// The dialog-specific widgets and state.
    pub parts: T,
}

impl<T: 'static> Panel<T> {
    /// Opens a dialog with this width and height in pixels.
    pub fn open(
        (parent, api): (&(impl IsA<gtk::Window> + IsA<gtk::Widget>), Api),
        title: &str,
        size: (i32, i32),
        content: &impl IsA<gtk::Widget>,
        parts: T,
    ) -> Rc<Panel<T>> {
        let window = adw::Window::new();
        let (header, toasts) = set_up_dialog(&window, parent, title, size, content);
        let panel = Rc::new(Panel { window, header, toasts, api, parts });
        let alive = Cell::new(Some(Rc::clone(&panel)));
        panel.window.connect_close_request(move |_| {
            alive.take();
            glib::Propagation::Proceed
        });
        panel.window.present();
        panel
    }

    /// Spawns a task.
    pub fn run(self: &Rc<Self>, work: impl AsyncFnOnce(&Rc<Self>) -> PanelResult + 'static) {
        let panel = Rc::clone(self);
        relm4::spawn_local(async move {
            if let Err(error) = work(&panel).await {
                show_error(&panel.toasts, &error);
            }
        });
    }

    /// Returns a function that starts the task unless it is already running.
    pub fn action<W: AsyncFn(&Rc<Self>) -> PanelResult + 'static>(self: &Rc<Self>, work: W) -> Box<dyn Fn()> {
        let (panel, work) = (Rc::downgrade(self), Rc::new(work));
        Box::new(move || {
            if let Some(panel) = panel.upgrade().filter(|_| Rc::strong_count(&work) == 1) {
                let work = Rc::clone(&work);
                panel.run(async move |panel| work(panel).await);
            }
        })
    }

    /// Creates a button with the accessible name `name`.
    pub fn button(
        self: &Rc<Self>,
        label: &str,
        name: &str,
        work: impl AsyncFn(&Rc<Self>) -> PanelResult + 'static,
    ) -> gtk::Button {
        let button = text_button(label, name);
        let action = self.action(work);
        button.connect_clicked(move |_| action());
        button
    }
}

/// Turns a window into a modal dialog with this width and height in pixels. Returns its header bar, and the
/// overlay that displays toasts.
pub fn set_up_dialog(
    window: &adw::Window,
    parent: &(impl IsA<gtk::Window> + IsA<gtk::Widget>),
    title: &str,
    (width, height): (i32, i32),
    content: &impl IsA<gtk::Widget>,
) -> (adw::HeaderBar, adw::ToastOverlay) {
    let header = adw::HeaderBar::new();
    let toasts = adw::ToastOverlay::new();
    toasts.set_child(Some(content));
    toasts.set_vexpand(true);
    window.set_transient_for(Some(parent));
    window.set_modal(true);
    window.set_title(Some(title));
    window.set_content(Some(&vbox(0, &[&header, &toasts])));
    window.set_default_size(if is_narrow(parent) { parent.width() } else { width }, height);

    let keys = gtk::ShortcutController::new();
    let close = gtk::NamedAction::new("window.close");
    keys.add_shortcut(gtk::Shortcut::new(gtk::ShortcutTrigger::parse_string("Escape"), Some(close)));
    window.add_controller(keys);
    (header, toasts)
}

/// Shows why a dialog's request has failed.
pub fn show_error(toasts: &adw::ToastOverlay, error: &DirectoryError) {
    // A toast's own title would be cut off before the reason.
    let message = gtk::Label::builder().label(error.to_string()).wrap(true).build();
    toasts.add_toast(adw::Toast::builder().custom_title(&message).build());
}

/// Creates a button for a row, with the accessible name `name`.
pub fn text_button(label: &str, name: &str) -> gtk::Button {
    let button: gtk::Button = with_accessible_name(name);
    // Setting the button's own label would override its name.
    button.set_child(Some(&gtk::Label::new(Some(label))));
    button.add_css_class("text-button");
    button.set_valign(gtk::Align::Center);
    button
}

/// A group of rows that are replaced together. The group is hidden while it is empty.
pub struct Rows(pub adw::PreferencesGroup, RefCell<Vec<adw::ActionRow>>);

impl Rows {
    /// Adds an empty group to a page.
    pub fn add_to(page: &adw::PreferencesPage, title: &str) -> Rows {
        let group = adw::PreferencesGroup::builder().title(title).visible(false).build();
        page.add(&group);
        Rows(group, RefCell::default())
    }

    /// Replaces the rows.
    pub fn set(&self, rows: impl IntoIterator<Item = adw::ActionRow>) {
        self.1.take().iter().for_each(|row| self.0.remove(row));
        self.0.set_visible(false);
        self.extend(rows);
    }

    /// Adds rows at the end.
    pub fn extend(&self, rows: impl IntoIterator<Item = adw::ActionRow>) {
        for row in rows {
            self.0.add(&row);
            self.0.set_visible(true);
            self.1.borrow_mut().push(row);
        }
    }

    /// Shows a URL or token with a copy button.
    pub fn show_copyable(&self, title: &str, text: String, hint: &str) {
        let copy = flat_icon_button("edit-copy-symbolic", tr("Copy"));
        copy.set_valign(gtk::Align::Center);
        let row = row(title, &text, [copy.clone().upcast()]);
        row.set_subtitle_lines(1);
        copy.connect_clicked(move |copy| {
            copy_text(&copy.clipboard(), &text, None);
            copy.set_icon_name("object-select-symbolic");
        });
        self.0.set_description(Some(hint));
        self.set([row]);
    }
}

/// Creates a row with trailing controls.
pub fn row(title: &str, facts: &str, controls: impl IntoIterator<Item = gtk::Widget>) -> adw::ActionRow {
    // In a builder, the title may be read as markup before `use_markup` is set.
    let row = adw::ActionRow::builder().use_markup(false).build();
    row.set_title(title);
    row.set_subtitle(facts);
    match &controls.into_iter().collect::<Vec<_>>()[..] {
        [] => {}
        [one] => row.add_suffix(one),
        several => row.add_suffix(&wrap_box(several.iter().cloned())),
    }
    row
}

/// Creates a form row for picking one of these choices. Read it with [`selected_value`].
pub fn choice_row<T>(title: &str, choices: &[(T, &'static str)]) -> adw::ComboRow {
    let labels = gtk::StringList::new(&choices.iter().map(|it| tr(it.1)).collect::<Vec<_>>());
    adw::ComboRow::builder().title(title).model(&labels).build()
}

/// Translates the choices' labels.
pub fn translated_choices<T, const N: usize>(choices: [(T, &'static str); N]) -> [(T, &'static str); N] {
    choices.map(|(choice, labels)| (choice, tr(labels)))
}

/// Returns a form row's selected value.
pub fn selected_value<T: Copy>(row: &adw::ComboRow, choices: &[(T, &str)]) -> T {
    choices.get(row.selected() as usize).unwrap_or(&choices[0]).0
}

/// Returns the label for a value.
pub fn label_for<T: PartialEq>(choices: &[(T, &'static str)], wanted: &T) -> &'static str {
    choices.iter().find(|(choice, _)| choice == wanted).map_or("", |(_, labels)| tr(labels))
}

/// Makes Enter in a form row click a button. The button's handler can own the row.
pub fn click_on_enter(row: &adw::EntryRow, button: &gtk::Button) {
    let button = button.downgrade();
    row.connect_entry_activated(move |_| {
        if let Some(button) = button.upgrade() {
            button.emit_clicked();
        }
    });
}

/// Returns a form row's text, unless it is empty.
pub fn entry_text(row: &adw::EntryRow) -> Option<String> {
    Some(row.text().trim().to_owned()).filter(|text| !text.is_empty())
}

/// Joins the non-empty details.
pub fn join_details(facts: &[&str]) -> String {
    facts.iter().copied().filter(|fact| !fact.is_empty()).collect::<Vec<_>>().join(" · ")
}

/// Formats a Unix timestamp in milliseconds as local time, using a `g_date_time_format` pattern.
pub fn local_time(ms: u64, format: &str) -> String {
    let time = glib::DateTime::from_unix_local((ms / 1_000).cast_signed());
    time.and_then(|time| time.format(format)).map(String::from).unwrap_or_default()
}

/// Formats a Unix timestamp in milliseconds as a date and time, without seconds.
pub fn format_date_time(ms: u64) -> String {
    local_time(ms, "%-d %b %Y, %R")
}

/// Returns the author's display name, with guests labeled as such. Guests choose their own names, so a guest
/// can have the same name as a member.
pub fn author_label(author: &Author) -> String {
    match (&author.link, &author.name) {
        (Some(_), Some(name)) => tr!("{name} (guest)", name),
        (None, Some(name)) => name.clone(),
        (Some(_), None) => tr("Someone with a link").to_owned(),
        (None, None) => tr("Someone").to_owned(),
    }
}

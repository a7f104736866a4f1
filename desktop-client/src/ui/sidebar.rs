//! The documents: a list to choose from, with a search field.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use gtk::prelude::*;
use gtk::{gio, glib, pango};
use relm4::gtk;
use rustidocs_document::Kind;
use rustidocs_document::catalog::Search;
use shared::names::DocumentId;

use super::named::{menu_button, named};
use crate::session::limits::DIRECTORY_DOCUMENTS_MAX;
use crate::session::{DirectoryError, Entry};

/// Time after which GTK has laid out new rows of the list: some frames.
const LAYOUT_WAIT: Duration = Duration::from_millis(120);

/// The list of documents, with its search field.
#[derive(Debug)]
pub struct Sidebar {
    root: gtk::Box,
    list: gtk::ListBox,
    search: gtk::SearchEntry,
    stack: gtk::Stack,
    /// A text that stands in place of an empty list, such as "No documents yet".
    words: gtk::Label,
    scroller: gtk::ScrolledWindow,
    /// A text that stands in the list while the search field hides all rows.
    not_found: gtk::Label,
    rows: Rc<RefCell<BTreeMap<DocumentId, Row>>>,
    /// The documents that were changed last.
    recent: RefCell<Vec<Entry>>,
    /// The answer to the search. It may have documents that are too old for `recent`.
    found: RefCell<Vec<Entry>>,
}

#[derive(Debug, Clone)]
struct Row {
    row: gtk::ListBoxRow,
    entry: Entry,
    /// Sort key of the title, in the order of the person's language, and with 9 before 10.
    place: glib::FilenameCollationKey,
}

impl Sidebar {
    /// An empty list. `chosen` is called when the person chooses a document, and `searched` with each
    /// new text of the search field.
    pub fn new(chosen: impl Fn(DocumentId, Kind) + 'static, searched: impl Fn(String) + 'static) -> Sidebar {
        let list: gtk::ListBox = named("Documents");
        list.set_selection_mode(gtk::SelectionMode::Single);
        list.add_css_class("navigation-sidebar");
        let search = gtk::SearchEntry::builder()
            .placeholder_text("Search documents")
            .css_classes(["sidebar-search"])
            .build();
        let scroller = gtk::ScrolledWindow::builder()
            .hscrollbar_policy(gtk::PolicyType::Never)
            .vexpand(true)
            .child(&list)
            .build();
        // This text stays empty until the list was read: before that, nobody knows if there are documents.
        let words = gtk::Label::builder()
            .css_classes(["dim-label", "sidebar-words"])
            .justify(gtk::Justification::Center)
            .wrap(true)
            .vexpand(true)
            .build();
        let not_found = gtk::Label::builder().css_classes(["dim-label", "sidebar-words"]).wrap(true).build();
        list.set_placeholder(Some(&not_found));
        let stack = gtk::Stack::new();
        stack.add_named(&words, Some("words"));
        stack.add_named(&scroller, Some("list"));
        let root = gtk::Box::builder().orientation(gtk::Orientation::Vertical).build();
        root.append(&search);
        root.append(&stack);

        let rows: Rc<RefCell<BTreeMap<DocumentId, Row>>> = Rc::default();
        let known = Rc::clone(&rows);
        list.connect_row_activated(move |_, activated| {
            let found = row_of(&known.borrow(), activated).map(|row| row.entry.clone());
            if let Some(entry) = found {
                chosen(entry.id, entry.kind);
            }
        });
        let known = Rc::clone(&rows);
        list.set_sort_func(move |a, b| {
            let known = known.borrow();
            let key = |row| row_of(&known, row).map(|known| (&known.place, &known.entry.id));
            key(a).cmp(&key(b)).into()
        });
        let (known, wanted) = (Rc::clone(&rows), search.clone());
        list.set_filter_func(move |row| {
            row_of(&known.borrow(), row)
                .is_none_or(|known| Search::new(&wanted.text()).finds(&known.entry.title))
        });
        search.connect_search_changed(glib::clone!(
            #[weak]
            list,
            #[weak]
            not_found,
            move |search| {
                not_found.set_label("Searching…");
                list.invalidate_filter();
                searched(search.text().trim().to_owned());
            }
        ));
        search.connect_activate(glib::clone!(
            #[weak]
            list,
            move |_| {
                list.child_focus(gtk::DirectionType::TabForward);
            }
        ));
        Sidebar {
            root,
            list,
            search,
            stack,
            words,
            scroller,
            not_found,
            rows,
            recent: RefCell::default(),
            found: RefCell::default(),
        }
    }

    /// The widget.
    pub fn widget(&self) -> &gtk::Box {
        &self.root
    }

    /// Puts the keyboard focus into the search field.
    pub fn search(&self) {
        self.search.grab_focus();
    }

    /// The title of a document. `None` if the document is not in the list.
    pub fn title(&self, id: &DocumentId) -> Option<String> {
        self.rows.borrow().get(id).map(|row| row.entry.title.clone())
    }

    /// Shows the documents that were changed last.
    pub fn show(&self, entries: Vec<Entry>, open: Option<&DocumentId>) {
        self.recent.replace(entries);
        self.draw(open);
    }

    /// Shows the answer to a search, if the search field still has this text.
    pub fn show_found(
        &self,
        text: &str,
        found: Result<Vec<Entry>, DirectoryError>,
        open: Option<&DocumentId>,
    ) {
        if text != self.search.text().trim() {
            return;
        }
        match found {
            Ok(entries) => {
                self.not_found.set_label(&format!("No document is called “{text}”."));
                self.found.replace(entries);
                self.draw(open);
            }
            Err(error) => self.not_found.set_label(&error.to_string()),
        }
    }

    /// The documents that need a row.
    fn entries(&self, open: Option<&DocumentId>) -> BTreeMap<DocumentId, Entry> {
        let (recent, mut older) = (self.recent.borrow(), Vec::new());
        if recent.len() >= DIRECTORY_DOCUMENTS_MAX {
            // The open document keeps its row, and so its title, after the search that found it.
            older.extend(open.and_then(|id| Some(self.rows.borrow().get(id)?.entry.clone())));
        }
        if self.search.text().trim().is_empty() {
            self.found.take();
        }
        older.extend(self.found.borrow().iter().cloned());
        older.into_iter().chain(recent.iter().cloned()).map(|entry| (entry.id.clone(), entry)).collect()
    }

    /// Known rows stay, so that they keep the focus and their open menus.
    fn draw(&self, open: Option<&DocumentId>) {
        let entries = self.entries(open);
        let mut gone = std::mem::take(&mut *self.rows.borrow_mut());
        for entry in entries.into_values() {
            let row = match gone.remove(&entry.id) {
                Some(known) if known.entry.title == entry.title => Row { entry, ..known },
                Some(known) => {
                    // GTK 4.8 takes the name for assistive technologies only when a widget is made.
                    self.list.remove(&known.row);
                    row(entry)
                }
                None => row(entry),
            };
            let is_new = row.row.parent().is_none();
            let widget = row.row.clone();
            self.rows.borrow_mut().insert(row.entry.id.clone(), row);
            if is_new {
                self.list.append(&widget);
            }
        }
        gone.values().for_each(|row| self.list.remove(&row.row));
        self.list.invalidate_sort();
        let has_some = !self.rows.borrow().is_empty();
        self.words.set_label(if has_some { "" } else { "No documents yet" });
        self.stack.set_visible_child_name(if has_some { "list" } else { "words" });
        self.search.set_visible(has_some);
        self.select(open);
    }

    /// Tells the person why the list cannot be read. An older list stays as it is.
    pub fn show_nothing(&self, why: &str) {
        if self.rows.borrow().is_empty() {
            self.search.set_visible(false);
            self.words.set_label(why);
        }
    }

    /// Marks the document that is open.
    pub fn select(&self, open: Option<&DocumentId>) {
        let row = open.and_then(|id| self.rows.borrow().get(id).map(|row| row.row.clone()));
        if self.list.selected_row() == row {
            return;
        }
        self.list.select_row(row.as_ref());
        let (list, scroller) = (self.list.downgrade(), self.scroller.downgrade());
        // A new row gets its position with the next layout.
        glib::timeout_add_local_once(LAYOUT_WAIT, move || {
            if let (Some(list), Some(scroller)) = (list.upgrade(), scroller.upgrade()) {
                reveal(&list, &scroller);
            }
        });
    }
}

/// Finds the document of a widget, whose name is the id.
fn row_of<'a>(rows: &'a BTreeMap<DocumentId, Row>, widget: &gtk::ListBoxRow) -> Option<&'a Row> {
    rows.get(&widget.widget_name().parse::<DocumentId>().ok()?)
}

/// Scrolls until the chosen row is visible.
fn reveal(list: &gtk::ListBox, scroller: &gtk::ScrolledWindow) {
    let area = list.selected_row().and_then(|row| row.compute_bounds(list));
    if let Some(area) = area {
        let (start, end) = (f64::from(area.y()), f64::from(area.y() + area.height()));
        scroller.vadjustment().clamp_page(start, end);
    }
}

fn row(entry: Entry) -> Row {
    let icon = match entry.kind {
        Kind::Text => "x-office-document-symbolic",
        Kind::Sheet => "x-office-spreadsheet-symbolic",
    };
    let label = gtk::Label::builder()
        .label(&entry.title)
        .tooltip_text(&entry.title)
        .xalign(0.0)
        .hexpand(true)
        .ellipsize(pango::EllipsizeMode::End)
        .build();
    let target = entry.id.as_str().to_variant();
    let menu = gio::Menu::new();
    for (words, action) in [("_Rename…", "win.rename"), ("_Delete…", "win.delete")] {
        let item = gio::MenuItem::new(Some(words), None);
        item.set_action_and_target_value(Some(action), Some(&target));
        menu.append_item(&item);
    }
    let more = menu_button("Rename or delete");
    more.set_icon_name("view-more-symbolic");
    more.set_menu_model(Some(&menu));
    more.set_valign(gtk::Align::Center);
    more.set_css_classes(&["flat", "circular", "more"]);
    let content = gtk::Box::builder().spacing(10).css_classes(["document-row"]).build();
    content.append(&gtk::Image::from_icon_name(icon));
    content.append(&label);
    content.append(&more);
    let kind = match entry.kind {
        Kind::Text => "text",
        Kind::Sheet => "sheet",
    };
    let row: gtk::ListBoxRow = named(&format!("{}, {kind}", entry.title));
    row.set_widget_name(entry.id.as_str());
    row.set_child(Some(&content));
    let click = gtk::GestureClick::builder().button(gtk::gdk::BUTTON_SECONDARY).build();
    click.connect_pressed(glib::clone!(
        #[weak]
        more,
        move |_, _, _, _| more.popup()
    ));
    row.add_controller(click);
    let place = entry.title.to_lowercase().into();
    Row { row, entry, place }
}

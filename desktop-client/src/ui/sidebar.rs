//! The document list, with a search field, views and folders.

use std::cell::{Cell, RefCell};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use gtk::prelude::*;
use gtk::{gio, glib};
use relm4::{Component, ComponentController, Controller, gtk};
use rustidocs_document::DocumentKind;
use rustidocs_document::catalog::{DocumentListView, Folder, Search};
use rustidocs_document::users::AccessRole;
use rustidocs_runtime::time::now_ms;
use shared::names::DocumentId;

use super::accessible::{menu_button, with_accessible_name};
use super::folder_tree::{FolderList, FolderTree, FolderTreeMsg};
use super::panel::{format_date_time, join_details, local_time};
use super::weak;
use super::widgets::{append_all, hbox, scrolled, truncated_label, vbox};
use crate::i18n::{msgid, tr};
use crate::session::limits::DIRECTORY_DOCUMENTS_MAX;
use crate::session::{DirectoryError, DocumentEntry, ListFilter};
use crate::ui::icons::icon;

/// How long to wait for GTK to lay out new rows. This is long enough for a few frames.
const LAYOUT_WAIT: Duration = Duration::from_millis(120);

const NO_DOCUMENTS: &str = msgid("No documents yet");

/// The built-in list views.
const VIEWS: [(DocumentListView, &str); 5] = [
    (DocumentListView::All, msgid("All documents")),
    (DocumentListView::Recent, msgid("Recent")),
    (DocumentListView::Starred, msgid("Starred")),
    (DocumentListView::Shared, msgid("Shared with me")),
    (DocumentListView::Comments, msgid("Comments for me")),
];

/// The list of documents, with its search field.
#[derive(Debug)]
pub struct Sidebar {
    pub(crate) root: gtk::Box,
    list: gtk::ListBox,
    search: gtk::SearchEntry,
    /// True if the user pressed Enter in the search field before there was a result to open.
    opens_result: Rc<Cell<bool>>,
    views: gtk::DropDown,
    folders: Controller<FolderTree>,
    folder: SelectedFolder,
    inbox: gtk::Button,
    stack: gtk::Stack,
    /// Placeholder for an empty list, such as "No documents yet".
    caption: gtk::Label,
    scroller: gtk::ScrolledWindow,
    /// Placeholder shown when the search hides all rows.
    not_found: gtk::Label,
    /// Shown when the list is limited to [`DIRECTORY_DOCUMENTS_MAX`].
    truncated: gtk::Label,
    rows: Rc<RefCell<BTreeMap<DocumentId, Row>>>,
    /// The most recently modified documents.
    recent: RefCell<Vec<DocumentEntry>>,
    /// The search results, which may include documents too old for `recent`.
    found: RefCell<(ListFilter, Vec<DocumentEntry>)>,
}

/// The id of the folder whose documents are listed, if any.
type SelectedFolder = Rc<RefCell<Option<String>>>;

#[derive(Debug, Clone)]
struct Row {
    row: gtk::ListBoxRow,
    time: gtk::Label,
    facts: gtk::Label,
    offline: gtk::Image,
    more: gtk::MenuButton,
    entry: DocumentEntry,
    /// The document's index in the search results.
    found: Option<usize>,
}

impl Sidebar {
    /// Creates an empty list. `chosen` is called when the user selects a document, and `searched` is called
    /// whenever the search text or the view changes.
    pub fn new(
        chosen: impl Fn(DocumentId, DocumentKind) + 'static,
        searched: impl Fn(ListFilter) + 'static,
    ) -> Sidebar {
        let list: gtk::ListBox = with_accessible_name(tr("Documents"));
        list.set_selection_mode(gtk::SelectionMode::Single);
        list.add_css_class("navigation-sidebar");
        let search: gtk::SearchEntry = with_accessible_name(tr("Search documents"));
        search.set_placeholder_text(Some(tr("Search documents")));
        search.add_css_class("sidebar-search");
        let scroller = scrolled(&list);
        // Stays empty until the list has loaded, since we do not yet know whether there are any documents.
        let caption = gtk::Label::builder()
            .css_classes(["dim-label", "sidebar-message"])
            .justify(gtk::Justification::Center)
            .wrap(true)
            .vexpand(true)
            .build();
        let not_found =
            gtk::Label::builder().css_classes(["dim-label", "sidebar-message"]).wrap(true).build();
        list.set_placeholder(Some(&not_found));
        let stack = gtk::Stack::new();
        stack.add_named(&caption, Some("message"));
        stack.add_named(&scroller, Some("list"));
        let views: gtk::DropDown = with_accessible_name(tr("View"));
        views.set_model(Some(&gtk::StringList::new(&VIEWS.map(|(_, caption)| tr(caption)))));
        views.add_css_class("sidebar-search");
        views.set_visible(false);
        let button =
            |label, action| gtk::Button::builder().label(label).action_name(action).hexpand(true).build();
        let inbox = button(tr("Inbox"), "win.inbox");
        inbox.add_css_class("sidebar-sign-in");
        let sign_in = button(tr("Sign in…"), "win.account");
        sign_in.add_css_class("sidebar-sign-in");
        // Shown while the list cannot be loaded.
        caption
            .bind_property("label", &sign_in, "visible")
            .transform_to(|_, caption: String| Some(!caption.is_empty() && caption != tr(NO_DOCUMENTS)))
            .sync_create()
            .build();
        let truncated = gtk::Label::builder()
            .label(tr("Not all documents are shown. Search to find the others."))
            .css_classes(["dim-label", "sidebar-search"])
            .wrap(true)
            .visible(false)
            .build();

        let rows: Rc<RefCell<BTreeMap<DocumentId, Row>>> = Rc::default();
        let known = Rc::clone(&rows);
        list.connect_row_activated(move |_, activated| {
            let found = row_for_widget(&known.borrow(), activated).map(|row| row.entry.clone());
            if let Some(entry) = found {
                chosen(entry.id, entry.kind);
            }
        });
        let folder = SelectedFolder::default();
        sort_and_filter(&list, &rows, &search, &views, &folder);
        let selected = Rc::clone(&folder);
        let known = Rc::clone(&rows);
        let (status, inputs) = (not_found.clone(), (search.downgrade(), views.downgrade()));
        let changed = Rc::new(weak::callback(&list, move |list| {
            let Some((search, views)) = inputs.0.upgrade().zip(inputs.1.upgrade()) else { return };
            known.borrow_mut().values_mut().for_each(|row| row.found = None);
            status.set_label(tr("Searching…"));
            list.invalidate_filter();
            list.invalidate_sort();
            searched(current_filter(&search, &views, &selected));
        }));
        let folders = connect_folders(&views, &folder, changed.clone());
        let root = vbox(0, &[&search, &views, folders.widget(), &stack, &truncated, &inbox, &sign_in]);
        root.set_hexpand(false);
        search.connect_search_changed(move |_| changed());
        let opens_result: Rc<Cell<bool>> = Rc::default();
        let is_waiting = Rc::clone(&opens_result);
        let results = list.clone();
        search.connect_activate(move |search| {
            if search.text().trim().is_empty() {
                results.child_focus(gtk::DirectionType::TabForward);
            } else {
                is_waiting.set(!open_first_result(&results));
            }
        });
        let is_waiting = Rc::clone(&opens_result);
        search.connect_changed(move |_| is_waiting.set(false));
        Sidebar {
            root,
            list,
            search,
            opens_result,
            views,
            folders,
            folder,
            inbox,
            stack,
            caption,
            scroller,
            not_found,
            truncated,
            rows,
            recent: RefCell::default(),
            found: RefCell::default(),
        }
    }

    /// Focuses the search field.
    pub fn focus_search(&self) {
        self.search.grab_focus();
    }

    /// The selected folder, if any.
    pub fn folder(&self) -> Option<Folder> {
        self.folders.model().selected_folder().cloned()
    }

    /// The id of the folder for new documents: the selected one, if the user can add to it.
    pub fn folder_for_new_documents(&self) -> Option<String> {
        self.folder().filter(|folder| folder.role >= AccessRole::Write).map(|folder| folder.id)
    }

    /// The folders that the user can see, once they have been loaded.
    pub fn folder_list(&self) -> Option<FolderList> {
        self.folders.model().list().cloned()
    }

    /// Selects the folder with this id.
    pub fn select_folder(&self, id: String) {
        self.folders.emit(FolderTreeMsg::Select(Some(id)));
    }

    /// Shows the user's folders, or none.
    pub fn show_folders(&self, list: Option<FolderList>) {
        self.folders.emit(FolderTreeMsg::Show(list));
    }

    /// Shows the number of items in a member's inbox. Other users have no inbox.
    pub fn show_inbox(&self, inbox: Option<usize>) {
        self.inbox.set_visible(inbox.is_some());
        match inbox.filter(|count| *count > 0) {
            Some(count) => self.inbox.set_label(&tr!("Inbox ({count})", count)),
            None => self.inbox.set_label(tr("Inbox")),
        }
    }

    /// A document's list entry.
    pub fn entry(&self, id: &DocumentId) -> Option<DocumentEntry> {
        self.rows.borrow().get(id).map(|row| row.entry.clone())
    }

    /// Shows the most recently modified documents.
    pub fn show(&self, entries: Vec<DocumentEntry>, open: Option<&DocumentId>) {
        self.views.set_visible(entries.iter().any(|entry| entry.facts.role.is_some()));
        self.recent.replace(entries);
        self.draw(open);
    }

    /// Shows search results, unless the query has changed in the meantime.
    pub fn show_results(
        &self,
        asked: ListFilter,
        found: Result<Vec<DocumentEntry>, DirectoryError>,
        open: Option<&DocumentId>,
    ) {
        if asked != self.filter() {
            return;
        }
        match found {
            Ok(entries) => {
                self.not_found.set_label(&match asked.search.as_str() {
                    "" => tr("No documents found.").to_owned(),
                    query => tr!("No results for “{query}”.", query),
                });
                self.found.replace((asked, entries));
                self.draw(open);
                if self.opens_result.take() {
                    open_first_result(&self.list);
                }
            }
            Err(error) => self.not_found.set_label(&error.to_string()),
        }
    }

    fn filter(&self) -> ListFilter {
        current_filter(&self.search, &self.views, &self.folder)
    }

    /// Returns the documents to show in the list.
    fn entries(&self, open: Option<&DocumentId>) -> BTreeMap<DocumentId, DocumentEntry> {
        let (recent, mut older) = (self.recent.borrow(), Vec::new());
        if recent.len() >= DIRECTORY_DOCUMENTS_MAX {
            // Keep the open document's row, which provides its title, even after the search that found it is
            // cleared.
            older.extend(open.and_then(|id| Some(self.rows.borrow().get(id)?.entry.clone())));
        }
        if self.found.borrow().0 != self.filter() {
            self.found.take();
        }
        let found = self.found.borrow();
        older.iter().chain(&*recent).chain(&found.1).map(|entry| (entry.id.clone(), entry.clone())).collect()
    }

    /// Redraws the list. Existing rows are reused so that focus and open menus are preserved.
    fn draw(&self, open: Option<&DocumentId>) {
        let entries = self.entries(open);
        let mut gone = std::mem::take(&mut *self.rows.borrow_mut());
        let places: BTreeMap<_, _> =
            self.found.borrow().1.iter().map(|entry| entry.id.clone()).zip(0..).collect();
        for entry in entries.into_values() {
            let mut row = match gone.remove(&entry.id) {
                Some(known) if known.entry == entry => known,
                Some(known) if known.entry.title == entry.title => populate_row(Row { entry, ..known }),
                Some(known) => {
                    // GTK 4.8 reads the accessible name only when a widget is created.
                    self.list.remove(&known.row);
                    row(entry)
                }
                None => row(entry),
            };
            row.found = places.get(&row.entry.id).copied();
            let is_new = row.row.parent().is_none();
            let widget = row.row.clone();
            self.rows.borrow_mut().insert(row.entry.id.clone(), row);
            if is_new {
                self.list.append(&widget);
            }
        }
        gone.values().for_each(|row| self.list.remove(&row.row));
        self.list.invalidate_filter();
        self.list.invalidate_sort();
        let has_some = !self.rows.borrow().is_empty();
        self.caption.set_label(if has_some { "" } else { tr(NO_DOCUMENTS) });
        self.stack.set_visible_child_name(if has_some { "list" } else { "message" });
        self.search.set_visible(has_some);
        let is_filtered = self.filter() != ListFilter::default();
        let count = if is_filtered { self.found.borrow().1.len() } else { self.recent.borrow().len() };
        self.truncated.set_visible(count >= DIRECTORY_DOCUMENTS_MAX);
        self.select(open);
    }

    /// Shows why the list cannot be loaded. Any existing list is left as is.
    pub fn show_error(&self, why: &str) {
        if self.rows.borrow().is_empty() {
            self.search.set_visible(false);
            self.caption.set_label(why);
        }
    }

    /// Marks the documents that are available offline.
    pub fn mark_available_offline(&self, is_available: impl Fn(&DocumentEntry) -> bool) {
        self.rows.borrow().values().for_each(|row| row.offline.set_visible(is_available(&row.entry)));
    }

    /// Highlights the open document.
    pub fn select(&self, open: Option<&DocumentId>) {
        let row = open.and_then(|id| self.rows.borrow().get(id).map(|row| row.row.clone()));
        if self.list.selected_row() == row {
            return;
        }
        self.list.select_row(row.as_ref());
        let adjustment = self.scroller.vadjustment();
        let reveal = weak::callback(&self.list, move |list| {
            if let Some(area) = list.selected_row().and_then(|row| row.compute_bounds(list)) {
                adjustment.clamp_page(area.y().into(), (area.y() + area.height()).into());
            }
        });
        // A new row is not positioned until the next layout pass.
        glib::timeout_add_local_once(LAYOUT_WAIT, reveal);
    }
}

fn current_filter(search: &gtk::SearchEntry, views: &gtk::DropDown, folder: &SelectedFolder) -> ListFilter {
    ListFilter {
        search: search.text().trim().to_owned(),
        view: VIEWS.get(views.selected() as usize).map(|(view, _)| *view).unwrap_or_default(),
        folder: folder.borrow().clone(),
    }
}

/// Creates the folder tree. Selecting a folder resets the view and vice versa, and both call `changed`.
fn connect_folders(
    views: &gtk::DropDown,
    folder: &SelectedFolder,
    changed: Rc<impl Fn() + 'static>,
) -> Controller<FolderTree> {
    let dropdown = views.downgrade();
    let folder = Rc::clone(folder);
    let folder_changed = Rc::clone(&changed);
    let tree = FolderTree::builder().launch(()).connect_receiver(move |_, id| {
        let has_folder = id.is_some();
        folder.replace(id);
        if has_folder && let Some(views) = dropdown.upgrade() {
            views.set_selected(0);
        }
        folder_changed();
    });
    let input = tree.sender().clone();
    views.connect_selected_notify(move |views| {
        if views.selected() != 0 {
            input.emit(FolderTreeMsg::Select(None));
        }
        changed();
    });
    tree
}

/// Opens the first document that the filter shows. Returns false if there is none.
fn open_first_result(list: &gtk::ListBox) -> bool {
    // The search field reports its text after a delay, and the user may have been faster.
    list.invalidate_filter();
    let first = (0..).map_while(|index| list.row_at_index(index)).find(|row| row.is_child_visible());
    first.is_some_and(|row| row.activate())
}

/// Sorts and filters the rows. Search results and recent documents keep the service's order, and other lists
/// start with the latest change. Titles are matched locally right away, and other matches come from the
/// service.
fn sort_and_filter(
    list: &gtk::ListBox,
    rows: &Rc<RefCell<BTreeMap<DocumentId, Row>>>,
    search: &gtk::SearchEntry,
    views: &gtk::DropDown,
    folder: &SelectedFolder,
) {
    let known = Rc::clone(rows);
    let query = search.clone();
    let choice = views.clone();
    list.set_sort_func(move |a, b| {
        let known = known.borrow();
        let is_by_visit =
            VIEWS.get(choice.selected() as usize).is_some_and(|(view, _)| *view == DocumentListView::Recent);
        let is_ranked = is_by_visit || !query.text().trim().is_empty();
        let key = |row| {
            row_for_widget(&known, row)
                .map(|it| (it.found.filter(|_| is_ranked), Reverse(it.entry.facts.modified), &it.entry.id))
        };
        key(a).cmp(&key(b)).into()
    });
    let (known, search, views) = (Rc::clone(rows), search.clone(), views.clone());
    let folder = Rc::clone(folder);
    list.set_filter_func(move |row| {
        let shows_all = views.selected() == 0 && folder.borrow().is_none();
        let has_title = |row: &Row| shows_all && Search::new(&search.text()).matches(&row.entry.title);
        row_for_widget(&known.borrow(), row).is_none_or(|row| row.found.is_some() || has_title(row))
    });
}

/// Fills in a row's details and builds its menu.
fn populate_row(row: Row) -> Row {
    let (about, target) = (&row.entry.facts, row.entry.id.as_str().to_variant());
    let caption = match &about.excerpt {
        _ if about.damaged => tr("Corrupted on the server").to_owned(),
        _ if about.quarantined => tr("Access needs review").to_owned(),
        Some(excerpt) => excerpt.clone(),
        None => join_details(&[if about.starred { "★" } else { "" }, &about.folder, &about.changed_by]),
    };
    let is_this_year = local_time(about.modified, "%Y") == local_time(now_ms(), "%Y");
    row.time.set_label(&local_time(about.modified, if is_this_year { "%-d %b" } else { "%-d %b %Y" }));
    row.time.set_tooltip_text(Some(&format_date_time(about.modified)));
    row.time.set_visible(about.modified > 0 && about.excerpt.is_none());
    row.facts.set_label(&caption);
    row.facts.set_tooltip_text(Some(&caption));
    row.facts.set_visible(!caption.is_empty());
    let (menu, role) = (gio::Menu::new(), about.role.unwrap_or(AccessRole::Admin));
    for (caption, action, is_offered) in [
        (if about.starred { tr("Remove _star") } else { tr("Add _star") }, "win.star", about.role.is_some()),
        (tr("Make a _copy…"), "win.copy", about.role.is_some()),
        (tr("_Move to folder…"), "win.move", about.role >= Some(AccessRole::Write)),
        (tr("_Rename…"), "win.rename", role >= AccessRole::Write),
        (tr("_Delete…"), "win.delete", role == AccessRole::Admin),
    ] {
        if is_offered {
            let item = gio::MenuItem::new(Some(caption), None);
            item.set_action_and_target_value(Some(action), Some(&target));
            menu.append_item(&item);
        }
    }
    // Replacing the menu while it is open would close it.
    if !row.more.popover().is_some_and(|popover| popover.is_visible()) {
        row.more.set_menu_model(Some(&menu));
    }
    row
}

/// Finds the document that a widget represents. The widget's name is the document id.
fn row_for_widget<'a>(rows: &'a BTreeMap<DocumentId, Row>, widget: &gtk::ListBoxRow) -> Option<&'a Row> {
    rows.get(&widget.widget_name().parse::<DocumentId>().ok()?)
}

fn row(entry: DocumentEntry) -> Row {
    let label = truncated_label(&entry.title).tooltip_text(&entry.title).hexpand(true).build();
    let facts = truncated_label("").single_line_mode(true).build();
    facts.set_css_classes(&["caption", "dim-label"]);
    let time = gtk::Label::builder().css_classes(["caption", "dim-label", "numeric"]).build();
    let offline: gtk::Image = with_accessible_name(tr("Available offline"));
    offline.set_icon_name(Some("emblem-ok-symbolic"));
    offline.set_tooltip_text(Some(tr("Available offline")));
    offline.set_pixel_size(12);
    offline.add_css_class("success");
    offline.set_visible(false);
    let more = menu_button(tr("Document options"));
    more.set_icon_name("view-more-symbolic");
    more.set_valign(gtk::Align::Center);
    more.set_css_classes(&["flat", "more"]);
    let lines = vbox(0, &[&hbox(4, &[&label, &more]), &hbox(8, &[&offline, &time, &facts])]);
    lines.set_valign(gtk::Align::Center);
    let content = gtk::Box::builder().spacing(10).css_classes(["document-row"]).build();
    // A blue page or a green grid, as in the web app. The theme's two icons look too similar.
    let (icon, class, kind) = match entry.kind {
        DocumentKind::Text => (icon("text"), "document-icon", tr("document")),
        DocumentKind::Sheet => (icon("sheet"), "success", tr("spreadsheet")),
    };
    icon.add_css_class(class);
    append_all(&content, &[&icon, &lines]);
    let row: gtk::ListBoxRow = with_accessible_name(&format!("{}, {kind}", entry.title));
    row.set_widget_name(entry.id.as_str());
    row.set_child(Some(&content));
    let click = gtk::GestureClick::builder().button(gtk::gdk::BUTTON_SECONDARY).build();
    let popup = weak::callback(&more, gtk::MenuButton::popup);
    click.connect_pressed(move |_, _, _, _| popup());
    row.add_controller(click);
    populate_row(Row { row, time, facts, offline, more, entry, found: None })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ui::testing::run_on_display;

    #[test]
    fn search_results_keep_the_order_of_the_service() {
        run_on_display(|| {
            let entry = |id: &str, modified| {
                let mut entry = DocumentEntry {
                    id: id.parse().unwrap(),
                    kind: DocumentKind::Text,
                    title: id.to_owned(),
                    facts: Default::default(),
                };
                entry.facts.modified = modified;
                entry
            };
            let entries = vec![entry("audit", 1), entry("sprint", 2)];
            let sidebar = Sidebar::new(|_, _| {}, |_| {});
            let first_title = || {
                let first = sidebar.list.row_at_index(0).unwrap();
                row_for_widget(&sidebar.rows.borrow(), &first).unwrap().entry.title.clone()
            };
            sidebar.show(entries.clone(), None);
            assert_eq!(first_title(), "sprint");

            sidebar.search.set_text("audit");
            sidebar.show_results(sidebar.filter(), Ok(entries), None);
            assert_eq!(first_title(), "audit");
        });
    }
}

//! The main window's widgets.

use std::rc::Rc;

use adw::prelude::*;
use gtk::{gio, glib};
use relm4::prelude::*;
use relm4::{adw, gtk};
use rustidocs_document::other_roots::OtherRoots;
use rustidocs_document::users::AccessRole;
use shared::names::DocumentId;

use super::type_ahead::TypeAhead;
use super::{App, AppMsg};
use crate::i18n::tr;
use crate::page::PageInput;
use crate::session::Listing;
use crate::session::status::DocumentStatus;
use crate::sheet::grid::Grid;
use crate::ui::accessible::{menu_button, tool_button};
use crate::ui::adaptive::show_if_fits;
use crate::ui::banner::Banner;
use crate::ui::collaborators::Collaborators;
use crate::ui::comments::Comments;
use crate::ui::controls::add_action;
use crate::ui::icons::flat_button;
use crate::ui::other_roots::OtherRootsBanner;
use crate::ui::sidebar::Sidebar;
use crate::ui::status_bar::StatusBar;
use crate::ui::widgets::{append_all, vbox};
use crate::ui::{empty, style};

const EMPTY: &str = "empty";
const TRASHED: &str = "trashed";
const CLOSED: &str = "closed";
const UNAVAILABLE: &str = "unavailable";
const PAGE: &str = "page";

/// Minimum sidebar width in pixels.
const SIDEBAR_WIDTH: i32 = 250;

/// Minimum page width in pixels. If the page and sidebar do not fit side by side, the sidebar overlays the
/// page.
const PAGE_WIDTH_MIN: i32 = 340;

/// Maximum title length in characters. A longer title would push the buttons out of the header.
const TITLE_CHARS_MAX: i32 = 30;

/// The window's widgets.
pub(super) struct MainWindow {
    root: adw::ApplicationWindow,
    pub(super) flap: adw::Flap,
    pub(super) sidebar: Sidebar,
    title: adw::WindowTitle,
    pub(super) people: Collaborators,
    pub(super) name_prompt: gtk::Box,
    banner: Banner,
    pub(super) other_roots: OtherRootsBanner,
    pub(super) comments: Rc<Comments>,
    stack: gtk::Stack,
    closed: adw::StatusPage,
    pub(super) status: StatusBar,
    share: gtk::Button,
    toasts: adw::ToastOverlay,
    pub(super) keys: Rc<TypeAhead>,
}

impl MainWindow {
    pub(super) fn build(root: &adw::ApplicationWindow, sender: &ComponentSender<App>) -> MainWindow {
        style::load();
        let open = sender.input_sender().clone();
        let search = open.clone();
        let sidebar = Sidebar::new(
            move |id, kind| open.emit(AppMsg::Open(id, kind)),
            move |wanted| search.emit(AppMsg::Search(wanted)),
        );
        let title = adw::WindowTitle::new("RustiDocs", "");
        let (people, banner, status) =
            (Collaborators::new(), Banner::new("network-offline-symbolic"), StatusBar::new());
        let (stack, closed) = (gtk::Stack::new(), empty::closed());
        stack.set_vexpand(true);
        stack.set_transition_type(gtk::StackTransitionType::Crossfade);
        stack.add_named(&empty::no_document(), Some(EMPTY));
        stack.add_named(&empty::unavailable(), Some(UNAVAILABLE));
        stack.add_named(&closed, Some(CLOSED));

        let flap = adw::Flap::builder()
            .fold_policy(adw::FlapFoldPolicy::Auto)
            .separator(&gtk::Separator::new(gtk::Orientation::Vertical))
            .build();
        let share = flat_button("share", tr("Share"));
        share.set_action_name(Some("win.share"));
        let header = page_header(&flap, &title, &share, &main_menu(sender));
        let content = vbox(0, &[&header]);
        content.set_hexpand(true);
        content.set_width_request(PAGE_WIDTH_MIN);
        let remove = sender.input_sender().clone();
        let other_roots = OtherRootsBanner::new(root, move || remove.emit(AppMsg::RemoveOtherRoots));
        let notices = sender.input_sender().clone();
        let comments =
            Comments::new(&stack, status.clone(), move |message| notices.emit(AppMsg::Notice(message)));
        header.pack_end(&show_if_fits(&comments.button));
        header.pack_end(&show_if_fits(&people.button));
        append_all(&content, &[&comments.flap, &other_roots.banner.revealer, &banner.revealer]);
        let name_prompt = super::user::name_prompt();
        append_all(&content, &[&name_prompt, &status.root]);
        flap.set_content(Some(&content));
        flap.set_flap(Some(&sidebar_pane(&sidebar)));
        let toasts = adw::ToastOverlay::new();
        toasts.set_child(Some(&flap));
        root.set_content(Some(&toasts));
        let toggle = gio::PropertyAction::new("sidebar", &flap, "reveal-flap");
        root.add_action(&toggle);
        let panel = comments.flap.clone();
        add_action(root, "comments", move || panel.set_reveal_flap(!panel.reveals_flap()));
        if let Some(action) = root.lookup_action("comments") {
            comments.button.bind_property("visible", &action, "enabled").sync_create().build();
        }
        relm4::main_application().set_accels_for_action("win.sidebar", &["F9"]);
        let closing = sender.input_sender().clone();
        root.connect_close_request(move |_| {
            closing.emit(AppMsg::Closing);
            glib::Propagation::Stop
        });
        root.connect_is_active_notify(announce_focused_grid);
        let lost = sender.input_sender().clone();
        let keys = TypeAhead::attach(root, &stack, move || lost.emit(AppMsg::LostKey));
        let held = Rc::clone(&keys);
        add_action(root, "hold-keys", move || held.start_buffering());
        let root = root.clone();
        let window = MainWindow {
            root,
            flap,
            sidebar,
            title,
            people,
            name_prompt,
            banner,
            other_roots,
            comments,
            stack,
            closed,
            status,
            share,
            toasts,
            keys,
        };
        window.show_empty_state();
        window
    }

    /// Shows a page. `can_share` is true if the document has a shareable address.
    pub(super) fn show_page(&self, page: &gtk::Widget, can_share: bool) {
        self.remove_page(PAGE);
        self.stack.add_named(page, Some(PAGE));
        self.stack.set_visible_child_name(PAGE);
        self.status.root.set_visible(true);
        self.status.set_summary("");
        self.share.set_visible(can_share);
        self.enable("share", can_share);
        self.show_undo(false, false);
        self.collapse_sidebar();
    }

    /// Hides the page while its document is unavailable, and shows the page once the document has loaded.
    pub(super) fn show_availability(&self, status: &DocumentStatus) {
        // Buffered keystrokes would overwrite content that the user has not seen.
        self.discard_type_ahead();
        self.stack.set_visible_child_name(if status.is_unavailable { UNAVAILABLE } else { PAGE });
        self.enable("save-file", !status.is_unavailable);
        self.enable("print", !status.is_unavailable);
    }

    /// Fills the window with the welcome screen, or restores its usual content.
    pub(super) fn show_welcome(&self, welcome: Option<&gtk::Widget>) {
        self.toasts.set_child(welcome.or(Some(self.flap.upcast_ref())));
    }

    pub(super) fn show_empty_state(&self) {
        self.leave_page(EMPTY);
    }

    pub(super) fn show_closed(&self, message: &str) {
        self.closed.set_description(Some(&glib::markup_escape_text(message)));
        self.leave_page(CLOSED);
    }

    pub(super) fn show_trash_notice(&self, page: &adw::StatusPage) {
        self.remove_page(TRASHED);
        self.stack.add_named(page, Some(TRASHED));
        self.leave_page(TRASHED);
    }

    fn remove_page(&self, name: &str) {
        self.stack.child_by_name(name).inspect(|page| self.stack.remove(page));
    }

    /// Discards keystrokes typed for a document that will not load, and notifies the user.
    pub(super) fn discard_type_ahead(&self) {
        let typed = self.keys.discard();
        if !typed.trim().is_empty() {
            self.toast(&tr!("Couldn’t open the document. You typed: {typed}", typed));
        }
    }

    fn leave_page(&self, instead: &str) {
        self.discard_type_ahead();
        self.remove_page(PAGE);
        self.stack.set_visible_child_name(instead);
        self.status.root.set_visible(false);
        self.share.set_visible(false);
        for action in ["share", "save-file", "print", "history"] {
            self.enable(action, false);
        }
        self.people.hide();
        self.name_prompt.set_visible(false);
        self.comments.close();
        self.banner.set_message(None);
        self.other_roots.show(&OtherRoots::default());
        self.sidebar.select(None);
    }

    /// Hides the sidebar after the user selects an item, if the window is so narrow that the sidebar covers
    /// the page.
    pub(super) fn collapse_sidebar(&self) {
        if self.flap.is_folded() {
            self.flap.set_reveal_flap(false);
        }
    }

    pub(super) fn search_documents(&self) {
        self.flap.set_reveal_flap(true);
        self.sidebar.focus_search();
    }

    pub(super) fn show_documents(&self, listing: Listing, open: Option<&DocumentId>) {
        self.apply_permissions(listing.role, listing.may_create);
        self.sidebar.show(listing.entries, open);
    }

    /// Enables only the list actions that the server permits.
    pub(super) fn apply_permissions(&self, role: AccessRole, may_create: bool) {
        self.enable("members", role == AccessRole::Admin);
        self.enable("audit", role == AccessRole::Admin);
        self.enable("cluster", role == AccessRole::Admin);
        for action in ["new-text", "new-sheet", "from-template", "open-file", "open-folder", "copy"] {
            self.enable(action, may_create);
        }
    }

    pub(super) fn show_title(&self, open: Option<&str>) {
        self.title.set_title(open.unwrap_or("RustiDocs"));
        // A narrow window truncates the title.
        self.title.set_tooltip_text(open);
        let window = open.map_or_else(|| "RustiDocs".to_owned(), |title| format!("{title} — RustiDocs"));
        self.root.set_title(Some(&window));
    }

    pub(super) fn show_status(&self, status: &DocumentStatus) {
        self.status.show(status);
        self.comments.set_status(status);
        let is_reader = !status.can_write() && status.last_error.is_none();
        let icon = if is_reader { "changes-prevent-symbolic" } else { "network-offline-symbolic" };
        self.banner.icon.set_icon_name(Some(icon));
        self.banner.set_message(status.banner().as_deref());
        self.other_roots.set_removable(status.access.role == AccessRole::Admin);
        let actions = [
            ("comment", AccessRole::Comment),
            ("history", AccessRole::Write),
            ("rename-open", AccessRole::Write),
            ("delete-open", AccessRole::Admin),
        ];
        for (action, needed) in actions {
            self.enable(action, status.access.role >= needed);
        }
    }

    pub(super) fn show_undo(&self, can_undo: bool, can_redo: bool) {
        self.enable("undo", can_undo);
        self.enable("redo", can_redo);
    }

    pub(super) fn enable(&self, action: &str, enabled: bool) {
        let action = self.root.lookup_action(action).and_downcast::<gio::SimpleAction>();
        if let Some(action) = action {
            action.set_enabled(enabled);
        }
    }

    pub(super) fn toast(&self, message: &str) {
        self.toasts.add_toast(crate::ui::toast(message));
    }
}

fn page_header(
    flap: &adw::Flap,
    title: &adw::WindowTitle,
    share: &gtk::Button,
    menu: &gtk::MenuButton,
) -> adw::HeaderBar {
    let toggle: gtk::ToggleButton = tool_button(tr("Show documents"));
    toggle.set_icon_name("sidebar-show-symbolic");
    toggle.set_tooltip_text(Some(tr("Documents (F9)")));
    flap.bind_property("reveal-flap", &toggle, "active").bidirectional().sync_create().build();
    if let Some(label) =
        title.first_child().and_then(|lines| lines.first_child()).and_downcast::<gtk::Label>()
    {
        label.set_max_width_chars(TITLE_CHARS_MAX);
    }
    let header = adw::HeaderBar::builder().title_widget(title).build();
    // The page header has no window controls on the side next to an open sidebar.
    flap.bind_property("folded", &header, "show-start-title-buttons").sync_create().build();
    header.pack_start(&toggle);
    header.pack_end(menu);
    header.pack_end(&show_if_fits(share));
    header
}

fn sidebar_pane(sidebar: &Sidebar) -> gtk::Box {
    let menu = gio::Menu::new();
    menu.append(Some(tr("New _document")), Some("win.new-text"));
    menu.append(Some(tr("New _spreadsheet")), Some("win.new-sheet"));
    menu.append(Some(tr("New from _template…")), Some("win.from-template"));
    menu.append(Some(tr("_Open file…")), Some("win.open-file"));
    menu.append(Some(tr("Open _folder…")), Some("win.open-folder"));
    let new = menu_button(tr("New"));
    new.set_icon_name("list-add-symbolic");
    new.set_menu_model(Some(&menu));
    let header = adw::HeaderBar::builder()
        .title_widget(&adw::WindowTitle::new(tr("Documents"), ""))
        .show_end_title_buttons(false)
        .build();
    header.pack_start(&new);
    let side = vbox(0, &[&header, &sidebar.root]);
    side.set_width_request(SIDEBAR_WIDTH);
    side.add_css_class("background");
    side
}

fn main_menu(sender: &ComponentSender<App>) -> gtk::MenuButton {
    let document = gio::Menu::new();
    document.append(Some(tr("_Find…")), Some("win.find"));
    document.append(Some(tr("Comments")), Some("win.comments"));
    document.append(Some(tr("_Share…")), Some("win.share"));
    document.append(Some(tr("Version _history")), Some("win.history"));
    document.append(Some(tr("_Export…")), Some("win.save-file"));
    document.append(Some(tr("_Print…")), Some("win.print"));
    document.append(Some(tr("_Rename…")), Some("win.rename-open"));
    document.append(Some(tr("_Delete…")), Some("win.delete-open"));
    let team = gio::Menu::new();
    team.append(Some(tr("_Trash")), Some("win.trash"));
    team.append(Some(tr("_Members")), Some("win.members"));
    team.append(Some(tr("Audit _log")), Some("win.audit"));
    team.append(Some(tr("Cl_uster")), Some("win.cluster"));
    team.append(Some(tr("Server and a_ccount")), Some("win.account"));
    let look = gio::Menu::new();
    for (message, target) in
        [(tr("Follow _system"), "default"), (tr("_Light"), "light"), (tr("Dar_k"), "dark")]
    {
        look.append(Some(message), Some(&format!("win.appearance::{target}")));
    }
    let about = gio::Menu::new();
    about.append(Some(tr("_Keyboard shortcuts")), Some("win.shortcuts"));
    about.append(Some(tr("_About RustiDocs")), Some("win.about"));
    let menu = gio::Menu::new();
    menu.append_section(None, &document);
    menu.append_section(None, &team);
    menu.append_submenu(Some(tr("_Appearance")), &look);
    menu.append_section(None, &about);
    let button = menu_button(tr("Main menu"));
    button.set_icon_name("open-menu-symbolic");
    button.set_menu_model(Some(&menu));
    button.set_primary(true);
    if let Some(popover) = button.popover() {
        return_focus_on_close(&popover, sender.input_sender().clone());
    }
    button
}

/// Moves keyboard focus back to the page if a menu retains focus after closing. Otherwise, keystrokes would
/// be lost.
fn return_focus_on_close(menu: &gtk::Popover, to: relm4::Sender<AppMsg>) {
    menu.connect_closed(move |menu| {
        let (menu, to) = (menu.clone(), to.clone());
        // The chosen action runs first, and may move the focus itself.
        glib::idle_add_local_once(move || {
            let Some(root) = menu.root().filter(|_| !menu.is_visible()) else { return };
            if root.focus().is_some_and(|focus| focus.is_ancestor(&menu)) {
                root.set_focus(gtk::Widget::NONE);
                to.emit(AppMsg::ToPage(PageInput::Focus));
            }
        });
    });
}

/// Tells screen readers again that the grid has the focus. GTK 4.8 does not when a window becomes active, and
/// Orca then ignores the moves in the grid.
fn announce_focused_grid(window: &adw::ApplicationWindow) {
    if let Some(grid) = RootExt::focus(window).filter(|widget| window.is_active() && widget.is::<Grid>()) {
        RootExt::set_focus(window, gtk::Widget::NONE);
        grid.grab_focus();
    }
}

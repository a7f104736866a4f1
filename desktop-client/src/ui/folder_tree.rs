//! The sidebar's tree of folders, with the actions for the selected one.

use std::collections::{BTreeMap, BTreeSet};

use gtk::prelude::*;
use relm4::gtk::{self, gio};
use relm4::prelude::*;
use rustidocs_document::catalog::Folder;
use rustidocs_document::users::{Access, AccessRole};

use super::accessible::{flat_icon_button, menu_button, with_accessible_name};
use super::icons::icon;
use super::widgets::{hbox, truncated_label};
use crate::i18n::tr;

/// Maximum height of the tree in pixels, so that the documents keep most of the sidebar.
const HEIGHT_MAX: i32 = 200;

/// Indentation per level, in pixels.
const INDENT: i32 = 14;

/// The folders that a user can see, and the user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FolderList {
    /// The folders, sorted by path.
    pub folders: Vec<Folder>,
    /// The user's access to the workspace.
    pub access: Access,
}

impl FolderList {
    /// Returns the folder with this id.
    pub fn find(&self, id: &str) -> Option<&Folder> {
        self.folders.iter().find(|folder| folder.id == id)
    }

    /// Adds to a folder's name or path whose it is, because folders can have the same name.
    pub fn with_owner(&self, folder: &Folder, text: &str) -> String {
        match (&self.access.member, &folder.owner) {
            (Some(_), None) => tr!("{folder} (team)", folder = text),
            (Some(me), Some(owner)) if me != owner => tr!("{folder} (shared with me)", folder = text),
            _ => text.to_owned(),
        }
    }
}

/// The tree. It outputs the id of the folder that the user selects, or `None` for all documents.
#[derive(Debug)]
pub struct FolderTree {
    list: Option<FolderList>,
    selected: Option<String>,
    expanded: BTreeSet<String>,
    rows: FactoryVecDeque<FolderRow>,
    create: gtk::Button,
    actions: gtk::Box,
    share: gtk::Button,
    options: gtk::MenuButton,
}

/// Messages to the tree.
#[derive(Debug)]
pub enum FolderTreeMsg {
    /// Shows these folders, or hides the tree.
    Show(Option<FolderList>),
    /// Selects the folder with this id, or none.
    Select(Option<String>),
    /// The user has activated the row at this index.
    Activate(usize),
    /// Shows or hides the subfolders of the folder with this id.
    Toggle(String),
}

impl Component for FolderTree {
    type CommandOutput = ();
    type Input = FolderTreeMsg;
    type Output = Option<String>;
    type Init = ();
    type Root = gtk::Box;
    type Widgets = ();

    fn init_root() -> gtk::Box {
        gtk::Box::builder().orientation(gtk::Orientation::Vertical).visible(false).build()
    }

    fn init((): (), root: gtk::Box, sender: ComponentSender<Self>) -> ComponentParts<Self> {
        let heading =
            truncated_label(tr("Folders")).css_classes(["heading", "dim-label"]).hexpand(true).build();
        let create = flat_icon_button("list-add-symbolic", tr("New folder"));
        create.set_action_name(Some("win.new-folder"));
        let header = hbox(6, &[&heading, &create]);
        header.add_css_class("folder-heading");

        let list: gtk::ListBox = with_accessible_name(tr("Folders"));
        list.set_css_classes(&["navigation-sidebar", "folder-tree"]);
        let input = sender.input_sender().clone();
        list.connect_row_activated(move |_, row| input.emit(FolderTreeMsg::Activate(row.index() as usize)));
        let scroller = gtk::ScrolledWindow::builder()
            .child(&list)
            .hscrollbar_policy(gtk::PolicyType::Never)
            .propagate_natural_height(true)
            .max_content_height(HEIGHT_MAX)
            .build();
        list.bind_property("visible", &scroller, "visible").build();
        let rows =
            FactoryVecDeque::builder().launch(list).forward(sender.input_sender(), FolderTreeMsg::Toggle);

        let back = flat_icon_button("go-previous-symbolic", tr("Show all documents"));
        let input = sender.input_sender().clone();
        back.connect_clicked(move |_| input.emit(FolderTreeMsg::Select(None)));
        let share = gtk::Button::builder()
            .label(tr("Share folder"))
            .action_name("win.share-folder")
            .hexpand(true)
            .build();
        let menu = gio::Menu::new();
        menu.append(Some(tr("_Rename…")), Some("win.rename-folder"));
        menu.append(Some(tr("_Move to folder…")), Some("win.move-folder"));
        menu.append(Some(tr("_Delete…")), Some("win.delete-folder"));
        let options = menu_button(tr("Folder options"));
        options.set_icon_name("view-more-symbolic");
        options.set_menu_model(Some(&menu));
        let actions = hbox(6, &[&back, &share, &options]);
        actions.add_css_class("folder-actions");

        root.append(&header);
        root.append(&scroller);
        root.append(&actions);
        root.append(&gtk::Separator::new(gtk::Orientation::Horizontal));
        let expanded = BTreeSet::new();
        let model =
            FolderTree { list: None, selected: None, expanded, rows, create, actions, share, options };
        ComponentParts { model, widgets: () }
    }

    fn update(&mut self, message: FolderTreeMsg, sender: ComponentSender<Self>, root: &gtk::Box) {
        let old_selection = self.selected.clone();
        match message {
            FolderTreeMsg::Show(list) => {
                let was_listed = self.selected_folder().is_some();
                self.list = list;
                if was_listed && self.selected_folder().is_none() {
                    self.selected = None;
                } else if !was_listed {
                    self.reveal_selection();
                }
            }
            FolderTreeMsg::Select(id) => {
                self.selected = id;
                self.reveal_selection();
            }
            FolderTreeMsg::Activate(index) => {
                self.selected = self.rows.get(index).map(|row| row.id.clone());
                self.expanded.extend(self.selected.clone());
            }
            FolderTreeMsg::Toggle(id) => {
                if !self.expanded.remove(&id) {
                    self.expanded.insert(id);
                }
            }
        }
        self.draw(root);
        if self.selected != old_selection {
            sender.output_sender().emit(self.selected.clone());
        }
    }
}

impl FolderTree {
    /// The folders on display.
    pub fn list(&self) -> Option<&FolderList> {
        self.list.as_ref()
    }

    /// The selected folder, if any.
    pub fn selected_folder(&self) -> Option<&Folder> {
        self.list.as_ref()?.find(self.selected.as_ref()?)
    }

    fn reveal_selection(&mut self) {
        let Some(list) = &self.list else { return };
        let lineage =
            std::iter::successors(self.selected_folder(), |folder| list.find(folder.parent_id.as_ref()?));
        let ids = Vec::from_iter(lineage.take(list.folders.len()).map(|folder| folder.id.clone()));
        self.expanded.extend(ids);
    }

    fn draw(&mut self, root: &gtk::Box) {
        let can_create = self.list.as_ref().is_some_and(|list| list.access.role >= AccessRole::Write);
        let wanted = self.list.as_ref().map(|list| visible_rows(list, &self.expanded)).unwrap_or_default();
        root.set_visible(can_create || !wanted.is_empty());
        self.create.set_visible(can_create);
        self.rows.widget().set_visible(!wanted.is_empty());

        // Unchanged rows are kept, so that they keep the focus.
        let had_focus =
            self.rows.widget().focus_child().and_downcast::<gtk::ListBoxRow>().map(|row| row.index());
        let mut rows = self.rows.guard();
        for (index, row) in wanted.iter().enumerate() {
            if rows.get(index) != Some(row) {
                rows.remove(index);
                rows.insert(index, row.clone());
            }
        }
        while rows.len() > wanted.len() {
            rows.pop_back();
        }
        drop(rows);
        let list = self.rows.widget();
        if list.focus_child().is_none() {
            had_focus.and_then(|index| list.row_at_index(index)).map(|row| row.grab_focus());
        }
        let index = wanted.iter().position(|row| Some(&row.id) == self.selected.as_ref());
        list.select_row(index.and_then(|index| list.row_at_index(index as i32)).as_ref());

        let role = self.selected_folder().map(|folder| folder.role);
        let has_team = self.list.as_ref().is_some_and(|list| list.access.team);
        self.actions.set_visible(self.selected.is_some());
        self.share.set_visible(has_team && role == Some(AccessRole::Admin));
        self.options.set_visible(role >= Some(AccessRole::Write));
    }
}

/// Returns the top-level folders and the children of expanded ones, in display order. A folder whose parent
/// the user cannot see is at the top level.
fn visible_rows(list: &FolderList, expanded: &BTreeSet<String>) -> Vec<FolderRow> {
    let ids = BTreeSet::from_iter(list.folders.iter().map(|folder| &folder.id));
    let mut children = BTreeMap::<_, Vec<_>>::new();
    for folder in list.folders.iter().rev() {
        children.entry(folder.parent_id.as_ref().filter(|id| ids.contains(id))).or_default().push(folder);
    }
    let mut pending = Vec::from_iter(children.remove(&None).into_iter().flatten().map(|folder| (folder, 0)));
    let mut rows = Vec::new();
    while let Some((folder, depth)) = pending.pop() {
        let below = children.remove(&Some(&folder.id));
        let is_expanded = below.as_ref().map(|_| expanded.contains(&folder.id));
        if is_expanded == Some(true) {
            pending.extend(below.into_iter().flatten().map(|child| (child, depth + 1)));
        }
        let label = if depth == 0 { list.with_owner(folder, &folder.name) } else { folder.name.clone() };
        rows.push(FolderRow {
            id: folder.id.clone(),
            label,
            depth,
            is_expanded,
            is_restricted: folder.restricted,
        });
    }
    rows
}

/// One folder in the tree. It outputs its id when the user expands or collapses it.
#[derive(Debug, Clone, PartialEq)]
struct FolderRow {
    id: String,
    label: String,
    depth: i32,
    /// `None` if the folder has no subfolders.
    is_expanded: Option<bool>,
    is_restricted: bool,
}

impl FactoryComponent for FolderRow {
    type ParentWidget = gtk::ListBox;
    type CommandOutput = ();
    type Input = ();
    type Output = String;
    type Init = FolderRow;
    type Root = gtk::ListBoxRow;
    type Widgets = ();
    type Index = DynamicIndex;

    fn init_model(row: FolderRow, _: &DynamicIndex, _: FactorySender<Self>) -> FolderRow {
        row
    }

    fn init_root(&self) -> gtk::ListBoxRow {
        with_accessible_name(&tr!("{name}, folder", name = self.label))
    }

    fn init_widgets(
        &mut self,
        _: &DynamicIndex,
        row: gtk::ListBoxRow,
        _: &gtk::ListBoxRow,
        sender: FactorySender<Self>,
    ) {
        let label = truncated_label(&self.label).tooltip_text(&self.label).hexpand(true).build();
        let content = hbox(8, &[&icon("folder"), &label]);
        content.set_margin_start(self.depth * INDENT);
        if self.is_restricted {
            content.append(
                &gtk::Image::builder()
                    .icon_name("changes-prevent-symbolic")
                    .tooltip_text(tr("Restricted"))
                    .build(),
            );
        }
        if let Some(is_expanded) = self.is_expanded {
            let toggle = if is_expanded {
                flat_icon_button("pan-down-symbolic", &tr!("Collapse {name}", name = self.label))
            } else {
                flat_icon_button("pan-end-symbolic", &tr!("Expand {name}", name = self.label))
            };
            let id = self.id.clone();
            toggle.connect_clicked(move |_| sender.output_sender().emit(id.clone()));
            content.append(&toggle);
        }
        row.set_child(Some(&content));
    }
}

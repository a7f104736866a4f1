//! The Markdown toolbar and shortcuts. The web app uses the same order.

use std::cell::Cell;
use std::rc::Rc;

use gtk::gdk::{Key, ModifierType};
use gtk::glib;
use gtk::prelude::*;
use relm4::gtk;
use rustidocs_markdown::{MarkdownCommand, edit};

use super::editing::EditHandle;
use super::input::BufferBinding;
use super::preview::{Preview, PreviewMode};
use super::view::DocumentView;
use super::{images, outline, preferences, ranges, tables};
use crate::i18n::tr;
use crate::sheet::tools::icons::drawing_area;
use crate::ui::accessible::{menu_button, named};

/// A desktop theme icon, or lines in a 16-unit square.
enum Icon {
    Named(&'static str),
    Lines(&'static [&'static [(u8, u8)]]),
}

const HEADING: Icon = Icon::Lines(&[&[(3, 2), (3, 14)], &[(13, 2), (13, 14)], &[(3, 8), (13, 8)]]);
const CODE: Icon = Icon::Lines(&[&[(6, 3), (1, 8), (6, 13)], &[(10, 3), (15, 8), (10, 13)]]);
const LINK: Icon = Icon::Lines(&[
    &[(7, 4), (10, 1), (13, 1), (15, 3), (15, 6), (12, 9)],
    &[(9, 12), (6, 15), (3, 15), (1, 13), (1, 10), (4, 7)],
    &[(5, 11), (11, 5)],
]);
const TASK: Icon = Icon::Lines(&[&[(9, 2), (2, 2), (2, 14), (14, 14), (14, 9)], &[(5, 7), (8, 10), (15, 2)]]);
const QUOTE: Icon = Icon::Lines(&[
    &[(6, 8), (2, 8), (2, 4), (6, 4), (6, 10), (3, 13)],
    &[(14, 8), (10, 8), (10, 4), (14, 4), (14, 10), (11, 13)],
]);
const TABLE: Icon =
    Icon::Lines(&[&[(1, 2), (15, 2), (15, 14), (1, 14), (1, 1)], &[(1, 7), (15, 7)], &[(8, 2), (8, 14)]]);
const PICTURE: Icon = Icon::Lines(&[
    &[(1, 2), (15, 2), (15, 14), (1, 14), (1, 1)],
    &[(1, 13), (6, 7), (9, 11), (11, 9), (15, 13)],
    &[(10, 5), (12, 5)],
]);
const SHEET: Icon = Icon::Lines(&[
    &[(1, 1), (1, 14), (15, 14)],
    &[(5, 14), (5, 8)],
    &[(9, 14), (9, 3)],
    &[(13, 14), (13, 6)],
]);
const OUTLINE: Icon =
    Icon::Lines(&[&[(1, 2), (12, 2)], &[(5, 6), (15, 6)], &[(1, 10), (12, 10)], &[(5, 14), (15, 14)]]);
const SOURCE: Icon =
    Icon::Lines(&[&[(6, 1), (4, 15)], &[(12, 1), (10, 15)], &[(2, 5), (15, 5)], &[(1, 11), (14, 11)]]);

/// The tools of one view.
pub(super) struct Tools {
    root: gtk::ScrolledWindow,
    formats: gtk::Box,
    source: gtk::ToggleButton,
    view: DocumentView,
    input: Rc<BufferBinding>,
    editing: EditHandle,
    preview: Rc<Preview>,
    is_markdown: Rc<Cell<bool>>,
}

impl Tools {
    pub(super) fn bind(view: &DocumentView, input: &Rc<BufferBinding>) -> Rc<Tools> {
        let is_markdown = Rc::new(Cell::new(true));
        let tools = Rc::new(Tools {
            editing: EditHandle::new(view, input, &is_markdown),
            // In a narrow window, the row scrolls.
            root: gtk::ScrolledWindow::builder()
                .vscrollbar_policy(gtk::PolicyType::Never)
                .hscrollbar_policy(gtk::PolicyType::External)
                .css_classes(["tool-row"])
                .build(),
            formats: gtk::Box::builder().hexpand(true).build(),
            source: button(tr("Show source"), &SOURCE),
            view: view.clone(),
            input: Rc::clone(input),
            preview: Preview::bind(view, input),
            is_markdown,
        });
        for (command, name, icon) in [
            (MarkdownCommand::NextHeading, tr("Heading"), HEADING),
            (MarkdownCommand::Bold, tr("Bold (Ctrl+B)"), Icon::Named("format-text-bold-symbolic")),
            (MarkdownCommand::Italic, tr("Italic (Ctrl+I)"), Icon::Named("format-text-italic-symbolic")),
            (
                MarkdownCommand::Strike,
                tr("Strikethrough (Ctrl+Shift+X)"),
                Icon::Named("format-text-strikethrough-symbolic"),
            ),
            (MarkdownCommand::Code, tr("Code (Ctrl+E)"), CODE),
            (MarkdownCommand::Link, tr("Link (Ctrl+Shift+K)"), LINK),
            (
                MarkdownCommand::List,
                tr("Bulleted list (Ctrl+Shift+8)"),
                Icon::Named("view-list-bullet-symbolic"),
            ),
            (
                MarkdownCommand::NumberedList,
                tr("Numbered list (Ctrl+Shift+7)"),
                Icon::Named("view-list-ordered-symbolic"),
            ),
            (MarkdownCommand::TaskList, tr("Checklist (Ctrl+Shift+9)"), TASK),
            (MarkdownCommand::Quote, tr("Quote"), QUOTE),
        ] {
            let button: gtk::Button = button(name, &icon);
            button.connect_clicked(glib::clone!(
                #[weak]
                tools,
                move |_| {
                    tools.run(command);
                    tools.view.grab_focus();
                }
            ));
            tools.formats.append(&button);
        }
        let table = button(tr("Table"), &TABLE);
        tables::bind_button(&table, &tools.editing);
        tables::keep_caret_in_cells(view, input);
        tools.formats.append(&table);
        for (name, icon, choose) in [
            (tr("Image"), PICTURE, images::choose as fn(&EditHandle)),
            (tr("Insert linked range or chart"), SHEET, ranges::show_dialog),
        ] {
            let (button, editing): (gtk::Button, _) = (button(name, &icon), tools.editing.clone());
            button.connect_clicked(move |_| choose(&editing));
            tools.formats.append(&button);
        }
        images::bind(&tools.editing);
        view.bind_property("editable", &tools.formats, "sensitive").sync_create().build();
        let row = gtk::Box::builder().css_classes(["text-tools"]).build();
        row.append(&tools.formats);
        let find: gtk::Button = button(tr("Find (Ctrl+F)"), &Icon::Named("edit-find-symbolic"));
        find.set_action_name(Some("win.find"));
        row.append(&find);
        let headings = menu_button(tr("Outline"));
        headings.set_child(Some(&icon(&OUTLINE)));
        headings.set_has_frame(false);
        headings.set_create_popup_func(glib::clone!(
            #[weak]
            tools,
            move |button| button.set_popover(Some(&outline::popover(&tools.view, &tools.input.text())))
        ));
        row.append(&headings);
        row.append(&tools.source);
        tools.root.set_child(Some(&row));

        tools.source.set_active(preferences::load(preferences::SOURCE).unwrap_or(false));
        tools.source.connect_toggled(glib::clone!(
            #[weak]
            tools,
            move |source| {
                tools.show();
                preferences::store(preferences::SOURCE, source.is_active());
            }
        ));
        let keys =
            gtk::EventControllerKey::builder().propagation_phase(gtk::PropagationPhase::Capture).build();
        let weak = Rc::downgrade(&tools);
        keys.connect_key_pressed(move |_, key, code, modifiers| {
            let command = command_for_key(key, code, modifiers);
            weak.upgrade().zip(command).is_some_and(|(tools, command)| tools.run(command)).into()
        });
        view.add_controller(keys);
        tools.show();
        tools
    }

    pub(super) fn widget(&self) -> &gtk::ScrolledWindow {
        &self.root
    }

    /// Only Markdown has tools and a preview.
    pub(super) fn set_title(&self, title: &str) {
        self.is_markdown.set(rustidocs_markdown::is_markdown(title));
        self.show();
    }

    pub(super) fn is_markdown(&self) -> bool {
        self.is_markdown.get()
    }

    fn show(&self) {
        self.root.set_visible(self.is_markdown.get());
        self.input.shows_grids.set(self.is_markdown.get() && !self.source.is_active());
        self.preview.set_mode(match (self.is_markdown.get(), self.source.is_active()) {
            (false, _) => PreviewMode::Plain,
            (true, true) => PreviewMode::Source,
            (true, false) => PreviewMode::Live,
        });
    }

    /// Runs a command. Returns false if it does not apply, so that the view gets the key.
    pub(super) fn run(&self, command: MarkdownCommand) -> bool {
        if matches!(command, MarkdownCommand::Backspace | MarkdownCommand::Delete) {
            // Fast typing can be ahead of the preview.
            self.preview.update();
            if !tables::is_in_grid(&self.view) {
                return false;
            }
        }
        !self.input.is_composing() && self.editing.apply(|text, selection| edit(text, selection, command))
    }
}

/// The command for a key. `code` is its hardware keycode, since shifted digits vary by keyboard layout.
fn command_for_key(key: Key, code: u32, modifiers: ModifierType) -> Option<MarkdownCommand> {
    /// Hardware keycode of the key before `1`. The digits follow.
    const BEFORE_DIGITS: u32 = 9;
    let [control, shift, alt] =
        [ModifierType::CONTROL_MASK, ModifierType::SHIFT_MASK, ModifierType::ALT_MASK]
            .map(|it| modifiers.contains(it));
    Some(match (control, shift, alt, key.to_lower(), code.saturating_sub(BEFORE_DIGITS)) {
        (false, false, false, Key::Return | Key::KP_Enter, _) => MarkdownCommand::Enter,
        (false, false, false, Key::Tab, _) => MarkdownCommand::Tab,
        (false, true, false, Key::Tab | Key::ISO_Left_Tab, _) => MarkdownCommand::BackTab,
        (_, _, _, Key::BackSpace, _) => MarkdownCommand::Backspace,
        (_, _, _, Key::Delete | Key::KP_Delete, _) => MarkdownCommand::Delete,
        (true, false, false, Key::b, _) => MarkdownCommand::Bold,
        (true, false, false, Key::i, _) => MarkdownCommand::Italic,
        (true, false, false, Key::e, _) => MarkdownCommand::Code,
        (true, true, false, Key::x, _) => MarkdownCommand::Strike,
        // Ctrl+K searches documents.
        (true, true, false, Key::k, _) => MarkdownCommand::Link,
        (true, true, false, _, 7) => MarkdownCommand::NumberedList,
        (true, true, false, _, 8) => MarkdownCommand::List,
        (true, true, false, _, 9) => MarkdownCommand::TaskList,
        (true, false, true, _, level @ 1..=3) => MarkdownCommand::Heading(level as u8),
        _ => return None,
    })
}

/// A button whose name is also its tooltip. Clicking it does not move keyboard focus.
fn button<T: IsA<gtk::Button> + IsA<gtk::Widget> + IsA<glib::Object> + Default>(
    name: &str,
    icon: &Icon,
) -> T {
    let button: T = named(name);
    button.set_tooltip_text(Some(name));
    button.set_focus_on_click(false);
    button.add_css_class("flat");
    button.set_child(Some(&self::icon(icon)));
    button
}

fn icon(icon: &Icon) -> gtk::Widget {
    match *icon {
        Icon::Named(name) => gtk::Image::from_icon_name(name).upcast(),
        Icon::Lines(lines) => drawing_area(16, 16, move |context, color| {
            context.set_source_color(color);
            for line in lines {
                line.iter().for_each(|(x, y)| context.line_to((*x).into(), (*y).into()));
                // If drawing fails, the icon is simply blank.
                let _ = context.stroke();
            }
        })
        .upcast(),
    }
}

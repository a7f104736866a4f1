//! The Markdown toolbar and shortcuts.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use gtk::gdk::{Key, ModifierType};
use gtk::prelude::*;
use relm4::{adw, gtk};
use rustidocs_markdown::{MarkdownCommand, edit};

use super::editing::EditHandle;
use super::input::BufferBinding;
use super::preview::{Preview, PreviewMode};
use super::typed_format::TypedFormat;
use super::view::DocumentView;
use super::{images, links, outline, preferences, ranges, tables};
use crate::i18n::tr;
use crate::ui::controls::{self, Control};
use crate::ui::weak;

/// The Markdown toolbar and shortcuts for one view.
pub(super) struct Tools {
    root: gtk::Box,
    buttons: RefCell<Vec<(Control, gtk::Widget)>>,
    /// The Edit and Preview buttons.
    modes: gtk::Box,
    is_previewing: Cell<bool>,
    shows_source: Cell<bool>,
    can_edit: Cell<bool>,
    view: DocumentView,
    input: Rc<BufferBinding>,
    pub(super) editing: EditHandle,
    typed_format: Rc<TypedFormat>,
    preview: Rc<Preview>,
    is_markdown: Rc<Cell<bool>>,
}

impl Tools {
    pub(super) fn bind(view: &DocumentView, input: &Rc<BufferBinding>) -> Rc<Tools> {
        let is_markdown = Rc::new(Cell::new(true));
        let editing = EditHandle::new(view, input, &is_markdown);
        let tools = Rc::new(Tools {
            typed_format: TypedFormat::bind(&view.buffer(), &editing),
            editing,
            root: gtk::Box::builder().css_classes(["tool-bar"]).build(),
            buttons: RefCell::default(),
            modes: gtk::Box::builder().css_classes(["tools", "modes"]).build(),
            is_previewing: Cell::new(false),
            shows_source: Cell::new(preferences::load(preferences::SOURCE).unwrap_or(false)),
            can_edit: Cell::new(view.is_editable()),
            view: view.clone(),
            input: Rc::clone(input),
            preview: Preview::bind(view, input),
            is_markdown,
        });
        let row = controls::toolbar("textToolbar", |control| {
            let button = control.window_button().or_else(|| tools.button(control))?;
            // A button with an action controls its own sensitivity, so its parent is disabled instead.
            let parent: gtk::Widget = adw::Bin::builder().child(&button).build().upcast();
            tools.buttons.borrow_mut().push((control, parent.clone()));
            Some(parent)
        });
        row.set_hexpand(true);
        tools.root.append(&row);
        tools.add_mode_buttons();
        tables::keep_caret_in_cells(view, input);
        images::bind(&tools.editing);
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

    fn button(self: &Rc<Self>, control: Control) -> Option<gtk::Widget> {
        let command = match control.id {
            "heading" => MarkdownCommand::NextHeading,
            "bold" => MarkdownCommand::Bold,
            "italic" => MarkdownCommand::Italic,
            "strike" => MarkdownCommand::Strike,
            "code" => MarkdownCommand::Code,
            "link" => MarkdownCommand::Link,
            "list" => MarkdownCommand::List,
            "quote" => MarkdownCommand::Quote,
            "numbers" => MarkdownCommand::NumberedList,
            "task" => MarkdownCommand::TaskList,
            "pageBreak" => MarkdownCommand::PageBreak,
            "picture" | "attach" => {
                let choose = move |tools: &Tools| images::choose(&tools.editing, control.id == "picture");
                return Some(self.on_click(control.button(), choose));
            }
            "chart" => return Some(self.on_click(control.button(), |it| ranges::show_dialog(&it.editing))),
            "outline" => return Some(self.menu(control, |it| outline::popover(&it.view, &it.input.text()))),
            "backlinks" => return Some(self.menu(control, |it| links::backlinks(it.input.handle.clone()))),
            "source" => return Some(self.source_button(control)),
            "table" => {
                let button: gtk::Button = control.button();
                tables::bind_button(&button, &self.editing);
                return Some(button.upcast());
            }
            _ => return None,
        };
        Some(self.on_click(control.button(), move |tools| _ = tools.run(command)))
    }

    fn menu(self: &Rc<Self>, control: Control, build: fn(&Tools) -> gtk::Popover) -> gtk::Widget {
        let (button, tools): (gtk::MenuButton, _) = (control.button(), Rc::downgrade(self));
        button
            .set_create_popup_func(move |it| it.set_popover(tools.upgrade().as_deref().map(build).as_ref()));
        button.upcast()
    }

    fn source_button(self: &Rc<Self>, control: Control) -> gtk::Widget {
        let button: gtk::ToggleButton = control.button();
        button.set_active(self.shows_source.get());
        self.on_click(button.upcast(), |tools| {
            tools.shows_source.set(!tools.shows_source.get());
            preferences::store(preferences::SOURCE, tools.shows_source.get());
            tools.show();
        })
    }

    fn add_mode_buttons(self: &Rc<Self>) {
        for (label, is_preview) in [(tr("Edit"), false), (tr("Preview"), true)] {
            let button =
                gtk::ToggleButton::builder().label(label).has_frame(false).focus_on_click(false).build();
            button.set_group(self.modes.first_child().and_downcast_ref::<gtk::ToggleButton>());
            button.set_active(!is_preview);
            self.modes.append(&self.on_click(button.upcast(), move |tools| {
                tools.is_previewing.set(is_preview);
                tools.show();
            }));
        }
        self.root.append(&self.modes);
    }

    /// Connects a click handler that focuses the document and runs an action.
    fn on_click(self: &Rc<Self>, button: gtk::Button, action: impl Fn(&Tools) + 'static) -> gtk::Widget {
        button.connect_clicked(weak::signal(self, move |tools| {
            tools.view.grab_focus();
            action(tools);
        }));
        button.upcast()
    }

    /// Sets whether the user can edit the document. The preview is always read-only.
    pub(super) fn set_editable(&self, can_edit: bool) {
        if self.can_edit.replace(can_edit) != can_edit {
            self.show();
        }
    }

    /// Selects the Preview button, as a click would.
    pub(super) fn show_preview(&self) {
        if let Some(button) = self.modes.last_child().and_downcast::<gtk::ToggleButton>() {
            button.set_active(true);
        }
        self.is_previewing.set(true);
        self.show();
    }

    pub(super) fn widget(&self) -> &gtk::Box {
        &self.root
    }

    /// Updates the tools based on the title. Formatting and the preview are only available for Markdown.
    pub(super) fn set_title(&self, title: &str) {
        self.is_markdown.set(rustidocs_markdown::is_markdown(title));
        self.show();
    }

    pub(super) fn is_markdown(&self) -> bool {
        self.is_markdown.get()
    }

    fn show(&self) {
        let mode = match (self.is_markdown(), self.is_previewing.get(), self.shows_source.get()) {
            (false, ..) => PreviewMode::Plain,
            (true, true, _) => PreviewMode::Rendered,
            (true, false, true) => PreviewMode::Source,
            (true, false, false) => PreviewMode::Live,
        };
        let is_editor = mode != PreviewMode::Rendered;
        self.view.set_editable(is_editor && self.can_edit.get());
        self.view.set_cursor_visible(is_editor);
        self.modes.set_visible(self.is_markdown());
        for (control, button) in self.buttons.borrow().iter() {
            let needs = |condition| control.required_conditions().any(|it| it == condition);
            button.set_visible(self.is_markdown() || !needs("markdown"));
            button.set_sensitive(match control.id {
                "source" => is_editor,
                _ => self.view.is_editable() || !needs("edit"),
            });
        }
        self.input.shows_grids.set(mode.hides_markup());
        self.preview.set_mode(mode);
    }

    /// Runs a command. Returns false if it does not apply, in which case the view handles the key.
    pub(super) fn run(&self, command: MarkdownCommand) -> bool {
        use MarkdownCommand::{Bold, Code, Italic, Strike};
        if matches!(command, MarkdownCommand::Backspace | MarkdownCommand::Delete) {
            // The preview can lag behind fast typing.
            self.preview.update();
            if !tables::is_near_grid(&self.view) {
                return false;
            }
        }
        let is_applied = !self.input.is_composing()
            && self.editing.apply(|text, selection| edit(text, selection, command));
        if is_applied && matches!(command, Bold | Italic | Strike | Code) {
            self.typed_format.start();
        }
        is_applied
    }
}

/// The command for a key. `code` is its hardware keycode, since shifted digits vary by keyboard layout.
fn command_for_key(key: Key, code: u32, modifiers: ModifierType) -> Option<MarkdownCommand> {
    /// Hardware keycode of the key to the left of `1`. The digit keys are numbered consecutively from there.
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
        (true, false, false, Key::Return | Key::KP_Enter, _) => MarkdownCommand::PageBreak,
        (true, false, false, Key::b, _) => MarkdownCommand::Bold,
        (true, false, false, Key::i, _) => MarkdownCommand::Italic,
        (true, false, false, Key::e, _) => MarkdownCommand::Code,
        (true, true, false, Key::x, _) => MarkdownCommand::Strike,
        // Shift is required, because Ctrl+K is already used for document search.
        (true, true, false, Key::k, _) => MarkdownCommand::Link,
        (true, true, false, _, 7) => MarkdownCommand::NumberedList,
        (true, true, false, _, 8) => MarkdownCommand::List,
        (true, true, false, _, 9) => MarkdownCommand::TaskList,
        (true, false, true, _, level @ 1..=3) => MarkdownCommand::Heading(level as u8),
        _ => return None,
    })
}

//! Spell checking: underlines unknown words near the viewport and offers suggestions in the context menu.
//!
//! # Layout
//!
//! - [`words`]: which words are checked. [`dictionaries`]: the system dictionaries.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::ops::Range;
use std::rc::Rc;
use std::sync::OnceLock;
use std::time::Duration;

use gtk::gdk::{self, Key};
use gtk::prelude::*;
use gtk::{gio, glib};
use relm4::{adw, gtk};

use super::input::BufferBinding;
use super::preferences;
use super::preview::surrounding_range;
use super::tags::{TagStyle, Tags};
use super::view::DocumentView;
use crate::i18n::tr;
use crate::ui::weak;

mod dictionaries;
mod words;

use dictionaries::Dictionaries;

/// Minimum interval between spell checks, so that they do not slow down typing.
const CHECK_WAIT: Duration = Duration::from_millis(300);

/// Lines checked above and below the viewport.
const MARGIN_LINES: i32 = 10;

/// The key for the user's personal dictionary, which has one word per line.
const OWN_WORDS: &str = "words";

/// The dictionaries, loaded once when the first text document is opened.
static DICTIONARIES: OnceLock<Dictionaries> = OnceLock::new();

/// The spell checker for one view.
pub(super) struct SpellChecker {
    view: DocumentView,
    input: Rc<BufferBinding>,
    tags: Tags,
    /// The spelling section of the context menu.
    menu: gio::Menu,
    /// The word that the context menu was opened on. Marks keep its position valid across remote edits.
    offered: RefCell<Option<(String, gtk::TextMark)>>,
    own_words: RefCell<BTreeSet<String>>,
    /// True if the document is prose rather than source code.
    is_prose: Cell<bool>,
    /// Set on each edit and cleared when the user moves the caret.
    is_typing: Cell<bool>,
    is_planned: Cell<bool>,
}

impl SpellChecker {
    /// Enables spell checking for a view whenever it is editable. The view must already have been added to
    /// its scrolled window.
    pub(super) fn bind(view: &DocumentView, input: &Rc<BufferBinding>) -> Rc<SpellChecker> {
        let spelling = Rc::new(SpellChecker {
            view: view.clone(),
            input: Rc::clone(input),
            tags: Tags::new(&view.buffer(), &adw::StyleManager::default()),
            menu: gio::Menu::new(),
            offered: RefCell::default(),
            own_words: RefCell::new(personal_words()),
            is_prose: Cell::new(true),
            is_typing: Cell::new(false),
            is_planned: Cell::new(false),
        });
        let plan = |is_typing| {
            move |spelling: &Rc<SpellChecker>| {
                spelling.is_typing.set(is_typing);
                spelling.schedule_check();
            }
        };
        let moved = weak::callback(&spelling, plan(false));
        view.buffer().connect_changed(weak::signal(&spelling, plan(true)));
        view.buffer()
            .connect_mark_set(move |buffer, _, mark| _ = (*mark == buffer.get_insert()).then(&moved));
        view.connect_editable_notify(weak::signal(&spelling, plan(false)));
        if let Some(adjustment) = view.vadjustment() {
            adjustment.connect_changed(weak::signal(&spelling, Self::schedule_check));
            adjustment.connect_value_changed(weak::signal(&spelling, Self::schedule_check));
        }
        let loaded = weak::callback(&spelling, Self::schedule_check);
        glib::spawn_future_local(async move {
            if gio::spawn_blocking(|| _ = DICTIONARIES.get_or_init(load)).await.is_ok() {
                loaded();
            }
        });
        spelling.attach_menu();
        spelling
    }

    /// Enables or disables spell checking based on the title. Only Markdown and plain text are checked.
    pub(super) fn set_title(self: &Rc<Self>, title: &str) {
        let is_prose = rustidocs_markdown::is_markdown(title) || title.to_lowercase().ends_with(".txt");
        if self.is_prose.replace(is_prose) != is_prose {
            self.schedule_check();
        }
    }

    fn attach_menu(self: &Rc<Self>) {
        let actions = gio::SimpleActionGroup::new();
        for (name, act) in [("replace", Self::replace as fn(&Self, &str)), ("add", Self::add)] {
            let action = gio::SimpleAction::new(name, Some(glib::VariantTy::STRING));
            let run = weak::handler(self, move |spelling, word: String| act(spelling, &word));
            action.connect_activate(move |_, word| word.and_then(|it| it.get()).into_iter().for_each(&run));
            actions.add_action(&action);
        }
        self.view.insert_action_group("spelling", Some(&actions));
        let whole = gio::Menu::new();
        whole.append_section(None, &self.menu);
        if let Some(others) = self.view.property::<Option<gio::MenuModel>>("extra-menu") {
            whole.append_section(None, &others);
        }
        self.view.set_extra_menu(Some(&whole));

        // Use the capture phase so that both handlers run before the view opens its context menu.
        let phase = gtk::PropagationPhase::Capture;
        let click =
            gtk::GestureClick::builder().button(gdk::BUTTON_SECONDARY).propagation_phase(phase).build();
        let weak = Rc::downgrade(self);
        click.connect_pressed(move |_, _, x, y| {
            let Some(spelling) = weak.upgrade() else { return };
            let (x, y) =
                spelling.view.window_to_buffer_coords(gtk::TextWindowType::Widget, x as i32, y as i32);
            spelling.populate_menu(spelling.view.iter_at_location(x, y));
        });
        self.view.add_controller(click);
        let (keys, weak) =
            (gtk::EventControllerKey::builder().propagation_phase(phase).build(), Rc::downgrade(self));
        keys.connect_key_pressed(move |_, key, _, _| {
            if let Some(spelling) = weak.upgrade().filter(|_| matches!(key, Key::Menu | Key::F10)) {
                spelling.populate_menu(Some(spelling.caret()));
            }
            glib::Propagation::Proceed
        });
        self.view.add_controller(keys);
    }

    fn schedule_check(self: &Rc<Self>) {
        if DICTIONARIES.get().is_none() || self.is_planned.replace(true) {
            return;
        }
        let check = weak::callback(self, |spelling| {
            spelling.is_planned.set(false);
            spelling.mark_misspellings();
        });
        glib::timeout_add_local_once(CHECK_WAIT, check);
    }

    /// Marks the unknown words near the viewport, except the one being typed.
    fn mark_misspellings(&self) {
        let screen = self.view.visible_rect();
        let [top, bottom] = [screen.y(), screen.y() + screen.height()].map(|y| self.view.line_at_y(y).0);
        let chars = surrounding_range(top, MARGIN_LINES, bottom.line() - top.line() + MARGIN_LINES);
        let caret = self.is_typing.get().then(|| self.caret().offset());
        let is_done = |word: &Range<i32>| caret.is_none_or(|at| at < word.start || word.end < at);
        let wrong = self.unknown_words(chars.clone()).into_iter().filter(is_done);
        self.tags.set(chars, wrong.map(|word| (TagStyle::Misspelt, word)).collect());
    }

    /// The unknown words in this character range.
    fn unknown_words(&self, chars: Range<i32>) -> Vec<Range<i32>> {
        let is_checked = self.is_prose.get() && self.view.is_editable();
        let Some(dictionaries) = DICTIONARIES.get().filter(|_| is_checked) else { return Vec::new() };
        let (passage, own) = (self.input.passage(&chars), self.own_words.borrow());
        let found = words::words(&passage.source, passage.to_byte_range(&chars));
        let is_unknown = |word: &str| dictionaries.is_misspelled(word) && !own.contains(&word.to_lowercase());
        (found.into_iter().filter(|word| is_unknown(&passage.source[word.clone()])))
            .map(|word| passage.to_char_range(&word))
            .collect()
    }

    /// Fills the menu for the word at a position, or clears it.
    fn populate_menu(&self, place: Option<gtk::TextIter>) {
        let buffer = self.view.buffer();
        self.menu.remove_all();
        self.offered.take().inspect(|(_, mark)| buffer.delete_mark(mark));
        let Some((place, dictionaries)) = place.zip(DICTIONARIES.get()) else { return };
        let is_here = |word: &Range<i32>| (word.start..=word.end).contains(&place.offset());
        let Some(chars) = self.unknown_words(surrounding_range(place, 1, 1)).into_iter().find(is_here) else {
            return;
        };
        let [start, end] = [chars.start, chars.end].map(|at| buffer.iter_at_offset(at));
        let word = String::from(start.text(&end));
        let append = |label: &str, action, target: &str| {
            let item = gio::MenuItem::new(Some(label), None);
            item.set_action_and_target_value(Some(action), Some(&target.to_variant()));
            self.menu.append_item(&item);
        };
        dictionaries.suggest(&word).iter().for_each(|better| append(better, "spelling.replace", better));
        append(tr("Add to dictionar_y"), "spelling.add", &word);
        self.offered.replace(Some((word, buffer.create_mark(None, &start, false))));
    }

    /// Replaces the word that the context menu was opened on, unless it has been edited since.
    fn replace(&self, better: &str) {
        let Some((word, mark)) = self.offered.borrow().clone() else { return };
        let start = self.view.buffer().iter_at_mark(&mark).offset();
        let chars = start..start + word.chars().count() as i32;
        if self.view.is_editable()
            && self.input.text().slice(chars.start as usize..chars.end as usize) == word
        {
            self.input.replace_ranges([(chars, better)]);
        }
    }

    fn add(&self, word: &str) {
        // Another window may have added words.
        let mut own = personal_words();
        own.insert(word.to_lowercase());
        preferences::store(OWN_WORDS, own.iter().flat_map(|word| [word.as_str(), "\n"]).collect::<String>());
        self.own_words.borrow_mut().extend(own);
        self.mark_misspellings();
    }

    fn caret(&self) -> gtk::TextIter {
        self.view.buffer().iter_at_mark(&self.view.buffer().get_insert())
    }
}

fn personal_words() -> BTreeSet<String> {
    preferences::load::<String>(OWN_WORDS).unwrap_or_default().lines().map(str::to_lowercase).collect()
}

/// Loads dictionaries from the directories in Hunspell's `DICPATH` variable, falling back to the system
/// directories.
fn load() -> Dictionaries {
    let usual =
        [glib::user_data_dir()].into_iter().chain(glib::system_data_dirs()).map(|it| it.join("hunspell"));
    let folders: Vec<_> = match std::env::var_os("DICPATH") {
        Some(folders) => std::env::split_paths(&folders).collect(),
        None => usual.collect(),
    };
    Dictionaries::load(&folders, &glib::language_names().into_iter().map(String::from).collect::<Vec<_>>())
}

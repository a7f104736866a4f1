//! Renders the service's diffs, colored by author.

use std::collections::HashMap;

use gtk::prelude::*;
use gtk::{gdk, glib, pango};
use relm4::gtk;
use rustidocs_document::history::schema::{Changes, Contributor, DiffKind, DiffRun, SheetChanges};

use super::accessible::with_accessible_name;
use super::panel::author_label;
use super::widgets::{hbox, vbox};
use crate::i18n::tr;
use crate::session::DocumentHandle;
use crate::text::viewer;

/// Column widths in characters.
const CELL_CHARS_MIN: usize = 9;
const CELL_CHARS_MAX: usize = 40;
const ROW_NUMBER_CHARS: usize = 5;

/// Shows a document, or a grid for each sheet, starting at the first change.
pub fn view(changes: &Changes, is_markdown: bool, handle: &DocumentHandle) -> Option<gtk::Widget> {
    if changes.sheets.is_empty() {
        return document(changes, is_markdown, handle);
    }
    let tabs = gtk::Notebook::builder()
        .tab_pos(gtk::PositionType::Bottom)
        .scrollable(true)
        .show_border(false)
        .build();
    for sheet in &changes.sheets {
        tabs.append_page(&grid(sheet, &changes.authors), Some(&gtk::Label::new(Some(&sheet.name))));
    }
    let changed = changes.sheets.iter().position(|sheet| first_changed_row(sheet).is_some());
    tabs.set_current_page(Some(changed.unwrap_or(0) as u32));
    Some(tabs.upcast())
}

/// Returns true if anything was added or removed.
pub fn has_changes(changes: &Changes) -> bool {
    changes.runs.iter().any(is_change)
        || changes.sheets.iter().any(|sheet| first_changed_row(sheet).is_some())
}

fn is_change(run: &DiffRun) -> bool {
    run.change != DiffKind::Kept
}

fn first_changed_row(sheet: &SheetChanges) -> Option<usize> {
    sheet.rows.iter().position(|row| row.cells.iter().flatten().any(is_change))
}

/// Returns the name and color of a run's author, if the run is highlighted.
fn run_author<'a>(run: &DiffRun, authors: &'a [Contributor]) -> Option<(String, &'a str)> {
    let known = run.author.and_then(|at| authors.get(at)).map(|by| (author_label(&by.author), &by.color[..]));
    known.or_else(|| is_change(run).then(|| (tr("Someone").to_owned(), "gray")))
}

/// Renders the added, removed and unchanged text as one document.
fn document(changes: &Changes, is_markdown: bool, handle: &DocumentHandle) -> Option<gtk::Widget> {
    let text_of = |run: &DiffRun| run.text.replace('\0', "\u{fffd}").replace('\r', "");
    let texts: Vec<String> = changes.runs.iter().map(text_of).collect();
    let (view, scroller) = viewer::build(tr("Version preview"), &texts.concat(), is_markdown, handle).ok()?;
    let (buffer, mut tags, mut first, mut end) = (view.buffer(), HashMap::new(), None, 0);
    for (run, text) in changes.runs.iter().zip(&texts) {
        let start = end;
        end += text.chars().count() as i32;
        let Some((name, color)) = run_author(run, &changes.authors) else { continue };
        first = first.or(is_change(run).then_some(start));
        let (tag, _) = tags.entry((run.author, run.change as u8)).or_insert_with(|| {
            let tag = highlight(run.change, color);
            buffer.tag_table().add(&tag);
            (tag, name)
        });
        buffer.apply_tag(&*tag, &buffer.iter_at_offset(start), &buffer.iter_at_offset(end));
    }
    view.set_has_tooltip(true);
    view.connect_query_tooltip(move |view, x, y, _, tooltip| {
        let (x, y) = view.window_to_buffer_coords(gtk::TextWindowType::Widget, x, y);
        let hovered =
            view.iter_at_location(x, y).and_then(|at| tags.values().find(|(tag, _)| at.has_tag(tag)));
        hovered.inspect(|(_, name)| tooltip.set_text(Some(name))).is_some()
    });
    buffer.place_cursor(&buffer.iter_at_offset(first.unwrap_or(0)));
    after_layout(&view, |view| view.scroll_to_mark(&view.buffer().get_insert(), 0.0, true, 0.0, 0.5));
    Some(scroller.upcast())
}

fn highlight(change: DiffKind, color: &str) -> gtk::TextTag {
    let mut color = gdk::RGBA::parse(color).unwrap_or(gdk::RGBA::BLACK);
    color.set_alpha(0.3);
    let tag = gtk::TextTag::builder().background_rgba(&color);
    match change {
        DiffKind::Kept => tag,
        DiffKind::Added => tag.underline(pango::Underline::Single),
        DiffKind::Removed => tag.strikethrough(true),
    }
    .build()
}

/// Shows a sheet as a list view, so that widgets are only created for rows near the viewport.
fn grid(sheet: &SheetChanges, authors: &[Contributor]) -> gtk::Box {
    let width = |column: usize| {
        let cells = sheet.rows.iter().filter_map(|row| row.cells.get(column));
        let widths = cells.map(|cell| cell.iter().map(|run| run.text.chars().count() + 1).sum::<usize>());
        widths.max().unwrap_or(0).clamp(CELL_CHARS_MIN, CELL_CHARS_MAX)
    };
    let widths: Vec<usize> = (0..sheet.columns.len()).map(width).collect();
    let (factory, shown, authors) = (gtk::SignalListItemFactory::new(), sheet.clone(), authors.to_vec());
    factory.connect_bind(move |_, item| {
        let Some(item) = item.downcast_ref::<gtk::ListItem>() else { return };
        let row = (item.position() as usize).checked_sub(1).and_then(|at| shown.rows.get(at));
        let line = hbox(0, &[&heading(row.map_or(" ", |row| &row.name), ROW_NUMBER_CHARS)]);
        for (column, (name, width)) in shown.columns.iter().zip(&widths).enumerate() {
            let runs = row.and_then(|row| row.cells.get(column));
            line.append(&runs.map_or_else(|| heading(name, *width), |runs| cell(runs, &authors, *width)));
        }
        item.set_activatable(false);
        item.set_child(Some(&line));
    });
    let list: gtk::ListView = with_accessible_name(tr("Version preview"));
    list.add_css_class("version-grid");
    list.set_factory(Some(&factory));
    list.set_model(Some(&gtk::NoSelection::new(Some(gtk::StringList::new(&vec![""; sheet.rows.len() + 1])))));
    let first = first_changed_row(sheet).map_or(0, |row| row as u32 + 1);
    after_layout(&list, move |list| {
        _ = list.activate_action("list.scroll-to-item", Some(&first.to_variant()))
    });
    let page = vbox(6, &[&gtk::ScrolledWindow::builder().child(&list).vexpand(true).build()]);
    if sheet.omitted > 0 {
        let note = tr!("rows and columns not shown: {count}", count = sheet.omitted);
        page.append(&gtk::Label::new(Some(&note)));
    }
    page
}

fn heading(name: &str, width: usize) -> gtk::Label {
    fixed_label(width).label(if name.is_empty() { "–" } else { name }).css_classes(["axis"]).build()
}

fn cell(runs: &[DiffRun], authors: &[Contributor], width: usize) -> gtk::Label {
    let markup = |run: &DiffRun| {
        let text = glib::markup_escape_text(&run.text.replace(char::is_control, " "));
        let Some((_, color)) = run_author(run, authors) else { return text.into() };
        let line =
            if run.change == DiffKind::Removed { "strikethrough='true'" } else { "underline='single'" };
        format!("<span bgcolor='{}' bgalpha='30%' {line}>{text}</span>", glib::markup_escape_text(color))
    };
    let label = fixed_label(width).xalign(0.0).build();
    label.set_markup(&runs.iter().map(markup).collect::<Vec<String>>().join(" "));
    label.set_tooltip_text(
        runs.iter().find_map(|run| run_author(run, authors)).map(|(name, _)| name).as_deref(),
    );
    label
}

fn fixed_label(chars: usize) -> gtk::builders::LabelBuilder {
    gtk::Label::builder()
        .width_chars(chars as i32)
        .max_width_chars(chars as i32)
        .ellipsize(pango::EllipsizeMode::End)
}

/// Runs a function after a widget's size has been allocated. Scrolling has no effect before then.
fn after_layout<W: IsA<gtk::Widget>>(widget: &W, run: impl Fn(&W) + Copy + 'static) {
    widget.add_tick_callback(move |widget, _| {
        if widget.height() == 0 {
            return glib::ControlFlow::Continue;
        }
        let widget = widget.downgrade();
        glib::idle_add_local_once(move || widget.upgrade().iter().for_each(run));
        glib::ControlFlow::Break
    });
}

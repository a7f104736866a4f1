//! Prints a text document or exports it as PDF, using Pango and cairo. All lengths are in points.
//!
//! `strips` splits the text into horizontal strips that are one line tall. Each page is filled with as many
//! strips as will fit.

mod strips;

use std::cell::RefCell;
use std::rc::Rc;

use bytes::Bytes;
use gtk::gdk_pixbuf::Pixbuf;
use gtk::prelude::*;
use gtk::{cairo, gio, glib, pango};
use pangocairo::functions::{show_layout, show_layout_line};
use relm4::gtk;
use rustidocs_files::prose::TextExport;
use rustidocs_files::prose::flow::Flow;
use strips::{Strip, StripElement, Typesetter};

/// The page margin: 2 cm.
const MARGIN: f64 = 57.0;

/// Number of blocks to typeset before yielding to the UI.
const BLOCKS_AT_ONCE: usize = 100;

/// Maximum image resolution in pixels per point, equivalent to 288 dpi.
const PIXELS_PER_POINT_MAX: f64 = 4.0;

/// A document being printed.
struct PrintJob {
    text: TextExport,
    flow: Flow,
    /// Number of blocks typeset so far.
    done: usize,
    strips: Vec<Strip>,
    /// The first strip of each page.
    pages: Vec<usize>,
}

/// Returns true if the image file can be decoded on this system.
pub(crate) async fn can_draw(picture: Bytes) -> bool {
    gio::spawn_blocking(move || decode_image(&picture, [16, 16]).is_some()).await.unwrap_or(false)
}

/// Creates the operation that prints a document or exports it as a PDF.
pub(crate) fn operation(title: &str, text: TextExport, flow: Flow) -> gtk::PrintOperation {
    let operation = gtk::PrintOperation::builder()
        .job_name(title)
        .unit(gtk::Unit::Points)
        .use_full_page(true)
        .embed_page_setup(true)
        .show_progress(true)
        .build();
    let job = Rc::new(RefCell::new(PrintJob { text, flow, done: 0, strips: Vec::new(), pages: Vec::new() }));
    let [begun, set] = [Rc::clone(&job), Rc::clone(&job)];
    operation.connect_begin_print(move |_, _| {
        let mut job = begun.borrow_mut();
        (job.done, job.strips) = (0, Vec::new());
    });
    operation.connect_paginate(move |operation, context| {
        let mut job = set.borrow_mut();
        let is_done = job.typeset_next_blocks(context);
        if is_done {
            operation.set_n_pages(job.pages.len() as i32);
        }
        is_done
    });
    operation.connect_draw_page(move |operation, context, page| {
        if let Err(error) = job.borrow().draw(context, page as usize) {
            tracing::error!(%error, "failed to render a page");
            operation.cancel();
        }
    });
    operation
}

impl PrintJob {
    /// Typesets the next blocks. Returns true once pagination is complete.
    fn typeset_next_blocks(&mut self, context: &gtk::PrintContext) -> bool {
        let [width, height] = [context.width(), context.height()].map(|all| (all - 2.0 * MARGIN).max(MARGIN));
        let setter = Typesetter {
            context: context.create_pango_context(),
            text: &self.text,
            width,
            height,
            scale: 1.0,
        };
        let end = self.flow.blocks.len().min(self.done + BLOCKS_AT_ONCE);
        (self.done..end).for_each(|at| setter.block(&self.flow.blocks, at, &mut self.strips));
        self.done = end;
        if end < self.flow.blocks.len() {
            return false;
        }
        setter.add_footnotes(&self.flow.notes, &mut self.strips);
        self.pages = paginate(&self.strips, height);
        true
    }

    fn draw(&self, context: &gtk::PrintContext, page: usize) -> Result<(), cairo::Error> {
        let (cairo, right) = (context.cairo_context(), context.width() - MARGIN);
        let number = |page: usize, right: f64, y: f64| {
            let layout = context.create_pango_layout();
            layout.set_font_description(Some(&pango::FontDescription::from_string(strips::FONT)));
            layout.set_text(&(page + 1).to_string());
            cairo.move_to(right - f64::from(layout.pixel_size().0), y);
            show_layout(&cairo, &layout);
        };
        let end = self.pages.get(page + 1).copied().unwrap_or(self.strips.len());
        let mut y = MARGIN;
        for strip in &self.strips[self.pages.get(page).copied().unwrap_or(end)..end] {
            for mark in &strip.marks {
                cairo.save()?;
                cairo.translate(MARGIN, y);
                self.draw_element(&cairo, mark)?;
                cairo.restore()?;
            }
            let heading =
                strip.leads_to.and_then(|to| self.strips.iter().position(|it| it.heading == Some(to)));
            heading.inspect(|at| number(self.pages.partition_point(|first| first <= at) - 1, right, y));
            y += strip.height;
        }
        if self.pages.len() > 1 {
            number(page, right, context.height() - MARGIN * 0.75);
        }
        Ok(())
    }

    fn draw_element(&self, cairo: &cairo::Context, mark: &StripElement) -> Result<(), cairo::Error> {
        match mark {
            StripElement::Line { layout, index, x, baseline } => {
                cairo.move_to(*x, *baseline);
                layout.line_readonly(*index).inspect(|line| show_layout_line(cairo, line));
            }
            StripElement::Fill([x, y, width, height], color) => {
                let [red, green, blue] = color.map(|part| f64::from(part) / 255.0);
                cairo.set_source_rgb(red, green, blue);
                cairo.rectangle(*x, *y, *width, *height);
                cairo.fill()?;
            }
            StripElement::Link([x, y, width, height], address) => {
                // Versions of cairo differ in whether they transform this rectangle.
                let ((x, y), (width, height)) =
                    (cairo.user_to_device(*x, *y), cairo.user_to_device_distance(*width, *height)?);
                cairo.identity_matrix();
                const QUOTED: &percent_encoding::AsciiSet =
                    &percent_encoding::CONTROLS.add(b'\'').add(b'\\').add(b' ');
                let address = percent_encoding::utf8_percent_encode(address, QUOTED);
                cairo.tag_begin(
                    "Link",
                    &format!("rect=[{x:.0} {y:.0} {width:.0} {height:.0}] uri='{address}'"),
                );
                cairo.tag_end("Link");
            }
            StripElement::Picture([x, y, width, height], address) => {
                let Some((picture, bytes)) = self.text.image(address) else { return Ok(()) };
                let scale = (width * PIXELS_PER_POINT_MAX / picture.size[0] as f64).min(1.0);
                let size = picture.size.map(|pixels| (pixels as f64 * scale).ceil() as i32);
                let Some(pixels) = decode_image(bytes, size) else { return Ok(()) };
                // Apply the photo's embedded orientation, and preserve its aspect ratio within the bounding
                // box.
                let pixels = pixels.apply_embedded_orientation().unwrap_or(pixels);
                let scale = (width / f64::from(pixels.width())).min(height / f64::from(pixels.height()));
                cairo.translate(*x, *y);
                cairo.scale(scale, scale);
                cairo.set_source_pixbuf(&pixels, 0.0, 0.0);
                cairo.paint()?;
            }
        }
        Ok(())
    }
}

/// Returns the first strip of each page. Strips that must be kept together are moved to the next page,
/// provided that they fit on one page.
fn paginate(strips: &[Strip], height: f64) -> Vec<usize> {
    let (mut firsts, mut used, mut at) = (vec![0], 0.0, 0);
    for group in strips.split_inclusive(|strip| !strip.keeps_next) {
        let all: f64 = group.iter().map(|strip| strip.height).sum();
        for (index, strip) in group.iter().enumerate() {
            let needed = if index == 0 && all <= height { all } else { strip.height };
            if used > 0.0 && used + needed > height && group.iter().any(|strip| !strip.marks.is_empty()) {
                firsts.push(at);
                used = 0.0;
            }
            (used, at) = (if strip.ends_page { f64::INFINITY } else { used + strip.height }, at + 1);
        }
    }
    firsts
}

fn decode_image(picture: &[u8], [width, height]: [i32; 2]) -> Option<Pixbuf> {
    let stream = gio::MemoryInputStream::from_bytes(&glib::Bytes::from(picture));
    Pixbuf::from_stream_at_scale(&stream, width, height, false, gio::Cancellable::NONE).ok()
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use rustidocs_runtime::testing::{TestDir, binary};

    use super::*;
    use crate::ui::testing::run_on_display;

    /// Prints a document, and returns the words on each page.
    fn print(source: String) -> Vec<String> {
        let (text, folder) = (TextExport::new("Plan", source), TestDir::new("paper"));
        let (flow, pdf) = (text.flow().unwrap().0, folder.path().join("plan.pdf"));
        let operation = operation("Plan", text, flow);
        operation.set_export_filename(&pdf);
        operation.run(gtk::PrintOperationAction::Export, gtk::Window::NONE).unwrap();
        let read =
            Command::new(binary::installed_binary("pdftotext")).arg("-layout").arg(&pdf).arg("-").output();
        let read = String::from_utf8(read.unwrap().stdout).unwrap();
        read.split_terminator('\x0c').map(|it| it.split_whitespace().collect::<Vec<_>>().join(" ")).collect()
    }

    #[test]
    fn wide_table_fits_and_page_break_starts_a_page() {
        run_on_display(|| {
            let names: Vec<_> = (1..=12).map(|column| format!("Heading{column}")).collect();
            let table = format!("|{}|\n{}|", names.join("|"), "|-".repeat(12));
            let pages = print(format!("{table}\n\n{}\n# Next %%private%%", rustidocs_markdown::PAGE_BREAK));
            assert_eq!(pages, [names.join(" ") + " 1", "Next 2".into()]);
        });
    }

    #[test]
    fn printed_table_of_contents_has_page_numbers() {
        run_on_display(|| {
            let rows: String = (1..=60).map(|row| format!("| row{row} | {row} |\n")).collect();
            let pages = print(format!(
                "[TOC]\n\n# First\n\n3. three[^a]\n\n|a|b|\n|-|-|\n{rows}\n# Last\n\n[^a]: a note"
            ));
            assert!(pages[0].starts_with("First 1 Last 2 First 3. three"), "{pages:?}");
            assert!(pages[1].contains("row60 60 Last 1. a note"), "{pages:?}");
            assert!(
                (1..=60).all(|row| pages.join(" ").matches(&format!("row{row} {row} ")).count() == 1),
                "{pages:?}"
            );
        });
    }
}

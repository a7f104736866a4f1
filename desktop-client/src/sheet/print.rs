//! Prints the pages of a sheet.

use gtk::gdk_pixbuf::Pixbuf;
use gtk::prelude::*;
use gtk::{cairo, gio, glib, pango};
use relm4::gtk;
use rustidocs_calc::view::draw_ops::{DrawOp, Rectangle};
use rustidocs_calc::view::print::PrintedPage;
use rustidocs_sheet::style::{Align, rgb};

use super::grid::text_attributes;

/// The resolution of printed images, as a multiple of the screen resolution.
const SHARPNESS: f64 = 2.5;

/// Creates a print job for the given pages.
pub(crate) fn operation(title: &str, pages: Vec<PrintedPage>) -> gtk::PrintOperation {
    let operation = gtk::PrintOperation::builder()
        .job_name(title)
        .unit(gtk::Unit::Points)
        .use_full_page(true)
        .n_pages(pages.len().max(1) as i32)
        .build();
    if let Some([width, height]) = pages.first().map(|page| page.paper) {
        let setup = gtk::PageSetup::new();
        setup.set_paper_size(&gtk::PaperSize::from_ppd("", "", width.min(height), width.max(height)));
        setup.set_orientation(if width > height {
            gtk::PageOrientation::Landscape
        } else {
            gtk::PageOrientation::Portrait
        });
        operation.set_default_page_setup(Some(&setup));
    }
    operation.connect_draw_page(move |operation, context, number| {
        if let Some(Err(error)) = pages.get(number as usize).map(|page| draw(context, page)) {
            tracing::error!(%error, "failed to render a page");
            operation.cancel();
        }
    });
    operation
}

fn draw(context: &gtk::PrintContext, page: &PrintedPage) -> Result<(), cairo::Error> {
    let cairo = context.cairo_context();
    let clip = |[x, y, width, height]: Rectangle| {
        cairo.rectangle(x, y, width, height);
        cairo.clip();
    };
    let color = |color: [u8; 3]| {
        let [red, green, blue] = color.map(|part| f64::from(part) / 255.0);
        cairo.set_source_rgb(red, green, blue);
    };
    // The printer may use a different paper size.
    let fit = (context.width() / page.paper[0]).min(context.height() / page.paper[1]);
    cairo.scale(fit, fit);
    clip(page.frame);
    cairo.translate(page.frame[0], page.frame[1]);
    cairo.scale(page.scale, page.scale);
    for mark in &page.marks {
        cairo.save()?;
        match mark {
            DrawOp::Fill([x, y, width, height], fill) => {
                color(*fill);
                cairo.rectangle(*x, *y, *width, *height);
                cairo.fill()?;
            }
            DrawOp::Text { clip: room, at: [x, y], size, cell } => {
                let layout = context.create_pango_layout();
                let mut font = pango::FontDescription::from_string("Arial,sans-serif");
                font.set_absolute_size(size * f64::from(pango::SCALE));
                layout.set_font_description(Some(&font));
                layout.set_attributes(Some(&text_attributes(&(**cell).clone().into())));
                layout.set_text(&cell.text);
                let pixels = |units: i32| f64::from(units) / f64::from(pango::SCALE);
                let share = [Align::Left, Align::Center, Align::Right]
                    .iter()
                    .position(|align| *align == cell.align)
                    .unwrap_or(0) as f64
                    / 2.0;
                clip(*room);
                color(cell.color.as_deref().and_then(rgb).unwrap_or_default());
                cairo.move_to(x - share * pixels(layout.size().0), y - pixels(layout.baseline()));
                pangocairo::functions::show_layout(&cairo, &layout);
            }
            DrawOp::Picture([x, y, width, height], svg) => {
                let stream = gio::MemoryInputStream::from_bytes(&glib::Bytes::from(svg.as_bytes()));
                let [across, down] = [width, height].map(|pixels| (pixels * SHARPNESS) as i32);
                let picture =
                    Pixbuf::from_stream_at_scale(&stream, across, down, false, gio::Cancellable::NONE);
                cairo.translate(*x, *y);
                cairo.scale(1.0 / SHARPNESS, 1.0 / SHARPNESS);
                cairo.set_source_pixbuf(&picture.map_err(|_| cairo::Error::ReadError)?, 0.0, 0.0);
                cairo.paint()?;
            }
        }
        cairo.restore()?;
    }
    Ok(())
}

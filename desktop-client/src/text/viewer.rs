//! A read-only view that renders static text the same way as the editor.

use std::cell::Cell;

use relm4::gtk;
use rustidocs_document::guard::EnginePanic;
use sourceview5::prelude::*;

use super::follow_color_scheme;
use super::input::BufferBinding;
use super::preview::{Preview, PreviewMode};
use super::view::DocumentView;
use crate::session::DocumentHandle;
use crate::session::replica::TextReplica;
use crate::ui::accessible::with_accessible_name;

/// Returns the view and its scrolled window. Images and charts are loaded through `handle`.
pub(crate) fn build(
    name: &str,
    text: &str,
    is_markdown: bool,
    handle: &DocumentHandle,
) -> Result<(gtk::TextView, gtk::ScrolledWindow), EnginePanic> {
    let (buffer, view): (_, DocumentView) = (sourceview5::Buffer::new(None), with_accessible_name(name));
    buffer.set_highlight_matching_brackets(false);
    buffer.set_text(text);
    follow_color_scheme(&buffer);
    view.set_buffer(Some(&buffer));
    view.set_editable(false);
    view.set_monospace(!is_markdown);
    view.set_wrap_mode(gtk::WrapMode::WordChar);
    view.set_pixels_below_lines(4);
    view.add_css_class("document-text");
    for margin in ["left-margin", "right-margin", "top-margin", "bottom-margin"] {
        view.set_property(margin, 24);
    }
    let scroller = view.in_scrolled_window();
    if is_markdown {
        let mut replica = TextReplica::new(handle.client)?;
        replica.splice(0, 0, text)?;
        let preview = Preview::bind(&view, &BufferBinding::bind(&buffer, replica, handle.clone(), || {}));
        preview.set_mode(PreviewMode::Rendered);
        // Keep the preview alive here, because the view's handlers only hold weak references to it.
        let preview = Cell::new(Some(preview));
        scroller.connect_destroy(move |_| drop(preview.take()));
    }
    Ok((view.upcast(), scroller))
}

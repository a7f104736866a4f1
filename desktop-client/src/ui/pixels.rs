//! Images decoded on another thread.

use gtk::gdk_pixbuf::Pixbuf;
use gtk::prelude::*;
use gtk::{gdk, glib};
use relm4::gtk;

/// Decoded pixel data. It can only be converted to a texture on the UI thread.
pub struct Pixels {
    bytes: glib::Bytes,
    width: i32,
    height: i32,
    row_bytes: usize,
    format: gdk::MemoryFormat,
}

impl Pixels {
    /// Takes the pixels from a decoded image.
    pub fn from_pixbuf(picture: &Pixbuf) -> Pixels {
        Pixels {
            bytes: picture.read_pixel_bytes(),
            width: picture.width(),
            height: picture.height(),
            row_bytes: picture.rowstride() as usize,
            format: if picture.has_alpha() { gdk::MemoryFormat::R8g8b8a8 } else { gdk::MemoryFormat::R8g8b8 },
        }
    }

    /// Creates a texture for drawing.
    pub fn texture(&self) -> gdk::Texture {
        gdk::MemoryTexture::new(self.width, self.height, self.format, &self.bytes, self.row_bytes).upcast()
    }
}

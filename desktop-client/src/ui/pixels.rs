//! Pictures that are unpacked on another thread.

use gtk::gdk_pixbuf::Pixbuf;
use gtk::prelude::*;
use gtk::{gdk, glib};
use relm4::gtk;

/// The pixels of a picture. Only the thread of the window may make a texture of them.
pub struct Pixels {
    bytes: glib::Bytes,
    width: i32,
    height: i32,
    row_bytes: usize,
    format: gdk::MemoryFormat,
}

impl Pixels {
    /// Takes the pixels of an unpacked picture.
    pub fn of(picture: &Pixbuf) -> Pixels {
        Pixels {
            bytes: picture.read_pixel_bytes(),
            width: picture.width(),
            height: picture.height(),
            row_bytes: picture.rowstride() as usize,
            format: if picture.has_alpha() { gdk::MemoryFormat::R8g8b8a8 } else { gdk::MemoryFormat::R8g8b8 },
        }
    }

    /// Makes them ready to be drawn.
    pub fn texture(&self) -> gdk::Texture {
        gdk::MemoryTexture::new(self.width, self.height, self.format, &self.bytes, self.row_bytes).upcast()
    }
}

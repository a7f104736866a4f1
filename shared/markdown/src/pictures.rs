//! The pictures that a text may hold: their kinds, their bounds and their names.

use imagesize::ImageType;
use ring::digest::{SHA256, digest};

/// Most bytes of one picture.
pub const PICTURE_BYTES_MAX: usize = 10 << 20;

/// Most pictures that were ever added to one text. Its versions need those that were taken out.
pub const PICTURES_MAX: usize = 500;

/// Most pixels of one picture. A small file can unpack to more than the memory of its readers.
const PICTURE_PIXELS_MAX: usize = 50_000_000;

/// Hexadecimal digits of the SHA-256 of a picture that make its name.
const NAME_DIGITS: usize = 32;

/// Each kind with its ending and its media type. SVG is missing because it can hold scripts.
const KINDS: [(ImageType, &str, &str); 4] = [
    (ImageType::Png, "png", "image/png"),
    (ImageType::Jpeg, "jpg", "image/jpeg"),
    (ImageType::Gif, "gif", "image/gif"),
    (ImageType::Webp, "webp", "image/webp"),
];

/// A file that may stand in a text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Picture {
    /// A hash of its bytes, and the ending of its kind. Equal files have equal names.
    pub name: String,
    /// Its media type, such as `image/png`.
    pub media_type: &'static str,
    /// Width and height, pixels.
    pub size: [usize; 2],
}

/// Reasons why a file cannot stand in a text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum BadPicture {
    /// It has another format, or a damaged head.
    #[error("this file is no picture: use PNG, JPEG, GIF or WebP")]
    Unknown,
    /// It has too many bytes or pixels.
    #[error("this picture is too large: it may have 10 MB and 50 million pixels")]
    TooLarge,
}

impl Picture {
    /// Reads the head of a file. The picture is not unpacked.
    ///
    /// # Errors
    ///
    /// The file is no picture, or too large.
    pub fn of(bytes: &[u8]) -> Result<Picture, BadPicture> {
        let kind = imagesize::image_type(bytes).ok();
        let (_, ending, media_type) =
            KINDS.iter().find(|it| Some(it.0) == kind).ok_or(BadPicture::Unknown)?;
        let size = imagesize::blob_size(bytes).ok().filter(|size| size.width > 0 && size.height > 0);
        let size = size.ok_or(BadPicture::Unknown)?;
        if bytes.len() > PICTURE_BYTES_MAX || size.width.saturating_mul(size.height) > PICTURE_PIXELS_MAX {
            return Err(BadPicture::TooLarge);
        }
        let hash = digest(&SHA256, bytes);
        let digits: String = hash.as_ref()[..NAME_DIGITS / 2].iter().map(|it| format!("{it:02x}")).collect();
        Ok(Picture { name: format!("{digits}.{ending}"), media_type, size: [size.width, size.height] })
    }

    /// Returns the media type of the picture with this name, or `None` if no picture has such a name.
    pub fn media_type_of(name: &str) -> Option<&'static str> {
        let (digits, ending) = name.split_once('.')?;
        let is_hash =
            digits.len() == NAME_DIGITS && digits.bytes().all(|it| b"0123456789abcdef".contains(&it));
        KINDS.iter().find(|it| is_hash && it.1 == ending).map(|it| it.2)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn gif(width: u16, height: u16, length: usize) -> Vec<u8> {
        let mut file = [&b"GIF89a"[..], &width.to_le_bytes(), &height.to_le_bytes()].concat();
        file.resize(length, 0);
        file
    }

    #[test]
    fn a_picture_is_named_by_its_bytes_and_refused_by_its_kind_or_size() {
        let picture = Picture::of(&gif(30, 20, 40)).unwrap();
        assert_eq!((picture.size, Picture::media_type_of(&picture.name)), ([30, 20], Some("image/gif")));
        assert_ne!(Picture::of(&gif(30, 20, 41)).unwrap().name, picture.name);
        assert_eq!(Picture::of(&gif(30, 20, PICTURE_BYTES_MAX + 1)), Err(BadPicture::TooLarge));
        assert_eq!(Picture::of(&gif(8000, 8000, 40)), Err(BadPicture::TooLarge));
        assert_eq!(Picture::of(&gif(0, 20, 40)), Err(BadPicture::Unknown));
        assert_eq!(Picture::of(b"<svg xmlns='http://www.w3.org/2000/svg'/>"), Err(BadPicture::Unknown));
        assert_eq!(Picture::media_type_of("state-1.png"), None);
    }
}

//! Images and attachments in documents: formats, limits and names.

use imagesize::ImageType;
use ring::digest::{SHA256, digest};

/// Maximum size of an image or attachment in bytes.
pub const PICTURE_BYTES_MAX: usize = 10 << 20;

/// Maximum number of files added over a document's lifetime. Removed files still count, because the version
/// history needs them.
pub const PICTURES_MAX: usize = 500;

/// Maximum number of pixels per image. Without this limit, a small file could exhaust the viewer's memory
/// when decompressed.
const PICTURE_PIXELS_MAX: usize = 50_000_000;

/// Number of SHA-256 hex digits in an image's name.
const NAME_DIGITS: usize = 32;

/// Each format with its extension and media type. SVG is excluded because it can contain scripts.
const KINDS: [(ImageType, &str, &str); 4] = [
    (ImageType::Png, "png", "image/png"),
    (ImageType::Jpeg, "jpg", "image/jpeg"),
    (ImageType::Gif, "gif", "image/gif"),
    (ImageType::Webp, "webp", "image/webp"),
];

/// An image that can be embedded in a document.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DocumentImage {
    /// A content hash plus the format's extension. Identical files get identical names.
    pub name: String,
    /// The image's media type, such as `image/png`.
    pub media_type: &'static str,
    /// Width and height in pixels.
    pub size: [usize; 2],
}

/// The reason a file cannot be embedded in a document.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum InvalidImage {
    /// Unsupported format or corrupt header.
    #[error("unsupported image type: use PNG, JPEG, GIF or WebP")]
    Unknown,
    /// The image exceeds the file size or pixel count limit.
    #[error("this image is too large: the limit is 10 MB and 50 megapixels")]
    TooLarge,
    /// An attachment exceeds the file size limit.
    #[error("this file is too large: the limit is 10 MB")]
    FileTooLarge,
}

impl DocumentImage {
    /// Reads a file's header without decoding the image.
    ///
    /// # Errors
    ///
    /// Fails if the file is not an image or is too large.
    pub fn from_bytes(bytes: &[u8]) -> Result<DocumentImage, InvalidImage> {
        let kind = imagesize::image_type(bytes).ok();
        let (_, ending, media_type) =
            KINDS.iter().find(|it| Some(it.0) == kind).ok_or(InvalidImage::Unknown)?;
        let size = imagesize::blob_size(bytes).ok().filter(|size| size.width > 0 && size.height > 0);
        let size = size.ok_or(InvalidImage::Unknown)?;
        if bytes.len() > PICTURE_BYTES_MAX || size.width.saturating_mul(size.height) > PICTURE_PIXELS_MAX {
            return Err(InvalidImage::TooLarge);
        }
        let name = format!("{}.{ending}", content_hash(bytes));
        Ok(DocumentImage { name, media_type, size: [size.width, size.height] })
    }

    /// Returns the width and height in pixels, scaled to the given width if there is one.
    pub fn size_at(&self, width: Option<u16>) -> [f64; 2] {
        self.size.map(|side| side as f64 * width.map_or(1.0, |width| f64::from(width) / self.size[0] as f64))
    }

    /// Returns the media type for a file name, or `None` if its extension is not that of a supported image.
    pub fn media_type_for_name(name: &str) -> Option<&'static str> {
        let ending = name.rsplit_once('.')?.1.to_lowercase().replace("jpeg", "jpg");
        KINDS.iter().find(|it| it.1 == ending).map(|it| it.2)
    }

    /// Returns true if a name has the form of [`DocumentImage::name`].
    pub fn is_hash_name(name: &str) -> bool {
        let (digits, ending) = name.split_once('.').unwrap_or_default();
        let is_hex = digits.bytes().all(|it| b"0123456789abcdef".contains(&it));
        is_hex && digits.len() == NAME_DIGITS && KINDS.iter().any(|it| it.1 == ending)
    }
}

/// Returns the first 32 hex digits of the SHA-256 hash.
pub fn content_hash(bytes: &[u8]) -> String {
    digest(&SHA256, bytes).as_ref()[..NAME_DIGITS / 2].iter().map(|it| format!("{it:02x}")).collect()
}

/// Returns a name of the form `files/HASH/report.pdf`, so that different files never share a name.
pub fn attachment_name(path: &str, bytes: &[u8]) -> String {
    format!("files/{}/{}", content_hash(bytes), path.rsplit('/').next().unwrap_or(path))
}

/// Checks that a file can be stored under this name.
///
/// # Errors
///
/// Fails if the file is too large, or has an image's extension but is not a valid image.
pub fn check_file(name: &str, bytes: &[u8]) -> Result<(), InvalidImage> {
    match DocumentImage::media_type_for_name(name) {
        Some(_) => DocumentImage::from_bytes(bytes).map(drop),
        None => (bytes.len() <= PICTURE_BYTES_MAX).then_some(()).ok_or(InvalidImage::FileTooLarge),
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
    fn images_are_validated_and_named_by_content_hash() {
        let picture = DocumentImage::from_bytes(&gif(30, 20, 40)).unwrap();
        assert_eq!(
            (picture.size, DocumentImage::media_type_for_name(&picture.name)),
            ([30, 20], Some("image/gif"))
        );
        assert_ne!(DocumentImage::from_bytes(&gif(30, 20, 41)).unwrap().name, picture.name);
        assert_eq!(
            DocumentImage::from_bytes(&gif(30, 20, PICTURE_BYTES_MAX + 1)),
            Err(InvalidImage::TooLarge)
        );
        assert_eq!(DocumentImage::from_bytes(&gif(8000, 8000, 40)), Err(InvalidImage::TooLarge));
        assert_eq!(DocumentImage::from_bytes(&gif(0, 20, 40)), Err(InvalidImage::Unknown));
        assert_eq!(
            DocumentImage::from_bytes(b"<svg xmlns='http://www.w3.org/2000/svg'/>"),
            Err(InvalidImage::Unknown)
        );
        assert!(DocumentImage::is_hash_name(&picture.name) && !DocumentImage::is_hash_name("state-1.png"));
    }
}

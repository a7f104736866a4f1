//! Crops and rotates images on import, because Markdown can only show an image as it is stored.

use std::collections::BTreeMap;
use std::io::Cursor;
use std::time::{Duration, Instant};

use image::codecs::jpeg::JpegEncoder;
use image::metadata::Orientation::{FlipHorizontal, FlipVertical, Rotate90, Rotate180, Rotate270};
use image::{DynamicImage, ImageDecoder, ImageFormat, ImageReader};
use rustidocs_markdown::{DocumentImage, PICTURE_BYTES_MAX};
use shared::limits::FILE_SECONDS_MAX;

use crate::element::Element;

/// Time after which the remaining images of a document are left whole, so that its import does not time out.
const TIME_MAX: Duration = Duration::from_secs(FILE_SECONDS_MAX / 4);
const JPEG_QUALITY: u8 = 90;
/// The full width or height of an image, in the units of [`Insets`].
const WHOLE: f64 = 100_000.0;

/// The amounts to cut off the left, top, right and bottom, in thousandths of a percent.
pub(super) type Insets = [u32; 4];

/// Reads a DrawingML `srcRect` or a VML `imagedata`. Negative insets only add a margin, and are ignored.
pub(super) fn insets(element: &Element) -> Insets {
    let read = |side: &str| {
        let (text, scale) = (element.attribute(&side[..1]).zip(Some(1.0)))
            .or(element.attribute(&format!("crop{side}")).zip(Some(WHOLE)))?;
        let scale = match text.chars().last()? {
            '%' => WHOLE / 100.0,
            'f' => WHOLE / 65_536.0,
            _ => scale,
        };
        Some((text.trim_end_matches(['%', 'f']).parse::<f64>().ok()? * scale) as u32)
    };
    ["left", "top", "right", "bottom"].map(|side| read(side).unwrap_or(0))
}

/// An image's horizontal and vertical flips, followed by clockwise quarter turns.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Turn {
    flips: [bool; 2],
    pub(super) quarters: u8,
}

impl Turn {
    /// Reads an `xfrm`, whose angle is in 60,000ths of a degree. A tilt is rounded to a right angle.
    pub(super) fn read(transform: &Element) -> Turn {
        let angle: f64 = transform.attribute("rot").and_then(|it| it.parse().ok()).unwrap_or(0.0);
        let flips = ["flipH", "flipV"].map(|it| transform.has(it, "1") || transform.has(it, "true"));
        Turn { flips, quarters: (angle / 60_000.0 / 90.0).round().rem_euclid(4.0) as u8 }
    }
}

/// A crop, followed by flips and turns.
pub(super) type Transform = (Insets, Turn);

/// Crops the images of one document.
#[derive(Default)]
pub(super) struct Cropper {
    /// Results by image name. Both versions of a document with tracked changes must get the same result.
    done: BTreeMap<(String, Transform), Option<Vec<u8>>>,
    spent: Duration,
}

impl Cropper {
    /// Returns the cropped file, or `None` if it is not a valid PNG or JPEG, or a limit is exceeded.
    pub(super) fn crop(&mut self, file: &[u8], change: Transform) -> Option<Vec<u8>> {
        let started = Instant::now();
        let entry = self.done.entry((DocumentImage::from_bytes(file).ok()?.name, change));
        let cropped = entry.or_insert_with(|| (self.spent < TIME_MAX).then(|| crop(file, change))?).clone();
        self.spent += started.elapsed();
        cropped
    }
}

fn crop(file: &[u8], ([left, top, right, bottom], turn): Transform) -> Option<Vec<u8>> {
    let reader = ImageReader::new(Cursor::new(file)).with_guessed_format().ok()?;
    let (format, mut decoder) = (reader.format()?, reader.into_decoder().ok()?);
    let (orientation, image) = (decoder.orientation().ok()?, DynamicImage::from_decoder(decoder).ok()?);
    let span = |size: u32, insets: [u32; 2]| {
        let [start, end] = insets.map(|it| (f64::from(size) * f64::from(it) / WHOLE).round() as u32);
        Some((start, size.checked_sub(start)?.checked_sub(end).filter(|it| *it > 0)?))
    };
    let ((x, width), (y, height)) =
        (span(image.width(), [left, right])?, span(image.height(), [top, bottom])?);
    let (mut part, mut out) = (image.crop_imm(x, y, width, height), Vec::new());
    turn.flips[0].then(|| part.apply_orientation(FlipHorizontal));
    turn.flips[1].then(|| part.apply_orientation(FlipVertical));
    // The new file has no Exif data, so a photo that the document does not rotate is turned upright here.
    part.apply_orientation([orientation, Rotate90, Rotate180, Rotate270][usize::from(turn.quarters)]);
    match format {
        ImageFormat::Jpeg => {
            part.write_with_encoder(JpegEncoder::new_with_quality(&mut out, JPEG_QUALITY)).ok()?
        }
        _ => part.write_to(Cursor::new(&mut out), format).ok()?,
    }
    (out.len() <= PICTURE_BYTES_MAX).then_some(out)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_earlier_crops_are_repeated_after_the_time_limit() {
        let (mut file, mut cropper) = (Vec::new(), Cropper::default());
        DynamicImage::new_luma8(8, 8).write_to(Cursor::new(&mut file), ImageFormat::Png).unwrap();
        let [first, second] = [25_000, 50_000].map(|left| ([left, 0, 0, 0], Turn::default()));
        let cropped = cropper.crop(&file, first).unwrap();
        cropper.spent = TIME_MAX;
        assert_eq!([first, second].map(|it| cropper.crop(&file, it)), [Some(cropped), None]);
    }
}

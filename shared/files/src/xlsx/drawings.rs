//! Import and export of floating objects: images, text boxes and chart positions (ECMA-376 part 1, 20.5).

use rust_xlsxwriter::{
    Image, Shape, ShapeFont, ShapeFormat, ShapeSolidFill, ShapeText, ShapeTextHorizontalAlignment,
    ShapeTextVerticalAlignment, Worksheet,
};
use rustidocs_sheet::chart::SheetImage;
use rustidocs_sheet::exchange::imported_workbook::{ImportedChart, ImportedSheet, ImportedWorkbook};
use rustidocs_sheet::style::{Align, USUAL_SIZE, VerticalAlign};
use rustidocs_sheet::{Axis, ChartKind, Position, Style};
use shared::limits::{SHEET_CHARTS_MAX, SHEET_PICTURE_BYTES_MAX};

use super::chart_data::ChartData;
use super::theme::Theme;
use super::{DIGIT_PIXELS, POINT_PIXELS, THEIR_DIGIT_PIXELS, chart_export, charts, styles, unrecognized};
use crate::FileError;
use crate::element::Element;
use crate::losses::{LossKind, Losses};
use crate::package::{Package, flag, number};

/// English Metric Units per pixel.
const EMU: f64 = 9_525.0;

/// Scale factor from xlsx pixels to editor pixels. Cells are larger in the editor, and an image must still
/// cover the same cells.
const ZOOM: f64 = 1.25;

/// Reads a sheet's floating objects.
pub(super) fn read(
    package: &mut Package<'_>,
    part: &str,
    theme: &Theme,
    sheet: &ImportedSheet,
    data: &mut ChartData,
    losses: &mut Losses,
) -> Result<Vec<ImportedChart>, FileError> {
    let mut found = Vec::new();
    for drawing in package.relationships(part)?.iter().filter(|relation| relation.kind == "drawing") {
        let (relations, mut anchors) = (package.relationships(&drawing.target)?, Vec::new());
        package.visit_trees(
            &drawing.target,
            &["oneCellAnchor", "twoCellAnchor", "absoluteAnchor"],
            |anchor| anchors.push(anchor),
        )?;
        let target = |element: &Element, name| {
            let id = element.attribute(name)?;
            relations.iter().find(|relation| relation.id == id).map(|relation| &relation.target)
        };
        for anchor in &anchors {
            let place = placement(anchor, sheet).filter(|_| found.len() < SHEET_CHARTS_MAX);
            if !anchor.find_all("chart").is_empty() {
                // The caller counts the charts that are missing.
                for frame in anchor.find_all("graphicFrame") {
                    let part = frame.find_all("chart").pop().and_then(|chart| target(chart, "id"));
                    let (Some(part), Some(place)) = (part, &place) else { continue };
                    let place = place_in_group(anchor, frame, place).unwrap_or_else(|| place.clone());
                    package.visit_trees(part, &["chart"], |theirs| {
                        found.extend(charts::read(&theirs, sheet, theme, &place, data, losses))
                    })?;
                    unrecognized::report_parts(package, part, losses)?;
                }
            } else if let Some(blip) = anchor.child("pic").and_then(|picture| picture.find_all("blip").pop())
            {
                let file = target(blip, "embed")
                    .map(|part| package.bytes(part, SHEET_PICTURE_BYTES_MAX))
                    .transpose()?
                    .flatten();
                let picture = file.and_then(|file| SheetImage::from_bytes(&file)).zip(place);
                losses.add_if(LossKind::Pictures, picture.is_none());
                found.extend(picture.map(|(picture, it)| ImportedChart {
                    kind: ChartKind::Picture,
                    picture: Some(picture),
                    ..it
                }));
            } else {
                let text =
                    anchor.child("sp").zip(place).and_then(|(shape, place)| text_box(shape, theme, place));
                losses.add(LossKind::Pictures, anchor.find_all("pic").len());
                losses.add_if(LossKind::Shapes, text.is_none() && anchor.find_all("pic").is_empty());
                found.extend(text);
            }
        }
    }
    Ok(found)
}

/// Returns the position and size of a chart that is grouped with other objects.
fn place_in_group(anchor: &Element, frame: &Element, group: &ImportedChart) -> Option<ImportedChart> {
    let (outer, own) = (anchor.child("grpSp")?.child("grpSpPr")?.child("xfrm")?, frame.child("xfrm")?);
    let get = |of: &Element, child, name| number::<f64>(&of.child(child)?.start, name);
    let mut place = group.clone();
    for (axis, [start, length]) in [["x", "cx"], ["y", "cy"]].into_iter().enumerate() {
        let scale = f64::from(group.size[axis]) / get(outer, "chExt", length)?;
        let offset = (get(own, "off", start)? - get(outer, "chOff", start)?) * scale;
        place.offset[axis] = group.offset[axis].saturating_add(offset as u32);
        place.size[axis] = (get(own, "ext", length)? * scale) as u32;
    }
    Some(place)
}

/// Imports a shape that contains text as a text box. The formatting at the start of the text applies to the
/// whole box.
fn text_box(shape: &Element, theme: &Theme, place: ImportedChart) -> Option<ImportedChart> {
    let body = shape.child("txBody")?;
    let line = |line: &Element| {
        line.children
            .iter()
            .map(|it| if it.name() == "br" { "\n".to_owned() } else { it.joined_text("t") })
            .collect::<String>()
    };
    let title = body.find_all("p").into_iter().map(line).collect::<Vec<_>>().join("\n");
    let (letters, outline) = (body.find_all("rPr").into_iter().next(), shape.child("spPr")?);
    let color = |of: &Element| theme.drawing_color(of.child("solidFill")?);
    let usual = |name| theme.drawing_color(shape.child("style")?.child(name)?);
    let name =
        letters.and_then(|it| it.child("latin")?.attribute("typeface")).filter(|name| !name.starts_with('+'));
    let (font, size) = styles::normalize_font(
        name,
        letters.and_then(|it| number::<f64>(&it.start, "sz")).map(|size| size / 100.0),
    );
    let style = Style {
        bold: letters.is_some_and(|it| flag(&it.start, "b")),
        italic: letters.is_some_and(|it| flag(&it.start, "i")),
        color: letters.and_then(color).or_else(|| usual("fontRef")).filter(|color| color != "#000000"),
        fill: color(outline).or_else(|| usual("fillRef").filter(|_| outline.child("noFill").is_none())),
        align: match body.find_all("pPr").first().and_then(|it| it.attribute("algn")).as_deref() {
            Some("ctr") => Some(Align::Center),
            Some("r") => Some(Align::Right),
            _ => None,
        },
        vertical: match body.child("bodyPr").and_then(|it| it.attribute("anchor")).as_deref() {
            Some("ctr") => Some(VerticalAlign::Middle),
            Some("b") => Some(VerticalAlign::Bottom),
            _ => None,
        },
        font,
        size,
        ..Style::default()
    };
    (!title.trim().is_empty()).then_some(ImportedChart { kind: ChartKind::Text, title, style, ..place })
}

/// Writes a sheet's floating objects.
pub(super) fn write(
    out: &mut Worksheet,
    sheet: &ImportedSheet,
    book: &ImportedWorkbook,
    losses: &mut Losses,
) {
    for ours in &sheet.charts {
        let (row, col) = (ours.at.row as u32, ours.at.col as u16);
        let ([across, down], [width, height]) = (zoom(ours.offset, 1.0 / ZOOM), zoom(ours.size, 1.0 / ZOOM));
        match ours.kind {
            ChartKind::Picture => {
                let image = ours.picture.as_ref().and_then(|it| Image::new_from_buffer(&it.to_bytes()).ok());
                let image = image.map(|image| image.set_scale_to_size(width, height, false));
                let insert = |image| out.insert_image_with_offset(row, col, &image, across, down).is_ok();
                losses.add_if(LossKind::Pictures, !image.is_some_and(insert));
            }
            ChartKind::Text => {
                let shape = shape(ours).set_width(width).set_height(height);
                let inserted = out.insert_shape_with_offset(row, col, &shape, across, down);
                losses.add_if(LossKind::Shapes, inserted.is_err());
            }
            _ => {
                let is_inserted = chart_export::write(sheet, book, ours).is_some_and(|mut chart| {
                    chart.set_width(width).set_height(height);
                    out.insert_chart_with_offset(row, col, &chart, across, down).is_ok()
                });
                losses.add_if(LossKind::Charts, !is_inserted);
            }
        }
        losses.add_if(LossKind::ChartDetails, ours.series.iter().any(|it| !it.labels.is_empty()));
    }
}

fn shape(ImportedChart { title, style, .. }: &ImportedChart) -> Shape {
    let mut font = ShapeFont::new().set_size(style.font_scale() * f64::from(USUAL_SIZE) / 2.0);
    font = if style.bold { font.set_bold() } else { font };
    font = if style.italic { font.set_italic() } else { font };
    font = style.font_family().into_iter().fold(font, ShapeFont::set_name);
    font = style.color.as_deref().and_then(styles::rgb).into_iter().fold(font, ShapeFont::set_color);
    let format = match style.fill.as_deref().and_then(styles::rgb) {
        Some(color) => ShapeFormat::new().set_solid_fill(&ShapeSolidFill::new().set_color(color)),
        None => ShapeFormat::new().set_no_fill().set_no_line(),
    };
    let across = match style.align {
        Some(Align::Center) => ShapeTextHorizontalAlignment::Center,
        Some(Align::Right) => ShapeTextHorizontalAlignment::Right,
        _ => ShapeTextHorizontalAlignment::Left,
    };
    let down = match style.vertical {
        Some(VerticalAlign::Middle) => ShapeTextVerticalAlignment::Middle,
        Some(VerticalAlign::Bottom) => ShapeTextVerticalAlignment::Bottom,
        _ => ShapeTextVerticalAlignment::Top,
    };
    let text = ShapeText::new().set_horizontal_alignment(across).set_vertical_alignment(down);
    Shape::textbox().set_text(title).set_font(&font).set_format(&format).set_text_options(&text)
}

fn zoom(pixels: [u32; 2], factor: f64) -> [u32; 2] {
    pixels.map(|pixels| (f64::from(pixels) * factor).round() as u32)
}

/// Returns a chart with only its position and size set, or `None` if the object is hidden or in hidden rows
/// or columns.
fn placement(anchor: &Element, sheet: &ImportedSheet) -> Option<ImportedChart> {
    if anchor.find_all("cNvPr").first().is_some_and(|it| flag(&it.start, "hidden")) {
        return None;
    }
    let along = |axis: Axis, [line, offset, position, extent]: [&str; 4]| {
        let corner = |name| {
            let value = |part| anchor.child(name)?.child(part)?.text.trim().parse::<f64>().ok();
            Some(((value(line)? as usize).min(axis.count() - 1), value(offset).unwrap_or(0.0) / EMU))
        };
        let from_edge = || Some((0, number::<f64>(&anchor.child("pos")?.start, position)? / EMU));
        let (first, offset) = corner("from").or_else(from_edge)?;
        let pixels = match corner("to") {
            Some((last, more)) => {
                pixel_offset(sheet, axis, last) + more - pixel_offset(sheet, axis, first) - offset
            }
            None => number::<f64>(&anchor.child("ext")?.start, extent)? / EMU,
        };
        (pixels >= 1.0).then_some((first, offset.round() as u32, pixels.round() as u32))
    };
    let (row, down, height) = along(Axis::Row, ["row", "rowOff", "y", "cy"])?;
    let (col, across, width) = along(Axis::Col, ["col", "colOff", "x", "cx"])?;
    Some(ImportedChart {
        at: Position { row, col },
        offset: zoom([across, down], ZOOM),
        size: zoom([width, height], ZOOM),
        ..ImportedChart::default()
    })
}

/// Returns the offset of a row or column from the edge of the sheet, in xlsx pixels.
fn pixel_offset(sheet: &ImportedSheet, axis: Axis, line: usize) -> f64 {
    let (usual, scale) = match axis {
        Axis::Row => (20.0, 96.0 / 72.0 / POINT_PIXELS),
        Axis::Col => (64.0, THEIR_DIGIT_PIXELS / DIGIT_PIXELS),
    };
    let more = sheet.lines.iter().filter(|lines| lines.range.axis == axis).map(|lines| {
        let size = if lines.hidden { 0.0 } else { lines.size.map_or(usual, |size| (size * scale).round()) };
        (size - usual) * line.saturating_sub(lines.range.at).min(lines.range.count) as f64
    });
    usual * line as f64 + more.sum::<f64>()
}

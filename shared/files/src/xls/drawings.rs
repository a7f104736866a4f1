//! Images, text boxes and chart positions. Their records contain nested OfficeArt records (MS-ODRAW 2.2).

use quick_xml::escape::escape;
use rustidocs_sheet::Axis;

use super::parts::PackageBuilder;
use super::records::{self, Fields, bits};
use super::{Globals, styles};
use crate::losses::{LossKind, Losses};

// OfficeArt record types.
const PICTURE_ENTRY: usize = 0xf007;
const SHAPE: usize = 0xf00a;
const PROPERTIES: usize = 0xf00b;
const ANCHOR: usize = 0xf010;

/// Id of the shape property that holds the image index.
const PICTURE_NUMBER: usize = 0x104;

/// Id of the shape property that holds the flags, and the flag values that mark a shape as hidden.
const FLAGS: usize = 0x3bf;
const HIDDEN: usize = 0x2_0002;

// Object types (MS-XLS 2.5.143).
const GROUP: usize = 0;
const RECTANGLE: usize = 2;
const CHART: usize = 5;
const TEXT_BOX: usize = 6;
const PICTURE: usize = 8;
const LIST_BUTTON: usize = 20;
const NOTE: usize = 25;

/// English Metric Units per point.
const EMU: f64 = 12_700.0;

/// Width and height of the chart on a chart sheet.
const CHART_SHEET_POINTS: [f64; 2] = [680.0, 420.0];

/// A sheet's floating objects.
#[derive(Default)]
pub(super) struct Drawings {
    objects: Vec<Object>,
    /// The object whose shape record was just read. The next record specifies the object's type.
    next: Object,
}

#[derive(Default)]
struct Object {
    kind: usize,
    id: usize,
    /// The object's two corners, or `None` for an object inside a group. Each corner consists of a column, a
    /// horizontal offset in units of 1/1024 of the column width, a row, and a vertical offset in units of
    /// 1/256 of the row height.
    corners: Option<[[usize; 4]; 2]>,
    /// One-based image index.
    picture: usize,
    text: String,
    is_centered: bool,
    is_hidden: bool,
    /// Font size at the start of the object's text, in twips.
    font_size: Option<usize>,
    /// The xlsx part for the object's chart.
    chart: String,
}

/// Adds a workbook's images. The xlsx reader rejects unsupported formats.
pub(super) fn add_images(drawing_group: &[u8], parts: &mut PackageBuilder) {
    fn image_data(mut entry: Fields<'_>) -> Option<&[u8]> {
        let name_bytes = entry.skip(33)?.byte()?;
        let (_, instance, picture) = office_art(entry.skip(2 + name_bytes)?.0).next()?;
        // One or two hashes, plus a tag byte.
        picture.0.get(16 * (1 + instance % 2) + 1..)
    }
    for ((.., entry), number) in
        office_art(drawing_group).filter(|(kind, ..)| *kind == PICTURE_ENTRY).zip(1..)
    {
        parts.add(&format!("xl/media/{number}"), image_data(entry).unwrap_or_default());
    }
}

/// Adds the parts for a chart sheet.
pub(super) fn add_chart_sheet(sheet: usize, xml: &str, parts: &mut PackageBuilder) {
    let (path, [width, height]) =
        (format!("xl/drawings/{sheet}.xml"), CHART_SHEET_POINTS.map(|points| points * EMU));
    let chart = add_chart(&path, &sheet.to_string(), xml, parts);
    parts.add(
        &path,
        format!(
            "<absoluteAnchor><pos x='0' y='0'/><ext cx='{width}' cy='{height}'/>{chart}</absoluteAnchor>"
        ),
    );
    parts.add_relationship(&format!("xl/chartsheets/{sheet}.xml"), "drawing", &format!("/{path}"));
}

/// Adds a chart part. Returns the element a drawing uses to reference it.
fn add_chart(drawing: &str, name: &str, xml: &str, parts: &mut PackageBuilder) -> String {
    let path = format!("xl/charts/chart{name}.xml");
    parts.add(&path, xml);
    format!(
        "<graphicFrame><chart id='{}'/></graphicFrame>",
        parts.add_relationship(drawing, "chart", &format!("/{path}"))
    )
}

/// Returns each record's type, instance and fields, including records in containers.
fn office_art(bytes: &[u8]) -> impl Iterator<Item = (usize, usize, Fields<'_>)> {
    let mut rest = Fields(bytes);
    std::iter::from_fn(move || {
        let ([head, kind], length) = (rest.words()?, rest.long()?);
        let is_container = bits(head, 0, 4) == 0xf;
        Some((kind, head >> 4, Fields(rest.bytes(if is_container { 0 } else { length })?)))
    })
}

impl Drawings {
    /// Processes a sheet record.
    pub(super) fn read_record(
        &mut self,
        kind: usize,
        mut fields: Fields<'_>,
        globals: &Globals,
    ) -> Option<()> {
        match kind {
            records::MSO_DRAWING | records::CONTINUE => {
                office_art(fields.0).try_for_each(|record| self.next.read_record(record))?
            }
            records::OBJ => {
                let [_, _, kind, id] = fields.words()?;
                self.objects.push(Object { kind, id, ..std::mem::take(&mut self.next) });
            }
            records::TXO => {
                let (object, [flags, .., count, _, _, _]) = (self.objects.last_mut()?, fields.words::<9>()?);
                (object.text, object.is_centered) = (fields.string(count)?, bits(flags, 1, 3) == 2);
                object.font_size =
                    globals.font_sizes.get(styles::font_position(fields.skip(2)?.word()?)).copied();
            }
            _ => {}
        }
        Some(())
    }

    /// Attaches a chart to the most recent object.
    pub(super) fn attach_chart(&mut self, xml: String) {
        if let Some(object) = self.objects.last_mut() {
            object.chart = xml;
        }
    }

    /// Returns the text of an object, such as a note.
    pub(super) fn text(&self, id: usize) -> Option<&str> {
        self.objects.iter().find(|object| object.id == id).map(|object| &*object.text)
    }

    /// Adds the drawing parts for the sheet at the given index, and returns the path of the part that lists
    /// the objects. `points` returns the size of a row or column.
    pub(super) fn write(
        &self,
        sheet: usize,
        points: impl Fn(Axis, usize) -> f64,
        parts: &mut PackageBuilder,
        losses: &mut Losses,
    ) -> String {
        let (path, mut anchors) = (format!("xl/drawings/{sheet}.xml"), String::new());
        let corner = |([col, across, row, down], name): ([usize; 4], &str)| {
            let across = points(Axis::Col, col) * EMU * (across as f64 / 1024.0).min(1.0);
            let down = points(Axis::Row, row) * EMU * (down as f64 / 256.0).min(1.0);
            format!(
                "<{name}><col>{col}</col><colOff>{across}</colOff><row>{row}</row><rowOff>{down}</rowOff></{name}>"
            )
        };
        for (number, object) in self.objects.iter().enumerate() {
            let content = match object.kind {
                GROUP | LIST_BUTTON | NOTE => continue,
                CHART => add_chart(&path, &format!("{sheet}-{number}"), &object.chart, parts),
                PICTURE => {
                    let id = parts.add_relationship(&path, "image", &format!("/xl/media/{}", object.picture));
                    format!("<pic><blip embed='{id}'/></pic>")
                }
                RECTANGLE | TEXT_BOX if !object.text.is_empty() => {
                    losses.add(LossKind::TextLooks, 1);
                    object.text_box()
                }
                // The xlsx reader reports this object as an unsupported shape.
                _ => String::new(),
            };
            let corners: String =
                object.corners.into_iter().flatten().zip(["from", "to"]).map(corner).collect();
            anchors += &format!(
                "<twoCellAnchor>{corners}<cNvPr hidden='{}'/>{content}</twoCellAnchor>",
                object.is_hidden
            );
        }
        parts.add(&path, format!("<wsDr>{anchors}</wsDr>"));
        path
    }
}

impl Object {
    fn read_record(&mut self, (kind, instance, mut fields): (usize, usize, Fields<'_>)) -> Option<()> {
        match kind {
            SHAPE => *self = Object::default(),
            ANCHOR => self.corners = Some([fields.skip(2)?.words()?, fields.words()?]),
            PROPERTIES => {
                for _ in 0..instance {
                    match (bits(fields.word()?, 0, 14), fields.long()?) {
                        (PICTURE_NUMBER, number) => self.picture = number,
                        (FLAGS, flags) => self.is_hidden = flags & HIDDEN == HIDDEN,
                        _ => {}
                    }
                }
            }
            _ => {}
        }
        Some(())
    }

    fn text_box(&self) -> String {
        let align = if self.is_centered { "ctr" } else { "l" };
        let size = self.font_size.map(|twips| format!("sz='{}'", twips * 5)).unwrap_or_default();
        let text = escape(&self.text);
        format!(
            "<sp><spPr/><txBody><p><pPr algn='{align}'/><r><rPr {size}/><t>{text}</t></r></p></txBody></sp>"
        )
    }
}

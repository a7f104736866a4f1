//! Exports a document as docx, using native Word styles, lists, footnotes and table of contents.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{BOXES, INDENT};
use crate::FileError;
use crate::prose::flow::{
    Alignment, Flow, FlowBlock, FlowRun, Inline, LinkTarget, Marker, Paragraph, ParagraphStyle, RunStyle,
};
use crate::prose::{CONTENT_BYTES_MAX, TextExport, content_too_large, escape_markup, zip};

const SCHEMAS: &str = "http://schemas.openxmlformats.org";

/// Page setup for A4 with one-inch margins. Page and content area dimensions are in twips.
const PAGE: &str = r#"<w:sectPr><w:pgSz w:w="11906" w:h="16838"/><w:pgMar w:top="1440" w:right="1440" w:bottom="1440" w:left="1440" w:header="720" w:footer="720" w:gutter="0"/></w:sectPr>"#;
const WIDTH: usize = 9026;
const HEIGHT: usize = 13_000;

/// Numbering ids 1 to 3 are reserved for bullets and the two checkbox states. Numbered lists use the
/// subsequent ids.
const BULLETS: usize = 3;

/// Generates the docx file.
pub(in crate::prose) fn write(flow: &Flow, text: &TextExport, title: &str) -> Result<Vec<u8>, FileError> {
    let mut writer = Writer {
        text,
        xml: String::new(),
        targets: BTreeMap::new(),
        lists: Vec::new(),
        open_lists: BTreeMap::new(),
        marked: BTreeSet::new(),
        drawings: 0,
        is_in_note: false,
    };
    writer.blocks(&flow.blocks, WIDTH)?;
    let body = format!("<w:body>{}{PAGE}</w:body>", std::mem::take(&mut writer.xml));
    let parts = ["styles", "numbering", "footnotes", "settings"];
    let related = parts.map(|part| relationship_xml(part, part, &format!("{part}.xml"))).concat()
        + &writer.take_relationships();
    writer.footnotes(&flow.notes)?;
    let of_package = relationship_xml("document", "officeDocument", "word/document.xml")
        + &format!(
            r#"<Relationship Id="core" Type="{SCHEMAS}/package/2006/relationships/metadata/core-properties" Target="docProps/core.xml"/>"#
        );
    let settings = r#"<w:footnotePr><w:footnote w:id="-1"/><w:footnote w:id="0"/></w:footnotePr><w:compat><w:compatSetting w:name="compatibilityMode" w:uri="http://schemas.microsoft.com/office/word" w:val="15"/></w:compat>"#;
    let files = [
        ("[Content_Types].xml", content_types(&parts)),
        ("_rels/.rels", relationships_xml(&of_package)),
        ("docProps/core.xml", properties(title)),
        ("word/document.xml", part("document", &body)),
        ("word/_rels/document.xml.rels", relationships_xml(&related)),
        ("word/styles.xml", part("styles", include_str!("styles.xml"))),
        ("word/numbering.xml", part("numbering", &numbering(&writer.lists))),
        ("word/footnotes.xml", part("footnotes", &writer.xml)),
        ("word/_rels/footnotes.xml.rels", relationships_xml(&writer.take_relationships())),
        ("word/settings.xml", part("settings", settings)),
    ]
    .map(|(path, xml)| {
        (path, format!("<?xml version=\"1.0\" encoding=\"UTF-8\" standalone=\"yes\"?>\n{xml}"))
    });
    let pictures = text.pictures.values().map(|(it, bytes)| (format!("word/media/{}", it.name), &bytes[..]));
    zip(files.iter().map(|(path, xml)| ((*path).to_owned(), xml.as_bytes())).chain(pictures))
}

struct Writer<'t> {
    text: &'t TextExport,
    xml: String,
    /// Maps each relationship in the current part, identified by its kind and target, to its numeric id.
    targets: BTreeMap<(&'static str, Arc<str>), usize>,
    /// The level and the first number of each numbered list.
    lists: Vec<(usize, u64)>,
    /// The id of the last numbered list at each level.
    open_lists: BTreeMap<usize, usize>,
    /// Footnotes that have already been referenced. Word allows only one reference per footnote.
    marked: BTreeSet<usize>,
    drawings: usize,
    is_in_note: bool,
}

impl Writer<'_> {
    fn write_xml(&mut self, xml: &str) {
        self.xml.push_str(xml);
    }

    fn blocks(&mut self, blocks: &[FlowBlock], width: usize) -> Result<(), FileError> {
        let is_entry = |at: Option<usize>| matches!(at.and_then(|at| blocks.get(at)), Some(FlowBlock::Paragraph(it)) if matches!(it.style, ParagraphStyle::Contents { .. }));
        for (at, block) in blocks.iter().enumerate() {
            match block {
                FlowBlock::Paragraph(paragraph) => {
                    self.begin_paragraph(paragraph);
                    if self.is_in_note && at == 0 {
                        self.note_number();
                    }
                    // Wrapping the entries in a field lets a word processor update the table of contents.
                    if is_entry(Some(at)) && !is_entry(at.checked_sub(1)) {
                        self.write_xml(r#"<w:r><w:fldChar w:fldCharType="begin"/></w:r><w:r><w:instrText xml:space="preserve"> TOC \o "1-6" \h \n </w:instrText></w:r><w:r><w:fldChar w:fldCharType="separate"/></w:r>"#);
                    }
                    self.content(paragraph, width)?;
                    if is_entry(Some(at)) && !is_entry(Some(at + 1)) {
                        self.write_xml(r#"<w:r><w:fldChar w:fldCharType="end"/></w:r>"#);
                    }
                    self.write_xml("</w:p>");
                }
                FlowBlock::Table { columns, rows } => self.table(columns, rows)?,
                FlowBlock::PageBreak => self.write_xml(r#"<w:p><w:r><w:br w:type="page"/></w:r></w:p>"#),
                FlowBlock::Rule => {
                    self.write_xml(r#"<w:p><w:pPr><w:pStyle w:val="HorizontalLine"/></w:pPr></w:p>"#)
                }
            }
        }
        Ok(())
    }

    /// Begins a paragraph.
    fn begin_paragraph(&mut self, Paragraph { style, lists, quotes, marker, background, .. }: &Paragraph) {
        let style = match style {
            ParagraphStyle::Heading { level, .. } => &format!("Heading{level}"),
            ParagraphStyle::Contents { level, .. } => &format!("TOC{level}"),
            ParagraphStyle::Code => "SourceCode",
            ParagraphStyle::Body if *quotes > 0 => "Quote",
            ParagraphStyle::Body if marker.is_some() => "ListParagraph",
            ParagraphStyle::Body if *lists > 0 => "ListContinue",
            ParagraphStyle::Body if self.is_in_note => "FootnoteText",
            ParagraphStyle::Body => "Normal",
        };
        self.write_xml(&format!(r#"<w:p><w:pPr><w:pStyle w:val="{style}"/>"#));
        if let Some(marker) = *marker {
            let level = lists.saturating_sub(1);
            let id = match marker {
                Marker::Bullet => 1,
                Marker::Task(is_done) => 2 + usize::from(is_done),
                Marker::Number { number, is_first } => {
                    if is_first || !self.open_lists.contains_key(&level) {
                        self.lists.push((level, number));
                        self.open_lists.insert(level, BULLETS + self.lists.len());
                    }
                    self.open_lists[&level]
                }
            };
            self.write_xml(&format!(
                r#"<w:numPr><w:ilvl w:val="{level}"/><w:numId w:val="{id}"/></w:numPr>"#
            ));
        }
        if let Some([red, green, blue]) = background {
            self.write_xml(&format!(r#"<w:shd w:val="clear" w:fill="{red:02X}{green:02X}{blue:02X}"/>"#));
        }
        if *quotes > 0 || *lists > 0 && marker.is_none() {
            let (left, hanging) = (lists * INDENT + quotes * INDENT / 3, marker.map_or(0, |_| INDENT / 2));
            self.write_xml(&format!(r#"<w:ind w:left="{left}" w:hanging="{hanging}"/>"#));
        }
        self.write_xml("</w:pPr>");
    }

    fn content(&mut self, paragraph: &Paragraph, width: usize) -> Result<(), FileError> {
        let (start, end) = match paragraph.style {
            ParagraphStyle::Heading { index: Some(at), .. } => (
                format!(r#"<w:bookmarkStart w:id="{at}" w:name="_Toc{at}"/>"#),
                format!(r#"<w:bookmarkEnd w:id="{at}"/>"#),
            ),
            ParagraphStyle::Contents { index, .. } => {
                (format!(r#"<w:hyperlink w:anchor="_Toc{index}">"#), "</w:hyperlink>".to_owned())
            }
            _ => Default::default(),
        };
        self.write_xml(&start);
        self.runs(
            &paragraph.runs,
            width.saturating_sub(paragraph.lists * INDENT + paragraph.quotes * INDENT / 3),
        )?;
        self.write_xml(&end);
        Ok(())
    }

    fn table(&mut self, columns: &[Alignment], rows: &[Vec<Vec<FlowRun>>]) -> Result<(), FileError> {
        // Column widths are proportional to text length.
        let letters = |runs: &Vec<FlowRun>| -> usize {
            runs.iter()
                .map(|run| if let Inline::Text(text) = &run.content { text.chars().count() } else { 10 })
                .sum()
        };
        let longest =
            |column: usize| rows.iter().filter_map(|row| row.get(column)).map(letters).max().unwrap_or(0);
        let wishes: Vec<usize> =
            (0..columns.len()).map(|column| longest(column).clamp(3, 40) * 140 + 300).collect();
        let all: usize = wishes.iter().sum();
        let widths: Vec<usize> = wishes.iter().map(|wish| wish * WIDTH / all.max(WIDTH)).collect();
        self.write_xml(r#"<w:tbl><w:tblPr><w:tblStyle w:val="TableGrid"/><w:tblW w:w="0" w:type="auto"/></w:tblPr><w:tblGrid>"#);
        widths.iter().for_each(|width| self.write_xml(&format!(r#"<w:gridCol w:w="{width}"/>"#)));
        self.write_xml("</w:tblGrid>");
        for (at, row) in rows.iter().enumerate() {
            // A row that cannot be split must fit on a page.
            let is_short = row.iter().all(|runs| letters(runs) < 100);
            let (whole, head) =
                (if is_short { "<w:cantSplit/>" } else { "" }, if at == 0 { "<w:tblHeader/>" } else { "" });
            self.write_xml(&format!("<w:tr><w:trPr>{whole}{head}</w:trPr>"));
            let style = if at == 0 { "TableHeading" } else { "TableContents" };
            for ((runs, width), alignment) in row.iter().zip(&widths).zip(columns) {
                let side = match alignment {
                    Alignment::None | Alignment::Left => "left",
                    Alignment::Center => "center",
                    Alignment::Right => "right",
                };
                self.write_xml(&format!(
                    r#"<w:tc><w:tcPr><w:tcW w:w="{width}" w:type="dxa"/></w:tcPr><w:p><w:pPr><w:pStyle w:val="{style}"/><w:jc w:val="{side}"/></w:pPr>"#
                ));
                self.runs(runs, width.saturating_sub(INDENT / 3))?;
                self.write_xml("</w:p></w:tc>");
            }
            self.write_xml("</w:tr>");
        }
        // Without a paragraph between them, adjacent tables would merge.
        self.write_xml(r#"</w:tbl><w:p><w:pPr><w:pStyle w:val="AfterTable"/></w:pPr></w:p>"#);
        Ok(())
    }

    fn runs(&mut self, runs: &[FlowRun], width: usize) -> Result<(), FileError> {
        for FlowRun { content, look } in runs {
            let link = look.link.as_ref().map(|link| match link {
                LinkTarget::Address(address) => {
                    format!(r#"r:id="{}""#, self.relationship_id("hyperlink", address.clone()))
                }
                LinkTarget::Heading(at) => format!(r#"w:anchor="_Toc{at}""#),
            });
            let (style, xml) = match content {
                Inline::Text(text) if look.is_code => (Some("InlineCode"), text_xml(text)),
                Inline::Text(text) => (link.as_ref().map(|_| "Hyperlink"), text_xml(text)),
                Inline::Math(math) => (Some("TeX"), text_xml(math)),
                Inline::Break => (None, "<w:br/>".to_owned()),
                Inline::Note(at) if !self.is_in_note && self.marked.insert(*at) => {
                    (Some("FootnoteReference"), format!(r#"<w:footnoteReference w:id="{}"/>"#, at + 1))
                }
                Inline::Note(at) => (Some("FootnoteReference"), text_xml(&(at + 1).to_string())),
                Inline::Picture { address, words, width: wanted } => {
                    (None, self.image(address, words, *wanted, width).unwrap_or_default())
                }
            };
            let run = format!("<w:r>{}{xml}</w:r>", run_properties(style, look));
            self.write_xml(
                &link.map_or(run.clone(), |link| format!("<w:hyperlink {link}>{run}</w:hyperlink>")),
            );
            if self.xml.len() > CONTENT_BYTES_MAX {
                return Err(content_too_large());
            }
        }
        Ok(())
    }

    /// Returns an image at 96 DPI, scaled down to fit if needed.
    fn image(&mut self, address: &str, words: &str, wanted: Option<u16>, width: usize) -> Option<String> {
        /// English Metric Units per twip.
        const UNITS: f64 = 635.0;
        let (picture, _) = self.text.image(address)?;
        let [x, y] = picture.size_at(wanted).map(|pixels| pixels * 15.0);
        let scale = (width.max(INDENT) as f64 / x).min(HEIGHT as f64 / y).min(1.0) * UNITS;
        let size = format!(r#"cx="{}" cy="{}""#, (x * scale).ceil(), (y * scale).ceil());
        let target = self.relationship_id("image", format!("media/{}", picture.name).into());
        self.drawings += 1;
        let names =
            format!(r#"id="{0}" name="Picture {0}" descr="{1}""#, self.drawings, escape_markup(words));
        Some(format!(
            r#"<w:drawing><wp:inline distT="0" distB="0" distL="0" distR="0"><wp:extent {size}/><wp:docPr {names}/><a:graphic><a:graphicData uri="{SCHEMAS}/drawingml/2006/picture"><pic:pic><pic:nvPicPr><pic:cNvPr {names}/><pic:cNvPicPr/></pic:nvPicPr><pic:blipFill><a:blip r:embed="{target}"/><a:stretch><a:fillRect/></a:stretch></pic:blipFill><pic:spPr><a:xfrm><a:off x="0" y="0"/><a:ext {size}/></a:xfrm><a:prstGeom prst="rect"><a:avLst/></a:prstGeom></pic:spPr></pic:pic></a:graphicData></a:graphic></wp:inline></w:drawing>"#
        ))
    }

    fn footnotes(&mut self, notes: &[Vec<FlowBlock>]) -> Result<(), FileError> {
        self.is_in_note = true;
        for (id, kind) in [(-1, "separator"), (0, "continuationSeparator")] {
            self.write_xml(&format!(
                r#"<w:footnote w:type="{kind}" w:id="{id}"><w:p><w:r><w:{kind}/></w:r></w:p></w:footnote>"#
            ));
        }
        for (id, blocks) in (1..).zip(notes) {
            self.write_xml(&format!(r#"<w:footnote w:id="{id}">"#));
            if !matches!(blocks.first(), Some(FlowBlock::Paragraph(_))) {
                self.blocks(&[FlowBlock::Paragraph(Paragraph::default())], WIDTH)?;
            }
            self.blocks(blocks, WIDTH)?;
            self.write_xml("</w:footnote>");
        }
        Ok(())
    }

    fn note_number(&mut self) {
        let number = format!(
            "<w:r>{}<w:footnoteRef/></w:r>",
            run_properties(Some("FootnoteReference"), &RunStyle::default())
        );
        self.write_xml(&format!("{number}<w:r>{}</w:r>", text_xml(" ")));
    }

    /// Returns the id for a relationship from the current part.
    fn relationship_id(&mut self, kind: &'static str, target: Arc<str>) -> String {
        let next = self.targets.len();
        format!("r{}", self.targets.entry((kind, target)).or_insert(next))
    }

    /// Finishes the current part and returns its relationships.
    fn take_relationships(&mut self) -> String {
        let targets = std::mem::take(&mut self.targets).into_iter();
        targets
            .map(|((kind, target), number)| relationship_xml(&format!("r{number}"), kind, &target))
            .collect()
    }
}

fn text_xml(text: &str) -> String {
    let parts = escape_markup(text).replace('\t', r#"</w:t><w:tab/><w:t xml:space="preserve">"#);
    format!(r#"<w:t xml:space="preserve">{parts}</w:t>"#)
}

fn run_properties(style: Option<&str>, look: &RunStyle) -> String {
    let mut xml = style.map(|style| format!(r#"<w:rStyle w:val="{style}"/>"#)).unwrap_or_default();
    let switches = [
        (look.is_bold, "<w:b/>"),
        (look.is_italic, "<w:i/>"),
        (look.is_struck, "<w:strike/>"),
        (look.is_highlighted, r#"<w:highlight w:val="yellow"/>"#),
        (look.is_underlined, r#"<w:u w:val="single"/>"#),
        (look.is_subscript, r#"<w:vertAlign w:val="subscript"/>"#),
        (look.is_superscript && !look.is_subscript, r#"<w:vertAlign w:val="superscript"/>"#),
    ];
    xml.extend(switches.into_iter().filter_map(|(is_on, tag)| is_on.then_some(tag)));
    if xml.is_empty() { xml } else { format!("<w:rPr>{xml}</w:rPr>") }
}

/// Returns the numbering definitions. Each numbered list has a separate definition so that its numbering
/// restarts.
fn numbering(lists: &[(usize, u64)]) -> String {
    let definition = |id: usize, bullet: Option<&str>| {
        let level = |level: usize| {
            let (form, text) =
                bullet.map_or(("decimal", format!("%{}.", level + 1)), |it| ("bullet", it.to_owned()));
            format!(
                r#"<w:lvl w:ilvl="{level}"><w:start w:val="1"/><w:numFmt w:val="{form}"/><w:lvlText w:val="{text}"/><w:lvlJc w:val="left"/><w:pPr><w:ind w:left="{}" w:hanging="{}"/></w:pPr></w:lvl>"#,
                (level + 1) * INDENT,
                INDENT / 2
            )
        };
        format!(
            r#"<w:abstractNum w:abstractNumId="{id}">{}</w:abstractNum>"#,
            (0..9).map(level).collect::<String>()
        )
    };
    let kinds = [None, Some("•"), Some(BOXES[0]), Some(BOXES[1])];
    let mut xml: String = kinds.into_iter().enumerate().map(|(id, bullet)| definition(id, bullet)).collect();
    xml.extend(
        (1..=BULLETS).map(|id| format!(r#"<w:num w:numId="{id}"><w:abstractNumId w:val="{id}"/></w:num>"#)),
    );
    xml.extend((BULLETS + 1..).zip(lists).map(|(id, (level, start))| {
        format!(
            r#"<w:num w:numId="{id}"><w:abstractNumId w:val="0"/><w:lvlOverride w:ilvl="{level}"><w:startOverride w:val="{start}"/></w:lvlOverride></w:num>"#
        )
    }));
    xml
}

fn part(root: &str, content: &str) -> String {
    let namespaces = [
        ("w", "wordprocessingml/2006/main"),
        ("r", "officeDocument/2006/relationships"),
        ("wp", "drawingml/2006/wordprocessingDrawing"),
        ("a", "drawingml/2006/main"),
        ("pic", "drawingml/2006/picture"),
    ];
    let namespaces =
        namespaces.map(|(prefix, path)| format!(r#" xmlns:{prefix}="{SCHEMAS}/{path}""#)).concat();
    format!("<w:{root}{namespaces}>{content}</w:{root}>")
}

fn relationship_xml(id: &str, kind: &str, target: &str) -> String {
    let mode = if kind == "hyperlink" { r#" TargetMode="External""# } else { "" };
    let target = escape_markup(&target.replace(' ', "%20"));
    format!(
        r#"<Relationship Id="{id}" Type="{SCHEMAS}/officeDocument/2006/relationships/{kind}" Target="{target}"{mode}/>"#
    )
}

fn relationships_xml(content: &str) -> String {
    format!(r#"<Relationships xmlns="{SCHEMAS}/package/2006/relationships">{content}</Relationships>"#)
}

fn properties(title: &str) -> String {
    format!(
        r#"<cp:coreProperties xmlns:cp="{SCHEMAS}/package/2006/metadata/core-properties" xmlns:dc="http://purl.org/dc/elements/1.1/"><dc:title>{}</dc:title></cp:coreProperties>"#,
        escape_markup(title)
    )
}

fn content_types(parts: &[&str]) -> String {
    let (package, word) = (
        "application/vnd.openxmlformats-package",
        "application/vnd.openxmlformats-officedocument.wordprocessingml",
    );
    let endings = [
        ("rels", &*format!("{package}.relationships+xml")),
        ("xml", "application/xml"),
        ("png", "image/png"),
        ("jpg", "image/jpeg"),
        ("gif", "image/gif"),
        ("webp", "image/webp"),
    ]
    .map(|(ending, kind)| format!(r#"<Default Extension="{ending}" ContentType="{kind}"/>"#));
    let one =
        |path: &str, kind: &str| format!(r#"<Override PartName="/{path}.xml" ContentType="{kind}+xml"/>"#);
    let mut xml = endings.concat() + &one("docProps/core", &format!("{package}.core-properties"));
    xml.push_str(&one("word/document", &format!("{word}.document.main")));
    xml.extend(parts.iter().map(|part| one(&format!("word/{part}"), &format!("{word}.{part}"))));
    format!(r#"<Types xmlns="{SCHEMAS}/package/2006/content-types">{xml}</Types>"#)
}

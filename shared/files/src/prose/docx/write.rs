//! Exports a document as docx, using native Word styles, lists, footnotes and table of contents.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::Tracking;
use crate::FileError;
use crate::prose::flow::{
    Alignment, Flow, FlowBlock, FlowRun, Inline, LinkTarget, Marker, Paragraph, ParagraphStyle, RunStyle,
};
use crate::prose::{CONTENT_BYTES_MAX, TextExport, content_too_large, escape_markup, zip};

const PAGE_BREAK: &str = r#"<w:p><w:r><w:br w:type="page"/></w:r></w:p>"#;
const DECLARATION: &str = r#"<?xml version="1.0" encoding="UTF-8" standalone="yes"?>"#;
const MICROSOFT: &str = "http://schemas.microsoft.com/office";
const SCHEMAS: &str = "http://schemas.openxmlformats.org";

/// The width and height of an A4 page, and its margins, in twips.
const PAGE: [usize; 2] = [11_906, 16_838];
const MARGIN: usize = 1_440;
/// The space for content, in twips.
const WIDTH: usize = PAGE[0] - 2 * MARGIN;
const HEIGHT: usize = 13_000;

/// The font size of body text, in half points.
const FONT_SIZE: usize = 22;
/// The width of a typical character per half point of font size, and of a cell's margins, in twips.
const CHARACTER_WIDTH: usize = 6;
const CELL_PADDING: usize = 230;

/// Indentation per list level in twips, matching Word.
const INDENT: usize = 720;

/// Bullets for open and completed tasks.
const BOXES: [&str; 2] = ["☐", "☑"];

/// Numbering ids 1 to 3 are reserved for bullets and the two checkbox states. Numbered lists use the
/// subsequent ids.
const BULLETS: usize = 3;

/// Generates the docx file.
pub(in crate::prose) fn write(
    flow: &Flow,
    text: &TextExport,
    title: &str,
    tracking: &mut Tracking,
) -> Result<Vec<u8>, FileError> {
    let mut writer = Writer {
        text,
        tracking,
        font_size: None,
        xml: String::new(),
        targets: BTreeMap::new(),
        lists: Vec::new(),
        open_lists: BTreeMap::new(),
        marked: BTreeSet::new(),
        drawings: 0,
        block_starts: 0,
        is_in_note: false,
    };
    writer.blocks(&flow.blocks, WIDTH)?;
    // Avoid empty pages around landscape tables: a new section already starts a page.
    let [before, after] = [false, true].map(|it| spacer(&section(it)));
    let body = std::mem::take(&mut writer.xml).replace(&format!("{PAGE_BREAK}{before}"), &before);
    let body =
        body.replace(&format!("{after}{PAGE_BREAK}"), &after).replace(&format!("{after}{before}"), &after);
    let landscape = body.strip_suffix(&after).map(|rest| [rest, &spacer(""), &section(true)].concat());
    let body = format!("<w:body>{}</w:body>", landscape.unwrap_or(body + &section(false)));
    let mut related = writer.take_relationships();
    writer.footnotes(&flow.notes)?;
    let of_notes = writer.take_relationships();
    let of_package = relationship_xml("document", "officeDocument", "word/document.xml")
        + &format!(
            r#"<Relationship Id="core" Type="{SCHEMAS}/package/2006/relationships/metadata/core-properties" Target="docProps/core.xml"/>"#
        );
    // Only a word processor can lay out the pages, so it has to fill in the numbers in the table of contents.
    let update = if body.contains("instr=\"PAGEREF") { "<w:updateFields/>" } else { "" };
    let settings = format!(
        r#"{update}<w:footnotePr><w:footnote w:id="-1"/><w:footnote w:id="0"/></w:footnotePr><w:compat><w:compatSetting w:name="compatibilityMode" w:uri="http://schemas.microsoft.com/office/word" w:val="15"/></w:compat>"#
    );
    let footer = r#"<w:p><w:pPr><w:jc w:val="center"/></w:pPr><w:fldSimple w:instr="PAGE"><w:r><w:t>1</w:t></w:r></w:fldSimple></w:p>"#;
    let parts = [
        ("styles", "w:styles", include_str!("styles.xml")),
        ("numbering", "w:numbering", &numbering(&writer.lists)),
        ("footnotes", "w:footnotes", &writer.xml),
        ("settings", "w:settings", &settings),
        ("footer", "w:ftr", footer),
        ("comments", "w:comments", &writer.tracking.parts[0]),
        ("commentsExtended", "w15:commentsEx", &writer.tracking.parts[1]),
    ];
    related.extend(parts.map(|(name, ..)| relationship_xml(name, name, &format!("{name}.xml"))));
    let files = [
        ("[Content_Types].xml", content_types(&parts.map(|it| it.0))),
        ("_rels/.rels", relationships_xml(&of_package)),
        ("docProps/core.xml", properties(title)),
        ("word/document.xml", part("w:document", &body)),
        ("word/_rels/document.xml.rels", relationships_xml(&related)),
        ("word/_rels/footnotes.xml.rels", relationships_xml(&of_notes)),
    ];
    let parts = parts.map(|(name, root, content)| (format!("word/{name}.xml"), part(root, content)));
    let files = files.into_iter().map(|(path, xml)| (path.to_owned(), xml)).chain(parts);
    let files: Vec<_> = files.map(|(path, xml)| (path, format!("{DECLARATION}\n{xml}"))).collect();
    // Images in hidden parts of the document must not leak.
    let shown =
        text.pictures.values().filter(|(it, _)| related.contains(&it.name) || of_notes.contains(&it.name));
    let pictures = shown.map(|(it, bytes)| (format!("word/media/{}", it.name), &bytes[..]));
    zip(files.iter().map(|(path, xml)| (path.clone(), xml.as_bytes())).chain(pictures))
}

struct Writer<'t> {
    text: &'t TextExport,
    tracking: &'t mut Tracking,
    /// The reduced font size of the current table, in half points.
    font_size: Option<usize>,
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
    block_starts: usize,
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
                    // A field lets Word update the table of contents. It is hidden from LibreOffice, which
                    // does not calculate page numbers inside it.
                    let for_word = |xml| {
                        format!(
                            r#"<mc:AlternateContent><mc:Choice Requires="w15">{xml}</mc:Choice><mc:Fallback/></mc:AlternateContent>"#
                        )
                    };
                    if is_entry(Some(at)) && !is_entry(at.checked_sub(1)) {
                        self.xml += &for_word(
                            r#"<w:r><w:fldChar w:fldCharType="begin"/></w:r><w:r><w:instrText>TOC \o "1-6" \h</w:instrText></w:r><w:r><w:fldChar w:fldCharType="separate"/></w:r>"#,
                        );
                    }
                    self.content(paragraph, width)?;
                    if is_entry(Some(at)) && !is_entry(Some(at + 1)) {
                        self.xml += &for_word(r#"<w:r><w:fldChar w:fldCharType="end"/></w:r>"#);
                    }
                    self.write_xml("</w:p>");
                }
                FlowBlock::Table { columns, rows } => self.table(columns, rows)?,
                FlowBlock::PageBreak => self.write_xml(PAGE_BREAK),
                FlowBlock::Rule => {
                    self.write_xml(r#"<w:p><w:pPr><w:pStyle w:val="HorizontalLine"/></w:pPr></w:p>"#)
                }
            }
        }
        let end = self.xml.strip_suffix("</w:p>").unwrap_or(&self.xml).len();
        self.xml.insert_str(end, &self.tracking.close_comments(usize::MAX));
        Ok(())
    }

    /// Begins a paragraph.
    fn begin_paragraph(
        &mut self,
        Paragraph { style, lists, quotes, marker, background, runs, .. }: &Paragraph,
    ) {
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
        let end = runs.last().and_then(|last| self.tracking.line_end(last));
        let change = end.and_then(|end| self.tracking.block(end..end + 1));
        self.xml.extend(change.map(|it| format!("<w:rPr>{it}</w:rPr>")));
        self.write_xml("</w:pPr>");
    }

    fn content(&mut self, paragraph: &Paragraph, width: usize) -> Result<(), FileError> {
        let (start, end) = match paragraph.style {
            ParagraphStyle::Heading { index: Some(at), .. } => (
                format!(r#"<w:bookmarkStart w:id="{at}" w:name="_Toc{at}"/>"#),
                format!(r#"<w:bookmarkEnd w:id="{at}"/>"#),
            ),
            ParagraphStyle::Contents { index, .. } => (
                format!(r#"<w:hyperlink w:anchor="_Toc{index}">"#),
                format!(
                    r#"<w:r><w:tab/></w:r><w:fldSimple w:instr="PAGEREF _Toc{index} \h"/></w:hyperlink>"#
                ),
            ),
            _ => Default::default(),
        };
        self.xml += &super::block_start::write(paragraph, &mut self.block_starts);
        self.write_xml(&start);
        self.runs(
            &paragraph.runs,
            width.saturating_sub(paragraph.lists * INDENT + paragraph.quotes * INDENT / 3),
        )?;
        self.write_xml(&end);
        Ok(())
    }

    fn table(&mut self, columns: &[Alignment], rows: &[Vec<Vec<FlowRun>>]) -> Result<(), FileError> {
        // Each column needs room for its longest word, and wants room for its longest text, in characters.
        let longest = |column: usize, separators: &[char]| {
            let runs = rows.iter().filter_map(|row| row.get(column)).flatten();
            runs.flat_map(|run| run_text(run).split(separators)).map(text_width).fold(2, usize::max)
        };
        let sizes: Vec<_> =
            (0..columns.len()).map(|it| (longest(it, &[' ']).min(14), longest(it, &[]).min(40))).collect();
        let (needed, wanted) = sizes.iter().fold((1, 2), |sum, it| (sum.0 + it.0, sum.1 + it.1));
        // A wide table gets a smaller font and, if that is not enough, a landscape page.
        let room = |page: usize| (page - 2 * MARGIN).saturating_sub(CELL_PADDING * columns.len());
        let is_landscape = room(PAGE[0]) < needed * CHARACTER_WIDTH * 16 && !self.is_in_note;
        let room = room(PAGE[usize::from(is_landscape)]);
        let character = (room / needed).min(CHARACTER_WIDTH * FONT_SIZE);
        self.font_size = Some((character / CHARACTER_WIDTH).max(10)).filter(|it| *it < FONT_SIZE);
        let extra = ((room - needed * character) / (wanted - needed)).min(character);
        let widths: Vec<_> =
            sizes.iter().map(|it| CELL_PADDING + it.0 * character + (it.1 - it.0) * extra).collect();
        // A heading right before the table moves to the landscape page with it.
        let heading = self.xml.rfind("<w:p>").filter(|at| self.xml[*at..].contains("w:val=\"Heading"));
        let start = heading.unwrap_or(self.xml.len());
        if is_landscape && start > 0 {
            self.xml.insert_str(start, &spacer(&section(false)));
        }
        self.write_xml(r#"<w:tbl><w:tblPr><w:tblStyle w:val="TableGrid"/><w:tblW w:w="0" w:type="auto"/><w:tblLayout w:type="fixed"/></w:tblPr><w:tblGrid>"#);
        widths.iter().for_each(|width| self.write_xml(&format!(r#"<w:gridCol w:w="{width}"/>"#)));
        self.write_xml("</w:tblGrid>");
        for (at, row) in rows.iter().enumerate() {
            // A row that cannot be split must fit on a page.
            let is_short =
                row.iter().all(|runs| runs.iter().map(|it| run_text(it).len()).sum::<usize>() < 100);
            let (whole, head) =
                (if is_short { "<w:cantSplit/>" } else { "" }, if at == 0 { "<w:tblHeader/>" } else { "" });
            let span = row.iter().flatten().map(|it| it.source.clone()).reduce(|all, it| all.start..it.end);
            let change = span.and_then(|it| self.tracking.block(it)).unwrap_or_default();
            self.write_xml(&format!("<w:tr><w:trPr>{whole}{head}{change}</w:trPr>"));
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
        self.xml += &format!("</w:tbl>{}", spacer(&if is_landscape { section(true) } else { String::new() }));
        self.font_size = None;
        Ok(())
    }

    fn runs(&mut self, runs: &[FlowRun], width: usize) -> Result<(), FileError> {
        for FlowRun { content, look, source } in
            &runs.iter().flat_map(|it| self.tracking.split(it)).collect::<Vec<_>>()
        {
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
                Inline::Picture { address, caption, width: wanted } => {
                    (None, self.image(address, caption, *wanted, width).unwrap_or_default())
                }
            };
            let run = format!("<w:r>{}{xml}</w:r>", run_properties(style, look, self.font_size));
            let run = self.tracking.run(run, source, self.is_in_note);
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
    fn image(&mut self, address: &str, caption: &str, wanted: Option<u16>, width: usize) -> Option<String> {
        /// English Metric Units per twip.
        const UNITS: f64 = 635.0;
        let (picture, _) = self.text.image(address)?;
        let [x, y] = picture.size_at(wanted).map(|pixels| pixels * 15.0);
        let scale = (width.max(INDENT) as f64 / x).min(HEIGHT as f64 / y).min(1.0) * UNITS;
        let size = format!(r#"cx="{}" cy="{}""#, (x * scale).ceil(), (y * scale).ceil());
        let target = self.relationship_id("image", format!("media/{}", picture.name).into());
        self.drawings += 1;
        let names =
            format!(r#"id="{0}" name="Picture {0}" descr="{1}""#, self.drawings, escape_markup(caption));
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
        self.xml += r#"<w:r><w:rPr><w:rStyle w:val="FootnoteReference"/></w:rPr><w:footnoteRef/></w:r>"#;
        self.xml += &format!("<w:r>{}</w:r>", text_xml(" "));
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

/// Returns a run's text, or a stand-in of typical width.
fn run_text(run: &FlowRun) -> &str {
    if let Inline::Text(text) | Inline::Math(text) = &run.content { text } else { "(picture)" }
}

/// Estimates the width of a text, in typical characters.
fn text_width(text: &str) -> usize {
    let is_wide = |it: &char| it.is_uppercase() || "mw%".contains(*it);
    let extra =
        text.chars().filter(is_wide).count().div_ceil(2) + text.matches(|it| it >= '\u{2e80}').count();
    text.chars().count() + extra
}

/// Returns the low paragraph that follows a table or ends a section.
fn spacer(section: &str) -> String {
    format!(r#"<w:p><w:pPr><w:pStyle w:val="AfterTable"/>{section}</w:pPr></w:p>"#)
}

/// Returns the properties of the section that ends here.
fn section(is_landscape: bool) -> String {
    let ([width, height], orientation) =
        if is_landscape { ([PAGE[1], PAGE[0]], "landscape") } else { (PAGE, "portrait") };
    format!(
        r#"<w:sectPr><w:footerReference w:type="default" r:id="footer"/><w:pgSz w:w="{width}" w:h="{height}" w:orient="{orientation}"/><w:pgMar w:top="{MARGIN}" w:right="{MARGIN}" w:bottom="{MARGIN}" w:left="{MARGIN}" w:header="720" w:footer="720" w:gutter="0"/></w:sectPr>"#
    )
}

pub(super) fn text_xml(text: &str) -> String {
    let parts = escape_markup(text).replace('\t', r#"</w:t><w:tab/><w:t xml:space="preserve">"#);
    format!(r#"<w:t xml:space="preserve">{parts}</w:t>"#)
}

fn run_properties(style: Option<&str>, look: &RunStyle, size: Option<usize>) -> String {
    let size = size.map(|it| format!(r#"<w:sz w:val="{it}"/>"#)).unwrap_or_default();
    let mut xml = style.map(|style| format!(r#"<w:rStyle w:val="{style}"/>"#)).unwrap_or_default();
    let switches = [
        (look.is_bold, "<w:b/>"),
        (look.is_italic, "<w:i/>"),
        (look.is_struck, "<w:strike/>"),
        (true, &size),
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
        ("mc", "markup-compatibility/2006"),
        ("pic", "drawingml/2006/picture"),
    ];
    let namespaces =
        namespaces.map(|(prefix, path)| format!(r#" xmlns:{prefix}="{SCHEMAS}/{path}""#)).concat();
    let extensions =
        format!(r#"xmlns:w14="{MICROSOFT}/word/2010/wordml" xmlns:w15="{MICROSOFT}/word/2012/wordml""#);
    format!(r#"<{root}{namespaces} {extensions} mc:Ignorable="w14 w15">{content}</{root}>"#)
}

fn relationship_xml(id: &str, kind: &str, target: &str) -> String {
    let mode = if kind == "hyperlink" { r#" TargetMode="External""# } else { "" };
    let (host, version) =
        if kind == "commentsExtended" { (MICROSOFT, "2011") } else { (SCHEMAS, "officeDocument/2006") };
    let target = escape_markup(&target.replace(' ', "%20"));
    format!(
        r#"<Relationship Id="{id}" Type="{host}/{version}/relationships/{kind}" Target="{target}"{mode}/>"#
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

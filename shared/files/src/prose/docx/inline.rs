//! Converts the content of a paragraph to HTML: runs, fields, equations and drawings.

use rustidocs_markdown::{DocumentImage, Embed, PICTURE_BYTES_MAX, PICTURES_MAX};

use super::read::{PAGE_END, Reader, is_blank};
use super::styles::{ParagraphRole, fill, is_color, is_on, is_tint};
use super::{crop, math, symbols};
use crate::element::Element;
use crate::losses::LossKind;
use crate::prose::escape_markup;
use crate::prose::from_html::{is_monospace, loss, raw_markdown};
use crate::prose::marks::is_mark;

/// English Metric Units per CSS pixel.
const EMU_PER_PIXEL: f64 = 9525.0;

/// Stands for a line to write or sign on.
const BLANK: &str = " ____ ";

/// A field, such as a cross-reference or a date (ECMA-376, part 1, section 17.16).
#[derive(Default)]
pub(super) struct Field {
    pub(super) code: String,
    is_code_complete: bool,
    has_result: bool,
}

impl Reader<'_> {
    /// Converts a paragraph or an element inside it.
    pub(super) fn inline(&mut self, element: &Element, paragraph: &Element, role: ParagraphRole) -> String {
        let omitted = self.omitted;
        let equation = |math: &Element, fence: &str| match math::tex(math, omitted).trim() {
            "" => String::new(),
            tex => raw_markdown(&format!("{fence}{tex}{fence}")),
        };
        let content = match element.name() {
            "pPr" | "sdtPr" | "sdtEndPr" | "Fallback" => return String::new(),
            "r" => return self.run(element, paragraph, role),
            "fldSimple" if element.children.is_empty() => {
                missing_result(&element.attribute("instr").unwrap_or_default())
            }
            "oMath" => equation(element, "$"),
            "oMathPara" => {
                element.find_all("oMath").iter().map(|it| equation(it, "$$")).collect::<Vec<_>>().join("<br>")
            }
            name if omitted.contains(&name) => String::new(),
            _ => {
                let mut html = self.review.mark(element);
                html.extend(element.children.iter().map(|child| self.inline(child, paragraph, role)));
                if element.name() == "p" && role != ParagraphRole::Code {
                    let stops = self.styles.property(paragraph, "tabs").map_or(&[][..], |it| &it.children);
                    if stops.iter().any(|it| it.attribute("leader").is_some_and(|it| it != "none")) {
                        html = html.replace('\t', BLANK);
                    } else if has_tabbed_numbers(element) {
                        html = html.replace("   ", "\t").replace('\t', "\u{2003}");
                    }
                }
                if element.name() != "hyperlink" {
                    return field_link(&element.attribute("instr").unwrap_or_default(), html);
                }
                let target = element.attribute("id").and_then(|id| self.targets.get(&id));
                return link(target.map(|it| &*it.address), element.attribute("anchor").as_deref(), html);
            }
        };
        self.review.marks_within(element) + &content
    }

    fn run(&mut self, run: &Element, paragraph: &Element, role: ParagraphRole) -> String {
        // Ignore character formatting inherited from a heading or quote style, since the role already implies
        // it. Body styles still apply, for example to make text bold.
        let inherited = self.styles.chain(paragraph).filter(|_| role == ParagraphRole::Body);
        let groups: Vec<_> =
            self.styles.chain(run).chain(inherited).filter_map(|it| it.child("rPr")).collect();
        let property = |name: &str| groups.iter().find_map(|it| it.child(name));
        let has = |name: &str| property(name).is_some_and(is_on);
        let font = groups.iter().find_map(|it| symbols::font(it)).unwrap_or_default();
        let text: String = run.children.iter().filter(|it| it.name() == "t").map(|it| &*it.text).collect();
        if self.styles.names(run).any(|name| name == "tex") {
            return raw_markdown(&(text + &run.joined_text("delText")));
        }
        let boxes = self.boxes.len();
        let mut html: String =
            run.children.iter().filter_map(|child| self.run_content(child, &font)).collect();
        if (html.chars().count() > 2 || html.contains('\t'))
            && html.trim().is_empty()
            && is_underlined_alone(run, paragraph)
        {
            html = BLANK.to_owned();
        }
        // The result of a field inside another field's code is not displayed, nor is a variable being set.
        let is_variable = self.fields.iter().any(|field| field.code.trim().starts_with("SET "));
        if is_variable || self.fields.iter().rev().skip(1).any(|field| !field.is_code_complete) {
            self.fields.last_mut().into_iter().for_each(|field| field.has_result = true);
            return String::new();
        }
        self.fields.iter_mut().for_each(|field| field.has_result |= !html.is_empty());
        let shaded =
            groups.iter().copied().chain(paragraph.child("pPr")).find(|it| it.child("shd").is_some());
        let (shading, background) = (shaded.and_then(fill), shaded.map_or(self.cell_fill.clone(), fill));
        let [color, highlight] = ["color", "highlight"].map(|name| property(name)?.attribute("val"));
        let is_redacted = matches!(
            (color.as_deref(), highlight.as_deref()),
            (None | Some("auto" | "000000"), Some("black"))
        ) || highlight.is_none()
            && color.as_ref().is_some_and(|it| Some(it.to_uppercase()) == background);
        let vanish = || self.styles.chain(paragraph).find_map(|it| it.child("rPr")?.child("vanish"));
        if property("vanish").or_else(vanish).is_some_and(is_on) || is_redacted {
            html.extend(self.boxes.drain(boxes..));
            return loss(LossKind::HiddenText, !is_blank(&html));
        }
        if html.is_empty() {
            return html;
        }
        // Text can also be raised or lowered by a number of half points. Small shifts only align it.
        let shift = property("position").and_then(|it| it.attribute("val")?.parse::<f64>().ok());
        let height = |value, sign: f64| {
            let is_shifted = !text.is_empty() && shift.is_some_and(|it| it * sign >= 4.0);
            (is_shifted || property("vertAlign").is_some_and(|it| it.has("val", value)))
                && !html.contains("<span")
        };
        let is_shaded = shading.as_deref().is_some_and(is_tint)
            && (self.is_on_page && role == ParagraphRole::Body || property("shd").is_some());
        let is_highlighted = property("highlight").is_some_and(|it| is_on(it) && !it.has("val", "white"));
        let tags = [
            (has("b"), "b"),
            (has("i"), "i"),
            (property("u").is_some_and(is_underline) && html != BLANK, "u"),
            (has("strike") || has("dstrike"), "s"),
            (is_highlighted || is_shaded, "mark"),
            (height("superscript", 1.0), "sup"),
            (height("subscript", -1.0), "sub"),
            (is_monospace(&font), "code"),
        ];
        // The color of a style is a design choice, but text that was colored by hand may mean something.
        let is_colored = run.child("rPr").and_then(|it| it.setting("color")).is_some_and(is_color)
            || is_highlighted && highlight.as_deref() != Some("yellow")
            || is_shaded && shading.is_some_and(|it| !it.starts_with("FFF"))
            || self.is_on_page && color.is_some_and(|it| it.eq_ignore_ascii_case("ffffff"));
        html +=
            &loss(LossKind::TextColors, is_colored && role == ParagraphRole::Body && !text.trim().is_empty());
        html += &loss(LossKind::Capitals, has("caps") && text.contains(char::is_lowercase));
        html += &loss(LossKind::Symbols, html.contains(char::REPLACEMENT_CHARACTER));
        for (_, tag) in tags.into_iter().filter(|(is_on, _)| *is_on) {
            html = format!("<{tag}>{html}</{tag}>");
        }
        self.fields.iter().fold(html, |html, field| field_link(&field.code, html))
    }

    fn run_content(&mut self, element: &Element, font: &str) -> Option<String> {
        let text =
            |text: &str, font: &str| escape_markup(&symbols::decode(text, font).replace(is_mark, "\u{fffd}"));
        Some(match element.name() {
            "br" if element.has("type", "page") => PAGE_END.to_string(),
            "br" | "cr" => "<br>".to_owned(),
            _ if let Some(characters) = symbols::characters(element, font) => text(&characters, ""),
            "ruby" => {
                let (base, reading) = (element.child("rubyBase")?, element.child("rt")?);
                text(&format!("{}({})", base.joined_text("t"), reading.joined_text("t")), font)
            }
            "instrText" | "delInstrText" => {
                self.fields.last_mut()?.code.push_str(&element.text);
                return None;
            }
            "fldChar" if element.has("fldCharType", "begin") => {
                let value = element.child("ffData").and_then(form_value);
                self.fields.push(Field { has_result: value.is_some(), ..Field::default() });
                text(&value?, "")
            }
            "fldChar" if element.has("fldCharType", "end") => {
                missing_result(&self.fields.pop().filter(|it| !it.has_result)?.code)
            }
            "fldChar" => {
                self.fields.last_mut()?.is_code_complete = true;
                return None;
            }
            name @ ("footnoteReference" | "endnoteReference") => {
                let (key, next) =
                    ((name.replace("Reference", ""), element.attribute("id")?), self.notes.len() + 1);
                // Markdown has a single sequence of notes.
                let is_renumbered =
                    element.attribute("customMarkFollows").is_some_and(|it| it == "1" || it == "true")
                        || self.notes.keys().next().is_some_and(|it| it.0 != key.0);
                raw_markdown(&format!("[^{}]", self.notes.entry(key).or_insert(next)))
                    + &loss(LossKind::Numbering, is_renumbered)
            }
            "drawing" | "pict" | "object" => self.drawing(element),
            "AlternateContent"
                if let Some(emoji) = element.child("Fallback").and_then(|it| it.child("t")) =>
            {
                text(&emoji.text, "")
            }
            "AlternateContent" => self.drawing(element.children.first()?),
            "rPr" => loss(LossKind::TrackedChanges, element.child("rPrChange").is_some()),
            _ => self.review.mark(element),
        })
    }

    fn drawing(&mut self, drawing: &Element) -> String {
        let first = |name, key| drawing.find_all(name).first()?.attribute(key);
        if first("docPr", "hidden").is_some_and(|it| it == "1" || it == "true") {
            return loss(LossKind::Shapes, true);
        }
        let boxes = drawing.find_all("txbxContent");
        for content in &boxes {
            self.boxes = std::mem::take(&mut self.boxes) + &self.blocks(content);
        }
        if first("rect", "hr").is_some() {
            self.boxes.push_str("<hr>");
            return String::new();
        }
        let images = images(drawing);
        let number = |text: &str| text.parse::<f64>().ok();
        let style = first("shape", "style").unwrap_or_default();
        let points = style.split(';').find_map(|it| number(it.strip_prefix("width:")?.strip_suffix("pt")?));
        let turn = drawing.find_all("xfrm").pop().filter(|_| images.len() == 1 && boxes.is_empty());
        let turn = turn.map(crop::Turn::read).unwrap_or_default();
        let width = first("extent", if turn.quarters.is_multiple_of(2) { "cx" } else { "cy" })
            .and_then(|it| Some(number(&it)? / EMU_PER_PIXEL));
        let width = width.or(points.map(|it| it / 0.75)).filter(|_| images.len() == 1);
        let alt =
            first("docPr", "descr").or(first("docPr", "title")).or(first("shape", "alt")).unwrap_or_default();
        let html = images.iter().map(|it| self.image(it, &alt, width, turn));
        let html = html.map(|it| it.unwrap_or(loss(LossKind::Pictures, true))).collect();
        let target = first("hlinkClick", "id").and_then(|id| self.targets.get(&id));
        let is_empty = images.is_empty() && boxes.is_empty();
        link(target.map(|it| &*it.address), None, html)
            + &match drawing.name() {
                _ if first("chart", "id").is_some() => loss(LossKind::Charts, true),
                name if name == "object" || first("relIds", "dm").is_some() => loss(LossKind::Objects, true),
                _ => loss(LossKind::Shapes, is_empty || drawing.find_all("wsp").len() > boxes.len()),
            }
    }

    /// Stores an image and returns its HTML. `width` is in CSS pixels.
    fn image(&mut self, image: &Element, alt: &str, width: Option<f64>, turn: crop::Turn) -> Option<String> {
        let [data, shown] = ["blip", "srcRect"].map(|name| image.child(name).unwrap_or(image));
        let id = ["embed", "link", "id"].iter().find_map(|it| data.attribute(it))?;
        let bytes = self.package.bytes(&self.targets.get(&id)?.target, PICTURE_BYTES_MAX).ok()??;
        let change = Some((crop::insets(shown), turn)).filter(|it| *it != Default::default());
        let cropped = change.and_then(|change| self.cropper.crop(&bytes, change));
        let lost = loss(LossKind::Cropping, change.is_some() && cropped.is_none());
        let bytes = cropped.unwrap_or(bytes);
        let DocumentImage { name, size, .. } = DocumentImage::from_bytes(&bytes).ok()?;
        (self.images.len() < PICTURES_MAX || self.images.contains_key(&name)).then_some(())?;
        let width = width.filter(|it| (it - size[0] as f64).abs() > 1.0).map(|it| format!("{it:.0}"));
        self.images.insert(name.clone(), self.imported.store(bytes));
        let (url, alt) = (Embed::Picture(name).url(), escape_markup(alt));
        Some(format!(r#"<img src="{url}" alt="{alt}" width="{}">{lost}"#, width.unwrap_or_default()))
    }
}

fn is_underline(property: &Element) -> bool {
    property.attribute("val").is_some() && is_on(property)
}

/// Returns true if a run is underlined, unless it is between underlined words.
fn is_underlined_alone(run: &Element, paragraph: &Element) -> bool {
    let is_underlined = |it: &Element| it.find_all("u").into_iter().any(is_underline);
    let has_text = |it: &&Element| !it.joined_text("t").trim().is_empty();
    let after = paragraph.children.iter().skip_while(|it| !std::ptr::eq(*it, run));
    let before = paragraph.children.iter().rev().skip_while(|it| !std::ptr::eq(*it, run));
    is_underlined(run)
        && before
            .filter(has_text)
            .zip(after.filter(has_text))
            .next()
            .is_none_or(|(a, b)| !is_underlined(a) || !is_underlined(b))
}

/// Returns true if only a wide gap separates two numbers, which a single space would turn into one: `2 300`.
fn has_tabbed_numbers(paragraph: &Element) -> bool {
    let text = symbols::plain_text(paragraph, &[]).replace("   ", "\t");
    let columns: Vec<_> = text.split('\t').map(str::trim).filter(|it| !it.is_empty()).collect();
    columns.windows(2).any(|it| it[0].ends_with(char::is_numeric) && it[1].starts_with(char::is_numeric))
}

/// Returns the images in a drawing, except those in its text boxes.
fn images(element: &Element) -> Vec<&Element> {
    match element.name() {
        "blipFill" | "blip" | "imagedata" => vec![element],
        "txbxContent" => Vec::new(),
        _ => element.children.iter().flat_map(images).collect(),
    }
}

/// Returns what a legacy checkbox or drop-down field displays.
fn form_value(field: &Element) -> Option<String> {
    if let Some(checkbox) = field.child("checkBox") {
        let is_checked = checkbox.child("checked").or(checkbox.child("default")).is_some_and(is_on);
        return Some(if is_checked { "☒" } else { "☐" }.to_owned());
    }
    let list = field.child("ddList")?;
    let chosen = list.setting("result").or(list.setting("default")).and_then(|it| it.parse::<usize>().ok());
    list.find_all("listEntry").get(chosen.unwrap_or(0))?.attribute("val")
}

/// Returns the HTML for a field whose result is not stored in the file.
fn missing_result(code: &str) -> String {
    match code.split_whitespace().collect::<Vec<_>>()[..] {
        ["MACROBUTTON" | "GOTOBUTTON", _, ref label @ ..] => {
            escape_markup(&label.join(" ").replace(is_mark, ""))
        }
        ["AUTONUM" | "AUTONUMLGL" | "AUTONUMOUT" | "LISTNUM" | "SEQ", ..] => {
            loss(LossKind::Numbering, !code.contains("\\h"))
        }
        ["SYMBOL" | "EQ", ..] => format!("\u{fffd}{}", loss(LossKind::Symbols, true)),
        ["TOC", ..] if !code.contains("\\c ") => raw_markdown("[TOC]"),
        // These fields display nothing of their own.
        [] | ["XE" | "TC" | "TA" | "SET" | "ADDIN" | "PRIVATE" | "IF" | "HYPERLINK" | "FORMTEXT", ..] => {
            String::new()
        }
        _ => loss(LossKind::Fields, true),
    }
}

/// Wraps a field's result in a link if the field code is like `HYPERLINK "https://example.org" \l "part"`.
fn field_link(code: &str, html: String) -> String {
    if let Some(arguments) = code.trim().strip_prefix("REF ").filter(|it| it.contains("\\h")) {
        return link(None, arguments.split_whitespace().next(), html);
    }
    let Some(arguments) = code.trim().strip_prefix("HYPERLINK") else { return html };
    let parts = arguments.split('"').enumerate();
    let text: Vec<_> = parts
        .flat_map(|(at, it)| if at % 2 == 1 { vec![it] } else { it.split_whitespace().collect() })
        .collect();
    let fragment = text.iter().skip_while(|it| **it != "\\l").nth(1);
    link(text.first().copied().filter(|it| !it.starts_with('\\')), fragment.copied(), html)
}

fn link(url: Option<&str>, fragment: Option<&str>, html: String) -> String {
    let url = match (url, fragment) {
        (None, None) => return html,
        (Some(url), None | Some("")) => url.to_owned(),
        (url, Some(fragment)) => {
            format!("{}#{fragment}", url.and_then(|it| it.split('#').next()).unwrap_or(""))
        }
    };
    format!("<a href=\"{}\">{html}</a>", escape_markup(&url))
}

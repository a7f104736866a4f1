//! Files with separators between the values: csv (RFC 4180) and tsv. They do not say how they are written, so
//! it is guessed. The person sees a preview and can correct it.

use std::borrow::Cow;
use std::collections::HashMap;

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Encoding, UTF_8};
use rustidocs_sheet::document::genesis::FIRST_NAME;
use rustidocs_sheet::exchange::csv::unescaped;
use rustidocs_sheet::exchange::imported_workbook::{ImportedCell, ImportedSheet, ImportedWorkbook};
use rustidocs_sheet::exchange::pasted::piece;
use rustidocs_sheet::format::show;
use rustidocs_sheet::{InputContext, Locale, Position, Style, Typed};
use serde::{Deserialize, Serialize};
use shared::limits::{SHEET_CELLS_MAX, SHEET_COLS_MAX, SHEET_ROWS_MAX};

use super::FileError;
use super::losses::{Losses, Lost};

/// The encodings that the import dialog offers, in addition to the detected one.
pub const ENCODINGS: [&str; 7] =
    ["UTF-8", "windows-1252", "windows-1250", "windows-1251", "UTF-16LE", "Shift_JIS", "GBK"];

/// Separators, those first that seldom stand in texts and numbers.
const SEPARATORS: [char; 4] = ['\t', ';', '|', ','];

/// Bytes of a file from which its form is guessed, and which a preview shows.
const SAMPLE_BYTES: usize = 64 * 1024;

/// Most rows and columns of a preview.
const PREVIEW_LINES: usize = 12;

/// How a text file is written.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct TextForm {
    /// Name of its encoding, such as `UTF-8` (Encoding Standard).
    pub encoding: String,
    /// Sign between the values.
    pub separator: char,
    /// Sign between whole and decimal digits.
    pub decimal: char,
}

impl TextForm {
    /// Checks a form that a person has named.
    ///
    /// # Errors
    /// No file can be read in this form. The text gives the reason.
    pub fn check(&self) -> Result<(), String> {
        if Encoding::for_label_no_replacement(self.encoding.as_bytes()).is_none() {
            Err(format!("there is no encoding {:?}", self.encoding))
        } else if matches!(self.separator, '"' | '\r' | '\n') {
            Err(format!("{:?} cannot be the separator", self.separator))
        } else if !matches!(self.decimal, '.' | ',' | '\u{66b}') {
            Err("the decimal sign is a point or a comma".to_owned())
        } else {
            Ok(())
        }
    }
}

/// The first rows of a text file as they would be read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, utoipa::ToSchema)]
pub struct Preview {
    /// The form in which the file was read.
    pub form: TextForm,
    /// The texts that cells would show.
    pub rows: Vec<Vec<String>>,
}

/// Guesses how a file is written.
pub fn guess(file: &[u8], locale: &Locale) -> TextForm {
    let encoding = Encoding::for_bom(file).map_or_else(|| encoding_of(file), |(encoding, _)| encoding);
    let text = encoding.decode(sample(file)).0;
    let (named, text) = named_separator(&text);
    let separator = named.unwrap_or_else(|| separator_of(text));
    let decimal = decimal_of(text, separator, locale);
    TextForm { encoding: encoding.name().to_owned(), separator, decimal }
}

/// Reads the beginning of a file, in the given form or a guessed one.
///
/// # Errors
///
/// [`FileError::TooLarge`] if even the beginning exceeds the limits of a sheet.
pub fn preview(file: &[u8], form: Option<&TextForm>, locale: &Locale) -> Result<Preview, FileError> {
    let form = form.cloned().unwrap_or_else(|| guess(file, locale));
    let (book, _) = read(sample(file), Some(&form), locale)?;
    let mut rows = vec![Vec::new(); PREVIEW_LINES];
    for ImportedCell { at, value, .. } in book.sheets.into_iter().flat_map(|sheet| sheet.cells) {
        let Some(row) = rows.get_mut(at.row).filter(|_| at.col < PREVIEW_LINES) else { continue };
        row.resize(row.len().max(at.col + 1), String::new());
        row[at.col] = match value {
            Typed::Nothing => String::new(),
            Typed::Number(number, format) => show(number, format.as_deref(), locale),
            Typed::Bool(value) => value.to_string().to_uppercase(),
            Typed::Text(text) | Typed::Formula(text) => text,
        };
    }
    rows.truncate(rows.iter().rposition(|row| !row.is_empty()).map_or(0, |last| last + 1));
    Ok(Preview { form, rows })
}

/// Reads a file. Each value is read as if it were typed. A formula stays a text.
pub(super) fn read(
    file: &[u8],
    form: Option<&TextForm>,
    locale: &Locale,
) -> Result<(ImportedWorkbook, Losses), FileError> {
    let form = form.cloned().unwrap_or_else(|| guess(file, locale));
    let encoding = Encoding::for_label(form.encoding.as_bytes()).unwrap_or(UTF_8);
    let (decoded, _, has_errors) = encoding.decode(file);
    let mut losses = Losses::default();
    if has_errors {
        losses.add(Lost::Letters, decoded.matches(char::REPLACEMENT_CHARACTER).count());
    }
    let (_, text) = named_separator(&decoded);
    let fields = fields(text, form.separator)?;
    let context = InputContext { locale: locale.with_decimal(form.decimal), year: None };
    let texts: Vec<&str> = fields.iter().map(|(_, field)| &**field).collect();
    let typed = Typed::parse_all(&texts, &context);
    let (mut styles, mut places) = (Vec::new(), HashMap::new());
    let (mut cells, mut looks) = (Vec::with_capacity(typed.len()), Vec::new());
    for ((at, field), typed) in fields.iter().zip(typed) {
        if let Typed::Number(_, Some(format)) = &typed {
            let place = *places.entry(format.clone()).or_insert_with(|| {
                styles.push(Style { number_format: Some(format.clone()), ..Style::default() });
                styles.len() - 1
            });
            looks.push((*at, place));
        }
        let value = match typed {
            // Foreign formulas are not computed, and most apostrophes belong to the text.
            Typed::Formula(_) | Typed::Text(_) => Typed::Text(unescaped(field).to_owned()),
            typed => typed,
        };
        cells.push(ImportedCell { at: *at, value, formula: None });
    }
    let sheet =
        ImportedSheet { name: FIRST_NAME.to_owned(), cells, styles: looks, ..ImportedSheet::default() };
    Ok((ImportedWorkbook { sheets: vec![sheet], names: Vec::new(), styles }, losses))
}

/// Returns the fields with content, with their positions.
fn fields(text: &str, separator: char) -> Result<Vec<(Position, Cow<'_, str>)>, FileError> {
    let mut fields = Vec::new();
    let (mut at, mut rest) = (Position::default(), text);
    while !rest.is_empty() {
        let (field, after) = piece(rest, separator);
        if !field.is_empty() {
            if at.row >= SHEET_ROWS_MAX || at.col >= SHEET_COLS_MAX || fields.len() >= SHEET_CELLS_MAX {
                return Err(FileError::TooLarge("it has more cells than a sheet".to_owned()));
            }
            fields.push((at, field));
        }
        let Some(sign) = after.chars().next() else { break };
        at = match sign == separator {
            true => Position { col: at.col + 1, ..at },
            false => Position { row: at.row + 1, col: 0 },
        };
        rest = &after[sign.len_utf8()..];
    }
    Ok(fields)
}

/// Returns the first bytes of a file, up to the end of a line.
fn sample(file: &[u8]) -> &[u8] {
    if file.len() <= SAMPLE_BYTES {
        return file;
    }
    let start = &file[..SAMPLE_BYTES];
    match start.iter().rposition(|byte| *byte == b'\n') {
        // In UTF-16, a zero may belong to the sign.
        Some(end) if end % 2 == 1 && start[end - 1] == 0 => &start[..end - 1],
        Some(end) => &start[..end],
        // Half a letter in UTF-8 would look like another encoding.
        None => match std::str::from_utf8(start) {
            Err(cut) if cut.error_len().is_none() => &start[..cut.valid_up_to()],
            _ => start,
        },
    }
}

fn encoding_of(file: &[u8]) -> &'static Encoding {
    // ASCII is the same in all encodings, so the sample must have the first letters that are not.
    let start = Encoding::ascii_valid_up_to(file).saturating_sub(SAMPLE_BYTES / 2);
    let sample = sample(&file[start..]);
    if std::str::from_utf8(sample).is_ok() {
        return UTF_8;
    }
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(sample, true);
    detector.guess(None, Utf8Detection::Allow)
}

/// Reads the line `sep=;`, with which Excel names the separator. Returns the rest of the text too.
fn named_separator(text: &str) -> (Option<char>, &str) {
    let (first, rest) = text.split_once('\n').unwrap_or((text, ""));
    let mut named = first.strip_prefix("sep=").map(|sign| sign.trim_end_matches('\r').chars());
    match named.as_mut().map(|sign| (sign.next(), sign.next())) {
        Some((Some(sign), None)) => (Some(sign), rest),
        _ => (None, text),
    }
}

/// Finds the sign that splits most lines into equally many values.
fn separator_of(text: &str) -> char {
    let equal = |separator: &char| {
        let mut counts: HashMap<usize, usize> = HashMap::new();
        let (mut fields, mut rest) = (1, text);
        while !rest.is_empty() {
            let (_, after) = piece(rest, *separator);
            let Some(sign) = after.chars().next() else { break };
            if sign == *separator {
                fields += 1;
            } else {
                *counts.entry(fields).or_default() += 1;
                fields = 1;
            }
            rest = &after[sign.len_utf8()..];
        }
        if !rest.is_empty() || fields > 1 {
            *counts.entry(fields).or_default() += 1;
        }
        counts.into_iter().filter(|(fields, _)| *fields > 1).map(|(_, lines)| lines).max().unwrap_or(0)
    };
    // Of equally good signs, the first one counts.
    SEPARATORS
        .iter()
        .rev()
        .max_by_key(|separator| equal(separator))
        .copied()
        .filter(|sign| equal(sign) > 0)
        .unwrap_or(',')
}

/// Finds the decimal sign from the numbers in a text. If there are none, it is that of the person, unless it
/// separates the values.
fn decimal_of(text: &str, separator: char, locale: &Locale) -> char {
    let count = |sign: char| {
        let is_number = |field: &str| {
            let digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
            let parts = field.trim().trim_start_matches(['-', '+']).split_once(sign);
            // Three digits may be a group of thousands.
            parts.is_some_and(|(whole, places)| digits(whole) && digits(places) && places.len() != 3)
        };
        text.split(['\n', separator]).filter(|field| is_number(field.trim_matches(['"', '\r']))).count()
    };
    let (points, commas) = (count('.'), if separator == ',' { 0 } else { count(',') });
    match points.cmp(&commas) {
        std::cmp::Ordering::Greater => '.',
        std::cmp::Ordering::Less => ',',
        std::cmp::Ordering::Equal if separator == ',' => '.',
        std::cmp::Ordering::Equal => locale.decimal,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn guessed(file: &[u8]) -> (String, char, char) {
        let form = guess(file, &Locale::default());
        (form.encoding, form.separator, form.decimal)
    }

    #[test]
    fn encoding_separator_and_decimal_sign_are_guessed() {
        for (file, encoding, separator, decimal) in [
            (&b"name,price\nTea,1.5\n"[..], "UTF-8", ',', '.'),
            (b"name;price\nTea;1,5\nMilk, fresh;2,25", "UTF-8", ';', ','),
            ("\u{feff}a\tb\n1,5\t2".as_bytes(), "UTF-8", '\t', ','),
            (b"Stra\xdfe;M\xfcller;1,5\nGr\xfc\xdfe;K\xf6ln;2,5\n", "windows-1252", ';', ','),
            (b"\xff\xfea\0;\0b\0\n\0", "UTF-16LE", ';', '.'),
            (b"sep=|\na|b", "UTF-8", '|', '.'),
            (b"one column\nof words", "UTF-8", ',', '.'),
        ] {
            assert_eq!(guessed(file), (encoding.to_owned(), separator, decimal), "{file:?}");
        }
    }

    #[test]
    fn a_long_file_is_cut_between_letters() {
        for line in ["aé\n", "é\n"] {
            let lines = line.repeat(SAMPLE_BYTES);
            assert_eq!(guessed(lines.as_bytes()).0, "UTF-8");
        }
        assert_eq!(guessed(format!("a{}", "é".repeat(SAMPLE_BYTES)).as_bytes()).0, "UTF-8");
        let letters = b"Stra\xdfe;M\xfcller;1,5\nGr\xfc\xdfe;K\xf6ln;2,5\n";
        let late = [&b"a;b\n".repeat(SAMPLE_BYTES)[..], &letters[..]].concat();
        assert_eq!(guessed(&late).0, "windows-1252");
    }

    #[test]
    fn a_preview_shows_what_will_be_in_the_cells() {
        let file = b"day;price\n14.02.2026;1.234,50\n\n\"a\nb\";=1+1";
        let shown = preview(file, None, &Locale::named("de_DE")).unwrap();
        assert_eq!(
            shown.rows,
            [vec!["day", "price"], vec!["14.02.2026", "1.234,50"], vec![], vec!["a\nb", "=1+1"]]
        );
        let form = TextForm { separator: ',', ..shown.form };
        assert_eq!(preview(file, Some(&form), &Locale::named("de_DE")).unwrap().rows[0], ["day;price"]);
    }
}

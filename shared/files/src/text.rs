//! Reads delimited text files: csv (RFC 4180) and tsv. These files do not declare their dialect, so it is
//! detected automatically. The user can override the result in the import preview.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap};

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Encoding, UTF_8};
use rustidocs_sheet::action::DimensionRange;
use rustidocs_sheet::document::genesis::FIRST_NAME;
use rustidocs_sheet::exchange::csv::unescape_formula;
use rustidocs_sheet::exchange::imported_workbook::{
    ImportedCell, ImportedDimension, ImportedSheet, ImportedWorkbook,
};
use rustidocs_sheet::exchange::pasted::split_field;
use rustidocs_sheet::format::format_value;
use rustidocs_sheet::{Axis, CellInput, InputContext, Locale, Position, Style};
use serde::{Deserialize, Serialize};
use shared::limits::{SHEET_CELLS_MAX, SHEET_COLS_MAX, SHEET_ROWS_MAX};

use super::FileError;
use super::losses::{LossKind, Losses, is_listed};
use super::xlsx::DIGIT_PIXELS;

/// The encodings that the import dialog offers, in addition to the detected one.
pub const ENCODINGS: [&str; 7] =
    ["UTF-8", "windows-1252", "windows-1250", "windows-1251", "UTF-16LE", "Shift_JIS", "GBK"];

/// Candidate separators, starting with the one least likely to appear in text and numbers.
const SEPARATORS: [char; 4] = ['\t', ';', '|', ','];

/// Number of leading bytes used for dialect detection and the preview.
const SAMPLE_BYTES: usize = 64 * 1024;

/// Maximum number of rows and columns in a preview.
const PREVIEW_LINES: usize = 12;

/// The space around the text of a fitted column, and the column's maximum width, in pixels.
const PADDING_PIXELS: f64 = 16.0;
const FITTED_PIXELS_MAX: f64 = 400.0;

/// The words that head a column of postal codes.
const POSTAL_HEADERS: &str = "zip zipcode postal postalcode postcode plz postleitzahl";

/// The words that head a column of other codes.
const CODE_HEADERS: &str = "article chapter clause code id part ref reference release section sku version";

/// The dialect of a delimited text file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct CsvDialect {
    /// Encoding name, such as `UTF-8` (Encoding Standard).
    pub encoding: String,
    /// Field separator.
    pub separator: char,
    /// Decimal separator.
    pub decimal: char,
}

impl CsvDialect {
    /// Validates a user-supplied dialect.
    ///
    /// # Errors
    /// Fails if the dialect is unusable. The error message gives the reason.
    pub fn check(&self) -> Result<(), String> {
        if Encoding::for_label_no_replacement(self.encoding.as_bytes()).is_none() {
            Err(format!("unknown encoding {:?}", self.encoding))
        } else if matches!(self.separator, '"' | '\r' | '\n') {
            Err(format!("{:?} is not a valid separator", self.separator))
        } else if !matches!(self.decimal, '.' | ',' | '\u{66b}') {
            Err("the decimal separator must be a period or a comma".to_owned())
        } else {
            Ok(())
        }
    }
}

/// The first rows of a text file, as they would be imported.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, utoipa::ToSchema)]
pub struct Preview {
    /// The dialect used to read the file.
    pub form: CsvDialect,
    /// The text each cell would display.
    pub rows: Vec<Vec<String>>,
}

/// Detects a file's dialect.
pub fn guess_dialect(file: &[u8], locale: &Locale) -> CsvDialect {
    let encoding = Encoding::for_bom(file).map_or_else(|| detect_encoding(file), |(encoding, _)| encoding);
    let text = encoding.decode(sample(file)).0;
    let (named, text) = declared_separator(&text);
    let separator = named.unwrap_or_else(|| detect_separator(text));
    let decimal = detect_decimal(text, separator, locale);
    CsvDialect { encoding: encoding.name().to_owned(), separator, decimal }
}

/// Reads the start of a file using the given or detected dialect.
///
/// # Errors
///
/// Returns [`FileError::TooLarge`] if the previewed portion alone exceeds the sheet limits.
pub fn preview(file: &[u8], form: Option<&CsvDialect>, locale: &Locale) -> Result<Preview, FileError> {
    let form = form.cloned().unwrap_or_else(|| guess_dialect(file, locale));
    let (book, _) = read(sample(file), Some(&form), locale)?;
    let mut rows = vec![Vec::new(); PREVIEW_LINES];
    for ImportedCell { at, value, .. } in book.sheets.into_iter().flat_map(|sheet| sheet.cells) {
        let Some(row) = rows.get_mut(at.row).filter(|_| at.col < PREVIEW_LINES) else { continue };
        row.resize(row.len().max(at.col + 1), String::new());
        row[at.col] = match value {
            CellInput::Nothing => String::new(),
            CellInput::Number(number, format) => format_value(number, format.as_deref(), locale),
            CellInput::Bool(value) => value.to_string().to_uppercase(),
            CellInput::Text(text) | CellInput::Formula(text) => text,
        };
    }
    rows.truncate(rows.iter().rposition(|row| !row.is_empty()).map_or(0, |last| last + 1));
    Ok(Preview { form, rows })
}

/// Reads a file, parsing each value as if a user had typed it. Formulas are imported as plain text.
pub(super) fn read(
    file: &[u8],
    form: Option<&CsvDialect>,
    locale: &Locale,
) -> Result<(ImportedWorkbook, Losses), FileError> {
    let form = form.cloned().unwrap_or_else(|| guess_dialect(file, locale));
    let (text, losses) = decode(file, &form);
    let fields = fields(&text, form.separator)?;
    let context = InputContext { locale: locale.with_decimal(form.decimal), year: None };
    let texts = Vec::from_iter(fields.iter().map(|(at, field)| (at.col, &**field)));
    let typed = CellInput::parse_columns(&texts, &context);
    let (mut styles, mut places) = (Vec::new(), HashMap::new());
    let (mut cells, mut looks) = (Vec::with_capacity(typed.len()), Vec::new());
    let codes = CodeColumns::find(&fields);
    for ((at, field), mut typed) in fields.iter().zip(typed) {
        if codes.is_code(at.col, field) {
            typed = CellInput::Text(field.to_string());
        }
        if let CellInput::Number(_, Some(format)) = &typed {
            let place = *places.entry(format.clone()).or_insert_with(|| {
                styles.push(Style { number_format: Some(format.clone()), ..Style::default() });
                styles.len() - 1
            });
            looks.push((*at, place));
        }
        let value = match typed {
            // Untrusted formulas are not evaluated, and most apostrophes are literal text.
            CellInput::Formula(_) | CellInput::Text(_) => CellInput::Text(unescape_formula(field).to_owned()),
            typed => typed,
        };
        cells.push(ImportedCell { at: *at, value, formula: None });
    }
    let mut lines = fitted_columns(&fields);
    // Otherwise, a code that is typed later would be a number, which is not equal to the same code as text.
    for col in codes.digits.union(&codes.ambiguous) {
        lines.entry(*col).or_insert_with(|| column(*col, None)).style = Some(styles.len());
    }
    if !codes.digits.is_empty() || !codes.ambiguous.is_empty() {
        styles.push(Style { number_format: Some("@".into()), ..Style::default() });
    }
    let sheet = ImportedSheet {
        name: FIRST_NAME.to_owned(),
        cells,
        styles: looks,
        lines: lines.into_values().collect(),
        ..ImportedSheet::default()
    };
    Ok((ImportedWorkbook { sheets: vec![sheet], names: Vec::new(), styles }, losses))
}

/// The columns of a file that hold codes, such as postal codes or version numbers, rather than quantities.
pub struct CodeColumns {
    digits: BTreeSet<usize>,
    ambiguous: BTreeSet<usize>,
}

impl CodeColumns {
    /// Finds the columns of codes among all the [`fields`] of a file.
    pub fn find(fields: &[(Position, Cow<'_, str>)]) -> CodeColumns {
        CodeColumns { digits: code_columns(fields), ambiguous: columns_of_ambiguous_codes(fields) }
    }

    /// Returns true if a field in this zero-based column is text even if it looks like a number.
    pub fn is_code(&self, col: usize, field: &str) -> bool {
        self.digits.contains(&col) && is_digits(field) || self.ambiguous.contains(&col)
    }
}

/// Returns the columns whose numbers are codes, which must all be text. Either the header names postal codes,
/// or all of the codes have the same length and one starts with a zero.
fn code_columns(fields: &[(Position, Cow<'_, str>)]) -> BTreeSet<usize> {
    let mut codes = BTreeSet::new();
    let mut padded = BTreeSet::new();
    let mut lengths: BTreeMap<usize, BTreeSet<usize>> = BTreeMap::new();
    for (at, field) in fields {
        if is_digits(field) {
            let digits = field.trim();
            lengths.entry(at.col).or_default().insert(digits.len());
            padded.extend((digits.len() > 1 && digits.starts_with('0')).then_some(at.col));
        } else if at.row == 0 {
            let header = field.to_lowercase();
            let words: Vec<_> =
                header.split(|it: char| !it.is_alphabetic()).filter(|it| !it.is_empty()).collect();
            // The last word says what the column holds: `Zip count` is a number.
            let subject = words.iter().rfind(|it| **it != "code");
            codes.extend(subject.is_some_and(|it| is_listed(POSTAL_HEADERS, it)).then_some(at.col));
        }
    }
    codes.extend(padded.into_iter().filter(|col| lengths.get(col).is_some_and(|it| it.len() == 1)));
    codes
}

/// Returns the columns in which a code such as `1E5` or `1.10` would turn into a different number. Either the
/// header says that they hold codes, or another code such as `2B7` or `1.2.3` does.
fn columns_of_ambiguous_codes(fields: &[(Position, Cow<'_, str>)]) -> BTreeSet<usize> {
    /// The character between a code's groups of digits.
    #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
    enum Joint {
        Letter,
        Period,
    }

    let mut ambiguous = BTreeSet::new();
    let mut evident = BTreeSet::new();
    for (at, field) in fields {
        let is_joined_by =
            |joint: fn(char) -> bool| field.contains(joint) && field.split(joint).all(is_digits);
        if is_joined_by(|it| it.is_ascii_alphabetic()) {
            let found = if field.parse::<f64>().is_ok() { &mut ambiguous } else { &mut evident };
            found.insert((at.col, Joint::Letter));
        } else if is_joined_by(|it| it == '.') {
            // `1.234.567` is a number in many countries.
            let groups = || field.split('.').skip(1);
            if groups().count() > 1 && groups().any(|group| group.len() != 3) {
                evident.insert((at.col, Joint::Period));
            } else if groups().count() == 1 && field.ends_with('0') {
                ambiguous.insert((at.col, Joint::Period));
            }
        } else if at.row == 0 {
            let last_word = field.rsplit(|it: char| !it.is_alphabetic()).find(|word| !word.is_empty());
            if last_word.is_some_and(|word| is_listed(CODE_HEADERS, &word.to_lowercase())) {
                evident.extend([(at.col, Joint::Letter), (at.col, Joint::Period)]);
            }
        }
    }
    ambiguous.intersection(&evident).map(|(col, _)| *col).collect()
}

fn is_digits(field: &str) -> bool {
    !field.trim().is_empty() && field.trim().bytes().all(|byte| byte.is_ascii_digit())
}

/// Returns the widths of the columns whose longest field does not fit in the default width.
fn fitted_columns(fields: &[(Position, Cow<'_, str>)]) -> BTreeMap<usize, ImportedDimension> {
    // East Asian characters are twice as wide.
    let width = |line: &str| line.chars().map(|it| if it >= '\u{2e80}' { 2 } else { 1 }).sum::<usize>();
    let mut longest: BTreeMap<usize, usize> = BTreeMap::new();
    for (at, field) in fields {
        let letters = longest.entry(at.col).or_default();
        *letters = field.lines().map(width).fold(*letters, usize::max);
    }
    let fit = |(at, letters): (usize, usize)| {
        let pixels = (letters as f64 * DIGIT_PIXELS + PADDING_PIXELS).round().min(FITTED_PIXELS_MAX);
        (pixels > Axis::Col.default_size()).then(|| (at, column(at, Some(pixels))))
    };
    longest.into_iter().filter_map(fit).collect()
}

fn column(at: usize, size: Option<f64>) -> ImportedDimension {
    let range = DimensionRange { axis: Axis::Col, at, count: 1 };
    ImportedDimension { range, size, hidden: false, style: None }
}

/// Returns a file's text, without the line that declares its separator, and the characters that were lost.
pub fn decode(file: &[u8], dialect: &CsvDialect) -> (String, Losses) {
    let encoding = Encoding::for_label(dialect.encoding.as_bytes()).unwrap_or(UTF_8);
    let (decoded, _, has_errors) = encoding.decode(file);
    let mut losses = Losses::default();
    if has_errors {
        losses.add(LossKind::Letters, decoded.matches(char::REPLACEMENT_CHARACTER).count());
    }
    let (_, text) = declared_separator(&decoded);
    (text.to_owned(), losses)
}

/// Returns the non-empty fields and their positions, row by row.
///
/// # Errors
///
/// Returns [`FileError::TooLarge`] if the fields do not fit in a sheet.
pub fn fields(text: &str, separator: char) -> Result<Vec<(Position, Cow<'_, str>)>, FileError> {
    let mut fields = Vec::new();
    let (mut at, mut rest) = (Position::default(), text);
    while !rest.is_empty() {
        let (field, after) = split_field(rest, separator);
        if !field.is_empty() {
            if at.row >= SHEET_ROWS_MAX || at.col >= SHEET_COLS_MAX || fields.len() >= SHEET_CELLS_MAX {
                return Err(FileError::TooLarge("it has more cells than a sheet can hold".to_owned()));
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

/// Returns the beginning of a file, truncated at a line boundary.
fn sample(file: &[u8]) -> &[u8] {
    if file.len() <= SAMPLE_BYTES {
        return file;
    }
    let start = &file[..SAMPLE_BYTES];
    match start.iter().rposition(|byte| *byte == b'\n') {
        // In UTF-16, a zero byte can be part of the character.
        Some(end) if end % 2 == 1 && start[end - 1] == 0 => &start[..end - 1],
        Some(end) => &start[..end],
        // A truncated UTF-8 character would look like another encoding.
        None => match std::str::from_utf8(start) {
            Err(cut) if cut.error_len().is_none() => &start[..cut.valid_up_to()],
            _ => start,
        },
    }
}

fn detect_encoding(file: &[u8]) -> &'static Encoding {
    // ASCII is the same in every encoding, so the sample must include the first non-ASCII characters.
    let start = Encoding::ascii_valid_up_to(file).saturating_sub(SAMPLE_BYTES / 2);
    guess_encoding(sample(&file[start..]))
}

/// Returns UTF-8 if the bytes are valid UTF-8, or else their most likely encoding.
pub(super) fn guess_encoding(sample: &[u8]) -> &'static Encoding {
    if std::str::from_utf8(sample).is_ok() {
        return UTF_8;
    }
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(sample, true);
    detector.guess(None, Utf8Detection::Allow)
}

/// Parses Excel's `sep=;` line, which declares the separator. Also returns the remaining text.
fn declared_separator(text: &str) -> (Option<char>, &str) {
    let (first, rest) = text.split_once('\n').unwrap_or((text, ""));
    let mut named = first.strip_prefix("sep=").map(|sign| sign.trim_end_matches('\r').chars());
    match named.as_mut().map(|sign| (sign.next(), sign.next())) {
        Some((Some(sign), None)) => (Some(sign), rest),
        _ => (None, text),
    }
}

/// Finds the separator that splits the most lines into the same number of fields.
fn detect_separator(text: &str) -> char {
    let equal = |separator: &char| {
        let mut counts: HashMap<usize, usize> = HashMap::new();
        let (mut fields, mut rest) = (1, text);
        while !rest.is_empty() {
            let (_, after) = split_field(rest, *separator);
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
    // Ties go to the first candidate.
    SEPARATORS
        .iter()
        .rev()
        .max_by_key(|separator| equal(separator))
        .copied()
        .filter(|sign| equal(sign) > 0)
        .unwrap_or(',')
}

/// Detects the decimal separator from the numbers in the text. If there are no numbers, falls back to the
/// user's decimal separator, unless it is also the field separator.
pub fn detect_decimal(text: &str, separator: char, locale: &Locale) -> char {
    let count = |sign: char| {
        let is_number = |field: &str| {
            let digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
            let parts = field.trim().trim_start_matches(['-', '+']).split_once(sign);
            // Three digits could be a thousands group.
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
    use rustidocs_sheet::Cell;
    use rustidocs_sheet::document::genesis::FIRST_SHEET;

    use super::*;

    fn detect_dialect(file: &[u8]) -> (String, char, char) {
        let form = guess_dialect(file, &Locale::default());
        (form.encoding, form.separator, form.decimal)
    }

    #[test]
    fn notation_of_a_column_comes_from_itself_or_from_other_columns_of_numbers() {
        let last_field = |file: &str| {
            let (mut book, _) = read(file.as_bytes(), None, &Locale::default()).unwrap();
            match book.sheets.remove(0).cells.pop().unwrap().value {
                CellInput::Number(number, _) => number,
                other => panic!("{other:?}"),
            }
        };
        assert_eq!(last_field("note,kg\n\"1,5\",1.234\nlate,2.345"), 2.345);
        assert_eq!(last_field("price;count\n1.234,50;2.000"), 2_000.0);
        assert_eq!(last_field("price,kg\n\"1,5\",0.25\n\"2,5\",2.345"), 2.345);
        assert_eq!(last_field("price,count\n0.5,\"1,5\"\n0.75,2.345"), 2_345.0);
    }

    #[test]
    fn detects_encoding_and_separators() {
        for (file, encoding, separator, decimal) in [
            (&b"name,price\nTea,1.5\n"[..], "UTF-8", ',', '.'),
            (b"name;price\nTea;1,5\nMilk, fresh;2,25", "UTF-8", ';', ','),
            ("\u{feff}a\tb\n1,5\t2".as_bytes(), "UTF-8", '\t', ','),
            (b"Stra\xdfe;M\xfcller;1,5\nGr\xfc\xdfe;K\xf6ln;2,5\n", "windows-1252", ';', ','),
            (b"\xff\xfea\0;\0b\0\n\0", "UTF-16LE", ';', '.'),
            (b"sep=|\na|b", "UTF-8", '|', '.'),
            (b"one column\nof words", "UTF-8", ',', '.'),
        ] {
            assert_eq!(detect_dialect(file), (encoding.to_owned(), separator, decimal), "{file:?}");
        }
    }

    #[test]
    fn file_sample_is_truncated_at_a_character_boundary() {
        for line in ["aé\n", "é\n"] {
            let lines = line.repeat(SAMPLE_BYTES);
            assert_eq!(detect_dialect(lines.as_bytes()).0, "UTF-8");
        }
        assert_eq!(detect_dialect(format!("a{}", "é".repeat(SAMPLE_BYTES)).as_bytes()).0, "UTF-8");
        let letters = b"Stra\xdfe;M\xfcller;1,5\nGr\xfc\xdfe;K\xf6ln;2,5\n";
        let late = [&b"a;b\n".repeat(SAMPLE_BYTES)[..], &letters[..]].concat();
        assert_eq!(detect_dialect(&late).0, "windows-1252");
    }

    #[test]
    fn codes_in_a_column_are_all_text() {
        let file = b"Id,Billing ZIP code,Zip count,Amount\n02134,501,1,05\n90210,90210,2,120";
        let (book, _) = read(file, None, &Locale::default()).unwrap();
        let last_row = book.sheets[0].cells[8..].iter().map(|it| matches!(it.value, CellInput::Text(_)));
        assert_eq!(last_row.collect::<Vec<_>>(), [true, true, false, false]);
    }

    #[test]
    fn code_that_is_typed_after_the_import_is_text_too() {
        let (mut document, _) = crate::tests::document(b"Zip,Amount\n02134,1\n90210,2");
        for cell in ["A3", "A4", "B4"] {
            document.enter_input(FIRST_SHEET, crate::tests::at(cell), "94105").unwrap();
        }
        let sheet = &document.workbook().sheets()[0];
        let is_text = |(row, col)| matches!(sheet.cell_at(row, col), Some(Cell::Text(_)));
        assert_eq!([(2, 0), (3, 0), (3, 1)].map(is_text), [true, true, false]);
    }

    #[test]
    fn codes_that_look_like_numbers_keep_their_spelling() {
        let file = b"Lot,Part ID,Build,Version,Price,Dose,Id\n\
                     2B7,12,1.2.3,1.9,1.9,2E3,7\n1E5,1E5,1.10,1.10,1.10,1E5,8";
        let (book, _) = read(file, None, &Locale::default()).unwrap();
        let is_text = book.sheets[0].cells[7..].iter().map(|it| matches!(it.value, CellInput::Text(_)));
        assert_eq!(is_text.collect::<Vec<_>>(), [true, true, true, true, false, false, false].repeat(2));
    }

    #[test]
    fn columns_are_widened_to_fit_their_text() {
        let file = format!("a,b,c\n1,someone@example.org,{}", "long ".repeat(100));
        let (book, _) = read(file.as_bytes(), None, &Locale::default()).unwrap();
        let widths: Vec<_> = book.sheets[0].lines.iter().map(|it| (it.range.at, it.size)).collect();
        assert_eq!(widths, [(1, Some(178.0)), (2, Some(FITTED_PIXELS_MAX))]);
    }

    #[test]
    fn preview_matches_imported_cells() {
        let file = b"day;price\n14.02.2026;1.234,50\n\n\"a\nb\";=1+1";
        let shown = preview(file, None, &Locale::from_name("de_DE")).unwrap();
        assert_eq!(
            shown.rows,
            [vec!["day", "price"], vec!["14.02.2026", "1.234,50"], vec![], vec!["a\nb", "=1+1"]]
        );
        let form = CsvDialect { separator: ',', ..shown.form };
        assert_eq!(preview(file, Some(&form), &Locale::from_name("de_DE")).unwrap().rows[0], ["day;price"]);
    }
}

//! Records a file's line endings and byte order mark, because documents always use LF and have no mark.
//!
//! The record is a list of words. `bom` stands for a UTF-8 byte order mark, and each number is a zero-based
//! line at which the endings switch between LF and CRLF. A file with only CRLF has the record `0`.

/// Maximum number of switches recorded. The record is part of the document's metadata, so it must be short.
const SWITCHES_MAX: usize = 64;

const BOM: &str = "\u{feff}";

/// Returns the record for a file.
pub(super) fn detect(file: &[u8]) -> String {
    let (text, mut is_crlf) = (crate::text::guess_encoding(file).decode(file).0, false);
    let lines = text.split_inclusive('\n').filter(|it| it.ends_with('\n')).map(|it| it.ends_with("\r\n"));
    let switches = lines.enumerate().filter(|(_, it)| std::mem::replace(&mut is_crlf, *it) != *it);
    let mut words = Vec::from_iter(switches.take(SWITCHES_MAX).map(|(line, _)| line.to_string()));
    words.extend(file.starts_with(BOM.as_bytes()).then(|| "bom".to_owned()));
    words.join(" ")
}

/// Applies a record to a document's text.
pub(super) fn restore(text: &str, record: &str) -> String {
    let switches: Vec<usize> = record.split(' ').filter_map(|word| word.parse().ok()).collect();
    let mut file = String::from(if record.ends_with("bom") { BOM } else { "" });
    for (number, line) in text.split_inclusive('\n').enumerate() {
        let is_crlf = switches.partition_point(|switch| *switch <= number) % 2 == 1;
        // Yjs clients can insert CRLF themselves.
        let content = line.strip_suffix('\n').filter(|it| is_crlf && !it.ends_with('\r'));
        file.extend(content.map_or([line, ""], |content| [content, "\r\n"]));
    }
    file
}

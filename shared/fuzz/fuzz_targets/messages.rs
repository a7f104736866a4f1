//! Fuzzes y-protocols messages. No input may corrupt a document or prevent valid edits from being applied.
#![no_main]

use rustidocs_document::DocumentKind;

libfuzzer_sys::fuzz_target!(|input: (bool, Vec<Vec<u8>>)| {
    let (sheet, frames) = input;
    let kind = if sheet { DocumentKind::Sheet } else { DocumentKind::Text };
    rustidocs_sheet::invariants::messages_leave_document_intact(kind, &frames);
});

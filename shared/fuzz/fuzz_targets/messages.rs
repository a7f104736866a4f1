//! y-protocols messages: for any input, documents stay intact and honest edits still apply.
#![no_main]

use rustidocs_document::DocumentKind;

libfuzzer_sys::fuzz_target!(|input: (bool, Vec<Vec<u8>>)| {
    let (sheet, frames) = input;
    let kind = if sheet { DocumentKind::Sheet } else { DocumentKind::Text };
    rustidocs_sheet::invariants::messages_leave_document_intact(kind, &frames);
});

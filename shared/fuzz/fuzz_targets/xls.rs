//! Reads arbitrary bytes as the records of an xls file.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    rustidocs_files::read_xls_records(bytes);
});

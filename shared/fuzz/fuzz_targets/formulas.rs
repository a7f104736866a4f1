//! Formulas are either rejected or unchanged when their displayed form is re-entered. Fragments are repeated
//! to produce deep nesting.
#![no_main]

libfuzzer_sys::fuzz_target!(|pieces: Vec<(String, u16)>| {
    rustidocs_sheet::invariants::formulas_round_trip(&pieces);
});

//! Checks that every formula is either rejected or round-trips through its display form. Input fragments are
//! repeated to produce deep nesting.
#![no_main]

libfuzzer_sys::fuzz_target!(|pieces: Vec<(String, u16)>| {
    rustidocs_sheet::invariants::formulas_round_trip(&pieces);
});

//! Formulas: refused, or the same when what is shown is typed again. Pieces are repeated, so nesting goes
//! deep.
#![no_main]

libfuzzer_sys::fuzz_target!(|pieces: Vec<(String, u16)>| {
    rustidocs_sheet::laws::formulas_mean_the_same_when_typed_again(&pieces);
});

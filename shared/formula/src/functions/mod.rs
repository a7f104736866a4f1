//! The spreadsheet functions. Each module lists its functions in a `FUNCTIONS` table, and `library` provides
//! the rest of the catalog. Where applications differ, the functions follow Excel.

mod aggregates;
mod arrays;
mod criteria;
mod database;
pub(crate) mod dates;
mod definition;
mod google_sheets;
mod grouping;
mod information;
mod lambdas;
pub(crate) mod library;
mod logic;
mod lookups;
mod math;
mod references;
mod regexes;
mod regression;
mod sorting;
mod splitting;
mod statistics;
mod text;
mod workdays;

use std::sync::LazyLock;

use foldhash::HashMap;

pub(crate) use definition::Body;
pub use grouping::is_pivot_item;

use crate::syntax::Signature;
use crate::value::FunctionId;
use definition::Function;

const TABLES: &[&[Function]] = &[
    aggregates::FUNCTIONS,
    arrays::FUNCTIONS,
    criteria::FUNCTIONS,
    database::FUNCTIONS,
    dates::FUNCTIONS,
    google_sheets::FUNCTIONS,
    grouping::FUNCTIONS,
    information::FUNCTIONS,
    lambdas::FUNCTIONS,
    logic::FUNCTIONS,
    lookups::FUNCTIONS,
    math::FUNCTIONS,
    references::FUNCTIONS,
    regexes::FUNCTIONS,
    regression::FUNCTIONS,
    sorting::FUNCTIONS,
    splitting::FUNCTIONS,
    statistics::FUNCTIONS,
    text::FUNCTIONS,
    workdays::FUNCTIONS,
];

/// All functions. Ours come last, so that they replace those of the library.
static REGISTRY: LazyLock<Vec<Function>> = LazyLock::new(|| {
    let mut functions: Vec<Function> = library::functions().chain(TABLES.concat()).collect();
    for (function, id) in functions.iter_mut().zip(0..) {
        function.signature.id = id;
    }
    functions
});

static BY_NAME: LazyLock<HashMap<String, &Signature>> = LazyLock::new(|| {
    REGISTRY
        .iter()
        .map(|Function { signature, .. }| (signature.name.to_ascii_lowercase(), signature))
        .collect()
});

pub(crate) fn find(lowercase_name: &str) -> Option<&'static Signature> {
    BY_NAME.get(lowercase_name).copied()
}

pub(crate) fn body(signature: &Signature) -> Body {
    REGISTRY[usize::from(signature.id)].body
}

pub(crate) fn name(id: FunctionId) -> Option<&'static str> {
    Some(REGISTRY.get(usize::from(id))?.signature.name)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use rustidocs_sheet::formula::functions as catalog;

    #[test]
    fn every_function_is_defined_once_and_has_help_text() {
        let mut names = BTreeSet::new();
        for function in super::TABLES.concat().into_iter().map(|function| function.signature) {
            assert!(names.insert(function.name), "{} is defined twice", function.name);
            assert!(
                catalog::Function::by_name(function.name).is_some(),
                "add {} to functions.tsv",
                function.name
            );
        }
    }
}

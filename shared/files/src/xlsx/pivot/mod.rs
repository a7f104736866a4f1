//! Pivot tables (ECMA-376 part 1, 18.10). A file has their results as plain cells, beside a definition.
//!
//! - `definition`: reads a definition. `import`: decides which pivot tables become live.
//! - `cache`: finds those whose results in the file are out of date.
//! - `slicers`: reads the selections of slicers and timelines.
//! - `export`: writes the results, and a definition if Excel would calculate the same from it.

mod cache;
mod definition;
mod export;
mod import;
mod slicers;

pub(super) use definition::read_definitions;
pub(super) use export::PivotExport;
pub(super) use import::make_live;
use rustidocs_sheet::data::pivot::{Aggregate, ShowAs};

use crate::FileError;
use crate::element::Element;
use crate::package::Package;

/// The values of a data field's `subtotal` attribute.
const FUNCTIONS: [(&str, Aggregate); 11] = [
    ("sum", Aggregate::Sum),
    ("count", Aggregate::Count),
    ("countNums", Aggregate::CountNumbers),
    ("average", Aggregate::Average),
    ("min", Aggregate::Min),
    ("max", Aggregate::Max),
    ("product", Aggregate::Product),
    ("stdDev", Aggregate::Stdev),
    ("stdDevp", Aggregate::Stdevp),
    ("var", Aggregate::Var),
    ("varp", Aggregate::Varp),
];

/// The values of a data field's `showDataAs` attribute.
const SHARES: [(&str, Option<ShowAs>); 4] = [
    ("normal", None),
    ("percentOfTotal", Some(ShowAs::PercentOfTotal)),
    ("percentOfRow", Some(ShowAs::PercentOfRow)),
    ("percentOfCol", Some(ShowAs::PercentOfColumn)),
];

/// The field index that stands for the values, as a sort key's reference writes it. Elsewhere it is -2.
const VALUES_FIELD: &str = "4294967294";

/// Relative tolerance for rounding differences between applications.
const TOLERANCE: f64 = 1e-9;

fn is_close(one: f64, other: f64) -> bool {
    (one - other).abs() <= TOLERANCE * one.abs().max(1.0)
}

fn read_root(package: &mut Package<'_>, part: &str, name: &str) -> Result<Option<Element>, FileError> {
    let mut root = None;
    package.visit_trees(part, &[name], |element| root = Some(element))?;
    Ok(root)
}

/// Returns the elements in a list, such as `rowFields`.
fn entries<'e>(parent: &'e Element, list: &str) -> &'e [Element] {
    parent.child(list).map_or(&[], |list| &list.children)
}

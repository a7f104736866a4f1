//! Runs the CommonMark and GFM spec examples through both the desktop and web rules. The examples come from
//! the parser crate's own tests.

use std::path::Path;

use super::{render_preview, run, run_in_web_app};
use crate::{Selection, SpanKind, spans};

/// The example files and their example counts.
const SUITES: [(&str, usize); 4] =
    [("spec", 652), ("gfm_table", 8), ("gfm_tasklist", 2), ("gfm_strikethrough", 3)];

/// Examples that the web app parses incorrectly because it treats any bracketed text as a link.
const DIFFERENT: &[&str] = &["spec 512", "spec 523", "spec 528"];

/// Returns the name and the source of each example.
fn examples() -> Vec<(String, String)> {
    let workspace =
        run(env!("CARGO"), &["metadata", "--format-version=1", "--filter-platform=host-tuple"], "");
    let parser = workspace["packages"].as_array().unwrap().iter().find(|it| it["name"] == "pulldown-cmark");
    let folder = Path::new(parser.unwrap()["manifest_path"].as_str().unwrap()).with_file_name("tests/suite");
    let mut all = Vec::new();
    for (suite, count) in SUITES {
        let code = std::fs::read_to_string(folder.join(format!("{suite}.rs"))).unwrap();
        let sources: Vec<_> =
            code.split("let original = r##\"").skip(1).filter_map(|it| it.split_once("\"##;")).collect();
        assert!(sources.len() >= count, "{suite}");
        let named = sources
            .iter()
            .zip(1..)
            .map(|((source, _), number)| (format!("{suite} {number}"), (*source).to_owned()));
        all.extend(named.take(count));
    }
    all
}

/// Returns a document's elements in order, plus its rendered preview with the caret at the end.
fn structure(text: &str) -> String {
    let mut all = spans(text, 0..text.len(), None);
    all.reverse();
    all.sort_by_key(|span| (span.range.start, std::cmp::Reverse(span.range.end)));
    let names = all.iter().filter_map(|span| {
        Some(match span.kind {
            SpanKind::Heading(level) => format!("h{level} "),
            SpanKind::Emphasis => "em ".into(),
            SpanKind::Strong => "strong ".into(),
            SpanKind::Strike => "del ".into(),
            SpanKind::Code => "code ".into(),
            SpanKind::Quote => "blockquote ".into(),
            SpanKind::CodeBlock => "pre ".into(),
            SpanKind::Table => "table ".into(),
            _ => return None,
        })
    });
    let seen = render_preview(text, Selection { anchor: text.len(), head: text.len() });
    // Spaces around hidden markup are invisible, and a table's placeholder symbol does not reflect the markup
    // inside the table.
    names.collect::<String>() + &seen.split('▦').next().unwrap().replace([' ', '\t'], "")
}

#[test]
fn spec_examples_have_same_structure_on_desktop_and_web() {
    let (names, sources): (Vec<_>, Vec<_>) =
        examples().into_iter().map(|(name, source)| (name, source + "\n\n.")).unzip();
    let in_page = run_in_web_app("structure", sources.clone());
    let mut different = Vec::new();
    for (at, (name, source)) in names.iter().zip(&sources).enumerate() {
        let (window, page) = (structure(source), in_page[at].as_str().unwrap());
        if window != page {
            println!("{name}: {source:?}\n  window {window}\n  page   {page}");
            different.push(name);
        }
    }
    assert_eq!(different, DIFFERENT);
}

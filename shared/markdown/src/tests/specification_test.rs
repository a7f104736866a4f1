//! The examples of the CommonMark and GFM specifications, in the window's rules and in those of the page. The
//! package of the parser has them as its own tests.

use std::path::Path;

use super::{in_web_app, run, seen};
use crate::{Kind, Selection, spans};

/// The files with the examples, and the number of them.
const SUITES: [(&str, usize); 4] =
    [("spec", 652), ("gfm_table", 8), ("gfm_tasklist", 2), ("gfm_strikethrough", 3)];

/// The examples in which the parser of the page is wrong. It takes all words in brackets for a link.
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

/// The elements of a text in their order, and what a person sees whose caret is at its end.
fn structure(text: &str) -> String {
    let mut all = spans(text, 0..text.len(), None);
    all.reverse();
    all.sort_by_key(|span| (span.range.start, std::cmp::Reverse(span.range.end)));
    let names = all.iter().filter_map(|span| {
        Some(match span.kind {
            Kind::Heading(level) => format!("h{level} "),
            Kind::Emphasis => "em ".into(),
            Kind::Strong => "strong ".into(),
            Kind::Strike => "del ".into(),
            Kind::Code => "code ".into(),
            Kind::Quote => "blockquote ".into(),
            Kind::CodeBlock => "pre ".into(),
            Kind::Table => "table ".into(),
            _ => return None,
        })
    });
    let seen = seen(text, Selection { anchor: text.len(), head: text.len() });
    // Nobody sees the spaces around a hidden mark. The sign of a table says nothing of the marks in it.
    names.collect::<String>() + &seen.split('▦').next().unwrap().replace([' ', '\t'], "")
}

#[test]
fn the_examples_of_the_specifications_have_the_same_structure_in_window_and_page() {
    let (names, sources): (Vec<_>, Vec<_>) =
        examples().into_iter().map(|(name, source)| (name, source + "\n\n.")).unzip();
    let in_page = in_web_app("structure", sources.clone());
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

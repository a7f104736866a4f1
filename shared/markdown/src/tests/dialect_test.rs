//! Checks that the parser used by the desktop app and for exports agrees with the web app's Read view.

use pulldown_cmark::{Alignment, Event, Tag, TagEnd};
use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::test_seeds;

use super::run_in_web_app;
use crate::parse;

/// Block templates. `@` is a placeholder for inline content.
const BLOCKS: &str = "@;@\n@;@  \n@;@\\\n@;# @;## @ ##;@\n===;---;- @;* @\n* @;- @\n  - @;- @\n  @;- [ ] @;- [x] @;\
    1. @\n1. @;3. @;0) @;1. @\n   1. @;> @;> @\n> @;> - @;```\n@\n```;| @ | @ |\n| --- | --- |\n| @ | @ |;\
    |  | @ |\n|:-:|--:| \n|  | @ |\n| @ |;@ | @\n-|-\n@ | @ | @;> | @ |\n> |---|\n> | @ |;- @\n  | @ |\n  |---|;\
    \n> [!faq] @\n> @;\n> [!BUG]\n> - @;:::success\n@\n:::;:::info @\n- @\n:::;%%\nword\n\n# word\n%% word;<!-- a\n\nb --> @;\
    \n<div\n  style='\n-a: b'\n>\nword\n";

const INLINES: &str = "word é日本 *one* _one_ **two** ***three*** ~~old~~ ~one~ ~5 2*3*4 x^2^ :smile: `code` \\* a_b_c \
    &amp; a<br>b [*note*] [text](https://a.org) [https://a.org](https://b.org) <https://a.org> https://a.org \
    https://a.org?b=1&c=2, (https://a.org/b_(c)) http://localhost:8080/__init__.py www.a.org. \
    **https://a.org/b** first_last@a.org a@b müller@a.org first\\_last@a.org 1\\|2 `1\\|2` \
    ==new== ==*new*== a===b H<sub>2</sub>O <U>**a**</U> <sup>open <span>a</span> a<T> a%%*b*%% a<!--b--> `==a==`";

/// Prints the structure as `doc-service/web/test/rendered.ts` does.
fn render_structure(source: &str) -> String {
    let (mut out, mut aligns, mut column, mut cell) = (String::new(), Vec::new(), 0, "");
    for (event, _) in parse(source) {
        out += &match event {
            Event::Start(Tag::Paragraph) | Event::End(TagEnd::Paragraph) => continue,
            Event::Start(Tag::Heading { level, .. }) => format!("<{level}>"),
            Event::Start(Tag::List(start)) => start.map_or("<ul>".into(), |start| format!("<ol {start}>")),
            Event::Start(Tag::Link { dest_url, .. }) => format!("<a {dest_url}>"),
            Event::Start(Tag::Table(columns)) => {
                aligns = columns;
                "<table>".into()
            }
            Event::Start(row @ (Tag::TableHead | Tag::TableRow)) => {
                (column, cell) = (0, if row == Tag::TableHead { "th" } else { "td" });
                "<tr>".into()
            }
            Event::Start(Tag::TableCell) => {
                column += 1;
                let align =
                    Some(aligns[column - 1]).filter(|it| *it != Alignment::None).unwrap_or(Alignment::Left);
                format!("<{cell} {align:?}>").to_lowercase()
            }
            Event::Start(Tag::Item) => "<li>".into(),
            Event::InlineHtml(tag) if tag.starts_with("</") => "</>".into(),
            Event::InlineHtml(tag) => tag.replace(crate::COMMENT, ""),
            Event::Start(Tag::BlockQuote(Some(kind))) => format!("<callout {kind:?}>").to_lowercase(),
            Event::Start(Tag::BlockQuote(_)) => "<blockquote>".into(),
            Event::Start(Tag::Emphasis) => "<em>".into(),
            Event::Start(Tag::Strong) => "<strong>".into(),
            Event::Start(Tag::Strikethrough) => "<del>".into(),
            Event::Start(Tag::CodeBlock(_)) => "<pre><code>".into(),
            Event::End(TagEnd::CodeBlock) => "</></>".into(),
            Event::End(_) => "</>".into(),
            Event::Text(text) => text.into_string(),
            Event::Code(code) => format!("<code>{code}</>"),
            Event::HardBreak => "<br></>".into(),
            Event::Rule => "<hr></>".into(),
            Event::TaskListMarker(is_done) => if is_done { "☑" } else { "☐" }.into(),
            other => panic!("{other:?} in {source:?}"),
        };
    }
    out
}

fn generate_document(seed: u64) -> String {
    let mut random = Rng::from_seed(seed);
    let mut pick = |all: &'static str, separator: char| {
        all.split(separator).nth(random.below(all.split(separator).count() as u64) as usize).unwrap()
    };
    let blocks: String = (0..3).flat_map(|_| [pick(BLOCKS, ';'), pick("\n;\n\n", ';')]).collect();
    let fill = |part: &str| part.replace('@', &[pick(INLINES, ' '), pick(INLINES, ' ')].join(" "));
    blocks.split_inclusive('@').map(fill).collect()
}

#[test]
fn dialect_handles_line_breaks_urls_and_tildes() {
    assert_eq!(render_structure("Ana\n1 Main St\nLyon"), "Ana<br></>1 Main St<br></>Lyon");
    assert_eq!(
        render_structure("~one~ (www.a.org/_b_/c)."),
        "~one~ (<a https://www.a.org/_b_/c>www.a.org/_b_/c</>)."
    );
    assert_eq!(render_structure("jürgen.müller@a.org"), "jürgen.müller@a.org");
    assert_eq!(render_structure(r"https://a.org/b\_c"), "https://a.org/b_c");
}

#[test]
fn asterisk_between_digits_is_a_multiplication_sign() {
    assert_eq!(render_structure("2*3*4 m"), "2*3*4 m");
    assert_eq!(render_structure("*is 2*3*"), render_structure("_is 2\\*3_"));
    assert_eq!(render_structure("[a](https://a.org/2^3)"), "<a https://a.org/2^3>a</>");
    assert_eq!(render_structure("[a](https://a.org/2*3)"), "<a https://a.org/2*3>a</>");
}

#[test]
fn both_parsers_agree_on_generated_documents() {
    let seeds = test_seeds(2_000, 50_000);
    let sources: Vec<_> = seeds.clone().map(generate_document).collect();
    let (web, mut differences) = (run_in_web_app("rendered", sources.clone()), Vec::new());
    for (index, (seed, source)) in seeds.zip(&sources).enumerate() {
        let [rust, web] =
            [&render_structure(source), web[index].as_str().unwrap()].map(|it| it.replace([' ', '\n'], ""));
        differences
            .extend((rust != web).then(|| format!("seed {seed}: {source:?}\n  rust {rust}\n  web  {web}\n")));
    }
    differences.sort_by_key(String::len);
    assert!(
        differences.is_empty(),
        "{} differ:\n{}",
        differences.len(),
        differences[..differences.len().min(8)].concat()
    );
}

//! Test cases shared with the web app, plus tests specific to partial parsing.

use std::io::Write;
use std::path::Path;
use std::process::Stdio;

use proptest::prelude::*;
use serde_json::{Value, json};

use super::*;

mod appearance;
mod dialect_test;
mod intent_test;
mod specification_test;

/// Lists the commands along with their names in the web app. Fails to compile if a command is missing.
macro_rules! commands {
    ($($name:literal $variant:ident $(($($argument:tt)*))?,)*) => {
        const COMMANDS: [(&str, MarkdownCommand); [$($name),*].len()] = [$(($name, MarkdownCommand::$variant $(($($argument)*))?)),*];
        const _: () = match MarkdownCommand::Bold { $(MarkdownCommand::$variant $(($($argument)*))? |)* MarkdownCommand::Heading(_) => () };
    };
}

commands! {
    "bold" Bold,
    "italic" Italic,
    "strike" Strike,
    "code" Code,
    "link" Link,
    "heading" NextHeading,
    "heading1" Heading(1),
    "heading2" Heading(2),
    "heading3" Heading(3),
    "list" List,
    "numbers" NumberedList,
    "task" TaskList,
    "quote" Quote,
    "table" Table,
    "pageBreak" PageBreak,
    "rowAbove" RowAbove,
    "rowBelow" RowBelow,
    "columnLeft" ColumnLeft,
    "columnRight" ColumnRight,
    "moveRowUp" MoveRowUp,
    "moveRowDown" MoveRowDown,
    "moveColumnLeft" MoveColumnLeft,
    "moveColumnRight" MoveColumnRight,
    "deleteRow" DeleteRow,
    "deleteColumn" DeleteColumn,
    "alignLeft" Align(Align::Left),
    "alignCenter" Align(Align::Center),
    "alignRight" Align(Align::Right),
    "backspace" Backspace,
    "delete" Delete,
    "enter" Enter,
    "tab" Tab,
    "backtab" BackTab,
}

/// Runs a program in the web app's directory, and returns the JSON that it prints.
fn run(program: &str, arguments: &[&str], input: &str) -> Value {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../doc-service/web");
    let mut command = std::process::Command::new(program);
    let mut child = command
        .args(arguments)
        .current_dir(page)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
    serde_json::from_slice(&child.wait_with_output().unwrap().stdout).expect("run `cargo xtask web` first")
}

/// Runs one of the tasks defined in `doc-service/web/test/markdown-peer.ts` on each input.
fn run_in_web_app(task: &str, inputs: impl Into<Value>) -> Value {
    run("npm", &["run", "--silent", "markdown-peer"], &json!([task, inputs.into()]).to_string())
}

#[test]
fn desktop_and_web_commands_match() {
    assert_eq!(run_in_web_app("commands", [()])[0], json!(COMMANDS.map(|(name, _)| name).to_vec()));
}

/// Parses text with `‸` for a caret, or `«` and `»` for anchor and head.
fn read(written: &str) -> (String, Selection) {
    let written = written.replace('¶', "\n").replace('‸', "«»");
    let place = |sign, other| written.replace(other, "").find(sign).unwrap();
    (written.replace(['«', '»'], ""), Selection { anchor: place('«', '»'), head: place('»', '«') })
}

/// The text as the user sees it, with symbols for rendered widgets.
fn render_preview(text: &str, selection: Selection) -> String {
    let spans = spans(text, 0..text.len(), Some([selection.anchor, selection.head]));
    let is_in_grid = |span: &Span| {
        spans.iter().any(|it| {
            matches!(it.kind, SpanKind::Grid(_)) && it != span && it.range.contains(&span.range.start)
        })
    };
    let mut signs = Vec::new();
    for Span { range, kind } in spans.iter().filter(|span| !is_in_grid(span)).cloned() {
        let (range, sign) = match kind {
            SpanKind::Hidden | SpanKind::Blank => (range, ""),
            SpanKind::Bullet => (range, "•"),
            SpanKind::Number(number) => (range, &*number.to_string()),
            SpanKind::Task(is_done) => (range, if is_done { "☑" } else { "☐" }),
            SpanKind::Bar => (range, "┃"),
            SpanKind::PageBreak => (range, "⤓"),
            SpanKind::Comment => (range, "◌"),
            SpanKind::Rule => (range, "―"),
            SpanKind::Grid(_) => (range, "▦"),
            SpanKind::Embed(..) => (range.end..range.end, "▣"),
            SpanKind::Contents => (range.end..range.end, "☰"),
            SpanKind::Footnote => (range.end..range.end, "ⁿ"),
            SpanKind::Math => (range.end..range.end, "∑"),
            _ => continue,
        };
        signs.push((range, sign.to_owned()));
    }
    signs.sort_by_key(|(range, _)| std::cmp::Reverse((range.start, range.end)));
    let mut seen = text.to_owned();
    let mut done = text.len();
    for (range, sign) in signs {
        // Hidden parts may overlap.
        seen.replace_range(range.start..range.end.min(done), &sign);
        done = range.start;
    }
    seen.replace('\n', "¶")
}

#[test]
fn imported_file_keeps_its_format() {
    assert_eq!(crate::title_for_import("Why we chose Node.js", true), "Why we chose Node.js");
    assert_eq!(crate::title_for_import("Node.js", true), "Node.js.md");
    assert_eq!(crate::title_for_import("main.rs", false), "main.rs");
    assert_eq!(crate::title_for_import("old script.py", false), "old_script.py");
    assert_eq!(crate::title_for_import("read me", false), "read me");
}

#[test]
fn behavior_matches_shared_fixtures() {
    let cases =
        include_str!("../cases.tsv").lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    for case in cases {
        let [name, before, after] = case.split('\t').collect::<Vec<_>>()[..] else { panic!("{case}") };
        if name == "title" {
            assert_eq!(is_markdown(before), after == "markdown", "{case}");
            continue;
        }
        if name == "embed" {
            assert_eq!(Embed::parse(before).map_or("no rule".into(), |it| it.path("a/b")), after, "{case}");
            continue;
        }
        if name == "typed" {
            let typed = read(&before.replace(['‸', '«', '»'], "").replace('⟨', "«").replace('⟩', "»")).1;
            let (text, selection) = read(&before.replace(['⟨', '⟩'], ""));
            let fixed = fix_typed_format(&text, selection, typed.range()).map(|it| (it.text, it.selection));
            assert_eq!(fixed, (after != "no rule").then(|| read(after)), "{case}");
            continue;
        }
        let (text, selection) = read(before);
        if name == "block" {
            let edit = insert_block(&text, selection, selection.range().end, "X").unwrap();
            assert_eq!((edit.text, edit.selection), read(after), "{case}");
            continue;
        }
        if name == "outline" {
            let lines: Vec<_> =
                outline(&text).iter().map(|it| format!("{} {}", it.level, it.title)).collect();
            assert_eq!(lines.join("¶"), after, "{case}");
            continue;
        }
        if let Some(inserted) = name.strip_prefix("insert ") {
            let fitted = fit_to_table(&text, selection.head, &inserted.replace('¶', "\n"));
            assert_eq!(fitted.map_or("no rule".into(), |it| it.replace('\n', "¶")), after, "{case}");
            continue;
        }
        if name == "caret" {
            let from = Some(selection.anchor).filter(|from| *from != selection.head);
            assert_eq!(caret_in_cell(&text, from, selection.head), Some(read(after).1.head), "{case}");
            continue;
        }
        if name == "see" {
            assert_eq!(render_preview(&text, selection), after, "{case}");
            continue;
        }
        let command = COMMANDS.iter().find(|(known, _)| *known == name).unwrap().1;
        let edited = edit(&text, selection, command).map(|edit| (edit.text, edit.selection));
        assert_eq!(edited, (after != "no rule").then(|| read(after)), "{case}");
    }
}

#[test]
fn partial_parse_matches_full_parse() {
    let piece = "# A\n\n````\n```\n\n# code\n````\n\n- ```\n  a\n\n  ```\n\n  *b*\n\n~~~\n\n*c*\n~~~\n> é\n\n\
         %%\n\n# d\n\n%%\n\n`%%` %%\n\n# h\n%%\n\n:::tip\n\ne\n\n:::\n\n---\nf: g\n---\n\n";
    let text = piece.repeat(1_000);
    let whole = spans(&text, 0..text.len(), None);
    for at in (piece.len() * 500..piece.len() * 501).filter(|at| text.is_char_boundary(*at)) {
        let here = |all: &[Span]| all.iter().filter(|it| it.range.contains(&at)).cloned().collect::<Vec<_>>();
        let part = spans(&text, at..at, None);
        assert_eq!(here(&part), here(&whole), "at {}", at % piece.len());
        assert!(part.len() < whole.len() / 5);
    }
}

#[test]
fn comment_can_close_far_below_the_wanted_range() {
    let text = format!("a ` %%\n{}%%", "# b\n\n".repeat(4_000));
    assert_eq!(spans(&text, 0..0, None), spans(&text, 0..text.len(), None));
}

#[test]
fn math_that_resembles_an_image_size_is_unchanged() {
    use pulldown_cmark::Event::{DisplayMath, InlineMath};
    assert_eq!(crate::parse("$(y =2x)$")[1].0, InlineMath("(y =2x)".into()));
    assert_eq!(crate::parse("$$(y =2x)$$")[1].0, DisplayMath("(y =2x)".into()));
}

#[test]
fn bare_url_is_linked_without_trailing_punctuation() {
    let text = "(https://a.org/b_(c)), `http://d` [http://e](f) http://g.org/h_i_j.";
    let links = spans(text, 0..0, None).into_iter().filter_map(|span| match span.kind {
        SpanKind::Link(address) => Some(address),
        _ => None,
    });
    assert_eq!(links.collect::<Vec<_>>(), ["https://a.org/b_(c)", "f", "http://g.org/h_i_j"]);
}

#[test]
fn numbering_of_a_long_loose_list_starts_at_the_first_item() {
    let text = "1. item\n\n".repeat(2_000);
    let spans = spans(&text, text.len() - 4..text.len(), Some([0, 0]));
    assert_eq!(spans.last().unwrap().kind, SpanKind::Number(2_000));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(rustidocs_runtime::testing::cases(256, 20_000)))]

    #[test]
    fn spans_and_splices_are_valid_for_any_text(
        text in r"(\n|\n|[ \t\r]|[-*>#|`~\\<]|[aé日\u{a0}]|- |1\. |\[ \] |\[|\]\(a\)|```|\n\|-\|\n\||===|\[\^|\]:?|\$|!\[|\*\*a?|~~|www\.a|==|%%|:::|> \[!é\]|<!--|-->|</?(b|a|p|details|img|table)>|<p | =1x\)|---\na: ){0,24}",
        ends in any::<[prop::sample::Index; 2]>(),
    ) {
        let [anchor, head] = ends.map(|end| text.floor_char_boundary(end.index(text.len() + 1)));
        for span in spans(&text, 0..text.len(), Some([anchor, head])) {
            prop_assert!(text.get(span.range).is_some());
        }
        prop_assert!(caret_in_cell(&text, Some(anchor), head).is_none_or(|at| text.is_char_boundary(at)));
        for caret in [anchor, head] {
            let fixed = fix_typed_format(&text, Selection { anchor: caret, head: caret }, Selection { anchor, head }.range());
            prop_assert!(fixed.is_none_or(|it| it.text.get(it.selection.range()).is_some()));
        }
        for (anchor, (_, command)) in [anchor, head].into_iter().flat_map(|at| COMMANDS.map(|it| (at, it))) {
            let Some(edit) = edit(&text, Selection { anchor, head }, command) else { continue };
            let mut letters: Vec<char> = text.chars().collect();
            edit.splices.into_iter().for_each(|it| drop(letters.splice(it.chars, it.text.chars())));
            prop_assert!(edit.text.get(edit.selection.range()).is_some());
            prop_assert_eq!(String::from_iter(letters), edit.text);
        }
    }
}

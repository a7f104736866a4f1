//! The cases that the page passes too, and what only a parser of parts must show.

use proptest::prelude::*;

use super::*;

mod specification_test;

const COMMANDS: [(&str, Command); 15] = [
    ("bold", Command::Bold),
    ("italic", Command::Italic),
    ("strike", Command::Strike),
    ("code", Command::Code),
    ("link", Command::Link),
    ("heading", Command::NextHeading),
    ("heading2", Command::Heading(2)),
    ("list", Command::List),
    ("numbers", Command::NumberedList),
    ("task", Command::TaskList),
    ("quote", Command::Quote),
    ("table", Command::Table),
    ("enter", Command::Enter),
    ("tab", Command::Tab),
    ("backtab", Command::BackTab),
];

/// Reads a text with `‸` for a caret, or `«` and `»` for anchor and head.
fn read(written: &str) -> (String, Selection) {
    let written = written.replace('¶', "\n").replace('‸', "«»");
    let place = |sign, other| written.replace(other, "").find(sign).unwrap();
    (written.replace(['«', '»'], ""), Selection { anchor: place('«', '»'), head: place('»', '«') })
}

/// The text as a person sees it, with signs for what is drawn.
fn seen(text: &str, selection: Selection) -> String {
    let mut signs: Vec<_> = spans(text, 0..text.len(), Some([selection.anchor, selection.head]))
        .into_iter()
        .filter_map(|Span { range, kind }| match kind {
            Kind::Hidden | Kind::Blank => Some((range, "")),
            Kind::Bullet => Some((range, "•")),
            Kind::Task(is_done) => Some((range, if is_done { "☑" } else { "☐" })),
            Kind::Bar => Some((range, "┃")),
            Kind::Rule => Some((range, "―")),
            Kind::Grid(_) => Some((range, "▦")),
            Kind::Embed(_) => Some((range.end..range.end, "▣")),
            Kind::Contents => Some((range.end..range.end, "☰")),
            Kind::Footnote => Some((range.end..range.end, "ⁿ")),
            Kind::Math => Some((range.end..range.end, "∑")),
            _ => None,
        })
        .collect();
    signs.sort_by_key(|(range, _)| std::cmp::Reverse((range.start, range.end)));
    let mut seen = text.to_owned();
    let mut done = text.len();
    for (range, sign) in signs {
        // Hidden parts may overlap.
        seen.replace_range(range.start..range.end.min(done), sign);
        done = range.start;
    }
    seen.replace('\n', "¶")
}

#[test]
fn the_cases_of_window_and_page_hold() {
    let cases =
        include_str!("../cases.tsv").lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    for case in cases {
        let [name, before, after] = case.split('\t').collect::<Vec<_>>()[..] else { panic!("{case}") };
        if name == "title" {
            assert_eq!(is_markdown(before), after == "markdown", "{case}");
            continue;
        }
        if name == "embed" {
            assert_eq!(Embed::of(before).map_or("no rule".into(), |it| it.path("a/b")), after, "{case}");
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
                outline(&text).iter().map(|it| format!("{} {}", it.level, it.words)).collect();
            assert_eq!(lines.join("¶"), after, "{case}");
            continue;
        }
        if name == "see" {
            assert_eq!(seen(&text, selection), after, "{case}");
            continue;
        }
        let command = COMMANDS.iter().find(|(known, _)| *known == name).unwrap().1;
        let edited = edit(&text, selection, command).map(|edit| (edit.text, edit.selection));
        assert_eq!(edited, (after != "no rule").then(|| read(after)), "{case}");
    }
}

#[test]
fn a_part_of_a_long_text_looks_as_in_the_whole_and_the_rest_is_not_parsed() {
    let piece =
        "# A\n\n````\n```\n\n# code\n````\n\n- ```\n  a\n\n  ```\n\n  *b*\n\n~~~\n\n*c*\n~~~\n> é\n\n";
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
fn an_address_without_marks_is_a_link_without_the_signs_behind_it() {
    let text = "(https://a.org/b_(c)), `http://d` [http://e](f) http://g.org/h_i_j.";
    let links = spans(text, 0..0, None).into_iter().filter_map(|span| match span.kind {
        Kind::Link(address) => Some(address),
        _ => None,
    });
    assert_eq!(links.collect::<Vec<_>>(), ["https://a.org/b_(c)", "f", "http://g.org/h_i_j"]);
}

proptest! {
    #[test]
    fn any_text_has_spans_at_its_characters_and_splices_that_lead_to_the_new_text(
        text in r"(\n|\n|[ \t\r]|[-*>#|`~\\<]|[aé日\u{a0}]|- |1\. |\[ \] |\[|\]\(a\)|```|\n\|-\|\n\||===|\[\^|\]:?|\$|!\[){0,24}",
        ends in any::<[prop::sample::Index; 2]>(),
    ) {
        let [anchor, head] = ends.map(|end| text.floor_char_boundary(end.index(text.len() + 1)));
        for span in spans(&text, 0..text.len(), Some([anchor, head])) {
            prop_assert!(text.get(span.range).is_some());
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

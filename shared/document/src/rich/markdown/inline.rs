//! Renders a block's inline text as Markdown, escaped so that it round-trips.
//!
//! Markdown delimiters only work in certain positions (CommonMark, "Emphasis and strong emphasis"). Spaces
//! are moved outside emphasis. Where that is not enough, an HTML tag replaces the delimiter.

use std::fmt::Write as _;

use crate::rich::outline::{self, Inline, InlineRun, InlineStyle};

/// The enclosing block.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum InlineContext {
    Paragraph,
    Heading,
    Cell,
}

enum Piece<'a> {
    /// Non-empty Markdown.
    Written(String),
    Open(InlineStyle<'a>),
    Close(InlineStyle<'a>),
}

/// Returns true if the runs contain only breaks.
pub(super) fn is_empty(runs: &[InlineRun<'_>]) -> bool {
    runs.iter().all(|run| matches!(run.content, Inline::Break))
}

/// Renders runs as Markdown. Only a paragraph can span multiple lines.
pub(super) fn write(runs: &[InlineRun<'_>], place: InlineContext) -> String {
    if is_empty(runs) {
        return String::new();
    }
    let pieces = pieces(runs, place);
    let mut out = String::new();
    let mut closers = Vec::new();
    for (at, piece) in pieces.iter().enumerate() {
        match piece {
            Piece::Written(text) => out.push_str(text),
            Piece::Open(style) => {
                let (opener, closer) = delimiters(*style, &pieces, at);
                // An unescaped `!` before the link would turn it into an image.
                if opener == "[" && out.ends_with('!') {
                    out.insert(out.len() - 1, '\\');
                }
                out.push_str(&opener);
                closers.push(closer);
            }
            Piece::Close(_) => out.push_str(&closers.pop().unwrap_or_default()),
        }
    }
    out.split('\n').map(|line| escape_line_edges(line, place)).collect::<Vec<_>>().join("\n")
}

fn pieces<'a>(runs: &[InlineRun<'a>], place: InlineContext) -> Vec<Piece<'a>> {
    let mut pieces = Vec::new();
    let mut open: Vec<InlineStyle<'a>> = Vec::new();
    // Spaces and breaks are buffered until the styles that end before them are closed.
    let mut gap = String::new();
    for run in runs {
        let (styles, is_code) = match &run.styles[..] {
            [styles @ .., InlineStyle::Code] => (styles, true),
            styles => (styles, false),
        };
        let (written, after) = match run.content {
            Inline::Break => {
                gap.push_str(if place == InlineContext::Paragraph { "\\\n" } else { "<br>" });
                continue;
            }
            Inline::Image { src, alt } => (format!("![{}]({})", escape(alt), escape_url(src)), ""),
            Inline::Text(text) if is_code => {
                let follows_code = matches!(pieces.last(), Some(Piece::Written(last)) if last.ends_with('`'));
                (code(text, place, follows_code && gap.is_empty()), "")
            }
            Inline::Text(text) => {
                let rest = text.trim_start_matches(' ');
                gap.push_str(&text[..text.len() - rest.len()]);
                let content = rest.trim_end_matches(' ');
                (escape(content), &rest[content.len()..])
            }
        };
        if written.is_empty() {
            continue;
        }
        let kept = outline::continued_style_count(&open, styles);
        pieces.extend(open[kept..].iter().rev().copied().map(Piece::Close));
        let before = std::mem::replace(&mut gap, after.to_owned());
        pieces.extend((!before.is_empty()).then_some(Piece::Written(before)));
        pieces.extend(outline::update_open_styles(&mut open, kept, styles).iter().copied().map(Piece::Open));
        pieces.push(Piece::Written(written));
    }
    pieces.extend(open.into_iter().rev().map(Piece::Close));
    // At the end of a block, a backslash is not a line break.
    pieces.extend((!gap.is_empty()).then(|| Piece::Written(gap.replace("\\\n", "<br>"))));
    pieces
}

/// Returns the opening and closing delimiters for the style that opens at `pieces[at]`.
fn delimiters(style: InlineStyle<'_>, pieces: &[Piece<'_>], at: usize) -> (String, String) {
    let tag = match style {
        InlineStyle::Link(href) => return ("[".to_owned(), format!("]({})", escape_url(href))),
        InlineStyle::Tag(tag) => tag,
        InlineStyle::Code => "code",
    };
    let is_end = |piece: &Piece<'_>| matches!(piece, Piece::Close(closed) if *closed == style);
    let end = at + pieces[at..].iter().position(is_end).unwrap_or(1);
    // Delimiters, tags and block boundaries all count as punctuation.
    let written = |at: Option<usize>| match at.and_then(|at| pieces.get(at)) {
        Some(Piece::Written(text)) => text.chars(),
        _ => ".".chars(),
    };
    let is_edge =
        |letter: Option<char>| letter.is_some_and(|c| c.is_ascii_punctuation() || c == ' ' || c == '\n');
    // Markdown counts circled and squared letters as punctuation.
    let is_word = |letter: Option<char>| {
        letter.is_some_and(|c| c.is_alphanumeric() && !matches!(c, 'Ⓐ'..='ⓩ' | '🄰'..='🆉'))
    };
    let (before, after) = (written(at.checked_sub(1)).next_back(), written(Some(end + 1)).next());
    let (first, last) = (written(Some(at + 1)).next(), written(Some(end - 1)).next_back());
    let flanks = (is_edge(before) || is_word(first)) && (is_edge(after) || is_word(last));
    // Each style has its own character, so that adjacent delimiters never merge.
    let delimiter = match tag {
        "strong" if flanks => "**",
        "s" if flanks => "~~",
        "em" if is_edge(before) && is_edge(after) => "_",
        _ => return (format!("<{tag}>"), format!("</{tag}>")),
    };
    (delimiter.to_owned(), delimiter.to_owned())
}

fn code(text: &str, place: InlineContext, follows_code: bool) -> String {
    // Code spans do not support escapes. `]:` inside a link at the start of a paragraph would define a
    // reference.
    let needs_escapes = text.contains(|letter: char| letter == '`' || letter.is_control())
        || text.starts_with(' ')
        || text.contains("]:")
        || (place == InlineContext::Cell && text.contains('|'));
    if needs_escapes || follows_code { format!("<code>{}</code>", escape(text)) } else { format!("`{text}`") }
}

/// Escapes characters that are special anywhere in a line.
pub(super) fn escape(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for letter in text.chars() {
        if "\\`*_[]<&~|#".contains(letter) {
            out.push('\\');
        }
        if letter.is_whitespace() && letter != ' ' {
            let _ = write!(out, "&#{};", u32::from(letter));
        } else {
            out.push(letter);
        }
    }
    out
}

/// Escapes characters that are special only at the start or end of a line.
fn escape_line_edges(line: &str, place: InlineContext) -> String {
    let mut line = line.to_owned();
    if line.ends_with(' ') {
        line.replace_range(line.len() - 1.., "&#32;");
    }
    let digits = line.bytes().take_while(u8::is_ascii_digit).count();
    match line.as_bytes()[digits..] {
        [b' ', ..] if digits == 0 => line.replace_range(..1, "&#32;"),
        _ if place != InlineContext::Paragraph => {}
        [b'>' | b'-' | b'+' | b'=' | b':', ..] if digits == 0 => line.insert(0, '\\'),
        [b'.' | b')'] | [b'.' | b')', b' ', ..] if digits > 0 => line.insert(digits, '\\'),
        _ => {}
    }
    line
}

/// Escapes a URL so that Markdown parsers do not truncate or misinterpret it.
fn escape_url(url: &str) -> String {
    // Parsers decode entities here, and `javascript&colon;` must not become a scheme.
    let has_entities = url.contains(';');
    let mut out = String::with_capacity(url.len());
    for letter in url.chars() {
        match letter {
            '&' if has_entities => out.push_str("&amp;"),
            _ if letter.is_ascii_control() || " ()<>\\|`\"".contains(letter) => {
                let _ = write!(out, "%{:02X}", u32::from(letter));
            }
            _ => out.push(letter),
        }
    }
    out
}

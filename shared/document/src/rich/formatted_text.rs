//! Edits the `content` root as plain text while it has formatting or embeds, as a Quill document does.
//!
//! The client only sees the characters. Embeds therefore stay where they are, and new characters take the
//! formatting of their neighbors. Quill stores the format of a line, such as a heading, on the newline that
//! ends it, so newlines and other characters never take each other's formatting. A line's format follows its
//! words, whichever newline remains.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;
use std::ops::Range;

use serde_json::{Map, Value};
use shared::protocol::StateVector;
use similar::{Algorithm, DiffTag, capture_diff_slices};

use super::encode::{self, NewChild};
use super::view::REPLACED_BYTES_MAX;
use super::{RichTextError, mark_budget};
use crate::guard::{Document, EnginePanic, Lists};
use crate::history::writer::UpdateWriter;
use crate::text::contents::formats::Formats;
use crate::text::contents::plain_text;
use crate::text::contents::tree::Tree;
use crate::text::{CONTENT, VisibleText, words};
use crate::update::content::{FORMAT, STRING};
use crate::update::parser::{Id, Parent, Update};

/// An index into [`FormattedText::formats`].
type Style = u32;

const UNFORMATTED: Style = 0;

/// The characters of `content`. Positions are in Unicode scalars, and do not count embeds.
struct FormattedText {
    text: VisibleText,
    letters: Vec<char>,
    /// The style of each character.
    styles: Vec<Style>,
    /// The distinct sets of formats.
    formats: Vec<Map<String, Value>>,
    newlines: Vec<usize>,
    /// The position of the character after each embed.
    embeds: Vec<usize>,
    runs: Vec<Run>,
    start: Gap,
    end: Gap,
}

/// Consecutive characters of one client.
struct Run {
    first: Id,
    range: Range<usize>,
    /// The edits on either side.
    between: (Option<Id>, Option<Id>),
}

/// A place for new characters.
#[derive(Clone, Copy)]
struct Gap {
    between: (Option<Id>, Option<Id>),
    /// The formats that are active there.
    style: Style,
}

struct Splice {
    range: Range<usize>,
    text: String,
    /// The style of each newline in `text`, once [`FormattedText::format_lines`] has chosen them.
    line_styles: Vec<Style>,
}

/// A line as it will be after an edit. Old lines are identified by their index.
struct NewLine {
    /// The old lines from which it keeps a whole word. Single letters can be shared by chance.
    sources: BTreeSet<usize>,
    /// The old line in which its first change starts.
    replaces: Option<usize>,
    /// True if it starts with new text after a new newline.
    is_added: bool,
    end: LineEnd,
}

/// The newline that ends a [`NewLine`].
enum LineEnd {
    Kept { at: usize },
    Inserted { splice: usize },
}

/// Returns the update that replaces sorted, disjoint ranges, without applying it.
pub(crate) fn formatted_text_update(
    document: &Document,
    splices: &[(Range<usize>, &str)],
) -> Result<Vec<u8>, RichTextError> {
    let bytes = document.encode_since(&StateVector::new())?;
    let lists = Lists::read(document.kind(), &bytes).map_err(|_| EnginePanic)?;
    let text = FormattedText::read(&Tree::new(&lists, &bytes))?;

    let splices = splices.iter().flat_map(|(range, with)| text.changed_words(range, with)).collect();
    let splices = text.format_lines(text.align_with_lines(splices))?;
    text.check_moves(&splices)?;

    let mut out = UpdateWriter::new(document.next_id());
    for splice in &splices {
        text.insert(&mut out, splice);
        text.delete(&mut out, &splice.range);
    }
    Ok(out.finish())
}

impl FormattedText {
    fn read(tree: &Tree<'_, '_>) -> Result<FormattedText, RichTextError> {
        if tree.root(CONTENT).child_types().any(|embed| !plain_text::extract(embed).is_empty()) {
            return Err(RichTextError::Unreadable);
        }

        let blocks = tree.items.all(Parent::Root(CONTENT), None);
        let budget = mark_budget(tree);
        let mut active = Formats::default();
        let mut formats = vec![Map::new()];
        let mut known = BTreeMap::from([("{}".to_owned(), UNFORMATTED)]);
        let mut style_of = |active: &Formats<'_>| {
            let set: Map<_, _> =
                active.for_run(&budget).into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
            *known.entry(Value::Object(set.clone()).to_string()).or_insert_with(|| {
                formats.push(set);
                (formats.len() - 1) as Style
            })
        };

        let mut letters = Vec::new();
        let mut styles = Vec::new();
        let mut runs = Vec::new();
        let mut embeds = Vec::new();
        let mut previous = None;
        for (index, block) in blocks.iter().enumerate() {
            let left = previous.replace(Id { clock: block.end() - 1, ..block.id });
            let (kind, mut content) = Update::content(block, tree.bytes);
            match kind {
                _ if tree.items.is_deleted(block.id) => {}
                FORMAT => active.set(content.text().unwrap_or_default(), content.text().unwrap_or_default()),
                STRING => {
                    let start = letters.len();
                    letters.extend(content.text().unwrap_or_default().chars());
                    styles.resize(letters.len(), style_of(&active));
                    let between = (left, blocks.get(index + 1).map(|next| next.id));
                    runs.push(Run { first: block.id, range: start..letters.len(), between });
                }
                _ => embeds.push(letters.len()),
            }
        }
        let start = Gap { between: (None, blocks.first().map(|first| first.id)), style: UNFORMATTED };
        let end = Gap { between: (previous, None), style: style_of(&active) };
        if budget.is_exceeded() {
            return Err(RichTextError::invalid("This text has too much formatting to be edited."));
        }

        let text = VisibleText::new(&String::from_iter(&letters));
        let newlines = (0..letters.len()).filter(|at| letters[*at] == '\n').collect();
        Ok(FormattedText { text, letters, styles, formats, newlines, embeds, runs, start, end })
    }

    /// Splits a replacement, so that the words that it does not change keep their formatting.
    fn changed_words(&self, range: &Range<usize>, with: &str) -> Vec<Splice> {
        let end = range.end.min(self.letters.len());
        let mut at = range.start.min(end);
        let old = self.text.slice(at..end);
        if old.len().max(with.len()) > REPLACED_BYTES_MAX {
            return vec![Splice { range: at..end, text: with.to_owned(), line_styles: Vec::new() }];
        }

        let old = words(&old);
        let new = words(with);
        let mut splices = Vec::new();
        for step in capture_diff_slices(Algorithm::Myers, &old, &new) {
            let length: usize = old[step.old_range()].iter().map(|word| word.chars().count()).sum();
            if step.tag() != DiffTag::Equal {
                let text = new[step.new_range()].concat();
                splices.push(Splice { range: at..at + length, text, line_styles: Vec::new() });
            }
            at += length;
        }
        splices
    }

    /// Moves the insertion or deletion of whole lines behind the newline of the preceding line, which then
    /// keeps its format.
    fn align_with_lines(&self, splices: Vec<Splice>) -> Vec<Splice> {
        let mut aligned: Vec<Splice> = Vec::new();
        let mut splices = splices.into_iter().peekable();
        while let Some(Splice { mut range, mut text, line_styles }) = splices.next() {
            let is_between_line_ends = self.is_newline(range.start)
                && self.is_newline(range.end)
                && !self.is_line_start(range.start)
                && splices.peek().is_none_or(|next| next.range.start > range.end);
            if is_between_line_ends && (text.is_empty() || range.is_empty() && text.starts_with('\n')) {
                range = range.start + 1..range.end + 1;
                text = text.strip_prefix('\n').map(|lines| format!("{lines}\n")).unwrap_or_default();
            }
            aligned.push(Splice { range, text, line_styles });
        }
        join_touching(aligned)
    }

    /// Chooses the format of each new line's newline, and replaces the remaining newlines that would give a
    /// line the format of another one.
    fn format_lines(&self, mut splices: Vec<Splice>) -> Result<Vec<Splice>, RichTextError> {
        let lines = self.new_lines(&splices);
        let surviving: BTreeSet<usize> = lines.iter().flat_map(|line| line.sources.iter().copied()).collect();
        let style_of = |line: usize| self.newlines.get(line).map_or(UNFORMATTED, |at| self.styles[*at]);

        let mut replaced_newlines = Vec::new();
        for NewLine { sources, replaces, is_added, end } in lines {
            let mut styles = sources.iter().map(|line| style_of(*line));
            let own_style = styles.next();
            if styles.any(|style| Some(style) != own_style) {
                let message =
                    "This would join lines with different formats, which plain text cannot represent.";
                return Err(RichTextError::invalid(message));
            }

            match end {
                LineEnd::Inserted { splice } => {
                    let replaced = replaces.filter(|line| !surviving.contains(line));
                    splices[splice]
                        .line_styles
                        .push(own_style.or(replaced.map(style_of)).unwrap_or(UNFORMATTED));
                }
                LineEnd::Kept { at } => {
                    let style = own_style.or(is_added.then_some(UNFORMATTED));
                    if let Some(style) = style.filter(|style| *style != self.styles[at]) {
                        replaced_newlines.push(Splice {
                            range: at..at + 1,
                            text: "\n".into(),
                            line_styles: vec![style],
                        });
                    }
                }
            }
        }
        splices.append(&mut replaced_newlines);
        splices.sort_by_key(|splice| (splice.range.start, splice.range.end));
        Ok(join_touching(splices))
    }

    /// Returns the lines after the splices, except a last one without a newline.
    fn new_lines(&self, splices: &[Splice]) -> Vec<NewLine> {
        let mut lines = Vec::new();
        let mut sources = BTreeSet::new();
        let mut replaces = None;
        let mut is_added = false;
        let mut kept_from = 0;
        for index in 0..=splices.len() {
            let splice = splices.get(index);
            let mut old_line = self.line_at(kept_from);
            let kept_until = splice.map_or(self.letters.len(), |splice| splice.range.start);
            for at in kept_from..kept_until {
                if self.is_newline(at) {
                    let end = LineEnd::Kept { at };
                    lines.push(NewLine {
                        sources: take(&mut sources),
                        replaces: replaces.take(),
                        is_added: take(&mut is_added),
                        end,
                    });
                    old_line += 1;
                } else if self.word_at(at).is_some_and(|word| word.end <= kept_until) {
                    sources.insert(old_line);
                }
            }

            let Some(Splice { range, text, .. }) = splice else { break };
            kept_from = range.end;
            if !range.is_empty() || !self.is_line_start(range.start) {
                replaces.get_or_insert(old_line);
            }
            for next_line in text.split('\n').skip(1) {
                let end = LineEnd::Inserted { splice: index };
                lines.push(NewLine { sources: take(&mut sources), replaces: replaces.take(), is_added, end });
                is_added = !next_line.is_empty();
            }
        }
        lines
    }

    /// Rejects an edit after which a word or a line is still there, but has different formatting, or after
    /// which an embed is between other words.
    fn check_moves(&self, splices: &[Splice]) -> Result<(), RichTextError> {
        let mut text = String::new();
        let mut styles = Vec::new();
        let mut embeds = Vec::new();
        let mut old_embeds = self.embeds.iter().peekable();
        let mut at = 0;
        for splice in splices {
            while let Some(embed) = old_embeds.next_if(|embed| **embed <= splice.range.start) {
                embeds.push(styles.len() + embed.saturating_sub(at));
            }
            text.extend(&self.letters[at..splice.range.start]);
            styles.extend_from_slice(&self.styles[at..splice.range.start]);
            for (piece, style) in self.styled_pieces(splice) {
                text.push_str(piece);
                styles.extend(piece.chars().map(|_| style));
            }
            at = splice.range.end;
        }
        embeds.extend(old_embeds.map(|embed| styles.len() + embed.saturating_sub(at)));
        text.extend(&self.letters[at..]);
        styles.extend_from_slice(&self.styles[at..]);

        let old_text = self.text.to_string();
        let old = unique_places(&old_text);
        let new = unique_places(&text);
        let mut shared =
            Vec::from_iter(old.iter().filter_map(|(part, old)| Some((*part, old, new.get(part)?))));
        let is_restyled =
            |old: &Range<usize>, new: &Range<usize>| self.styles[old.clone()] != styles[new.clone()];
        if let Some((part, ..)) = shared.iter().find(|(_, old, new)| is_restyled(old, new)) {
            return Err(RichTextError::invalid(format!(
                "\"{:.40}\" would move and lose its formatting, which plain text cannot represent.",
                part.trim_end()
            )));
        }

        shared.retain(|(part, ..)| !part.ends_with('\n'));
        let old_words = shared.iter().map(|(word, old, _)| (old.start, *word)).collect();
        let new_words = shared.iter().map(|(word, _, new)| (new.start, *word)).collect();
        if neighbors(&old_words, &self.embeds) != neighbors(&new_words, &embeds) {
            let message = "This would move text away from its image, which plain text cannot represent.";
            return Err(RichTextError::invalid(message));
        }
        Ok(())
    }

    /// Splits a splice's text into newlines and the text between them, each with its style.
    fn styled_pieces<'s>(&self, Splice { range, text, line_styles }: &'s Splice) -> Vec<(&'s str, Style)> {
        let at = range.start;
        let is_letter = |at: &usize| self.letters.get(*at).is_some_and(|letter| *letter != '\n');
        let replaced = range.clone().find(is_letter);
        let previous = at.checked_sub(1).filter(is_letter);
        let next = Some(at).filter(|at| is_letter(at) && !text.contains('\n'));
        let mut style = replaced.or(previous).or(next).map_or(UNFORMATTED, |at| self.styles[at]);

        let mut pieces = Vec::new();
        for (index, line) in text.split('\n').enumerate() {
            if index > 0 {
                pieces.push(("\n", line_styles[index - 1]));
                style = UNFORMATTED;
            }
            if !line.is_empty() {
                pieces.push((line, style));
            }
        }
        pieces
    }

    fn insert(&self, out: &mut UpdateWriter, splice: &Splice) {
        let gap = self.gap(splice);
        let mut children = Vec::new();
        let mut active = gap.style;
        for (piece, style) in self.styled_pieces(splice) {
            self.switch_formats(&mut children, active, style);
            children.push(NewChild::Letters(piece.to_owned()));
            active = style;
        }
        self.switch_formats(&mut children, active, gap.style);
        encode::insert(out, Parent::Root(CONTENT), gap.between, &children);
    }

    /// Chooses the side of any embeds at the splice's position. An embed never splits a word.
    fn gap(&self, Splice { range, text, .. }: &Splice) -> Gap {
        let at = range.start;
        let is_word = |at: usize| self.letters.get(at).is_some_and(|letter| letter.is_alphanumeric());
        let ends_word = at > 0 && is_word(at - 1) && text.starts_with(char::is_alphanumeric);
        let starts_word = is_word(at) && text.ends_with(char::is_alphanumeric);

        if !range.is_empty() || starts_word && !ends_word {
            self.gap_beside(at, at)
        } else if at == self.letters.len() && !ends_word {
            self.end
        } else if at == 0 {
            self.start
        } else {
            self.gap_beside(at - 1, at)
        }
    }

    /// Returns the gap at the position `at` that is directly before or after the character at `letter`.
    fn gap_beside(&self, letter: usize, at: usize) -> Gap {
        let run = &self.runs[self.runs.partition_point(|run| run.range.end <= letter)];
        let id = self.id_at(run, at);
        let left = if at > run.range.start { Some(Id { clock: id.clock - 1, ..id }) } else { run.between.0 };
        let right = if at < run.range.end { Some(id) } else { run.between.1 };
        Gap { between: (left, right), style: self.styles[letter] }
    }

    fn switch_formats(&self, children: &mut Vec<NewChild>, from: Style, to: Style) {
        let from = &self.formats[from as usize];
        let to = &self.formats[to as usize];
        for name in from.keys().filter(|name| !to.contains_key(*name)) {
            children.push(NewChild::Format(name.clone(), Value::Null));
        }
        for (name, value) in to.iter().filter(|(name, value)| from.get(*name) != Some(*value)) {
            children.push(NewChild::Format(name.clone(), value.clone()));
        }
    }

    fn delete(&self, out: &mut UpdateWriter, range: &Range<usize>) {
        if range.is_empty() {
            return;
        }
        let runs = &self.runs[self.runs.partition_point(|run| run.range.end <= range.start)..];
        for run in runs.iter().take_while(|run| run.range.start < range.end) {
            let first = self.id_at(run, range.start.max(run.range.start));
            let end = self.id_at(run, range.end.min(run.range.end));
            out.delete_range(first, end.clock - first.clock);
        }
    }

    fn id_at(&self, run: &Run, at: usize) -> Id {
        let units = self.text.scalar_to_utf16(at) - self.text.scalar_to_utf16(run.range.start);
        Id { clock: run.first.clock + units as u32, ..run.first }
    }

    /// Returns the word that starts at a position.
    fn word_at(&self, at: usize) -> Option<Range<usize>> {
        if self.letters[..at].last().is_some_and(|letter| letter.is_alphanumeric()) {
            return None;
        }
        let length = self.letters[at..].iter().take_while(|letter| letter.is_alphanumeric()).count();
        (length > 0).then_some(at..at + length)
    }

    fn line_at(&self, at: usize) -> usize {
        self.newlines.partition_point(|newline| *newline < at)
    }

    fn is_newline(&self, at: usize) -> bool {
        self.letters.get(at) == Some(&'\n')
    }

    fn is_line_start(&self, at: usize) -> bool {
        at == 0 || self.is_newline(at - 1)
    }
}

/// Joins splices that touch, because their order would otherwise be ambiguous.
fn join_touching(splices: Vec<Splice>) -> Vec<Splice> {
    let mut joined: Vec<Splice> = Vec::new();
    for mut splice in splices {
        match joined.last_mut() {
            Some(last) if last.range.end == splice.range.start => {
                last.range.end = splice.range.end;
                last.text += &splice.text;
                last.line_styles.append(&mut splice.line_styles);
            }
            _ => joined.push(splice),
        }
    }
    joined
}

/// Returns the position of every word, and of the newline of every line. A word or line that occurs more than
/// once is left out, because its occurrences cannot be told apart.
fn unique_places(text: &str) -> BTreeMap<&str, Range<usize>> {
    let mut found = BTreeMap::new();
    let mut add = |part, range: Range<usize>| {
        if str::contains(part, char::is_alphanumeric) {
            found.entry(part).and_modify(|place| *place = None).or_insert(Some(range));
        }
    };

    let mut at = 0;
    for line in text.split_inclusive('\n') {
        for word in words(line) {
            let start = at;
            at += word.chars().count();
            add(word, start..at);
        }
        if line.ends_with('\n') {
            add(line, at - 1..at);
        }
    }
    found.into_iter().filter_map(|(part, place)| Some((part, place?))).collect()
}

/// Returns the word before and the word after each embed. `words` has them by position.
fn neighbors<'t>(words: &BTreeMap<usize, &'t str>, embeds: &[usize]) -> Vec<[Option<&'t str>; 2]> {
    let around = |at: &usize| [words.range(..at).next_back(), words.range(at..).next()];
    embeds.iter().map(|at| around(at).map(|word| word.map(|(_, word)| *word))).collect()
}

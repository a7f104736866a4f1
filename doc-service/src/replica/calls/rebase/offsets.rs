//! Maps the offsets in one request's text commands from the client's text to the current text.

use std::ops::Range;

use rustidocs_document::TextDocument;
use rustidocs_document::text::VisibleText;
use rustidocs_editor::text::{Splice, TextCommand};
use shared::error_code::ErrorCode;

use super::Alignment;
use crate::replica::calls::Problem;
use crate::room::save::three_way::is_word_part;

/// The relation between the current text and the client's text, which includes the commands so far.
#[derive(Debug)]
pub(in crate::replica::calls) struct Offsets {
    /// From the client's text to the current text, if the client has named a base.
    alignment: Option<Alignment>,
    /// The offset up to which both texts are known to be identical.
    common_prefix: usize,
    /// The offset in the current command, as sent and as mapped.
    mapped: Option<(usize, usize)>,
    /// The text that the current command searches, and the text that it inserts, if it has a base.
    search: Option<(VisibleText, String)>,
    /// True if the current command inserts `\r\n`, which becomes one character.
    inserts_crlf: bool,
    /// True if an earlier command has done so. The client may count it either way.
    has_inserted_crlf: bool,
}

impl Offsets {
    /// For a client whose text is known.
    pub(in crate::replica::calls) fn from_base(alignment: Alignment) -> Offsets {
        let common_prefix = alignment.common_prefix();
        Offsets { alignment: Some(alignment), ..Offsets::within(common_prefix) }
    }

    /// For a client that may or may not have seen some changes, none of them before `common_prefix`.
    pub(in crate::replica::calls) fn within(common_prefix: usize) -> Offsets {
        Offsets {
            alignment: None,
            common_prefix,
            mapped: None,
            search: None,
            inserts_crlf: false,
            has_inserted_crlf: false,
        }
    }

    pub(in crate::replica::calls) fn common_prefix(&self) -> usize {
        self.common_prefix
    }

    /// Makes a command's offset refer to the current text. Fails if the words there have changed.
    pub(in crate::replica::calls) fn map(
        &mut self,
        command: &mut TextCommand,
        text: &TextDocument,
    ) -> Result<(), Problem> {
        self.mapped = None;
        self.search = None;
        self.inserts_crlf = command.inserted_text().contains("\r\n");
        let has_place = !matches!(command, TextCommand::Append { .. } | TextCommand::ResolveConflict { .. });
        let edit = (has_place && self.alignment.is_some())
            .then(|| (text.text_without_embeds(), command.inserted_text().to_owned()));
        let Some((at, length)) = command.offset_mut() else {
            self.search = edit;
            return Ok(());
        };
        let range = *at..at.saturating_add(length);
        // No text is this long, so the editor rejects the command.
        if u32::try_from(range.end).is_err() {
            return Ok(());
        }

        if self.has_inserted_crlf && range.end > self.common_prefix {
            let message = "an earlier command has inserted \\r\\n, which is stored as \\n, so this offset is \
                ambiguous: send \\n instead";
            return Err(Problem::invalid(message).with_pointer("/at"));
        }
        match self.alignment.as_ref().zip(edit) {
            Some((alignment, (text, inserted))) => {
                let mapped = alignment.map(&range).ok_or_else(conflict)?;
                check_words(alignment, &text, &range, &mapped, &inserted)?;
                *at = mapped.start;
            }
            None if range.end <= self.common_prefix => {}
            None => {
                let message = "someone else has changed the text before this offset: set `base` to the \
                    revision that the offset refers to";
                return Err(Problem::new(ErrorCode::EditConflict, message).with_pointer("/at"));
            }
        }
        self.mapped = Some((range.start, *at));
        Ok(())
    }

    /// Accounts for the changes that the current command has made. Fails if the command has found and
    /// replaced text that is not in the client's base.
    pub(in crate::replica::calls) fn record(&mut self, splices: &[Splice]) -> Result<(), Problem> {
        self.has_inserted_crlf |= self.inserts_crlf;
        for Splice { range, inserted } in splices.iter().rev() {
            self.common_prefix = if range.end <= self.common_prefix && !self.inserts_crlf {
                (self.common_prefix - range.len()).saturating_add(*inserted)
            } else {
                self.common_prefix.min(range.start)
            };
        }

        let Some(alignment) = &mut self.alignment else { return Ok(()) };
        let inverse = alignment.inverse();
        let mut in_base: Vec<Splice> = Vec::new();
        for Splice { range, inserted } in splices {
            let old = match self.mapped {
                Some((sent, mapped)) => range.start - mapped + sent..range.end - mapped + sent,
                None => inverse.map(range).ok_or_else(conflict)?,
            };
            if let Some((text, inserted)) = &self.search {
                check_words(alignment, text, &old, range, inserted)?;
            }
            in_base.push(Splice { range: old, inserted: *inserted });
        }
        *alignment = alignment.splice_both(&in_base, splices);
        Ok(())
    }
}

/// Checks that an edit cannot form a word that nobody wrote, as a merge does: the words that it touches must
/// be unchanged since the base. `old` and `new` are the replaced range in the base and in `text`.
fn check_words(
    alignment: &Alignment,
    text: &VisibleText,
    old: &Range<usize>,
    new: &Range<usize>,
    inserted: &str,
) -> Result<(), Problem> {
    // An insertion replaces nothing that a sign or a unit could belong to, so it only needs whole numbers
    // and words. Users can then type on either side of a symbol at once.
    let is_part = |character: char| match new.is_empty() {
        true => character.is_alphanumeric() || matches!(character, '.' | ','),
        false => is_word_part(character),
    };
    let is_word = |at: usize| text.slice(at..at + 1).starts_with(is_part);
    let follows_word = |at: usize| at.checked_sub(1).is_some_and(is_word);
    let is_deletion = inserted.is_empty();
    let opens_word = is_word(new.start) || inserted.starts_with(is_part) || is_deletion && is_word(new.end);
    let closes_word =
        follows_word(new.end) || inserted.ends_with(is_part) || is_deletion && follows_word(new.start);
    let before = (0..new.start).rev().take_while(|at| opens_word && is_word(*at)).count();
    let after = (new.end..text.len()).take_while(|at| closes_word && is_word(*at)).count();

    let start = old.start.checked_sub(before).ok_or_else(conflict)?;
    let words = start..old.end + after;
    let is_intact = words.is_empty() || alignment.map(&words) == Some(new.start - before..new.end + after);
    // The deleted characters are unknown, so any next to the words may have been a part of them.
    let remains = |at: usize| alignment.map(&(at..at + 1)).is_some();
    let has_neighbors = words.start.checked_sub(1).is_none_or(remains) && remains(words.end);
    if is_intact && has_neighbors { Ok(()) } else { Err(conflict()) }
}

fn conflict() -> Problem {
    let message = "someone else has changed the same text since the base revision: read it again and retry";
    Problem::new(ErrorCode::EditConflict, message)
}

#[cfg(test)]
mod tests {
    use rustidocs_editor::text::apply_to_text;
    use serde_json::{Value, json};

    use super::*;

    const BASE: &str = "Pay 100 euros\nBen owes 20\n30 days\n";

    /// Runs a command that was written for [`BASE`], after another one. Returns `None` if it conflicts.
    fn run_after(other: &Value, mine: &Value) -> Option<String> {
        let mut document = TextDocument::new(1).unwrap();
        document.splice(0, 0, BASE, 0).unwrap();
        let parse = |command: &Value| serde_json::from_value::<TextCommand>(command.clone()).unwrap();
        let splices = apply_to_text(&mut document, parse(other)).unwrap().splices.unwrap();

        let mut offsets = Offsets::from_base(Alignment::from_splices(&splices));
        let mut command = parse(mine);
        offsets.map(&mut command, &document).ok()?;
        offsets.record(&apply_to_text(&mut document, command).unwrap().splices.unwrap()).ok()?;
        Some(document.visible().to_string())
    }

    fn insert(at: usize, text: &str) -> Value {
        json!({ "do": "insert", "at": at, "text": text })
    }

    fn replace(at: usize, length: usize, with: &str) -> Value {
        json!({ "do": "replace", "at": at, "length": length, "with": with })
    }

    #[test]
    fn command_conflicts_if_the_words_that_it_touches_have_changed() {
        let find = json!({ "do": "replace", "find": "100", "with": "175" });
        let delete_line = replace(14, 12, "");
        for (other, mine) in [
            (&insert(7, "0"), &replace(4, 3, "175")),
            (&insert(7, "0"), &find),
            (&insert(4, "2"), &find),
            (&insert(7, ".50"), &find),
            (&insert(4, "-"), &find),
            (&insert(7, "0"), &insert(7, "5")),
            (&insert(7, ".50"), &insert(7, "5")),
            (&insert(7, "0"), &insert(7, " or more")),
            (&insert(7, "0"), &json!({ "do": "insert", "after": "100", "text": "5" })),
            (&replace(4, 1, ""), &replace(5, 2, "75")),
            (&insert(8, "new "), &replace(7, 1, "")),
            (&delete_line, &insert(24, "5")),
            (&delete_line, &insert(25, " and has paid")),
            (&delete_line, &insert(14, "PAID ")),
        ] {
            assert_eq!(run_after(other, mine), None, "{mine} after {other}");
        }
    }

    #[test]
    fn command_applies_next_to_new_words() {
        for (other, mine, expected) in [
            (insert(0, "Do "), replace(0, 3, "Send"), "Do Send 100 euros\n"),
            (insert(7, " more"), replace(4, 3, "175"), "Pay 175 more euros\n"),
            (insert(4, "Ana "), insert(4, "to "), "Pay to Ana 100 euros\n"),
            (replace(4, 3, "175"), replace(8, 5, "dollars"), "Pay 175 dollars\n"),
            (replace(14, 12, ""), replace(4, 3, "175"), "Pay 175 euros\n"),
        ] {
            let text = run_after(&other, &mine);
            assert!(text.as_ref().is_some_and(|text| text.starts_with(expected)), "{mine}: {text:?}");
        }
        let append = json!({ "do": "append", "text": "b" });
        assert_eq!(run_after(&insert(BASE.len(), "a"), &append), Some(format!("{BASE}ab")));
    }
}

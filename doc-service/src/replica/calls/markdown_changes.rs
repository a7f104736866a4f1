//! Ensures that a diff is still valid Markdown, because the apps render removed and added text as one
//! document.

use rustidocs_document::history::schema::{DiffKind, DiffRun};

/// Shows the old and new versions of a line separately if an inline diff would break the markup or hide the
/// change.
pub(super) fn separate_lines(runs: &[DiffRun]) -> Vec<DiffRun> {
    let (mut result, mut line) = (Vec::new(), Vec::new());
    let (mut old_ended, mut new_ended) = (true, true);
    for run in runs {
        for text in run.text.split_inclusive('\n') {
            line.push(DiffRun { text: text.to_owned(), ..*run });
            if run.change != DiffKind::Added {
                old_ended = text.ends_with('\n');
            }
            if run.change != DiffKind::Removed {
                new_ended = text.ends_with('\n');
            }
            if old_ended && new_ended {
                result.extend(split_line_diff(std::mem::take(&mut line)));
            }
        }
    }
    result.extend(split_line_diff(line));
    result.dedup_by(|next, last| {
        let continues = (next.change, next.author) == (last.change, last.author);
        if continues {
            last.text += &next.text;
        }
        continues
    });
    result
}

fn split_line_diff(line: Vec<DiffRun>) -> Vec<DiffRun> {
    let first = |change: DiffKind| line.iter().find(|run| run.change == change);
    let (removed, added) = (first(DiffKind::Removed), first(DiffKind::Added));
    let Some(changed) = removed.or(added) else { return line };
    let version = |change: DiffKind| -> Vec<DiffRun> {
        let editor = first(change).unwrap_or(changed).author;
        let runs = line.iter().filter(|run| [change, DiffKind::Kept].contains(&run.change));
        runs.map(|run| DiffRun { text: run.text.clone(), change, author: run.author.or(editor) }).collect()
    };
    let (mut old, new) = (version(DiffKind::Removed), version(DiffKind::Added));
    let changes_markup = if removed.is_some() && added.is_some() {
        let has_markup = line.iter().enumerate().any(|(index, run)| {
            let has_prefix = index == 0 && !prefix(std::slice::from_ref(run)).is_empty();
            run.change != DiffKind::Kept && (has_prefix || run.text.contains('|'))
        });
        has_markup || prefix(&old) != prefix(&new)
    } else {
        let markers = |runs: &[DiffRun]| prefix(runs).replace(|it: char| !"#>-*+.]".contains(it), "");
        line.iter().any(|run| run.change == DiffKind::Kept && run.text.contains(char::is_alphabetic))
            && markers(&old) != markers(&new)
    };
    if !changes_markup && !changes_url_or_math(&line) {
        return line;
    }
    if let Some(last) = old.last_mut().filter(|last| !last.text.ends_with('\n')) {
        last.text.push('\n');
    }
    [old, new].concat()
}

/// Returns true if a change is inside `](…)` or `$…$`, where the apps cannot highlight it.
fn changes_url_or_math(line: &[DiffRun]) -> bool {
    let (mut closer, mut previous, mut is_changed) = (None, ' ', false);
    for run in line {
        if run.change != DiffKind::Kept {
            (previous, is_changed) = (' ', closer.is_some());
            continue;
        }
        for next in run.text.chars() {
            match (closer, previous, next) {
                (_, '$', '$') => {}
                (Some(end), _, _) if next == end && is_changed => return true,
                (Some(end), _, _) if next == end => closer = None,
                (_, ']', '(') => (closer, is_changed) = (Some(')'), false),
                (None, _, '$') => closer = Some('$'),
                _ => {}
            }
            previous = next;
        }
    }
    false
}

/// Returns the leading characters that may mark a heading, quote, list item, task or code block.
fn prefix(line: &[DiffRun]) -> String {
    let chars = line.iter().flat_map(|run| run.text.chars());
    chars.take_while(|next| next.is_ascii_digit() || "#>-*+. [x]`".contains(*next)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `parts` contains a line's unchanged prefix, removed text, added text and unchanged suffix.
    fn texts(parts: [&str; 4]) -> Vec<String> {
        let kinds = [DiffKind::Kept, DiffKind::Removed, DiffKind::Added, DiffKind::Kept];
        let runs = [0, 1, 2, 3].map(|at| DiffRun { text: parts[at].into(), change: kinds[at], author: None });
        separate_lines(&runs).into_iter().map(|run| run.text).collect()
    }

    #[test]
    fn changes_to_hidden_markup_show_both_old_and_new_text() {
        assert_eq!(texts(["[pay](", "a", "b", ".org)"]), ["[pay](a.org)\n", "[pay](b.org)"]);
        assert_eq!(texts(["$y=1", "0", "", "$"]), ["$y=10$\n", "$y=1$"]);
        assert_eq!(texts(["", "# ", "", "Plan"]), ["# Plan\n", "Plan"]);
    }

    #[test]
    fn changes_to_visible_text_are_shown_inline() {
        assert_eq!(texts(["[tea](a) is $", "3", "5", "."]), ["[tea](a) is $", "3", "5", "."]);
        assert_eq!(texts(["", "", "- tea", "\n"]), ["- tea", "\n"]);
    }
}

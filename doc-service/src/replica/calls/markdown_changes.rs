//! Keeps a diff valid Markdown, because the apps render removed and added text as one document.

use rustidocs_document::history::schema::{DiffKind, DiffRun};

/// Shows a line as removed and added in full if mixing its two versions would break its markup.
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
                result.extend(separate(std::mem::take(&mut line)));
            }
        }
    }
    result.extend(separate(line));
    result.dedup_by(|next, last| {
        let continues = (next.change, next.author) == (last.change, last.author);
        if continues {
            last.text += &next.text;
        }
        continues
    });
    result
}

fn separate(line: Vec<DiffRun>) -> Vec<DiffRun> {
    let version = |change: DiffKind| -> Option<Vec<DiffRun>> {
        let editor = line.iter().find(|run| run.change == change)?.author;
        let runs = line.iter().filter(|run| [change, DiffKind::Kept].contains(&run.change));
        Some(
            runs.map(|run| DiffRun { text: run.text.clone(), change, author: run.author.or(editor) })
                .collect(),
        )
    };
    let (Some(mut old), Some(new)) = (version(DiffKind::Removed), version(DiffKind::Added)) else {
        return line;
    };
    let changes_markup = line.iter().enumerate().any(|(index, run)| {
        let has_prefix = index == 0 && !prefix(std::slice::from_ref(run)).is_empty();
        run.change != DiffKind::Kept && (has_prefix || run.text.contains('|'))
    });
    if !changes_markup && prefix(&old) == prefix(&new) {
        return line;
    }
    if let Some(last) = old.last_mut().filter(|last| !last.text.ends_with('\n')) {
        last.text.push('\n');
    }
    [old, new].concat()
}

/// Returns the leading characters that may mark a heading, quote, list item, task or code block.
fn prefix(line: &[DiffRun]) -> String {
    let chars = line.iter().flat_map(|run| run.text.chars());
    chars.take_while(|next| next.is_ascii_digit() || "#>-*+. [x]`".contains(*next)).collect()
}

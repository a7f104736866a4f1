//! Checks the line width of comments and Markdown prose.

/// Maximum comment line width, in characters. Matches the code width in `rustfmt.toml`.
const COMMENT_COLUMNS: usize = 110;

/// Maximum prose line width, in characters.
const PROSE_COLUMNS: usize = 100;

/// Checks one file. `name` is its path in the repository.
pub(super) fn check(name: &str, text: &str, faults: &mut Vec<String>) {
    let markdown = name.ends_with(".md");
    let columns = if markdown { PROSE_COLUMNS } else { COMMENT_COLUMNS };
    let mut is_code = false;
    for (number, line) in text.lines().enumerate() {
        is_code ^= markdown && line.trim_start().starts_with("```");
        let is_text = if markdown { !is_code && is_prose(line) } else { line.trim_start().starts_with("//") };
        let length = line.chars().count();
        if is_text && length > columns {
            faults.push(format!(
                "{name}:{}: the line is {length} characters long; the limit is {columns}",
                number + 1
            ));
        }
    }
}

/// Returns false for tables, images and code samples, which cannot be wrapped.
fn is_prose(line: &str) -> bool {
    !["|", "![", "    "].iter().any(|start| line.starts_with(start))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn violation_count(name: &str, text: &str) -> usize {
        let mut faults = Vec::new();
        check(name, text, &mut faults);
        faults.len()
    }

    #[test]
    fn line_width_limit_applies_only_to_comments_and_prose() {
        let long = "x ".repeat(60);
        assert_eq!(violation_count("a.rs", &format!("/// {long}")), 1);
        assert_eq!(violation_count("a.rs", &long), 0);
        assert_eq!(violation_count("a.md", &long), 1);
        assert_eq!(violation_count("a.md", &format!("| {long}\n```\n{long}\n```\n    {long}")), 0);
    }
}

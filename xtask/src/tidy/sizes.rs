//! Checks the length of source files, and their number per folder, in all languages.

use std::collections::BTreeMap;

/// The file extensions of source code.
pub(super) const SOURCE_EXTENSIONS: &[&str] = &["rs", "ts", "js", "mjs", "css", "py", "lua", "sh"];

/// Maximum number of lines per file. A longer file likely has more than one responsibility.
const FILE_LINES_MAX: usize = 600;

/// Maximum number of source files per folder, not counting subfolders.
const FOLDER_FILES_MAX: usize = 35;

/// The start of a generated file. Its length is not limited, because it cannot be split by hand.
const GENERATED_MARKER: &str = "// Generated ";

/// Checks `files`, given as their paths in the repository and their contents.
pub(super) fn check(files: &[(String, String)], faults: &mut Vec<String>) {
    let mut folders: BTreeMap<&str, usize> = BTreeMap::new();
    for (name, text) in files.iter().filter(|(name, _)| is_source(name)) {
        let lines = text.lines().count();
        if lines > FILE_LINES_MAX && !text.starts_with(GENERATED_MARKER) {
            faults.push(format!("{name}: {lines} lines; split files longer than {FILE_LINES_MAX} lines"));
        }

        let folder = name.rsplit_once('/').map_or(".", |(folder, _)| folder);
        *folders.entry(folder).or_default() += 1;
    }

    for (folder, count) in folders {
        if count > FOLDER_FILES_MAX {
            faults.push(format!(
                "{folder}: {count} source files; split folders with more than {FOLDER_FILES_MAX}"
            ));
        }
    }
}

fn is_source(name: &str) -> bool {
    name.rsplit_once('.').is_some_and(|(_, extension)| SOURCE_EXTENSIONS.contains(&extension))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn violations(files: &[(String, String)]) -> Vec<String> {
        let mut faults = Vec::new();
        check(files, &mut faults);
        faults
    }

    fn file(name: &str, first_line: &str, lines: usize) -> (String, String) {
        (name.to_owned(), format!("{first_line}{}", "\n".repeat(lines)))
    }

    #[test]
    fn rejects_long_files_in_any_language() {
        for name in ["src/a.rs", "src/a.ts", "tests/a.mjs"] {
            assert!(violations(&[file(name, "", FILE_LINES_MAX)]).is_empty(), "{name}");
            assert_eq!(violations(&[file(name, "", FILE_LINES_MAX + 1)]).len(), 1, "{name}");
        }
    }

    #[test]
    fn generated_files_and_prose_can_be_long() {
        let generated = file("src/a.ts", "// Generated from the Rust types.", FILE_LINES_MAX + 1);
        let prose = file("README.md", "", FILE_LINES_MAX + 1);
        assert!(violations(&[generated, prose]).is_empty());
    }

    #[test]
    fn rejects_crowded_folders() {
        let mut files: Vec<_> = (0..FOLDER_FILES_MAX).map(|n| file(&format!("src/{n}.ts"), "", 1)).collect();
        files.extend([file("src/README.md", "", 1), file("src/inner/a.ts", "", 1)]);
        assert!(violations(&files).is_empty());

        files.push(file("src/a.rs", "", 1));
        assert_eq!(violations(&files), ["src: 36 source files; split folders with more than 35"]);
    }
}

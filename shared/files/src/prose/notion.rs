//! Notion's export. Each file name ends in the page's id, subpages are in a folder named like their parent's
//! file, and a database is a CSV file with a folder of pages for its rows.

use std::collections::{BTreeMap, BTreeSet};

use percent_encoding::percent_decode_str;
use rustidocs_document::catalog::paths::path_keys;
use rustidocs_markdown::{Link, links, local_path, plain_text, title_for_import};
use shared::limits::{DOCUMENT_TITLE_BYTES_MAX, FOLDER_BYTES_MAX};

use super::Notes;
use crate::losses::LossKind;
use crate::package::resolve_path;

/// The folder that receives the documents.
const ROOT: &str = "Notion";

/// The number of hexadecimal digits in an id.
const ID_DIGITS: usize = 32;

/// Maximum length of a folder's name, in bytes. Short names leave room for deeply nested pages.
const FOLDER_NAME_BYTES_MAX: usize = 60;

/// Maximum length of a callout's emoji, in bytes.
const EMOJI_BYTES_MAX: usize = 32;

/// Returns true if most of these documents and databases are named as in a Notion export.
pub(super) fn is_export(paths: &[&String]) -> bool {
    2 * paths.iter().filter(|it| id(it).is_some()).count() > paths.len()
}

/// Returns true for the CSV file of a database.
pub(super) fn is_database(path: &str) -> bool {
    path.ends_with(".csv") && id(path).is_some()
}

/// Returns true for the list of files that Notion generates, and for a view of a database whose complete
/// version is among the `paths`.
pub(super) fn is_redundant(path: &str, paths: &BTreeSet<String>) -> bool {
    let is_index = path.strip_suffix("index.html").is_some_and(|folder| folder.split('/').all(is_wrapper));
    is_index || path.strip_suffix(".csv").is_some_and(|stem| paths.contains(&format!("{stem}_all.csv")))
}

fn is_wrapper(folder: &str) -> bool {
    folder.is_empty() || folder.starts_with("Export-")
}

/// Removes the extension, and the suffix of a complete database.
fn stem(path: &str) -> &str {
    let endings = [".md", ".html", "_all.csv", ".csv"];
    endings.iter().find_map(|it| path.strip_suffix(it)).unwrap_or(path)
}

/// Returns the id at the end of a path or of the path of a URL.
fn id(path: &str) -> Option<&str> {
    let (name, id) = stem(path).split_at_checked(stem(path).len().checked_sub(ID_DIGITS)?)?;
    (name.ends_with([' ', '-', '/']) && id.bytes().all(|it| it.is_ascii_hexdigit())).then_some(id)
}

/// Returns the last segment of a path, without the id and the extension.
fn plain_name(path: &str) -> &str {
    let name = stem(path.rsplit('/').next().unwrap_or(path));
    let name = id(path).and_then(|id| name.strip_suffix(id)).unwrap_or(name).trim();
    if name.is_empty() { "Untitled" } else { name }
}

/// Returns a page's title. A file name is truncated and lacks some punctuation, unlike the first heading.
pub(super) fn title(path: &str, markdown: &str) -> String {
    let name = plain_name(path);
    let letters = |text: &str| text.replace(|it: char| !it.is_alphanumeric(), "");
    let heading = markdown.lines().find(|it| it.starts_with("# ")).map(plain_text).unwrap_or_default();
    let heading = heading.trim();
    let is_title = !heading.is_empty()
        && letters(heading).starts_with(&letters(name))
        && heading.len() < DOCUMENT_TITLE_BYTES_MAX / 2;
    if is_title { heading } else { name }.replace(char::is_control, " ")
}

/// Rewrites Notion's `<aside>` blocks as callouts, and relations and file properties as links. Escapes text
/// that would be hidden. `has_file` says whether a path relative to the page leads to a file in the export.
pub(super) fn convert(markdown: &str, has_file: impl Fn(&str) -> bool) -> String {
    let mut out: Vec<String> = Vec::new();
    // The indentation of each open callout.
    let mut open: Vec<&str> = Vec::new();
    let mut is_in_code = false;
    let mut lines = markdown.lines().peekable();
    let is_blank = |line: &&str| line.trim().is_empty();
    while let Some(line) = lines.next() {
        is_in_code ^= line.trim_start().starts_with("```");
        if !is_in_code && line.trim() == "<aside>" {
            open.push(&line[..line.len() - line.trim_start().len()]);
            let is_emoji = |line: &&str| {
                line.trim().len() <= EMOJI_BYTES_MAX
                    && !line.trim().contains(|it: char| it.is_ascii() || it.is_alphanumeric())
            };
            let is_icon =
                |line: &&str| line.trim().starts_with("<img ") && line.trim().ends_with("40px\" />");
            lines.next_if(is_icon);
            let emoji = lines.next_if(is_emoji).unwrap_or_default().trim();
            lines.next_if(is_blank);
            out.push(quoted(format!("[!NOTE] {emoji}").trim_end(), &open));
        } else if !is_in_code && line.trim() == "</aside>" && !open.is_empty() {
            out.pop_if(|last| *last == quoted("", &open));
            open.pop();
        } else if is_in_code {
            out.push(quoted(line, &open));
        } else {
            let linked = link_relations(line).or_else(|| link_files(line, &has_file));
            out.push(quoted(&escape_comments(linked.as_deref().unwrap_or(line)), &open));
        }
    }
    out.join("\n") + "\n"
}

/// Escapes whatever would open a comment outside a line's code spans. In Notion, it is ordinary text.
fn escape_comments(line: &str) -> String {
    let escape =
        |text: &str| text.replace("%%", r"\%\%").replace("<!--", "&lt;!--").replace("<style", "&lt;style");
    let pieces = line.split('`').zip([false, true].into_iter().cycle());
    let pieces: Vec<_> =
        pieces.map(|(text, is_code)| if is_code { text.to_owned() } else { escape(text) }).collect();
    pieces.join("`")
}

/// Rewrites a property such as `Project: Garden (Garden%20ID.md), Roof (Roof%20ID.md)`.
fn link_relations(line: &str) -> Option<String> {
    let (name, pages) = line.strip_suffix(')')?.split_once(": ")?;
    let link = |page: &str| {
        let (title, url) = page.rsplit_once(" (")?;
        let is_page = !url.contains(' ')
            && id(&percent_decode_str(url.split('?').next()?).decode_utf8_lossy()).is_some();
        (is_page && !title.contains(['[', ']'])).then(|| format!("[{title}]({url})"))
    };
    let links: Vec<_> = pages.split("), ").map(link).collect::<Option<_>>()?;
    Some(format!("{name}: {}", links.join(", ")))
}

/// Rewrites a property such as `Files: ../Plan%201.pdf, ../roof.png`.
fn link_files(line: &str, has_file: impl Fn(&str) -> bool) -> Option<String> {
    let (name, values) = line.split_once(": ")?;
    let link = |url: &str| {
        let path = local_path(url).filter(|path| !url.contains([' ', '<', '>']) && has_file(path))?;
        let label = path.rsplit('/').next()?.replace('[', "\\[").replace(']', "\\]");
        Some(format!("[{label}](<{url}>)"))
    };
    // The list can also have the addresses of files on other servers.
    let values: Vec<_> = values.split(", ").map(|it| link(it).unwrap_or_else(|| it.to_owned())).collect();
    Some(format!("{name}: {}", values.join(", ")))
}

/// Puts a line inside the callouts with these indentations.
fn quoted(line: &str, open: &[&str]) -> String {
    let mut prefix = String::new();
    let mut indent = "";
    for inner in open {
        prefix.extend([inner.strip_prefix(indent).unwrap_or_default(), "> "]);
        indent = inner;
    }
    let line = line.strip_prefix(indent).unwrap_or(line);
    if line.is_empty() { prefix.trim_end().to_owned() } else { prefix + line }
}

/// Gives the notes their folders and unique titles, and rewrites the links between them. `paths` has the path
/// of each note in the archive.
pub(super) fn arrange(read: &mut Notes, paths: &[String]) {
    let mut order: Vec<usize> = (0..paths.len().min(read.notes.len())).collect();
    order.sort_by_key(|at| paths[*at].matches('/').count());
    // The title of each page, by the path of its folder in the archive.
    let mut titles: BTreeMap<&str, String> = BTreeMap::new();
    let mut taken = BTreeSet::new();
    for at in order {
        let note = &mut read.notes[at];
        note.folder = folder(&paths[at], &titles);
        let wanted = note.title.clone();
        for number in 2.. {
            if taken.insert(path_keys(&format!("{}/{}", note.folder, note.title))) {
                break;
            }
            note.title = title_for_import(&format!("{wanted} ({number})"), true);
        }
        titles.entry(stem(&paths[at])).or_insert(note.title.clone());
    }

    let mut targets = BTreeMap::new();
    for (note, path) in read.notes.iter().zip(paths) {
        targets.insert(id(path).unwrap_or(path).to_owned(), (note.folder.clone(), note.title.clone()));
    }
    let mut notes = std::mem::take(&mut read.notes);
    for (note, path) in notes.iter_mut().zip(paths).filter(|(note, _)| !note.is_spreadsheet) {
        let mut text = String::new();
        let mut copied = 0;
        for link in links(&note.text).iter().filter(|it| !it.is_image) {
            let Some(key) = target_key(link, path) else { continue };
            let Some((folder, title)) = targets.get(&key) else {
                if local_path(&link.url).is_some_and(|it| id(&it).is_some() && stem(&it) != it) {
                    read.record_loss(LossKind::Links, &note.title);
                }
                continue;
            };
            let url = relative_url(&note.folder, folder, title);
            let is_blank = note.text[link.range.clone()].starts_with("[](");
            let (range, new) = match link.url_range(&note.text).filter(|_| !is_blank) {
                Some(range) => (range, url),
                None => {
                    let label =
                        if link.text.is_empty() || link.text == link.url { title } else { &link.text };
                    (
                        link.range.clone(),
                        format!("[{}]({url})", label.replace('[', "\\[").replace(']', "\\]")),
                    )
                }
            };
            if let Some(before) = note.text.get(copied..range.start) {
                text.extend([before, &new]);
                copied = range.end;
            }
        }
        note.text = text + &note.text[copied..];
    }
    read.notes = notes;
}

/// Returns the folder for a file. Pages that are nested too deeply go into the deepest folder that fits.
fn folder(path: &str, titles: &BTreeMap<&str, String>) -> String {
    let mut folder = ROOT.to_owned();
    for (end, _) in path.match_indices('/').filter(|(end, _)| !path[..*end].split('/').all(is_wrapper)) {
        let name = titles.get(&path[..end]).map_or(plain_name(&path[..end]), String::as_str);
        let name = name[..name.floor_char_boundary(FOLDER_NAME_BYTES_MAX)].trim().replace('/', "-");
        if folder.len() + name.len() >= FOLDER_BYTES_MAX {
            break;
        }
        folder = format!("{folder}/{name}");
    }
    folder
}

/// Returns the id of the page that a link in the file at `path` refers to, or else the target's path.
fn target_key(link: &Link, path: &str) -> Option<String> {
    if let Some(target) = local_path(&link.url) {
        let folder = path.rsplit_once('/').map_or("", |(folder, _)| folder);
        return Some(id(&target).map_or_else(|| resolve_path(folder, &target), str::to_owned));
    }
    let page = link.url.strip_prefix("https://www.notion.so")?.split(['?', '#']).next()?;
    id(&percent_decode_str(page).decode_utf8_lossy()).map(str::to_owned)
}

/// Returns the URL that leads from one folder to exactly the document with this folder and title.
fn relative_url(from: &str, folder: &str, title: &str) -> String {
    let shared = from.split('/').zip(folder.split('/')).take_while(|(one, other)| one == other).count();
    let up = from.split('/').count() - shared;
    let down: Vec<_> = folder.split('/').skip(shared).chain([title]).collect();
    let mut url = if up == 0 { "./".to_owned() } else { "../".repeat(up) };
    for letter in down.join("/").chars() {
        if " %#?&()<>[]|\\\"`$".contains(letter) {
            url += &format!("%{:02X}", u32::from(letter));
        } else {
            url.push(letter);
        }
    }
    url
}

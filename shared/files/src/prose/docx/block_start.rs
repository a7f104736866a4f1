//! Hidden bookmarks that mark where a quote, a callout or a code block starts. Word has no place for the kind
//! of a callout or the language of code, but word processors preserve bookmarks.

use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

use crate::element::Element;
use crate::prose::flow::Paragraph;

/// The prefixes of the bookmarks' names. A unique number, an underscore and the kind or language follow.
pub(super) const QUOTE: &str = "_Quote";
pub(super) const CODE: &str = "_Code";

/// The first bookmark id. The lower ones belong to headings and comments.
const FIRST_ID: usize = 10_000_000;

/// Returns the XML of a paragraph's bookmarks. `count` is the number of those written so far.
pub(super) fn write(paragraph: &Paragraph, count: &mut usize) -> String {
    let mut xml = String::new();
    for (prefix, detail) in [(QUOTE, &paragraph.starts_quote), (CODE, &paragraph.starts_code)] {
        let Some(detail) = detail else { continue };
        *count += 1;
        // A name can only have letters, digits and underscores.
        let detail = utf8_percent_encode(detail, NON_ALPHANUMERIC).to_string().replace('%', "_");
        let id = FIRST_ID + *count;
        xml += &format!(r#"<w:bookmarkStart w:id="{id}" w:name="{prefix}{count}_{detail}"/>"#);
        xml += &format!(r#"<w:bookmarkEnd w:id="{id}"/>"#);
    }
    xml
}

/// Returns the kind or language in a paragraph's bookmark with this prefix. It may be empty.
pub(super) fn read(paragraph: &Element, prefix: &str) -> Option<String> {
    paragraph.find_all("bookmarkStart").into_iter().find_map(|bookmark| {
        let name = bookmark.attribute("name")?;
        let (number, detail) = name.strip_prefix(prefix)?.split_once('_')?;
        number.parse::<usize>().ok()?;
        Some(percent_decode_str(&detail.replace('_', "%")).decode_utf8_lossy().into_owned())
    })
}

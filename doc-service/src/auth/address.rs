//! The address of the page, with a token in its fragment. A browser sends no fragment to the server, so no
//! log sees the token.

use shared::names::DocumentId;

/// Path and fragment of a document's page, or of the list of documents.
pub fn path(document: Option<&DocumentId>, token: &str) -> String {
    let path = document.map_or_else(|| "/".to_owned(), DocumentId::page_path);
    format!("{path}#{token}")
}

/// Path and fragment of an invitation.
pub fn invitation(token: &str) -> String {
    format!("/#join={token}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slashes_stay_and_other_signs_are_written_as_bytes() {
        let id = "project/42/été?".parse().unwrap();
        assert_eq!(path(Some(&id), "T"), "/d/project/42/%C3%A9t%C3%A9%3F#T");
        assert_eq!(path(None, "T"), "/#T");
    }

    #[test]
    fn a_browser_finds_no_other_document_by_dots() {
        for (id, page) in [
            ("mine/../yours", "/d/mine%2F..%2Fyours#T"),
            ("a/./b", "/d/a%2F.%2Fb#T"),
            ("a//b", "/d/a%2F%2Fb#T"),
            ("a/..b/c.", "/d/a/..b/c.#T"),
        ] {
            assert_eq!(path(Some(&id.parse().unwrap()), "T"), page);
        }
    }
}

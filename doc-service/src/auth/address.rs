//! Web app URLs with a token in the fragment. Browsers do not send fragments, so the token stays out of logs.

use shared::names::DocumentId;

/// Path and fragment for a document or the document list.
pub fn path(document: Option<&DocumentId>, token: &str) -> String {
    let path = document.map_or_else(|| "/".to_owned(), DocumentId::web_app_path);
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
    fn percent_encoding_preserves_slashes() {
        let id = "project/42/été?".parse().unwrap();
        assert_eq!(path(Some(&id), "T"), "/d/project/42/%C3%A9t%C3%A9%3F#T");
        assert_eq!(path(None, "T"), "/#T");
    }

    #[test]
    fn dot_segments_cannot_resolve_to_another_document() {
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

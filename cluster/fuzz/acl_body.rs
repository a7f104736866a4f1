//! The body of the fuzz target `acl`. A test of the node runs it too.

use cluster::acl::lines::{lines, words};
use cluster::acl::user::{Grammar, User};
use cluster::server::access::needs::CATALOG;

/// Applies each line of these bytes to a user, as one rule. The user's line in a file must then make the same
/// user again, because that is how users are stored. Returns the number of rules that were accepted.
pub(crate) fn rules(bytes: &[u8]) -> usize {
    let grammar = Grammar { catalog: &CATALOG, all_channels: bytes.len().is_multiple_of(2) };
    let (mut user, mut accepted) = (User::new(b"ana", grammar), 0);
    for rule in lines(bytes) {
        if let Ok(changed) = user.clone().with(&[rule], grammar) {
            (user, accepted) = (changed, accepted + 1);
        }
    }
    let (line, grammar) = (user.line(), Grammar { all_channels: !grammar.all_channels, ..grammar });
    let again = User::new(b"ana", grammar).with(&words(&line).skip(2).collect::<Vec<_>>(), grammar);
    assert!(again.is_ok_and(|again| again == user), "{} from {}", line.escape_ascii(), bytes.escape_ascii());
    accepted
}

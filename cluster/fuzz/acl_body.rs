//! The body of the `acl` fuzz target. The node's test suite also runs this code.

use cluster::acl::acl_file::{split_lines, split_words};
use cluster::acl::user::{AclUser, RuleContext};
use cluster::server::access::requirements::CATALOG;

/// Applies each input line to a user as an ACL rule, then checks that the user round-trips through the ACL
/// file format. Returns the number of accepted rules.
pub(crate) fn fuzz_rules(bytes: &[u8]) -> usize {
    let grammar = RuleContext { catalog: &CATALOG, all_channels: bytes.len().is_multiple_of(2) };
    let (mut user, mut accepted) = (AclUser::new(b"ana", grammar), 0);
    for rule in split_lines(bytes) {
        if let Ok(changed) = user.clone().with_rules(&[rule], grammar) {
            (user, accepted) = (changed, accepted + 1);
        }
    }
    let (line, grammar) =
        (user.to_acl_line(), RuleContext { all_channels: !grammar.all_channels, ..grammar });
    let again =
        AclUser::new(b"ana", grammar).with_rules(&split_words(&line).skip(2).collect::<Vec<_>>(), grammar);
    assert!(again.is_ok_and(|again| again == user), "{} from {}", line.escape_ascii(), bytes.escape_ascii());
    accepted
}

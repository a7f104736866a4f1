//! Errors in ACL rules. The messages match those of Redis.

/// The reason a single rule was rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum RuleErrorKind {
    /// Not a valid rule.
    #[error("Syntax error")]
    Syntax,
    /// Unknown command or category.
    #[error("Unknown command or category name in ACL")]
    Unknown,
    /// The rule tries to match on the first argument of a subcommand.
    #[error("Allowing first-arg of a subcommand is not supported")]
    ArgumentOfSubcommand,
    /// A key pattern follows `allkeys`.
    #[error(
        "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. Try 'resetkeys' to start with an empty list of patterns"
    )]
    AfterAllKeys,
    /// A channel pattern follows `allchannels`.
    #[error(
        "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any effect. Try 'resetchannels' to start with an empty list of channels"
    )]
    AfterAllChannels,
    /// The password to remove does not exist.
    #[error("The password you are trying to remove from the user does not exist")]
    NoSuchPassword,
    /// Malformed password hash.
    #[error(
        "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters"
    )]
    Hash,
    /// Invalid database number.
    #[error("The provided database ID is out of range")]
    Database,
}

/// An error in a user's rules.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RuleError {
    /// The name cannot be stored in a file.
    #[error("Usernames can't contain spaces or null characters")]
    Name,
    /// This rule was rejected.
    #[error("Error in ACL SETUSER modifier '{0}': {1}")]
    Rule(String, RuleErrorKind),
    /// The selector that starts at this token has no closing parenthesis.
    #[error("Unmatched parenthesis in acl selector starting at '{0}'.")]
    Parenthesis(String),
    /// The rules exceed the given size limit, in bytes.
    #[error("A user's rules must be at most {0} bytes")]
    TooLong(usize),
}

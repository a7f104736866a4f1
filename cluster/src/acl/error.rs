//! The reasons why a rule is refused, in the words of Redis.

/// The reason why one rule is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Reason {
    /// It is no rule.
    #[error("Syntax error")]
    Syntax,
    /// It names an unknown command or category.
    #[error("Unknown command or category name in ACL")]
    Unknown,
    /// It names the first argument of a subcommand.
    #[error("Allowing first-arg of a subcommand is not supported")]
    ArgumentOfSubcommand,
    /// It adds keys to all keys.
    #[error(
        "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. Try 'resetkeys' to start with an empty list of patterns"
    )]
    AfterAllKeys,
    /// It adds channels to all channels.
    #[error(
        "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any effect. Try 'resetchannels' to start with an empty list of channels"
    )]
    AfterAllChannels,
    /// It removes a password that the user does not have.
    #[error("The password you are trying to remove from the user does not exist")]
    NoSuchPassword,
    /// Its hash is malformed.
    #[error(
        "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters"
    )]
    Hash,
    /// It names a database that cannot exist.
    #[error("The provided database ID is out of range")]
    Database,
}

/// The reason why the rules of a user are refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RuleError {
    /// The name cannot be written into a file.
    #[error("Usernames can't contain spaces or null characters")]
    Name,
    /// This rule is refused.
    #[error("Error in ACL SETUSER modifier '{0}': {1}")]
    Rule(String, Reason),
    /// The selector that begins with this word has no end.
    #[error("Unmatched parenthesis in acl selector starting at '{0}'.")]
    Parenthesis(String),
    /// The rules are longer than this many bytes.
    #[error("The rules of a user take at most {0} bytes")]
    TooLong(usize),
}

//! An ACL user: passwords, selectors, and the rules that modify them.

use ring::digest::{SHA256, digest};

use super::catalog::Catalog;
use super::error::{RuleError, RuleErrorKind};
use super::selector::{Selector, is_word};

/// The user for unauthenticated connections.
pub const DEFAULT: &[u8] = b"default";

/// Maximum size of a user's `ACL LIST` line, in bytes. The limit also applies to the rules passed in a single
/// update.
pub const USER_BYTES_MAX: usize = 64 * 1024;

/// The SHA-256 of a password, as 64 hexadecimal digits.
pub fn hash(password: &[u8]) -> Vec<u8> {
    hex(digest(&SHA256, password).as_ref())
}

/// Encodes bytes as lowercase hex.
pub fn hex(bytes: &[u8]) -> Vec<u8> {
    bytes
        .iter()
        .flat_map(|byte| [byte >> 4, byte & 15])
        .map(|digit| b"0123456789abcdef"[usize::from(digit)])
        .collect()
}

/// Context needed to interpret a rule.
#[derive(Clone, Copy)]
pub struct RuleContext<'c> {
    /// The command catalog.
    pub catalog: &'c Catalog,
    /// True if new selectors allow all channels (`acl-pubsub-default allchannels`).
    pub all_channels: bool,
}

/// An ACL user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AclUser {
    name: Vec<u8>,
    is_on: bool,
    /// Password hashes. `None` accepts any password (`nopass`).
    passwords: Option<Vec<Vec<u8>>>,
    /// The root selector (rules outside parentheses), followed by any additional selectors.
    selectors: Vec<Selector>,
}

impl AclUser {
    /// Creates a disabled user with no permissions.
    pub fn new(name: &[u8], grammar: RuleContext<'_>) -> AclUser {
        let selectors = vec![Selector::new(grammar.catalog, grammar.all_channels)];
        AclUser { name: name.to_vec(), is_on: false, passwords: Some(Vec::new()), selectors }
    }

    /// Returns the user with these rules applied. A selector can span several words.
    ///
    /// # Errors
    ///
    /// Fails if the name or a rule is invalid, or if the rules are too long.
    pub fn with_rules(mut self, rules: &[&[u8]], grammar: RuleContext<'_>) -> Result<AclUser, RuleError> {
        if self.name.is_empty() || !is_word(&self.name) {
            return Err(RuleError::Name);
        }
        if rules.iter().map(|word| word.len() + 1).sum::<usize>() > USER_BYTES_MAX {
            return Err(RuleError::TooLong(USER_BYTES_MAX));
        }
        let text = |word: &[u8]| String::from_utf8_lossy(word).into_owned();
        let mut rest = rules;
        while let Some(first) = rest.first() {
            let last = if first.starts_with(b"(") {
                rest.iter().position(|word| word.ends_with(b")"))
            } else {
                Some(0)
            };
            let (rule, behind) = rest.split_at(last.ok_or_else(|| RuleError::Parenthesis(text(first)))? + 1);
            let rule = rule.join(&b' ');
            self.apply(&rule, grammar).map_err(|reason| RuleError::Rule(text(&rule), reason))?;
            rest = behind;
        }
        if self.to_acl_line().len() > USER_BYTES_MAX {
            return Err(RuleError::TooLong(USER_BYTES_MAX));
        }
        Ok(self)
    }

    fn apply(&mut self, rule: &[u8], grammar: RuleContext<'_>) -> Result<(), RuleErrorKind> {
        match &rule.to_ascii_lowercase()[..] {
            // RESTORE validates every payload, regardless of the user's rules.
            b"" | b"sanitize-payload" | b"skip-sanitize-payload" => {}
            b"on" => self.is_on = true,
            b"off" => self.is_on = false,
            b"nopass" => self.passwords = None,
            b"resetpass" => self.passwords = Some(Vec::new()),
            b"clearselectors" => self.selectors.truncate(1),
            b"reset" => *self = AclUser::new(&self.name, grammar),
            [b'>', ..] => self.add_password(hash(&rule[1..])),
            [b'#', ..] => self.add_password(validate_hash(&rule[1..])?.to_vec()),
            [b'<', ..] => self.remove_password(&hash(&rule[1..]))?,
            [b'!', ..] => self.remove_password(validate_hash(&rule[1..])?)?,
            [b'(', .., b')'] => {
                let mut selector = Selector::new(grammar.catalog, grammar.all_channels);
                for rule in
                    rule[1..rule.len() - 1].split(|byte| *byte == b' ').filter(|rule| !rule.is_empty())
                {
                    // In an ACL file, a rule ending in `)` would be parsed as the end of the selector.
                    if rule.ends_with(b")") {
                        return Err(RuleErrorKind::Syntax);
                    }
                    selector.apply(rule, grammar.catalog)?;
                }
                self.selectors.push(selector);
            }
            _ => self.selectors[0].apply(rule, grammar.catalog)?,
        }
        Ok(())
    }

    fn add_password(&mut self, hash: Vec<u8>) {
        let passwords = self.passwords.get_or_insert_default();
        if !passwords.contains(&hash) {
            passwords.push(hash);
        }
    }

    fn remove_password(&mut self, hash: &[u8]) -> Result<(), RuleErrorKind> {
        let passwords = self.passwords.as_mut().ok_or(RuleErrorKind::NoSuchPassword)?;
        passwords
            .remove(passwords.iter().position(|known| known == hash).ok_or(RuleErrorKind::NoSuchPassword)?);
        Ok(())
    }

    /// Returns the user with its passwords replaced by `requirepass`. An empty password is treated as
    /// `nopass`.
    pub fn with_requirepass(&self, password: &str) -> AclUser {
        AclUser { passwords: (!password.is_empty()).then(|| vec![hash(password.as_bytes())]), ..self.clone() }
    }

    /// Returns the username.
    pub fn name(&self) -> &[u8] {
        &self.name
    }

    /// Returns true if the user can log in.
    pub fn is_enabled(&self) -> bool {
        self.is_on
    }

    /// Returns the password hashes, or `None` if any password is accepted.
    pub fn passwords(&self) -> Option<&[Vec<u8>]> {
        self.passwords.as_deref()
    }

    /// Returns true if the user can log in without a password.
    pub fn allows_passwordless_login(&self) -> bool {
        self.is_on && self.passwords.is_none()
    }

    /// Returns true if the user can log in with this password. Only hashes are compared, so timing reveals
    /// nothing about the password.
    pub fn accepts(&self, password: &[u8]) -> bool {
        self.is_on && self.passwords.as_ref().is_none_or(|known| known.contains(&hash(password)))
    }

    /// Returns the root selector (rules outside parentheses), followed by any additional selectors. A single
    /// selector must allow the entire request.
    pub fn selectors(&self) -> &[Selector] {
        &self.selectors
    }

    /// Returns true if every request is allowed.
    pub fn is_unrestricted(&self) -> bool {
        self.selectors.iter().any(Selector::allows_all)
    }

    /// Returns the user's line for `ACL LIST` and ACL files.
    pub fn to_acl_line(&self) -> Vec<u8> {
        let state = if self.is_on { &b"on"[..] } else { b"off" };
        let mut rules = vec![b"user".to_vec(), self.name.clone(), state.to_vec()];
        match &self.passwords {
            None => rules.push(b"nopass".to_vec()),
            Some(hashes) => rules.extend(hashes.iter().map(|hash| [b"#", &hash[..]].concat())),
        }
        rules.extend(self.selectors[0].rules());
        rules.extend(
            self.selectors[1..].iter().map(|other| [b"(", &other.rules().join(&b' ')[..], b")"].concat()),
        );
        rules.join(&b' ')
    }
}

fn validate_hash(hash: &[u8]) -> Result<&[u8], RuleErrorKind> {
    let is_valid = hash.len() == 64 && hash.iter().all(|digit| matches!(digit, b'0'..=b'9' | b'a'..=b'f'));
    if is_valid { Ok(hash) } else { Err(RuleErrorKind::Hash) }
}

//! One user: its passwords and its selectors, and the rules that change them.

use ring::digest::{SHA256, digest};

use super::catalog::Catalog;
use super::error::{Reason, RuleError};
use super::selector::{Selector, is_word};

/// The user of a connection that has not logged in.
pub const DEFAULT: &[u8] = b"default";

/// Largest length of a user's line in `ACL LIST`, and of the rules of one change, bytes.
pub const USER_BYTES_MAX: usize = 64 * 1024;

/// The SHA-256 of a password, as 64 hexadecimal digits.
pub fn hash(password: &[u8]) -> Vec<u8> {
    hex(digest(&SHA256, password).as_ref())
}

/// Returns bytes as hexadecimal digits in lower case.
pub fn hex(bytes: &[u8]) -> Vec<u8> {
    bytes
        .iter()
        .flat_map(|byte| [byte >> 4, byte & 15])
        .map(|digit| b"0123456789abcdef"[usize::from(digit)])
        .collect()
}

/// The things that the meaning of a rule depends on.
#[derive(Clone, Copy)]
pub struct Grammar<'c> {
    /// The commands.
    pub catalog: &'c Catalog,
    /// True if a new selector has all channels: `acl-pubsub-default allchannels`.
    pub all_channels: bool,
}

/// One user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct User {
    name: Vec<u8>,
    is_on: bool,
    /// The hashes of its passwords. `None` means that any password will do: `nopass`.
    passwords: Option<Vec<Vec<u8>>>,
    /// The selector of the rules outside parentheses, then the others.
    selectors: Vec<Selector>,
}

impl User {
    /// Creates a user that is off and may do nothing.
    pub fn new(name: &[u8], grammar: Grammar<'_>) -> User {
        let selectors = vec![Selector::new(grammar.catalog, grammar.all_channels)];
        User { name: name.to_vec(), is_on: false, passwords: Some(Vec::new()), selectors }
    }

    /// Returns the user with these rules applied. A selector may be one word or several.
    ///
    /// # Errors
    ///
    /// The name or a rule is invalid, or the rules are too long.
    pub fn with(mut self, words: &[&[u8]], grammar: Grammar<'_>) -> Result<User, RuleError> {
        if self.name.is_empty() || !is_word(&self.name) {
            return Err(RuleError::Name);
        }
        if words.iter().map(|word| word.len() + 1).sum::<usize>() > USER_BYTES_MAX {
            return Err(RuleError::TooLong(USER_BYTES_MAX));
        }
        let text = |word: &[u8]| String::from_utf8_lossy(word).into_owned();
        let mut rest = words;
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
        if self.line().len() > USER_BYTES_MAX {
            return Err(RuleError::TooLong(USER_BYTES_MAX));
        }
        Ok(self)
    }

    fn apply(&mut self, rule: &[u8], grammar: Grammar<'_>) -> Result<(), Reason> {
        match &rule.to_ascii_lowercase()[..] {
            // RESTORE checks every payload, whatever a user's rules say.
            b"" | b"sanitize-payload" | b"skip-sanitize-payload" => {}
            b"on" => self.is_on = true,
            b"off" => self.is_on = false,
            b"nopass" => self.passwords = None,
            b"resetpass" => self.passwords = Some(Vec::new()),
            b"clearselectors" => self.selectors.truncate(1),
            b"reset" => *self = User::new(&self.name, grammar),
            [b'>', ..] => self.add_password(hash(&rule[1..])),
            [b'#', ..] => self.add_password(valid_hash(&rule[1..])?.to_vec()),
            [b'<', ..] => self.remove_password(&hash(&rule[1..]))?,
            [b'!', ..] => self.remove_password(valid_hash(&rule[1..])?)?,
            [b'(', .., b')'] => {
                let mut selector = Selector::new(grammar.catalog, grammar.all_channels);
                for rule in
                    rule[1..rule.len() - 1].split(|byte| *byte == b' ').filter(|rule| !rule.is_empty())
                {
                    // In a file, such a rule would end its selector.
                    if rule.ends_with(b")") {
                        return Err(Reason::Syntax);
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

    fn remove_password(&mut self, hash: &[u8]) -> Result<(), Reason> {
        let passwords = self.passwords.as_mut().ok_or(Reason::NoSuchPassword)?;
        passwords.remove(passwords.iter().position(|known| known == hash).ok_or(Reason::NoSuchPassword)?);
        Ok(())
    }

    /// Returns the user with the password of `requirepass` in place of its own. Empty means `nopass`.
    pub fn with_requirepass(&self, password: &str) -> User {
        User { passwords: (!password.is_empty()).then(|| vec![hash(password.as_bytes())]), ..self.clone() }
    }

    /// Returns its name.
    pub fn name(&self) -> &[u8] {
        &self.name
    }

    /// Returns true if it may log in.
    pub fn is_on(&self) -> bool {
        self.is_on
    }

    /// Returns the hashes of its passwords, or `None` if any password will do.
    pub fn passwords(&self) -> Option<&[Vec<u8>]> {
        self.passwords.as_deref()
    }

    /// Returns true if it may log in without a password.
    pub fn is_open(&self) -> bool {
        self.is_on && self.passwords.is_none()
    }

    /// Returns true if it may log in with this password. Only hashes are compared, so the time tells nothing
    /// about a password.
    pub fn accepts(&self, password: &[u8]) -> bool {
        self.is_on && self.passwords.as_ref().is_none_or(|known| known.contains(&hash(password)))
    }

    /// Returns its selectors: that of the rules outside parentheses, then the others. One of them must allow
    /// all of a request.
    pub fn selectors(&self) -> &[Selector] {
        &self.selectors
    }

    /// Returns true if it may make every request.
    pub fn may_do_all(&self) -> bool {
        self.selectors.iter().any(Selector::allows_all)
    }

    /// Returns its line in `ACL LIST` and in files.
    pub fn line(&self) -> Vec<u8> {
        let state = if self.is_on { &b"on"[..] } else { b"off" };
        let mut words = vec![b"user".to_vec(), self.name.clone(), state.to_vec()];
        match &self.passwords {
            None => words.push(b"nopass".to_vec()),
            Some(hashes) => words.extend(hashes.iter().map(|hash| [b"#", &hash[..]].concat())),
        }
        words.extend(self.selectors[0].rules());
        words.extend(
            self.selectors[1..].iter().map(|other| [b"(", &other.rules().join(&b' ')[..], b")"].concat()),
        );
        words.join(&b' ')
    }
}

fn valid_hash(hash: &[u8]) -> Result<&[u8], Reason> {
    let is_valid = hash.len() == 64 && hash.iter().all(|digit| matches!(digit, b'0'..=b'9' | b'a'..=b'f'));
    if is_valid { Ok(hash) } else { Err(Reason::Hash) }
}

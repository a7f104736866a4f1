//! ACL selectors. Each selector grants access to a combination of commands, keys, channels and databases.

use super::catalog::Catalog;
use super::error::RuleErrorKind;
use crate::command::args::parse_int;
use crate::glob;

/// Key access modes. If neither is set, any matching pattern is sufficient.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Access {
    /// The value is read.
    pub read: bool,
    /// The key is modified.
    pub write: bool,
}

impl Access {
    /// Read-only.
    pub const READ: Access = Access { read: true, write: false };
    /// Write-only.
    pub const WRITE: Access = Access { read: false, write: true };
    /// Read and write.
    pub const BOTH: Access = Access { read: true, write: true };

    fn includes(self, other: Access) -> bool {
        (self.read || !other.read) && (self.write || !other.write)
    }
}

/// A set of permissions for commands, keys, channels and databases that are evaluated together.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Selector {
    /// True if `command_rules` are applied on top of `+@all`, or false if they are applied on top of `-@all`.
    from_all: bool,
    /// Command rules in order, converted to lowercase. The flag is true for allow (`+`) rules.
    command_rules: Vec<(bool, Vec<u8>)>,
    /// Whether the rules allow each command in the catalog.
    commands: Vec<bool>,
    /// Commands that are allowed only with a specific first argument.
    first_arguments: Vec<(usize, Vec<u8>)>,
    keys: Vec<(Vec<u8>, Access)>,
    channels: Vec<Vec<u8>>,
    /// The allowed database numbers, sorted, or `None` if all databases are allowed.
    databases: Option<Vec<i64>>,
}

/// Returns true if `bytes` can be written as a single token in an ACL line.
pub(super) fn is_word(bytes: &[u8]) -> bool {
    !bytes.iter().any(|byte| byte.is_ascii_whitespace() || matches!(byte, 0 | 0x0b))
}

impl Selector {
    /// Creates a selector that allows no commands or keys.
    pub(super) fn new(catalog: &Catalog, all_channels: bool) -> Selector {
        Selector {
            from_all: false,
            command_rules: Vec::new(),
            commands: vec![false; catalog.0.len()],
            first_arguments: Vec::new(),
            keys: Vec::new(),
            channels: if all_channels { vec![b"*".to_vec()] } else { Vec::new() },
            databases: None,
        }
    }

    /// Applies one rule.
    pub(super) fn apply(&mut self, rule: &[u8], catalog: &Catalog) -> Result<(), RuleErrorKind> {
        if !is_word(rule) {
            return Err(RuleErrorKind::Syntax);
        }
        let lower = rule.to_ascii_lowercase();
        match &lower[..] {
            b"allkeys" | b"~*" => self.keys = vec![(b"*".to_vec(), Access::BOTH)],
            b"resetkeys" => self.keys.clear(),
            b"allchannels" | b"&*" => self.channels = vec![b"*".to_vec()],
            b"resetchannels" => self.channels.clear(),
            b"allcommands" | b"+@all" => self.reset_commands(true),
            b"nocommands" | b"-@all" => self.reset_commands(false),
            b"alldbs" => self.databases = None,
            b"resetdbs" => self.databases = Some(Vec::new()),
            [b'd', b'b', b'=', numbers @ ..] => self.databases = Some(parse_databases(numbers)?),
            [b'~', ..] => self.add_keys(&rule[1..], Access::BOTH)?,
            [b'%', rest @ ..] => {
                let letters = rest.split(|byte| *byte == b'~').next().unwrap_or_default();
                if letters.is_empty() || letters.iter().any(|letter| !b"rw".contains(letter)) {
                    return Err(RuleErrorKind::Syntax);
                }
                let access = Access { read: letters.contains(&b'r'), write: letters.contains(&b'w') };
                self.add_keys(rule.get(letters.len() + 2..).unwrap_or_default(), access)?;
            }
            [b'&', ..] if self.allows_all_channels() => return Err(RuleErrorKind::AfterAllChannels),
            [b'&', ..] if self.channels.iter().any(|known| *known == rule[1..]) => {}
            [b'&', ..] => self.channels.push(rule[1..].to_vec()),
            [sign @ (b'+' | b'-'), name @ ..] => self.set_commands(*sign == b'+', name, catalog)?,
            _ => return Err(RuleErrorKind::Syntax),
        }
        Ok(())
    }

    fn add_keys(&mut self, pattern: &[u8], access: Access) -> Result<(), RuleErrorKind> {
        if self.allows_all_keys(Access::BOTH) {
            return Err(RuleErrorKind::AfterAllKeys);
        }
        match self.keys.iter_mut().find(|(known, _)| known == pattern) {
            Some((_, old)) => *old = Access { read: old.read | access.read, write: old.write | access.write },
            None => self.keys.push((pattern.to_vec(), access)),
        }
        if self.allows_all_keys(Access::BOTH) {
            self.keys.retain(|(pattern, _)| pattern == b"*");
        }
        Ok(())
    }

    fn reset_commands(&mut self, allows: bool) {
        self.from_all = allows;
        self.command_rules.clear();
        self.commands.fill(allows);
        self.first_arguments.clear();
    }

    fn set_commands(&mut self, allows: bool, name: &[u8], catalog: &Catalog) -> Result<(), RuleErrorKind> {
        if let Some(named) = catalog.resolve(name) {
            named.iter().for_each(|command| self.commands[*command] = allows);
            self.first_arguments.retain(|(command, _)| !named.contains(command));
        } else {
            let bar = name
                .iter()
                .rposition(|byte| *byte == b'|')
                .filter(|_| allows)
                .ok_or(RuleErrorKind::Unknown)?;
            let (container, argument) = (&name[..bar], &name[bar + 1..]);
            let command = catalog.find(container).ok_or(RuleErrorKind::Unknown)?;
            let allowed = (command, argument.to_vec());
            match () {
                () if container.contains(&b'|') => return Err(RuleErrorKind::ArgumentOfSubcommand),
                () if argument.is_empty() => return Err(RuleErrorKind::Syntax),
                () if !catalog.subcommands(container).is_empty() => return Err(RuleErrorKind::Unknown),
                () if self.commands[command] || self.first_arguments.contains(&allowed) => return Ok(()),
                () => self.first_arguments.push(allowed),
            }
        }
        // Drop redundant rules: any that the new rule overrides, and any that are implied by the initial
        // `+@all` or `-@all`.
        let is_overridden =
            |old: &[u8]| old.strip_prefix(name).is_some_and(|rest| matches!(rest, [] | [b'|', ..]));
        self.command_rules.retain(|(_, old)| !is_overridden(old));
        self.command_rules.push((allows, name.to_vec()));
        let repeated = self.command_rules.iter().take_while(|(allows, _)| *allows == self.from_all).count();
        self.command_rules.drain(..repeated);
        Ok(())
    }

    /// Returns true if the command at this catalog index is allowed.
    pub fn allows_command(&self, command: usize, first_argument: Option<&[u8]>) -> bool {
        let is_first =
            |allowed: &[u8]| first_argument.is_some_and(|first| first.eq_ignore_ascii_case(allowed));
        self.commands[command]
            || self.first_arguments.iter().any(|(of, first)| *of == command && is_first(first))
    }

    /// Returns true if this access to `key` is allowed.
    pub fn allows_key(&self, key: &[u8], access: Access) -> bool {
        self.keys.iter().any(|(pattern, allowed)| allowed.includes(access) && glob::matches(pattern, key))
    }

    /// Returns true if this access is allowed for every key that matches `pattern`. The selector must contain
    /// either the same pattern or `prefix*`, where `prefix` is a literal prefix of `pattern`.
    pub fn allows_pattern(&self, pattern: &[u8], access: Access) -> bool {
        let covers = |own: &[u8]| {
            let prefix =
                own.strip_suffix(b"*").filter(|prefix| !prefix.iter().any(|byte| b"*?[\\".contains(byte)));
            own == pattern || prefix.is_some_and(|prefix| pattern.starts_with(prefix))
        };
        self.keys.iter().any(|(own, allowed)| allowed.includes(access) && covers(own))
    }

    /// Returns true if this access is allowed for all keys.
    pub fn allows_all_keys(&self, access: Access) -> bool {
        self.keys.iter().any(|(pattern, allowed)| pattern == b"*" && allowed.includes(access))
    }

    /// Returns true if the channel is allowed. A PSUBSCRIBE pattern must be identical to one of the
    /// selector's channel patterns.
    pub fn allows_channel(&self, name: &[u8], is_pattern: bool) -> bool {
        let allows = |own: &Vec<u8>| if is_pattern { own == name } else { glob::matches(own, name) };
        self.allows_all_channels() || self.channels.iter().any(allows)
    }

    fn allows_all_channels(&self) -> bool {
        self.channels.first().is_some_and(|first| first == b"*")
    }

    /// Returns true if this database is allowed.
    pub fn allows_database(&self, number: i64) -> bool {
        self.databases.as_ref().is_none_or(|numbers| numbers.binary_search(&number).is_ok())
    }

    /// Returns true if all databases are allowed.
    pub fn allows_all_databases(&self) -> bool {
        self.databases.is_none()
    }

    /// Returns true if every request is allowed.
    pub(super) fn allows_all(&self) -> bool {
        let commands = self.from_all && self.command_rules.is_empty();
        commands
            && self.allows_all_keys(Access::BOTH)
            && self.allows_all_channels()
            && self.allows_all_databases()
    }

    /// Returns the command rules.
    pub fn command_rules(&self) -> Vec<Vec<u8>> {
        let rule = |allows: bool, name: &[u8]| [if allows { b"+" } else { b"-" }, name].concat();
        let rules = self.command_rules.iter().map(|(allows, name)| rule(*allows, name));
        std::iter::once(rule(self.from_all, b"@all")).chain(rules).collect()
    }

    /// Returns the key rules.
    pub fn key_rules(&self) -> Vec<Vec<u8>> {
        let rule = |(pattern, access): &(Vec<u8>, Access)| match *access {
            Access::READ => [b"%R~", &pattern[..]].concat(),
            Access::WRITE => [b"%W~", &pattern[..]].concat(),
            _ => [b"~", &pattern[..]].concat(),
        };
        self.keys.iter().map(rule).collect()
    }

    /// Returns the channel rules.
    pub fn channel_rules(&self) -> Vec<Vec<u8>> {
        self.channels.iter().map(|pattern| [b"&", &pattern[..]].concat()).collect()
    }

    /// Returns the database rule, or `None` if all databases are allowed.
    pub fn database_rule(&self) -> Option<Vec<u8>> {
        let numbers: Vec<_> = self.databases.as_ref()?.iter().map(i64::to_string).collect();
        Some(if numbers.is_empty() {
            b"resetdbs".to_vec()
        } else {
            format!("db={}", numbers.join(",")).into()
        })
    }

    /// Returns rules that recreate this selector, regardless of `acl-pubsub-default`.
    pub(super) fn rules(&self) -> Vec<Vec<u8>> {
        let mut rules = self.key_rules();
        rules.extend((!self.allows_all_channels()).then(|| b"resetchannels".to_vec()));
        rules.extend(self.channel_rules());
        rules.extend(self.database_rule());
        rules.extend(self.command_rules());
        rules
    }
}

fn parse_databases(list: &[u8]) -> Result<Vec<i64>, RuleErrorKind> {
    let number = |text| match parse_int(text).ok_or(RuleErrorKind::Syntax)? {
        number if (0..=i64::from(i32::MAX)).contains(&number) => Ok(number),
        _ => Err(RuleErrorKind::Database),
    };
    let mut numbers = list.split(|byte| *byte == b',').map(number).collect::<Result<Vec<_>, _>>()?;
    numbers.sort_unstable();
    numbers.dedup();
    Ok(numbers)
}

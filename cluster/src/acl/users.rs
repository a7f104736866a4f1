//! The ACL users on a node. They are loaded from the configuration and then overridden by any changes stored
//! in the shard.
//!
//! Changes are stored in the [`Global::Users`] global, as lines of text:
//!
//! - `user NAME RULE…`: a complete user, as in `ACL LIST`.
//! - `removed NAME`: the user is deleted, regardless of the configuration.
//! - `requirepass default HASH`: the value of `requirepass` at the time the default user was stored. If a
//!   node has a different, non-empty `requirepass`, it uses that password for the default user.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

use super::acl_file::{self, UserTable, split_lines, split_words};
use super::catalog::Catalog;
use super::log::AclLog;
use super::user::{AclUser, DEFAULT, RuleContext, hash};
use crate::config::{Config, RawSettings};
use crate::keyspace::globals::{Global, Globals};

/// All users on a node.
pub struct Users {
    /// Recent denials.
    pub log: AclLog,
    catalog: &'static Catalog,
    /// Configuration change counter, starting at 1.
    configurations: AtomicU64,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// Configured users. Always includes the default user.
    configured: UserTable,
    requirepass: String,
    /// A snapshot of all users as of `version`.
    table: Arc<UserTable>,
    version: u64,
    /// Parsed users, cached by their stored line so that only changed lines are reparsed.
    parsed: BTreeMap<Vec<u8>, Arc<AclUser>>,
}

impl Users {
    /// Loads the configured users from `requirepass` and either `aclfile` or `user` directives.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read, a user is invalid, or both `aclfile` and `user` directives are
    /// specified.
    pub fn new(catalog: &'static Catalog, settings: &RawSettings, config: &Config) -> Result<Users, String> {
        let state = State { requirepass: config.requirepass.clone(), ..State::default() };
        let users = Users {
            log: AclLog::default(),
            catalog,
            configurations: AtomicU64::new(0),
            state: Mutex::new(state),
        };
        let mut table = UserTable::new();
        if let Some(file) = &config.aclfile {
            if let Some(directive) = settings.users.first() {
                return Err(format!(
                    "{}: define users either in the configuration file or in aclfile, not both",
                    directive.location
                ));
            }
            table = acl_file::read(&config.dir.join(file), users.rule_context(config))?;
        }
        for directive in &settings.users {
            let values: Vec<_> = directive.values.iter().map(String::as_bytes).collect();
            let added = acl_file::add_user(&mut table, &values, users.rule_context(config));
            added.map_err(|why| format!("{}: {why}", directive.location))?;
        }
        users.configure(table);
        Ok(users)
    }

    /// Returns the rule context for these settings.
    pub fn rule_context(&self, config: &Config) -> RuleContext<'static> {
        RuleContext { catalog: self.catalog, all_channels: config.acl_all_channels }
    }

    /// Returns a user with no permissions.
    pub fn unprivileged_user(&self, name: &[u8]) -> Arc<AclUser> {
        Arc::new(AclUser::new(name, RuleContext { catalog: self.catalog, all_channels: false }))
    }

    /// Replaces the configured users. If the default user is not among them, it gets full permissions and the
    /// `requirepass` password.
    pub fn configure(&self, mut table: UserTable) {
        let mut state = self.state.lock();
        table.entry(DEFAULT.to_vec()).or_insert_with(|| {
            Arc::new(self.parse(b"user default on ~* &* +@all").with_requirepass(&state.requirepass))
        });
        state.configured = table;
        self.configurations.fetch_add(1, Ordering::Release);
    }

    /// Applies `requirepass` to the configured default user.
    pub fn set_requirepass(&self, password: &str) {
        let mut state = self.state.lock();
        password.clone_into(&mut state.requirepass);
        if let Some(user) = state.configured.get_mut(DEFAULT) {
            *user = Arc::new(user.with_requirepass(password));
        }
        self.configurations.fetch_add(1, Ordering::Release);
    }

    /// Returns the version number, which is always positive and increases whenever a user is modified.
    #[inline]
    pub fn version(&self, globals: &Globals) -> u64 {
        self.configurations.load(Ordering::Acquire) + globals.version(Global::Users)
    }

    /// Returns all users. The result is at least as recent as any previously read version.
    pub fn all(&self, globals: &Globals) -> Arc<UserTable> {
        let mut state = self.state.lock();
        let version = self.version(globals);
        if state.version != version {
            self.merge(&mut state, &globals.get(Global::Users));
            state.version = version;
        }
        Arc::clone(&state.table)
    }

    /// Returns the user with this name.
    pub fn get(&self, globals: &Globals, name: &[u8]) -> Option<Arc<AclUser>> {
        self.all(globals).get(name).cloned()
    }

    /// Returns the names of users whose stored changes differ from the configuration.
    pub fn overridden_names(&self, globals: &Globals) -> Vec<Vec<u8>> {
        let (table, stored) = (self.all(globals), globals.get(Global::Users));
        let state = self.state.lock();
        let names =
            split_lines(&stored).filter(|line| !line.starts_with(b"requirepass")).filter_map(parse_username);
        names.filter(|name| table.get(*name) != state.configured.get(*name)).map(<[u8]>::to_vec).collect()
    }

    /// Returns true if the configuration has a user with this name.
    pub fn is_configured(&self, name: &[u8]) -> bool {
        self.state.lock().configured.contains_key(name)
    }

    fn merge(&self, state: &mut State, stored: &[u8]) {
        let (mut table, mut before) = (state.configured.clone(), std::mem::take(&mut state.parsed));
        for line in split_lines(stored) {
            match split_words(line).take(3).collect::<Vec<_>>()[..] {
                [b"user", name, _] => {
                    let user = before.remove(line).unwrap_or_else(|| self.parse(line));
                    state.parsed.insert(line.to_vec(), Arc::clone(&user));
                    table.insert(name.to_vec(), user);
                }
                [b"removed", name] if name != DEFAULT => drop(table.remove(name)),
                // A missing setting must not remove a user's password.
                [b"requirepass", ..] if state.requirepass.is_empty() => {}
                [b"requirepass", name, then] if then != hash(state.requirepass.as_bytes()) => {
                    if let Some(user) = table.get_mut(name) {
                        *user = Arc::new(user.with_requirepass(&state.requirepass));
                    }
                }
                _ => {}
            }
        }
        state.table = Arc::new(table);
    }

    /// Parses a stored user line. A line written by a newer version may refer to a command that this node
    /// does not support.
    fn parse(&self, line: &[u8]) -> Arc<AclUser> {
        let (name, rules) =
            (parse_username(line).unwrap_or_default(), split_words(line).skip(2).collect::<Vec<_>>());
        let grammar = RuleContext { catalog: self.catalog, all_channels: false };
        AclUser::new(name, grammar).with_rules(&rules, grammar).map(Arc::new).unwrap_or_else(|error| {
            tracing::error!(user = %name.escape_ascii(), %error, "cannot read a stored user; disabling it");
            self.unprivileged_user(name)
        })
    }

    /// Returns a copy of the stored ACL changes with this user added or updated.
    pub fn stored_changes_with_user(&self, stored: &[u8], user: &AclUser) -> Vec<u8> {
        let mut new = without_user(stored, user.name());
        new.extend(user.to_acl_line());
        if user.name() == DEFAULT {
            new.extend(b"\nrequirepass default ");
            new.extend(hash(self.state.lock().requirepass.as_bytes()));
        }
        new.push(b'\n');
        new
    }

    /// Returns the stored changes with a user removed. Leaves a tombstone only if the user could otherwise be
    /// recreated from a configuration.
    pub fn stored_changes_without_user(&self, stored: &[u8], name: &[u8], config: &Config) -> Vec<u8> {
        let mut new = without_user(stored, name);
        if config.aclfile.is_some() || self.is_configured(name) {
            new.extend([b"removed ", name, b"\n"].concat());
        }
        new
    }
}

/// Returns true if the stored changes include an entry for this user.
pub fn has_stored_changes(stored: &[u8], name: &[u8]) -> bool {
    split_lines(stored).any(|line| parse_username(line) == Some(name))
}

fn parse_username(line: &[u8]) -> Option<&[u8]> {
    split_words(line).nth(1)
}

fn without_user(stored: &[u8], name: &[u8]) -> Vec<u8> {
    let others =
        stored.split_inclusive(|byte| *byte == b'\n').filter(|line| parse_username(line) != Some(name));
    others.collect::<Vec<_>>().concat()
}

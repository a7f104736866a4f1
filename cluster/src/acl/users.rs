//! All users of a node: those of its configuration, and on top of them the changes that its shard has stored.
//!
//! The stored changes are the global [`Global::Users`], a text with these lines:
//!
//! - `user NAME RULE…`: the whole user, as in `ACL LIST`.
//! - `removed NAME`: there is no such user, whatever the configuration says.
//! - `requirepass default HASH`: the setting at the time when the default user was stored. A node with
//!   another `requirepass` gives that password to the default user, unless it is empty.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

use super::catalog::Catalog;
use super::lines::{self, UserTable, lines, words};
use super::log::AclLog;
use super::user::{DEFAULT, Grammar, User, hash};
use crate::config::{Config, Settings};
use crate::keyspace::globals::{Global, Globals};

/// All users of a node.
pub struct Users {
    /// Recent refusals.
    pub log: AclLog,
    catalog: &'static Catalog,
    /// Counts the changes of the configuration, from 1.
    configurations: AtomicU64,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The users of the configuration. The default user is always one of them.
    configured: UserTable,
    requirepass: String,
    /// All users at `version`.
    table: Arc<UserTable>,
    version: u64,
    /// The stored users by their lines, so that a change parses only its own line.
    parsed: BTreeMap<Vec<u8>, Arc<User>>,
}

impl Users {
    /// Reads the users of a configuration: `requirepass`, and `aclfile` or the directives `user`.
    ///
    /// # Errors
    ///
    /// The file cannot be read, a user is invalid, or there are both a file and directives.
    pub fn new(catalog: &'static Catalog, settings: &Settings, config: &Config) -> Result<Users, String> {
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
                    "{}: users are either in the configuration or in aclfile",
                    directive.location
                ));
            }
            table = lines::read(&config.dir.join(file), users.grammar(config))?;
        }
        for directive in &settings.users {
            let words: Vec<_> = directive.words.iter().map(String::as_bytes).collect();
            let added = lines::add(&mut table, &words, users.grammar(config));
            added.map_err(|why| format!("{}: {why}", directive.location))?;
        }
        users.configure(table);
        Ok(users)
    }

    /// Returns the meaning of rules under these settings.
    pub fn grammar(&self, config: &Config) -> Grammar<'static> {
        Grammar { catalog: self.catalog, all_channels: config.acl_all_channels }
    }

    /// Returns a user that may do nothing.
    pub fn nobody(&self, name: &[u8]) -> Arc<User> {
        Arc::new(User::new(name, Grammar { catalog: self.catalog, all_channels: false }))
    }

    /// Replaces the users of the configuration. Unless they include the default user, that one has all rights
    /// and the password of `requirepass`.
    pub fn configure(&self, mut table: UserTable) {
        let mut state = self.state.lock();
        table.entry(DEFAULT.to_vec()).or_insert_with(|| {
            Arc::new(self.parse(b"user default on ~* &* +@all").with_requirepass(&state.requirepass))
        });
        state.configured = table;
        self.configurations.fetch_add(1, Ordering::Release);
    }

    /// Gives the password of `requirepass` to the default user of the configuration.
    pub fn set_requirepass(&self, password: &str) {
        let mut state = self.state.lock();
        password.clone_into(&mut state.requirepass);
        if let Some(user) = state.configured.get_mut(DEFAULT) {
            *user = Arc::new(user.with_requirepass(password));
        }
        self.configurations.fetch_add(1, Ordering::Release);
    }

    /// Returns a number above 0 that grows with each change of a user.
    #[inline]
    pub fn version(&self, globals: &Globals) -> u64 {
        self.configurations.load(Ordering::Acquire) + globals.version(Global::Users)
    }

    /// Returns all users. They are at least as new as a version that was read before.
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
    pub fn get(&self, globals: &Globals, name: &[u8]) -> Option<Arc<User>> {
        self.all(globals).get(name).cloned()
    }

    /// Returns the names of the users that differ from the configuration, because of stored changes.
    pub fn changed(&self, globals: &Globals) -> Vec<Vec<u8>> {
        let (table, stored) = (self.all(globals), globals.get(Global::Users));
        let state = self.state.lock();
        let names = lines(&stored).filter(|line| !line.starts_with(b"requirepass")).filter_map(name_in);
        names.filter(|name| table.get(*name) != state.configured.get(*name)).map(<[u8]>::to_vec).collect()
    }

    /// Returns true if the configuration has a user with this name.
    pub fn is_configured(&self, name: &[u8]) -> bool {
        self.state.lock().configured.contains_key(name)
    }

    fn merge(&self, state: &mut State, stored: &[u8]) {
        let (mut table, mut before) = (state.configured.clone(), std::mem::take(&mut state.parsed));
        for line in lines(stored) {
            match words(line).take(3).collect::<Vec<_>>()[..] {
                [b"user", name, _] => {
                    let user = before.remove(line).unwrap_or_else(|| self.parse(line));
                    state.parsed.insert(line.to_vec(), Arc::clone(&user));
                    table.insert(name.to_vec(), user);
                }
                [b"removed", name] if name != DEFAULT => drop(table.remove(name)),
                // A setting that is missing opens no user that has a password.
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

    /// Parses a line that a node wrote. A newer node may have named a command that this one lacks.
    fn parse(&self, line: &[u8]) -> Arc<User> {
        let (name, rules) = (name_in(line).unwrap_or_default(), words(line).skip(2).collect::<Vec<_>>());
        let grammar = Grammar { catalog: self.catalog, all_channels: false };
        User::new(name, grammar).with(&rules, grammar).map(Arc::new).unwrap_or_else(|error| {
            tracing::error!(user = %name.escape_ascii(), %error, "a stored user cannot be read: it is off");
            self.nobody(name)
        })
    }

    /// Returns the stored changes with this user.
    pub fn stored_with(&self, stored: &[u8], user: &User) -> Vec<u8> {
        let mut new = without(stored, user.name());
        new.extend(user.line());
        if user.name() == DEFAULT {
            new.extend(b"\nrequirepass default ");
            new.extend(hash(self.state.lock().requirepass.as_bytes()));
        }
        new.push(b'\n');
        new
    }

    /// Returns the stored changes with the removal of a user. It leaves a line only if a configuration might
    /// bring the user back.
    pub fn stored_without(&self, stored: &[u8], name: &[u8], config: &Config) -> Vec<u8> {
        let mut new = without(stored, name);
        if config.aclfile.is_some() || self.is_configured(name) {
            new.extend([b"removed ", name, b"\n"].concat());
        }
        new
    }
}

/// Returns true if the stored changes have a line about this user.
pub fn is_stored(stored: &[u8], name: &[u8]) -> bool {
    lines(stored).any(|line| name_in(line) == Some(name))
}

fn name_in(line: &[u8]) -> Option<&[u8]> {
    words(line).nth(1)
}

fn without(stored: &[u8], name: &[u8]) -> Vec<u8> {
    let others = stored.split_inclusive(|byte| *byte == b'\n').filter(|line| name_in(line) != Some(name));
    others.collect::<Vec<_>>().concat()
}

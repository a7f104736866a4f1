//! A copy of the document, and the users who edit it.

use rustidocs_editor::{Command, CommandRejection, EditorUser, apply};
use rustidocs_sheet::{AuthorId, SheetDocument, SheetEdit, Workbook};
use serde_json::Value;

/// Stands for the name of the table that the same action has just created.
pub(crate) const NEW_TABLE: &str = "NEW_TABLE";

/// A user. The value is an index into anything that exists once per user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum User {
    Ana,
    Ben,
    /// The author of the start workbooks.
    Setup,
}

pub(crate) struct Replica {
    document: SheetDocument,
    users: [EditorUser; 3],
    /// The text on each user's system clipboard.
    clipboards: [String; 3],
}

impl User {
    pub(crate) const BOTH: [User; 2] = [User::Ana, User::Ben];

    pub(crate) fn name(self) -> &'static str {
        ["Ana", "Ben", "Setup"][self as usize]
    }

    pub(crate) fn other(self) -> User {
        if self == User::Ana { User::Ben } else { User::Ana }
    }
}

impl Replica {
    pub(crate) fn empty() -> Replica {
        Replica::new(SheetDocument::new(1).unwrap())
    }

    /// Opens a snapshot. Client ids must be unique, and decide ties.
    pub(crate) fn load(client: u64, snapshot: &[u8]) -> Replica {
        Replica::new(SheetDocument::load(client, snapshot).unwrap())
    }

    fn new(document: SheetDocument) -> Replica {
        let editor_user =
            |user: User| EditorUser { id: AuthorId(user as u64), ..EditorUser::writer(user.name()) };
        let users = [User::Ana, User::Ben, User::Setup].map(editor_user);
        Replica { document, users, clipboards: Default::default() }
    }

    pub(crate) fn workbook(&self) -> &Workbook {
        self.document.workbook()
    }

    pub(crate) fn snapshot(&self) -> Vec<u8> {
        self.document.document().snapshot().unwrap()
    }

    /// Returns the conflicts, as in the HTTP API.
    pub(crate) fn conflicts(&self) -> Vec<Value> {
        let conflicts = self.document.conflicts(&Default::default()).conflicts;
        conflicts.iter().map(|conflict| serde_json::to_value(conflict).unwrap()).collect()
    }

    /// Runs commands, and returns true if they changed anything. A `paste` gets the text of the last `copy`.
    pub(crate) fn run(&mut self, user: User, commands: &[Value]) -> Result<bool, CommandRejection> {
        let old_tables = self.table_names();

        let mut has_changed = false;

        for command in commands {
            let mut command = command.clone();
            if command["do"] == "paste" {
                command["text"] = self.clipboards[user as usize].as_str().into();
            } else if let Some(text) = command["text"].as_str()
                && text.contains(NEW_TABLE)
            {
                let table = self.table_names().into_iter().find(|name| !old_tables.contains(name));
                command["text"] = text.replace(NEW_TABLE, &table.ok_or(CommandRejection::NoTable)?).into();
            }

            let parsed = Command::from_app(&command).unwrap_or_else(|error| panic!("{command}: {error}"));
            let editor_user = &mut self.users[user as usize];
            let outcome = apply(&mut self.document, &Default::default(), editor_user, parsed)?;
            has_changed |= outcome.edit != SheetEdit::default();
            if let Some(copied) = outcome.copied {
                self.clipboards[user as usize] = copied.text;
            }
        }
        Ok(has_changed)
    }

    fn table_names(&self) -> Vec<String> {
        let tables = self.workbook().sheets().iter().flat_map(|sheet| sheet.tables());
        tables.map(|table| table.name.clone()).collect()
    }

    /// Exchanges updates in both directions at once, including any that the replicas write in response.
    pub(crate) fn sync([one, other]: &mut [Replica; 2]) {
        const EXCHANGES_MAX: usize = 6;

        for exchange in 0..EXCHANGES_MAX {
            let for_one = other.update_for(one);
            let for_other = one.update_for(other);
            one.receive(&for_one);
            other.receive(&for_other);

            // A response that only deletes does not show in the state vector, so always exchange twice.
            let state = one.document.document().state_vector();
            if exchange > 0 && state == other.document.document().state_vector() {
                return;
            }
        }
        panic!("the replicas keep responding to each other's updates");
    }

    fn update_for(&self, receiver: &Replica) -> Vec<u8> {
        self.document.document().encode_since(&receiver.document.document().state_vector()).unwrap()
    }

    fn receive(&mut self, update: &[u8]) {
        let (_, mut results) = self.document.apply(&[update]);
        results.remove(0).unwrap();
    }
}

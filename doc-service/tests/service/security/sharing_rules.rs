//! The rules of `docs/using/sharing.md` as a sequential model: who has which role, and which changes each
//! caller may make.

use std::collections::{BTreeMap, BTreeSet};

/// Identifies a document, a folder or a link. Unlike an id, it is known before the service creates them.
pub(super) type Key = usize;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    Read,
    Comment,
    Write,
    Admin,
}

impl Role {
    pub(super) const ALL: [Role; 4] = [Role::Read, Role::Comment, Role::Write, Role::Admin];

    pub(super) fn name(self) -> &'static str {
        match self {
            Role::Read => "read",
            Role::Comment => "comment",
            Role::Write => "write",
            Role::Admin => "admin",
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Member {
    Ana,
    Ben,
    Cleo,
    ApiClient,
    Viewer,
    Administrator,
}

impl Member {
    pub(super) const ALL: [Member; 6] =
        [Member::Ana, Member::Ben, Member::Cleo, Member::ApiClient, Member::Viewer, Member::Administrator];

    pub(super) fn team_role(self) -> Role {
        match self {
            Member::Viewer => Role::Read,
            Member::Administrator => Role::Admin,
            _ => Role::Write,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Grantee {
    Member(Member),
    Group,
    Everyone,
    Applications,
    /// Never granted by a request: administrators manage what the team owns.
    Administrators,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Caller {
    Member(Member),
    /// A personal token with the `write` role.
    Token(Member),
    Guest(Key),
    /// A workspace token with the `write` role.
    Application,
    Operator,
}

impl Caller {
    /// Returns the member who owns what this caller creates. For other callers, the team does.
    fn account(self) -> Option<Member> {
        match self {
            Caller::Member(member) | Caller::Token(member) => Some(member),
            _ => None,
        }
    }
}

const ADMINISTRATOR: Caller = Caller::Member(Member::Administrator);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Document,
    Folder,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Place {
    In(Key),
    /// The caller's top level.
    Private,
    /// The team's top level, which is only for folders.
    Team,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Action {
    Create { item: Key, kind: Kind, place: Place },
    Grant { item: Key, grantee: Grantee, role: Option<Role> },
    Restrict { item: Key, is_restricted: bool },
    SetOwner { item: Key, owner: Member },
    Move { item: Key, place: Place },
    CreateLink { item: Key, link: Key, role: Role },
    SetMembership { member: Member, is_in_group: bool },
}

/// A document or a folder.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Item {
    pub(super) kind: Kind,
    pub(super) parent: Option<Key>,
    /// `None` if the team owns it.
    pub(super) owner: Option<Member>,
    pub(super) grants: BTreeMap<Grantee, Role>,
    pub(super) is_restricted: bool,
}

impl Item {
    /// Changing an item's settings drops a grant to its owner. Moving a folder above it does not.
    fn drop_owners_grant(&mut self) {
        if let Some(owner) = self.owner {
            self.grants.remove(&Grantee::Member(owner));
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Link {
    pub(super) document: Key,
    pub(super) creator: Caller,
    role: Role,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Model {
    pub(super) items: BTreeMap<Key, Item>,
    pub(super) group: BTreeSet<Member>,
    pub(super) links: BTreeMap<Key, Link>,
}

impl Model {
    /// Returns an item and the folders above it, nearest first.
    pub(super) fn lineage(&self, item: Key) -> Vec<Key> {
        std::iter::successors(Some(item), |key| self.items[key].parent).collect()
    }

    pub(super) fn role(&self, caller: Caller, item: Key) -> Option<Role> {
        let access = self.access(Some(item), self.items[&item].owner);
        let granted = |grantee: Grantee| access.get(&grantee).copied();
        match caller {
            Caller::Operator => Some(Role::Admin),
            Caller::Application => {
                granted(Grantee::Everyone).max(granted(Grantee::Applications)).min(Some(Role::Write))
            }
            Caller::Token(member) => self.role(Caller::Member(member), item).min(Some(Role::Write)),
            Caller::Guest(link) => {
                let link = self.links.get(&link).filter(|link| link.document == item)?;
                self.role(link.creator, item).min(Some(link.role))
            }
            Caller::Member(member) => {
                let highest = granted(Grantee::Member(member))
                    .max(granted(Grantee::Everyone))
                    .max(granted(Grantee::Group).filter(|_| self.group.contains(&member)))
                    .max(granted(Grantee::Administrators).filter(|_| caller == ADMINISTRATOR));
                if member == Member::Viewer { highest.min(Some(Role::Read)) } else { highest }
            }
        }
    }

    /// Returns the members who have access to an item.
    pub(super) fn members(&self, item: Key) -> BTreeMap<Member, Role> {
        let with_role = |member| Some((member, self.role(Caller::Member(member), item)?));
        Member::ALL.into_iter().filter_map(with_role).collect()
    }

    /// Returns the members who have gained a role for an item or a restricted folder in it, with the highest.
    pub(super) fn gains_since(&self, before: &Model, item: Key) -> BTreeMap<Member, Role> {
        let mut affected = self.subtree(item);
        affected.retain(|key| *key == item || self.items[key].is_restricted);
        let gain = |member| {
            let caller = Caller::Member(member);
            let raised =
                |key: &Key| self.role(caller, *key).filter(|it| Some(*it) > before.role(caller, *key));
            Some((member, affected.iter().filter_map(raised).max()?))
        };
        Member::ALL.into_iter().filter_map(gain).collect()
    }

    /// Makes a change if the caller may. Returns false, and changes nothing, if they may not.
    pub(super) fn apply(&mut self, caller: Caller, action: Action) -> bool {
        match action {
            Action::Create { item, kind, place } => return self.create(caller, item, kind, place),
            Action::Move { item, place } => return self.move_to(caller, item, place),
            Action::SetOwner { item, owner } if self.may_share(caller, item) => {
                return self.set_owner(caller, item, owner);
            }
            Action::Grant { item, grantee, role } if self.may_share(caller, item) => {
                let item = self.item_mut(item);
                match role {
                    Some(role) => item.grants.insert(grantee, role),
                    None => item.grants.remove(&grantee),
                };
                item.drop_owners_grant();
            }
            Action::Restrict { item, is_restricted } if self.may_share(caller, item) => {
                let was_manager = self.manages(caller, item);
                self.item_mut(item).is_restricted = is_restricted;
                self.item_mut(item).drop_owners_grant();
                if was_manager {
                    self.keep_as_manager(caller, item);
                }
            }
            Action::CreateLink { item, link, role } if self.manages(caller, item) => {
                self.links.insert(link, Link { document: item, creator: caller, role });
            }
            Action::SetMembership { member, is_in_group }
                if [ADMINISTRATOR, Caller::Operator].contains(&caller) =>
            {
                if is_in_group {
                    self.group.insert(member);
                } else {
                    self.group.remove(&member);
                }
            }
            _ => return false,
        }
        true
    }

    /// Returns every role that applies to an item, or without one, to an owner's top level.
    fn access(&self, item: Option<Key>, owner: Option<Member>) -> BTreeMap<Grantee, Role> {
        let mut access = BTreeMap::new();
        let mut is_restricted = false;
        for key in item.into_iter().flat_map(|item| self.lineage(item)) {
            for (&grantee, &role) in &self.items[&key].grants {
                let highest = access.entry(grantee).or_insert(role);
                *highest = role.max(*highest);
            }
            is_restricted = self.items[&key].is_restricted;
            if is_restricted {
                break;
            }
        }
        if owner.is_some() || !is_restricted {
            access.insert(owner.map_or(Grantee::Administrators, Grantee::Member), Role::Admin);
        }
        access
    }

    fn edits(&self, caller: Caller, item: Key) -> bool {
        self.role(caller, item) >= Some(Role::Write)
    }

    fn manages(&self, caller: Caller, item: Key) -> bool {
        self.role(caller, item) == Some(Role::Admin)
    }

    /// Administrators can change the settings of items that they cannot open.
    fn may_share(&self, caller: Caller, item: Key) -> bool {
        caller == ADMINISTRATOR || self.manages(caller, item)
    }

    /// Returns true if the caller may take an item away from its owner.
    fn may_hand_over(&self, caller: Caller, key: Key) -> bool {
        let item = &self.items[&key];
        let is_trusted = [ADMINISTRATOR, Caller::Operator].contains(&caller);
        let deciding = match (item.owner, item.kind, item.parent) {
            (None, Kind::Folder, _) => key,
            (None, Kind::Document, Some(folder)) if !is_trusted => folder,
            _ if is_trusted || item.owner.map(Caller::Member) == Some(caller) => key,
            _ => return false,
        };
        let mut restricted = self.subtree(key).into_iter().filter(|key| self.items[key].is_restricted);
        self.manages(caller, deciding) && restricted.all(|folder| self.manages(caller, folder))
    }

    fn create(&mut self, caller: Caller, key: Key, kind: Kind, place: Place) -> bool {
        let mut item =
            Item { kind, parent: None, owner: None, grants: BTreeMap::new(), is_restricted: false };
        match (caller, place) {
            (Caller::Guest(_) | Caller::Member(Member::Viewer), _) | (Caller::Token(_), Place::Team) => {
                return false;
            }
            (_, Place::In(folder)) if !self.edits(caller, folder) => return false,
            (_, Place::In(folder)) => {
                item.parent = Some(folder);
                item.owner = self.items[&folder].owner;
            }
            (Caller::Application | Caller::Operator, _) => {
                item.grants.insert(Grantee::Applications, Role::Write);
            }
            (Caller::Member(member), Place::Team) => {
                item.grants.insert(Grantee::Member(member), Role::Admin);
            }
            (_, Place::Private) => item.owner = caller.account(),
        }
        self.items.insert(key, item);
        true
    }

    fn set_owner(&mut self, caller: Caller, key: Key, owner: Member) -> bool {
        let Item { kind, owner: previous, .. } = self.items[&key];
        if previous == Some(owner) {
            self.item_mut(key).drop_owners_grant();
            return true;
        }
        let is_allowed =
            (caller == ADMINISTRATOR && kind == Kind::Document) || self.may_hand_over(caller, key);
        if !is_allowed || owner.team_role() < Role::Write {
            return false;
        }
        self.relocate(key, None, Some(owner));
        self.item_mut(key).drop_owners_grant();
        self.item_mut(key).grants.extend(previous.map(|previous| (Grantee::Member(previous), Role::Admin)));
        self.keep_restricted_folders(caller, key);
        true
    }

    fn move_to(&mut self, caller: Caller, key: Key, place: Place) -> bool {
        let Item { kind, parent: source, owner: previous, .. } = self.items[&key];
        let is_guest = matches!(caller, Caller::Guest(_));
        if !self.edits(caller, key) {
            return false;
        }
        let (parent, owner) = match place {
            Place::In(folder) if source == Some(folder) => return true,
            Place::In(folder) if !self.edits(caller, folder) || self.lineage(folder).contains(&key) => {
                return false;
            }
            Place::In(folder) => (Some(folder), self.items[&folder].owner),
            // Guests do not see folders, so to them a document is at the top level already.
            _ if kind == Kind::Document && (source.is_none() || is_guest) => return true,
            _ if kind == Kind::Document => (None, caller.account().or(previous)),
            Place::Private => (None, caller.account().or(previous)),
            Place::Team => (None, None),
        };
        let was_manager = self.manages(caller, key);
        let is_allowed = if owner == previous {
            // The item's own grants may already give what one of the parents adds.
            let with_own_grants = |parent| {
                let mut access = self.access(parent, owner);
                for (&grantee, &role) in &self.items[&key].grants {
                    let highest = access.entry(grantee).or_insert(role);
                    *highest = role.max(*highest);
                }
                access
            };
            was_manager || with_own_grants(source) == with_own_grants(parent)
        } else {
            self.may_hand_over(caller, key)
        };
        if is_allowed {
            self.relocate(key, parent, owner);
            if kind == Kind::Document {
                self.item_mut(key).drop_owners_grant();
            }
            if owner != previous {
                self.keep_restricted_folders(caller, key);
            }
            if was_manager && place == Place::Team {
                self.keep_as_manager(caller, key);
            }
        }
        is_allowed
    }

    /// Keeps the caller as a manager of the restricted subfolders after a change of owner.
    fn keep_restricted_folders(&mut self, caller: Caller, item: Key) {
        for key in self.subtree(item) {
            if self.items[&key].is_restricted {
                self.keep_as_manager(caller, key);
            }
        }
    }

    fn keep_as_manager(&mut self, caller: Caller, item: Key) {
        if let Caller::Member(member) = caller
            && !self.manages(caller, item)
        {
            self.item_mut(item).grants.insert(Grantee::Member(member), Role::Admin);
        }
    }

    fn relocate(&mut self, item: Key, parent: Option<Key>, owner: Option<Member>) {
        self.item_mut(item).parent = parent;
        for key in self.subtree(item) {
            self.item_mut(key).owner = owner;
        }
    }

    fn subtree(&self, item: Key) -> Vec<Key> {
        self.items.keys().copied().filter(|&key| self.lineage(key).contains(&item)).collect()
    }

    fn item_mut(&mut self, item: Key) -> &mut Item {
        self.items.get_mut(&item).unwrap()
    }
}

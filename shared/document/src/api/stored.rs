//! The storage format of the types that are both sent to clients and stored.
//!
//! `Serialize` writes the API's format, and [`Stored`] writes the storage format, which must never change.
//! `Deserialize` reads both.

use serde::{Serialize, Serializer};
use serde_json::{Value, json};

use crate::catalog::Meta;
use crate::history::schema::TrashedDocument;
use crate::users::member::{AuditEntry, InboxItem, TeamMember};

/// A type whose stored JSON differs from the API's, mainly because times are stored as numbers.
pub trait Stored {
    /// Returns the JSON to store.
    fn to_stored(&self) -> Value;

    /// Serializes a field of a stored type: `#[serde(serialize_with = "Stored::serialize_stored")]`.
    ///
    /// # Errors
    ///
    /// Fails if the serializer fails.
    fn serialize_stored<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.to_stored().serialize(serializer)
    }
}

impl<T: Stored> Stored for [T] {
    fn to_stored(&self) -> Value {
        self.iter().map(T::to_stored).collect()
    }
}

impl Stored for Meta {
    fn to_stored(&self) -> Value {
        let mut json = json!(self);
        json["created"] = self.created.into();
        json["modified"] = self.modified.into();
        if self.sharing_version != 0 {
            json["sharing_version"] = self.sharing_version.into();
        }
        json
    }
}

impl Stored for TrashedDocument {
    fn to_stored(&self) -> Value {
        let mut json = json!(self);
        json["created"] = self.created.into();
        json["deleted"] = self.deleted.into();
        json["version"] = self.version.as_str().into();
        json
    }
}

impl Stored for TeamMember {
    fn to_stored(&self) -> Value {
        let mut json = json!(self);
        json["created"] = self.created.into();
        json
    }
}

impl Stored for InboxItem {
    fn to_stored(&self) -> Value {
        let mut json = json!(self);
        json["time"] = self.time.into();
        json
    }
}

impl Stored for AuditEntry {
    fn to_stored(&self) -> Value {
        let mut json = json!(self);
        json["time"] = self.time.into();
        json
    }
}

#[cfg(test)]
mod tests {
    use serde::de::DeserializeOwned;

    use super::*;

    /// Checks that stored JSON is written back unchanged, and that a client reads the same time from the API.
    fn check<T: Stored + Serialize + DeserializeOwned>(stored: &Value, time_field: &str) {
        let value = T::deserialize(stored).unwrap();
        assert_eq!(value.to_stored(), *stored);
        let sent = json!(value);
        assert_eq!(sent[time_field], "1970-01-01T00:00:05.000Z");
        assert_eq!(T::deserialize(sent).unwrap().to_stored()[time_field], stored[time_field]);
    }

    #[test]
    fn stored_formats_are_unchanged() {
        let sharing = json!({ "owner": "ana", "workspace": null, "people": {} });
        let meta = json!({ "id": "plan", "kind": "text", "title": "Plan", "workspace": "default", "created": 4,
            "modified": 5000, "schema": 1, "sharing": sharing, "sharing_version": 7 });
        check::<Meta>(&meta, "modified");

        let trashed = json!({ "id": "plan", "kind": "text", "title": "Plan", "workspace": "default", "folder": "",
            "sharing": sharing, "created": 4, "deleted": 5000, "by": {}, "keep_deleted": false, "version": "4-0" });
        check::<TrashedDocument>(&trashed, "deleted");

        let member = json!({ "id": "ana", "name": "Ana", "role": "admin", "state": "active", "created": 5,
            "budget": { "jobs": 1, "requests_per_second": 2, "memory_mib": 3, "storage_mib": 4 } });
        check::<TeamMember>(&member, "created");

        let item = json!({ "id": "1", "time": 5000, "kind": "share", "by": {}, "title": "Plan" });
        check::<InboxItem>(&item, "time");

        let entry =
            json!({ "id": "1-0", "time": 5000, "action": "shared", "by": {}, "from": "", "detail": "" });
        check::<AuditEntry>(&entry, "time");
    }
}

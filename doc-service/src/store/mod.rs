//! Storage for document-related data.
//!
//! - [`catalog`]: the document list. [`search`]: per-user listings and full-text search.
//! - [`history`]: versions and the trash, in an object store.
//! - [`comments`]: comment threads. [`webhooks`]: subscriptions. [`outbox`]: undelivered messages.
//! - [`export`]: readable forms of a document. [`memory`]: the memory budget for open documents.
//! - [`redaction`]: documents without their deleted content. [`budgets`]: each owner's memory and storage.
//! - [`inbox`]: members' notifications. [`audit`]: archives and searches the audit log.
//! - [`paging`]: splits lists into pages.

pub mod audit;
pub mod budgets;
pub mod catalog;
pub mod comments;
pub mod export;
pub mod history;
pub mod inbox;
pub mod memory;
pub mod outbox;
pub mod paging;
pub mod redaction;
pub mod search;
pub mod webhooks;

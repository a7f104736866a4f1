//! Tests with both well-behaved and malicious Yjs and RESP clients.

mod editors;
mod histories;
mod hocuspocus;
mod hostile;
mod providers;
mod resp_only;
mod well_behaved;
mod yjs;

//! Yjs and RESP clients, both well-behaved and hostile.

mod editors;
mod histories;
mod hocuspocus;
mod hostile;
mod resp_only;
mod well_behaved;
mod yjs;

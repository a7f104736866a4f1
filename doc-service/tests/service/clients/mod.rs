//! Yjs and RESP clients, both well-behaved and hostile.

mod editors;
mod resp_only;
mod histories;
mod hocuspocus;
mod well_behaved;
mod hostile;
mod yjs;

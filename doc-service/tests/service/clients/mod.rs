//! Yjs and RESP clients, both well-behaved and hostile.

mod editors;
mod foreign;
mod histories;
mod hocuspocus;
mod honest;
mod hostile;
mod yjs;

//! The node as a cache: expiry, eviction and client-side caching.

mod cold_values;
mod compression;
mod eviction;
mod expiry;
mod hot_keys;
mod invalidation;
mod near_cache;
mod tracking;

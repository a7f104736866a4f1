//! Unmodified Redis clients, and migration to and from Redis.

mod from_redis;
mod ioredis;
mod rdb_payloads;
mod redis_cli;
mod redis_py;
mod replica_of_redis;
mod sentinel;

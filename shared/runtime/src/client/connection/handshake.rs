//! The cluster client's connection handshake.

use std::io;

use super::{Failure, RespConnection};
use crate::client::config::ClientConfig;
use crate::time::Instant;
use shared::resp::{Protocol, ServerError, Value};

/// Negotiates the protocol and authenticates. Uses RESP3 (`HELLO 3`) if supported, and RESP2 otherwise. The
/// inner error means that the server rejected the client.
pub(super) async fn greet(
    mut connection: RespConnection,
    config: &ClientConfig,
    deadline: Instant,
) -> io::Result<Result<RespConnection, Failure>> {
    let user = config.username.as_deref().unwrap_or("default");
    let mut hello = vec!["HELLO", "3"];
    if let Some(password) = &config.password {
        hello.extend(["AUTH", user, password]);
    }
    connection.decoder.set_protocol(Protocol::Resp3);
    let Value::Error(rejection) = connection.call(&hello, deadline).await? else { return Ok(Ok(connection)) };
    // Servers before version 6 lack HELLO, and some proxies support HELLO but not version 3. Error replies
    // look the same in both RESP versions.
    if !matches!(rejection.code(), "ERR" | "NOPROTO") {
        return Ok(Err(failure(rejection)));
    }
    connection.decoder.set_protocol(Protocol::Resp2);
    if let Some(password) = &config.password {
        let mut auth = vec!["AUTH"];
        auth.extend(config.username.as_deref());
        auth.push(password);
        if let Value::Error(error) = connection.call(&auth, deadline).await? {
            return Ok(Err(failure(error)));
        }
    }
    Ok(Ok(connection))
}

fn failure(rejection: ServerError) -> Failure {
    match rejection.code() {
        "WRONGPASS" | "NOAUTH" | "NOPERM" | "ERR" => Failure::Rejected(rejection),
        _ => Failure::NotSent(rejection.to_string()),
    }
}

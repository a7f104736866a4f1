//! Argument parsing for `rebalance`.

use rustidocs_runtime::client::{ClientConfig, Encryption};

use crate::config::RawSettings;

/// The parsed arguments of `rebalance`.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct RebalanceArgs {
    /// Host and port of any cluster node.
    pub node: (String, u16),
    /// Nodes to add to the cluster before rebalancing.
    pub added: Vec<(String, u16)>,
    /// The primaries to move all slots away from, given by node ID or `HOST:PORT`.
    pub drained: Vec<String>,
    /// Whether to print the plan without executing it.
    pub only_plan: bool,
    /// The user for AUTH; `None` for the default user.
    pub user: Option<String>,
    /// The password for AUTH, if any.
    pub password: Option<String>,
    /// Set if the connections are encrypted.
    pub encryption: Option<Encryption>,
}

/// The output of `rebalance --help`.
pub const USAGE: &str = "usage: rustidocs-node rebalance --cluster HOST:PORT [--add HOST:PORT]… [--drain \
     NODE-ID|HOST:PORT]… [--plan] [--user NAME] [--pass PASSWORD] [--tls --cacert FILE --cert FILE --key \
     FILE]\nThe password can also be set in the REDISCLI_AUTH environment variable.";

impl RebalanceArgs {
    /// Parses the arguments after `rebalance`. `password` comes from the environment.
    ///
    /// # Errors
    /// Returns a user-facing message if the arguments are invalid.
    pub fn parse(
        args: impl Iterator<Item = String>,
        password: Option<String>,
    ) -> Result<RebalanceArgs, String> {
        let mut arguments = RebalanceArgs { password, ..RebalanceArgs::default() };
        let mut args = args.peekable();
        // As in redis-cli, certificate hostnames are not verified.
        let (mut encryption, mut tls) = (Encryption { any_host: true, ..Encryption::default() }, false);
        while let Some(word) = args.next() {
            let mut value = || args.next().ok_or_else(|| format!("{word} requires a value\n{USAGE}"));
            match word.as_str() {
                "--cluster" => arguments.node = parse_address(&value()?)?,
                "--add" => arguments.added.push(parse_address(&value()?)?),
                "--drain" => arguments.drained.push(value()?),
                "--plan" => arguments.only_plan = true,
                "--user" => arguments.user = Some(value()?),
                "--pass" => arguments.password = Some(value()?),
                "--tls" => tls = true,
                "--cacert" => encryption.authorities = Some(value()?.into()),
                "--cert" => encryption.certificate = Some(value()?.into()),
                "--key" => encryption.key = Some(value()?.into()),
                _ => return Err(format!("unknown argument {word}\n{USAGE}")),
            }
        }
        arguments.encryption = tls.then_some(encryption);
        if arguments.node.1 == 0 {
            return Err(format!("--cluster is missing\n{USAGE}"));
        }
        Ok(arguments)
    }

    /// Builds the arguments for connecting to `node` with this node's own password and certificate.
    pub fn from_settings(settings: &RawSettings, node: (String, u16)) -> RebalanceArgs {
        let text = |name: &str| settings.get(name).filter(|text| !text.is_empty()).map(str::to_owned);
        let encryption = (settings.get("tls-cluster") == Some("yes")).then(|| Encryption {
            authorities: text("tls-ca-cert-file").map(Into::into),
            certificate: text("tls-cert-file").map(Into::into),
            key: text("tls-key-file").map(Into::into),
            any_host: true,
        });
        RebalanceArgs { node, password: text("requirepass"), encryption, ..RebalanceArgs::default() }
    }

    /// The user, password and encryption settings as a client config.
    pub fn client_config(&self) -> ClientConfig {
        ClientConfig {
            username: self.user.clone(),
            password: self.password.clone(),
            encryption: self.encryption.clone(),
            ..ClientConfig::new(Vec::new())
        }
    }
}

/// Parses `HOST:PORT`.
pub(crate) fn parse_address(text: &str) -> Result<(String, u16), String> {
    let wrong = || format!("invalid address '{text}': expected HOST:PORT");
    let (host, port) = text.rsplit_once(':').ok_or_else(wrong)?;
    let port = port.parse().ok().filter(|port| *port > 0).ok_or_else(wrong)?;
    Ok((host.trim_matches(['[', ']']).to_owned(), port))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_line(line: &str) -> Result<RebalanceArgs, String> {
        RebalanceArgs::parse(line.split_whitespace().map(str::to_owned), None)
    }

    #[test]
    fn parses_valid_arguments() {
        let read =
            parse_line("--cluster 127.0.0.1:7000 --add [::1]:7001 --drain a --drain b:1 --plan").unwrap();
        assert_eq!((read.node.1, &read.added[0]), (7_000, &("::1".to_owned(), 7_001)));
        assert!(read.only_plan && read.drained == ["a", "b:1"] && read.encryption.is_none());
        let read = parse_line("--cluster a:1 --tls --cacert ca.pem").unwrap();
        assert_eq!(read.encryption.unwrap().authorities, Some("ca.pem".into()));
    }

    #[test]
    fn rejects_invalid_arguments_with_message() {
        for (line, why) in [
            ("", "--cluster is missing"),
            ("--cluster nowhere", "invalid address 'nowhere': expected HOST:PORT"),
            ("--cluster a:0", "invalid address 'a:0': expected HOST:PORT"),
            ("--cluster", "--cluster requires a value"),
            ("--faster", "unknown argument --faster"),
        ] {
            let error = parse_line(line).unwrap_err();
            assert!(error.starts_with(why), "{error}");
        }
    }
}

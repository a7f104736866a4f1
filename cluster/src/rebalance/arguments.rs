//! The arguments of `rebalance`.

use rustidocs_runtime::client::{ClientConfig, Encryption};

use crate::config::Settings;

/// The parsed arguments of `rebalance`.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Arguments {
    /// A node of the cluster: its host and port.
    pub node: (String, u16),
    /// Nodes that must join the cluster first.
    pub added: Vec<(String, u16)>,
    /// Primaries that will own no slots afterwards: their names, or `HOST:PORT`.
    pub drained: Vec<String>,
    /// True if the plan is only shown.
    pub only_plan: bool,
    /// The user for AUTH; `None` for the default user.
    pub user: Option<String>,
    /// The password for AUTH, if there is one.
    pub password: Option<String>,
    /// Set if the connections are encrypted.
    pub encryption: Option<Encryption>,
}

/// The output of `rebalance --help`.
pub const USAGE: &str = "usage: rustidocs-node rebalance --cluster HOST:PORT [--add HOST:PORT]… [--drain NODE-ID|HOST:PORT]… [--plan] \
                     [--user NAME] [--pass PASSWORD] [--tls --cacert FILE --cert FILE --key FILE]\nThe password can also stand in the environment, as REDISCLI_AUTH.";

impl Arguments {
    /// Parses the words after `rebalance`. `password` is the one from the environment.
    ///
    /// # Errors
    /// The fault, as a text for the user.
    pub fn of(words: impl Iterator<Item = String>, password: Option<String>) -> Result<Arguments, String> {
        let mut arguments = Arguments { password, ..Arguments::default() };
        let mut words = words.peekable();
        // As in redis-cli, the names in certificates do not matter.
        let (mut encryption, mut tls) = (Encryption { any_host: true, ..Encryption::default() }, false);
        while let Some(word) = words.next() {
            let mut value = || words.next().ok_or_else(|| format!("{word} takes a value\n{USAGE}"));
            match word.as_str() {
                "--cluster" => arguments.node = address(&value()?)?,
                "--add" => arguments.added.push(address(&value()?)?),
                "--drain" => arguments.drained.push(value()?),
                "--plan" => arguments.only_plan = true,
                "--user" => arguments.user = Some(value()?),
                "--pass" => arguments.password = Some(value()?),
                "--tls" => tls = true,
                "--cacert" => encryption.authorities = Some(value()?.into()),
                "--cert" => encryption.certificate = Some(value()?.into()),
                "--key" => encryption.key = Some(value()?.into()),
                _ => return Err(format!("what is {word}?\n{USAGE}")),
            }
        }
        arguments.encryption = tls.then_some(encryption);
        if arguments.node.1 == 0 {
            return Err(format!("--cluster is missing\n{USAGE}"));
        }
        Ok(arguments)
    }

    /// The arguments with which a node reaches this one of its cluster: its own password and certificate.
    pub fn of_node(settings: &Settings, node: (String, u16)) -> Arguments {
        let text = |name: &str| settings.get(name).filter(|text| !text.is_empty()).map(str::to_owned);
        let encryption = (settings.get("tls-cluster") == Some("yes")).then(|| Encryption {
            authorities: text("tls-ca-cert-file").map(Into::into),
            certificate: text("tls-cert-file").map(Into::into),
            key: text("tls-key-file").map(Into::into),
            any_host: true,
        });
        Arguments { node, password: text("requirepass"), encryption, ..Arguments::default() }
    }

    /// The user, the password and the encryption, as a client takes them.
    pub fn client(&self) -> ClientConfig {
        ClientConfig {
            username: self.user.clone(),
            password: self.password.clone(),
            encryption: self.encryption.clone(),
            ..ClientConfig::new(Vec::new())
        }
    }
}

/// Parses `HOST:PORT`.
pub(crate) fn address(text: &str) -> Result<(String, u16), String> {
    let wrong = || format!("'{text}' is no address: HOST:PORT");
    let (host, port) = text.rsplit_once(':').ok_or_else(wrong)?;
    let port = port.parse().ok().filter(|port| *port > 0).ok_or_else(wrong)?;
    Ok((host.trim_matches(['[', ']']).to_owned(), port))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(line: &str) -> Result<Arguments, String> {
        Arguments::of(line.split_whitespace().map(str::to_owned), None)
    }

    #[test]
    fn what_is_typed_is_read() {
        let read = of("--cluster 127.0.0.1:7000 --add [::1]:7001 --drain a --drain b:1 --plan").unwrap();
        assert_eq!((read.node.1, &read.added[0]), (7_000, &("::1".to_owned(), 7_001)));
        assert!(read.only_plan && read.drained == ["a", "b:1"] && read.encryption.is_none());
        let read = of("--cluster a:1 --tls --cacert ca.pem").unwrap();
        assert_eq!(read.encryption.unwrap().authorities, Some("ca.pem".into()));
    }

    #[test]
    fn what_does_not_fit_is_refused_in_words() {
        for (line, why) in [
            ("", "--cluster is missing"),
            ("--cluster nowhere", "'nowhere' is no address: HOST:PORT"),
            ("--cluster a:0", "'a:0' is no address: HOST:PORT"),
            ("--cluster", "--cluster takes a value"),
            ("--faster", "what is --faster?"),
        ] {
            let error = of(line).unwrap_err();
            assert!(error.starts_with(why), "{error}");
        }
    }
}

//! Members come in and go: invitations, sessions, and the identity provider.

use std::io;

use bytes::Bytes;
use http_body_util::{BodyExt, Limited};
use hyper::{Request, Response};
use rustidocs_document::people::member::{Action, Member, MemberState};
use rustidocs_oidc::{HttpRequest, HttpResponse, Later, Person, Provider};
use rustidocs_runtime::client::Encryption;
use rustidocs_runtime::time::{Duration, timeout};
use shared::limits::{JWKS_BYTES_MAX, SESSION_DAYS};

use super::claims::{BadToken, is_person};
use super::gate::now_s;
use super::jwks::JwksSource;
use super::members::{MemberError, Pass, Team};
use super::{Auth, Claims, Denied, Role};
use crate::runtime::fetch::{Failure, Fetched, fetch};

/// Time limit for one request to the identity provider.
const PROVIDER_DEADLINE: Duration = Duration::from_secs(8);

/// The identity provider, and who may join through it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OidcSettings {
    /// The provider.
    pub provider: Provider,
    /// Domains whose people need no invitation, in small letters.
    pub domains: Vec<String>,
}

impl Auth {
    /// Signs the token of a pass. Returns `None` without a secret.
    pub fn token_of(&self, (member, id, pass): &(Member, String, Pass)) -> Option<String> {
        self.sign(
            &Claims { pass: Some(id.clone()), expires: pass.expires, ..Claims::of_everybody() }
                .of_member(member),
        )
    }

    /// Exchanges an invitation for a session. Returns the member, and the token of the session.
    ///
    /// # Errors
    ///
    /// The invitation is not valid or was used, or the cluster fails.
    pub async fn accept(&self, invitation: &str, from: String) -> Result<(Member, String), Denied> {
        let claims =
            self.keys.as_ref().ok_or(BadToken::Used).and_then(|keys| keys.check(invitation, now_s()));
        let exchange = |team: &mut Team| {
            let claims = claims.as_ref().map_err(|_| MemberError::Unknown)?;
            let account = team.account(claims.member().unwrap_or_default())?;
            let pass = claims.pass.as_ref().and_then(|id| account.passes.remove(id));
            pass.filter(|pass| pass.is_invitation).ok_or(MemberError::Unknown)?;
            Ok(account.issue(Pass::for_days(SESSION_DAYS, false)))
        };
        let issued =
            if claims.is_ok() { self.members.change(exchange).await } else { Err(MemberError::Unknown) };
        match issued {
            Ok(issued) => Ok(self.signed_in(issued, from, "invitation").await),
            Err(MemberError::Cluster(error)) => Err(error.into()),
            Err(_) => {
                let bad = claims.clone().err().unwrap_or(BadToken::Used);
                let claims = Claims { from, ..claims.unwrap_or_else(|_| Claims::of_everybody()) };
                self.audit.record(&claims, Action::SignInFailed, None, &bad).await;
                Err(bad.into())
            }
        }
    }

    /// Begins a session for a person whom the identity provider has sent.
    ///
    /// # Errors
    ///
    /// The person was not invited, or was removed. Or the cluster fails.
    pub async fn welcome(
        &self,
        person: &Person,
        domains: &[String],
        from: String,
    ) -> Result<(Member, String), MemberError> {
        let issue = |team: &mut Team| {
            let id = member_for(team, person, domains)?;
            let account = team.account(&id)?;
            account.subject = Some(person.subject.clone());
            Ok(account.issue(Pass::for_days(SESSION_DAYS, false)))
        };
        Ok(self.signed_in(self.members.change(issue).await?, from, "identity provider").await)
    }

    async fn signed_in(&self, issued: (Member, String, Pass), from: String, way: &str) -> (Member, String) {
        self.audit
            .record(
                &Claims { from, ..Claims::of_everybody() }.of_member(&issued.0),
                Action::SignedIn,
                None,
                way,
            )
            .await;
        self.wait_saved().await;
        let token = self.token_of(&issued).unwrap_or_default();
        (issued.0, token)
    }
}

/// Finds or adds the member for a person. An address counts only until its member has signed in once, because
/// the provider may give it to somebody else later.
fn member_for(team: &mut Team, person: &Person, domains: &[String]) -> Result<String, MemberError> {
    let email = person.email.as_ref().map(|email| email.to_lowercase());
    let mut known: Vec<_> = team.0.values().collect();
    known.retain(|it| {
        it.subject.as_ref().map_or(email.is_some() && it.member.email == email, |it| *it == person.subject)
    });
    known.sort_by_key(|it| (it.member.state == MemberState::Removed, it.subject.is_none()));
    let refused = |words: String| Err(MemberError::Conflict(words));
    match (known.first().map(|account| &account.member), email) {
        (Some(member), _) if member.state == MemberState::Removed => {
            refused(format!("{} was removed", member.name))
        }
        (Some(member), _) => Ok(member.id.clone()),
        (None, None) => refused("the identity provider has named no verified address".to_owned()),
        (None, Some(email))
            if email.rsplit_once('@').is_some_and(|(_, it)| domains.iter().any(|domain| domain == it)) =>
        {
            let name = person
                .name
                .iter()
                .chain([&email])
                .find(|name| is_person(name))
                .map_or("Member", String::as_str);
            Ok(team.add(name, Some(&email), Role::Write, MemberState::Invited)?.member.id.clone())
        }
        (None, Some(email)) => refused(format!("{email} is not invited: ask an administrator")),
    }
}

/// Sends a request to the identity provider.
pub fn transport(request: HttpRequest) -> Later<'static, io::Result<HttpResponse>> {
    let send = async move {
        let (parts, body) = request.into_parts();
        // Keys and codes must not travel in the open.
        let Ok(JwksSource::Url(url)) = parts.uri.to_string().parse() else {
            return Err("the provider names an address without https".into());
        };
        let head = Request::builder().method(parts.method);
        let head = parts.headers.iter().fold(head, |head, (name, value)| head.header(name, value));
        let Fetched { response, connection: _open } =
            fetch(&url, head, Bytes::from(body), &Encryption::default()).await?;
        let (parts, body) = response.into_parts();
        let body = Limited::new(body, JWKS_BYTES_MAX).collect().await?.to_bytes();
        Ok::<_, Failure>(Response::from_parts(parts, body.to_vec()))
    };
    Box::pin(async {
        timeout(PROVIDER_DEADLINE, send).await.map_err(|_| io::ErrorKind::TimedOut)?.map_err(io::Error::other)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_provider_lets_in_who_is_invited_or_of_the_domain_and_nobody_who_was_removed() {
        let (mut team, domains) = (Team::default(), ["team.example".to_owned()]);
        let ana = team
            .add("Ana", Some("Ana@else.example"), Role::Admin, MemberState::Invited)
            .unwrap()
            .member
            .id
            .clone();
        let sign_in = |team: &mut Team, subject: &str, email: &str| {
            let person = Person {
                subject: subject.into(),
                email: email.contains('@').then(|| email.into()),
                name: None,
            };
            let id = member_for(team, &person, &domains).ok()?;
            team.account(&id).unwrap().subject = Some(subject.into());
            Some(id)
        };
        assert_eq!(sign_in(&mut team, "1", "ana@ELSE.example"), Some(ana.clone()));
        assert_eq!(sign_in(&mut team, "1", "unverified"), Some(ana));
        for (subject, email) in
            [("2", "ana@else.example"), ("3", "unverified"), ("4", "eve@evil-team.example")]
        {
            assert_eq!(sign_in(&mut team, subject, email), None, "{email}");
        }
        let ben = sign_in(&mut team, "5", "ben@team.example").unwrap();
        team.account(&ben).unwrap().remove();
        assert_eq!(sign_in(&mut team, "5", "ben@team.example"), None);
        let again = team
            .add("Ben", Some("ben@team.example"), Role::Read, MemberState::Invited)
            .unwrap()
            .member
            .id
            .clone();
        assert_eq!(sign_in(&mut team, "5", "ben@team.example"), Some(again));
    }
}

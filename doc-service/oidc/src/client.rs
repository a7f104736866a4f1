//! The sign-in flow, implemented with `openidconnect`.

use std::error::Error;
use std::{io, iter};

use openidconnect::core::{
    CoreAuthPrompt, CoreAuthenticationFlow, CoreClient, CoreErrorResponseType, CoreGenderClaim,
    CoreGrantType, CoreJweContentEncryptionAlgorithm, CoreJwsSigningAlgorithm, CoreProviderMetadata,
    CoreTokenResponse,
};
use openidconnect::{
    AdditionalClaims, AuthorizationCode, ClientId, ClientSecret, CsrfToken, EndpointMaybeSet, EndpointNotSet,
    EndpointSet, IssuerUrl, Nonce, OAuth2TokenResponse, PkceCodeChallenge, PkceCodeVerifier, RedirectUrl,
    RefreshToken, RequestTokenError, Scope, SubjectIdentifier, TokenResponse, UserInfoClaims,
};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{
    BoxFuture, HttpRequest, HttpResponse, OidcUser, Provider, Refresh, SignInAttempt, SignedIn, Transport,
};

/// Scopes that are only requested if the provider lists them, because some providers reject unknown ones.
const OPTIONAL_SCOPES: [&str; 2] = ["offline_access", "groups"];

type IdToken = openidconnect::IdToken<
    GroupsClaim,
    CoreGenderClaim,
    CoreJweContentEncryptionAlgorithm,
    CoreJwsSigningAlgorithm,
>;

type Client = CoreClient<
    EndpointSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointMaybeSet,
    EndpointMaybeSet,
>;

impl<'c> openidconnect::AsyncHttpClient<'c> for Transport {
    type Error = io::Error;
    type Future = BoxFuture<'c, io::Result<HttpResponse>>;

    fn call(&'c self, request: HttpRequest) -> Self::Future {
        self.0(request)
    }
}

/// The `groups` claim, which no standard defines. A shape that we do not know must not prevent signing in.
#[derive(Debug, Deserialize, Serialize)]
struct GroupsClaim {
    groups: Option<Value>,
}

impl AdditionalClaims for GroupsClaim {}

impl GroupsClaim {
    fn names(&self) -> Option<Vec<String>> {
        let claim = self.groups.as_ref()?;
        let values = claim.as_array().map_or(std::slice::from_ref(claim), Vec::as_slice);
        Some(values.iter().filter_map(|value| Some(value.as_str()?.to_owned())).collect())
    }
}

/// The claims about a user, from an ID token or the userinfo endpoint.
#[derive(Default)]
struct Profile {
    email: Option<String>,
    is_verified: Option<bool>,
    name: Option<String>,
    groups: Option<Vec<String>>,
}

impl Provider {
    /// Returns the authorization URL for the browser. The provider redirects back to `redirect`. With
    /// `asks_consent`, it shows its consent screen, without which many providers send no refresh token.
    ///
    /// # Errors
    ///
    /// Returns a descriptive message if the provider is unreachable or its metadata is invalid.
    pub fn begin<'a>(
        &'a self,
        http: Transport,
        redirect: &'a str,
        asks_consent: bool,
    ) -> BoxFuture<'a, Result<(String, SignInAttempt), String>> {
        Box::pin(async move {
            let metadata = self.metadata(http).await?;
            let supported = metadata.scopes_supported().cloned().unwrap_or_default();
            let optional = supported.into_iter().filter(|scope| OPTIONAL_SCOPES.contains(&scope.as_str()));
            let redirect = RedirectUrl::new(redirect.to_owned()).map_err(error_chain)?;
            let client = self.client(metadata).set_redirect_uri(redirect);

            let (challenge, verifier) = PkceCodeChallenge::new_random_sha256();
            let mut request = client
                .authorize_url(
                    CoreAuthenticationFlow::AuthorizationCode,
                    CsrfToken::new_random,
                    Nonce::new_random,
                )
                .add_scopes(["email", "profile"].map(|scope| Scope::new(scope.to_owned())))
                .add_scopes(optional)
                // Google's equivalent of `offline_access`. Others must ignore it (RFC 6749, 3.1).
                .add_extra_param("access_type", "offline")
                .set_pkce_challenge(challenge);
            if asks_consent {
                request = request.add_prompt(CoreAuthPrompt::Consent);
            }
            let (url, state, nonce) = request.url();
            let [state, nonce, verifier] =
                [state.secret(), nonce.secret(), verifier.secret()].map(String::clone);
            Ok((url.into(), SignInAttempt { state, nonce, verifier, asks_consent }))
        })
    }

    /// Returns the user identified by the `state` and `code` in the provider's redirect.
    ///
    /// # Errors
    ///
    /// Fails if the state belongs to another sign-in attempt, the provider rejects the code, or the returned
    /// token is invalid.
    pub fn finish<'a>(
        &'a self,
        http: Transport,
        redirect: &'a str,
        attempt: SignInAttempt,
        (state, code): (String, String),
    ) -> BoxFuture<'a, Result<SignedIn, String>> {
        Box::pin(async move {
            if state != attempt.state {
                return Err("another sign-in was started in this browser".to_owned());
            }
            let metadata = self.metadata(http).await?;
            let grants = metadata.grant_types_supported();
            let can_refresh = grants.is_some_and(|grants| grants.contains(&CoreGrantType::RefreshToken));
            let redirect = RedirectUrl::new(redirect.to_owned()).map_err(error_chain)?;
            let client = self.client(metadata).set_redirect_uri(redirect);

            let exchange = client.exchange_code(AuthorizationCode::new(code)).map_err(error_chain)?;
            let exchange = exchange.set_pkce_verifier(PkceCodeVerifier::new(attempt.verifier));
            let tokens = exchange.request_async(&http).await.map_err(error_chain)?;
            let verified = self.verify(&client, &tokens, Some(Nonce::new(attempt.nonce)))?;
            let (subject, profile) = verified.ok_or("the provider did not return an ID token")?;
            let user = self.complete(http, &client, &tokens, subject, profile).await?;

            let refresh_token = tokens.refresh_token().map(|token| token.secret().clone());
            let needs_consent = refresh_token.is_none() && can_refresh && !attempt.asks_consent;
            Ok(SignedIn { user, refresh_token, needs_consent })
        })
    }

    /// Asks whether the user with this subject still has an account.
    ///
    /// # Errors
    ///
    /// Fails if the provider is unreachable, or gives any other answer than yes or no.
    pub fn refresh<'a>(
        &'a self,
        http: Transport,
        subject: &'a str,
        refresh_token: &'a str,
    ) -> BoxFuture<'a, Result<Refresh, String>> {
        Box::pin(async move {
            let client = self.client(self.metadata(http).await?);
            let old = RefreshToken::new(refresh_token.to_owned());
            let exchange = client.exchange_refresh_token(&old).map_err(error_chain)?;
            let tokens = match exchange.request_async(&http).await {
                Err(RequestTokenError::ServerResponse(response))
                    if *response.error() == CoreErrorResponseType::InvalidGrant =>
                {
                    return Ok(Refresh::Rejected);
                }
                tokens => tokens.map_err(error_chain)?,
            };

            // The new token must be returned whatever happens, because the old one may be used up.
            let profile = match self.verify(&client, &tokens, None) {
                Ok(Some((named, profile))) if named == subject => Some(profile),
                Ok(None) if client.user_info_url().is_some() => Some(Profile::default()),
                _ => None,
            };
            let user = match profile {
                Some(profile) => {
                    self.complete(http, &client, &tokens, subject.to_owned(), profile).await.ok()
                }
                None => None,
            };
            let refresh_token = tokens.refresh_token().unwrap_or(&old).secret().clone();
            Ok(Refresh::Confirmed { refresh_token, user })
        })
    }

    /// Verifies the ID token, if there is one, and returns its subject and claims. A refresh has no nonce.
    fn verify(
        &self,
        client: &Client,
        tokens: &CoreTokenResponse,
        nonce: Option<Nonce>,
    ) -> Result<Option<(String, Profile)>, String> {
        let Some(token) = tokens.id_token() else { return Ok(None) };
        let token: IdToken = token.to_string().parse().map_err(error_chain)?;
        let verifier = client
            .id_token_verifier()
            .set_other_audience_verifier_fn(|audience| self.audiences.contains(audience));
        let claims = match &nonce {
            Some(nonce) => token.claims(&verifier, nonce),
            None => token.claims(&verifier, |_: Option<&Nonce>| Ok(())),
        };
        let claims = claims.map_err(error_chain)?;
        // `openidconnect` leaves this check to the caller (OpenID Connect Core, 3.1.3.7).
        if claims.authorized_party().is_some_and(|party| **party != self.client_id) {
            return Err("the ID token was issued to another client".to_owned());
        }
        let profile = Profile {
            email: claims.email().map(|email| email.to_string()),
            is_verified: claims.email_verified(),
            name: claims.name().and_then(|name| Some(name.get(None)?.to_string())),
            groups: claims.additional_claims().names(),
        };
        Ok(Some((claims.subject().to_string(), profile)))
    }

    /// Fetches the claims that a provider may omit from the ID token (OpenID Connect Core, 5.4).
    async fn complete(
        &self,
        http: Transport,
        client: &Client,
        tokens: &CoreTokenResponse,
        subject: String,
        mut profile: Profile,
    ) -> Result<OidcUser, String> {
        let lacks_email = profile.email.is_none() || profile.is_verified.is_none();
        let request =
            client.user_info(tokens.access_token().clone(), Some(SubjectIdentifier::new(subject.clone())));
        let info: Option<Result<UserInfoClaims<GroupsClaim, CoreGenderClaim>, _>> = match request {
            Ok(request) if lacks_email || profile.groups.is_none() => {
                Some(request.request_async(&http).await)
            }
            _ => None,
        };
        // Providers omit the claim for a user who has no groups.
        let groups = match info {
            Some(Err(error)) if lacks_email => return Err(error_chain(error)),
            Some(Err(_)) => None,
            Some(Ok(info)) => {
                if lacks_email {
                    profile.email = info.email().map(|email| email.to_string()).or(profile.email);
                    profile.is_verified = info.email_verified().or(profile.is_verified);
                }
                profile.name = profile.name.or_else(|| Some(info.name()?.get(None)?.to_string()));
                Some(profile.groups.or_else(|| info.additional_claims().names()).unwrap_or_default())
            }
            None => Some(profile.groups.unwrap_or_default()),
        };
        let email = profile.email.filter(|_| profile.is_verified.unwrap_or(self.trusts_email));
        Ok(OidcUser { issuer: self.issuer.clone(), subject, email, name: profile.name, groups })
    }

    /// Fetches the provider's endpoints and keys on every call, so they are never stale. Calls are rare
    /// enough that caching is unnecessary.
    async fn metadata(&self, http: Transport) -> Result<CoreProviderMetadata, String> {
        let issuer = IssuerUrl::new(self.issuer.clone()).map_err(error_chain)?;
        CoreProviderMetadata::discover_async(issuer, &http).await.map_err(error_chain)
    }

    fn client(&self, metadata: CoreProviderMetadata) -> Client {
        let secret = self.client_secret.clone().map(ClientSecret::new);
        CoreClient::from_provider_metadata(metadata, ClientId::new(self.client_id.clone()), secret)
    }
}

/// Formats an error with its causes.
fn error_chain(error: impl Error) -> String {
    let causes = iter::successors(error.source(), |cause| (*cause).source());
    causes.fold(error.to_string(), |message, cause| format!("{message}: {cause}"))
}

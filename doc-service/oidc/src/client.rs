//! The sign-in flow, implemented with `openidconnect`.

use std::error::Error;
use std::{io, iter};

use openidconnect::core::{
    CoreAuthenticationFlow, CoreClient, CoreGenderClaim, CoreProviderMetadata, CoreUserInfoClaims,
};
use openidconnect::{
    AuthorizationCode, ClientId, ClientSecret, CsrfToken, EndpointMaybeSet, EndpointNotSet, EndpointSet,
    IssuerUrl, Nonce, OAuth2TokenResponse, PkceCodeChallenge, PkceCodeVerifier, RedirectUrl, Scope,
    TokenResponse,
};

use crate::{BoxFuture, HttpRequest, HttpResponse, OidcUser, Provider, SignInAttempt, Transport};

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

impl Provider {
    /// Returns the authorization URL for the browser. The provider redirects back to `redirect`.
    ///
    /// # Errors
    ///
    /// Returns a descriptive message if the provider is unreachable or its metadata is invalid.
    pub fn begin<'a>(
        &'a self,
        http: Transport,
        redirect: &'a str,
    ) -> BoxFuture<'a, Result<(String, SignInAttempt), String>> {
        Box::pin(async move {
            let (client, (challenge, verifier)) =
                (self.client(http, redirect).await?, PkceCodeChallenge::new_random_sha256());
            let (url, state, nonce) = client
                .authorize_url(
                    CoreAuthenticationFlow::AuthorizationCode,
                    CsrfToken::new_random,
                    Nonce::new_random,
                )
                .add_scopes(["email", "profile"].map(|scope| Scope::new(scope.to_owned())))
                .set_pkce_challenge(challenge)
                .url();
            let [state, nonce, verifier] =
                [state.secret(), nonce.secret(), verifier.secret()].map(String::clone);
            Ok((url.into(), SignInAttempt { state, nonce, verifier }))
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
    ) -> BoxFuture<'a, Result<OidcUser, String>> {
        Box::pin(async move {
            if state != attempt.state {
                return Err("another sign-in was started in this browser".to_owned());
            }
            let client = self.client(http, redirect).await?;
            let exchange = client.exchange_code(AuthorizationCode::new(code)).map_err(error_chain)?;
            let exchange = exchange.set_pkce_verifier(PkceCodeVerifier::new(attempt.verifier));
            let tokens = exchange.request_async(&http).await.map_err(error_chain)?;
            let token = tokens.id_token().ok_or("the provider did not return an ID token")?;
            let verifier = client
                .id_token_verifier()
                .set_other_audience_verifier_fn(|audience| self.audiences.contains(audience));
            let claims = token.claims(&verifier, &Nonce::new(attempt.nonce)).map_err(error_chain)?;
            // `openidconnect` leaves this check to the caller (OpenID Connect Core, 3.1.3.7).
            if claims.authorized_party().is_some_and(|party| **party != self.client_id) {
                return Err("the ID token was issued to another client".to_owned());
            }
            let (mut email, mut is_verified, mut name) =
                (claims.email().cloned(), claims.email_verified(), claims.name().cloned());
            // A provider may omit these claims from the ID token (OpenID Connect Core, 5.4).
            if (email.is_none() || is_verified.is_none())
                && let Ok(request) =
                    client.user_info(tokens.access_token().clone(), Some(claims.subject().clone()))
            {
                let info: CoreUserInfoClaims =
                    request.request_async::<_, _, CoreGenderClaim>(&http).await.map_err(error_chain)?;
                (email, is_verified) =
                    (info.email().cloned().or(email), info.email_verified().or(is_verified));
                name = name.or_else(|| info.name().cloned());
            }
            Ok(OidcUser {
                issuer: self.issuer.clone(),
                subject: claims.subject().to_string(),
                email: email
                    .filter(|_| is_verified.unwrap_or(self.trusts_email))
                    .map(|email| email.to_string()),
                name: name.and_then(|name| Some(name.get(None)?.to_string())),
            })
        })
    }

    /// Fetches the provider's endpoints and keys on every call, so they are never stale. Sign-ins are rare
    /// enough that caching is unnecessary.
    async fn client(&self, http: Transport, redirect: &str) -> Result<Client, String> {
        let issuer = IssuerUrl::new(self.issuer.clone()).map_err(error_chain)?;
        let metadata = CoreProviderMetadata::discover_async(issuer, &http).await.map_err(error_chain)?;
        let (id, secret) =
            (ClientId::new(self.client_id.clone()), self.client_secret.clone().map(ClientSecret::new));
        let redirect = RedirectUrl::new(redirect.to_owned()).map_err(error_chain)?;
        Ok(CoreClient::from_provider_metadata(metadata, id, secret).set_redirect_uri(redirect))
    }
}

/// Formats an error with its causes.
fn error_chain(error: impl Error) -> String {
    let causes = iter::successors(error.source(), |cause| (*cause).source());
    causes.fold(error.to_string(), |message, cause| format!("{message}: {cause}"))
}

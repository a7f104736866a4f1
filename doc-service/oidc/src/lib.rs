//! Sign-in by OpenID Connect: the authorization code flow with PKCE (OpenID Connect Core 1.0, 3.1; RFC 7636).
//!
//! The library `openidconnect` checks everything. Its types are slow to compile, so they stay in this crate.
//!
//! # Examples
//!
//! The browser keeps the secrets of its attempt in a cookie, so the service remembers nothing.
//!
//! ```
//! let attempt: rustidocs_oidc::Attempt = "state.nonce.verifier".parse()?;
//! assert_eq!(attempt.to_string(), "state.nonce.verifier");
//! # Ok::<(), String>(())
//! ```

use std::error::Error;
use std::pin::Pin;
use std::str::FromStr;
use std::{fmt, io, iter};

use openidconnect::core::{
    CoreAuthenticationFlow, CoreClient, CoreGenderClaim, CoreProviderMetadata, CoreUserInfoClaims,
};
use openidconnect::{
    AuthorizationCode, ClientId, ClientSecret, CsrfToken, EndpointMaybeSet, EndpointNotSet, EndpointSet,
    IssuerUrl, Nonce, OAuth2TokenResponse, PkceCodeChallenge, PkceCodeVerifier, RedirectUrl, Scope,
    TokenResponse,
};
pub use openidconnect::{HttpRequest, HttpResponse};

/// Work that ends later.
pub type Later<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

type Client = CoreClient<
    EndpointSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointMaybeSet,
    EndpointMaybeSet,
>;

/// Sends a request to the provider. It must follow no redirect.
#[derive(Clone, Copy, Debug)]
pub struct Transport(pub fn(HttpRequest) -> Later<'static, io::Result<HttpResponse>>);

impl<'c> openidconnect::AsyncHttpClient<'c> for Transport {
    type Error = io::Error;
    type Future = Later<'c, io::Result<HttpResponse>>;

    fn call(&'c self, request: HttpRequest) -> Self::Future {
        self.0(request)
    }
}

/// An identity provider, and the account of this service there.
#[derive(Clone, PartialEq, Eq)]
pub struct Provider {
    /// Its address, exactly as its tokens name it.
    pub issuer: String,
    /// The id of this service.
    pub client_id: String,
    /// Its secret, unless it is a public client.
    pub client_secret: Option<String>,
}

/// The secrets of one sign-in, from its start to its end.
pub struct Attempt {
    state: String,
    nonce: String,
    verifier: String,
}

/// A person, as the provider knows them.
#[derive(Debug)]
pub struct Person {
    /// The id that the provider never changes.
    pub subject: String,
    /// The address, if the provider has verified it.
    pub email: Option<String>,
    /// The full name.
    pub name: Option<String>,
}

impl Provider {
    /// Returns the address to which the browser goes. The provider sends it back to `redirect`.
    ///
    /// # Errors
    ///
    /// The provider cannot be asked, or its description is not valid. The text says why.
    pub fn begin<'a>(
        &'a self,
        http: Transport,
        redirect: &'a str,
    ) -> Later<'a, Result<(String, Attempt), String>> {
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
            Ok((url.into(), Attempt { state, nonce, verifier }))
        })
    }

    /// Returns the person for whom the provider has sent the browser back with this `state` and `code`.
    ///
    /// # Errors
    ///
    /// The state is that of another attempt, the provider refuses the code, or its token is not valid.
    pub fn finish<'a>(
        &'a self,
        http: Transport,
        redirect: &'a str,
        attempt: Attempt,
        (state, code): (String, String),
    ) -> Later<'a, Result<Person, String>> {
        Box::pin(async move {
            if state != attempt.state {
                return Err("this browser has begun another sign-in".to_owned());
            }
            let client = self.client(http, redirect).await?;
            let exchange = client.exchange_code(AuthorizationCode::new(code)).map_err(words)?;
            let exchange = exchange.set_pkce_verifier(PkceCodeVerifier::new(attempt.verifier));
            let tokens = exchange.request_async(&http).await.map_err(words)?;
            let token = tokens.id_token().ok_or("the provider has sent no ID token")?;
            let claims =
                token.claims(&client.id_token_verifier(), &Nonce::new(attempt.nonce)).map_err(words)?;
            let (mut email, mut is_verified, mut name) =
                (claims.email().cloned(), claims.email_verified(), claims.name().cloned());
            // A provider may keep these out of the token (OpenID Connect Core, 5.4).
            if email.is_none() {
                let request = client.user_info(tokens.access_token().clone(), Some(claims.subject().clone()));
                let info: CoreUserInfoClaims = request
                    .map_err(words)?
                    .request_async::<_, _, CoreGenderClaim>(&http)
                    .await
                    .map_err(words)?;
                (email, is_verified, name) =
                    (info.email().cloned(), info.email_verified(), info.name().cloned());
            }
            Ok(Person {
                subject: claims.subject().to_string(),
                email: email.filter(|_| is_verified == Some(true)).map(|email| email.to_string()),
                name: name.and_then(|name| Some(name.get(None)?.to_string())),
            })
        })
    }

    /// Asks the provider for its addresses and keys. They are never old then, and sign-ins are rare.
    async fn client(&self, http: Transport, redirect: &str) -> Result<Client, String> {
        let issuer = IssuerUrl::new(self.issuer.clone()).map_err(words)?;
        let metadata = CoreProviderMetadata::discover_async(issuer, &http).await.map_err(words)?;
        let (id, secret) =
            (ClientId::new(self.client_id.clone()), self.client_secret.clone().map(ClientSecret::new));
        let redirect = RedirectUrl::new(redirect.to_owned()).map_err(words)?;
        Ok(CoreClient::from_provider_metadata(metadata, id, secret).set_redirect_uri(redirect))
    }
}

/// Returns an error with its causes.
fn words(error: impl Error) -> String {
    let causes = iter::successors(error.source(), |cause| (*cause).source());
    causes.fold(error.to_string(), |words, cause| format!("{words}: {cause}"))
}

impl fmt::Debug for Provider {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Provider").field("issuer", &self.issuer).finish_non_exhaustive()
    }
}

impl fmt::Display for Attempt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.state, self.nonce, self.verifier)
    }
}

impl FromStr for Attempt {
    type Err = String;

    fn from_str(text: &str) -> Result<Attempt, String> {
        let parts: Vec<String> = text.split('.').map(str::to_owned).collect();
        let [state, nonce, verifier] = parts.try_into().map_err(|_| "this browser has begun no sign-in")?;
        Ok(Attempt { state, nonce, verifier })
    }
}

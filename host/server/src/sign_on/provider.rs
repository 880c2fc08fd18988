//! The code flow with PKCE. Every function that asks the provider blocks.
//!
//! Anybody can begin a login, so that uses the metadata of the last check. The keys are read anew
//! for each ID token: a new key works at once, and a withdrawn one no longer does.
use super::{
    claims::Claims,
    config::{Config, read_text},
    transport::Transport,
};
use crate::{live::lock, problem::Problem};
use data_encoding::BASE64URL_NOPAD;
use hyper::StatusCode;
use openidconnect::{
    AdditionalClaims, AuthType, AuthorizationCode, ClientId, ClientSecret, CsrfToken,
    EndpointMaybeSet, EndpointNotSet, EndpointSet, Nonce, OAuth2TokenResponse, PkceCodeChallenge,
    PkceCodeVerifier, RedirectUrl, RequestTokenError, Scope, TokenResponse,
    core::{
        CoreAuthenticationFlow, CoreClient, CoreClientAuthMethod, CoreErrorResponseType,
        CoreGenderClaim, CoreProviderMetadata,
    },
};
use quorate_engine::EngineError;
use quorate_fleet::Identity;
use ring::hmac;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::{
    error::Error,
    path::Path,
    sync::{
        Mutex,
        atomic::{AtomicBool, Ordering},
    },
};

type Client = CoreClient<
    EndpointSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointMaybeSet,
    EndpointMaybeSet,
>;

#[derive(Debug, Serialize, Deserialize)]
struct OtherClaims {
    #[serde(flatten)]
    all: Map<String, Value>,
}

impl AdditionalClaims for OtherClaims {}

/// One attempt to log in. Its state, nonce and PKCE verifier all follow from a secret that only the
/// browser keeps. So no other browser can finish the attempt, but any server can.
pub(crate) struct Attempt {
    pub(crate) secret: String,
    /// The dashboard's URL.
    pub(crate) origin: String,
}

impl Attempt {
    fn derive(&self, purpose: &str) -> String {
        let key = hmac::Key::new(hmac::HMAC_SHA256, self.secret.as_bytes());
        BASE64URL_NOPAD.encode(hmac::sign(&key, purpose.as_bytes()).as_ref())
    }

    pub(crate) fn state(&self) -> String {
        self.derive("state")
    }

    fn nonce(&self) -> Nonce {
        Nonce::new(self.derive("nonce"))
    }

    fn verifier(&self) -> PkceCodeVerifier {
        PkceCodeVerifier::new(self.derive("verifier"))
    }
}

pub(crate) struct Provider {
    pub(crate) config: Config,
    secret: Option<ClientSecret>,
    transport: Transport,
    /// The result of the last discovery; `None` if it failed.
    metadata: Mutex<Option<CoreProviderMetadata>>,
    /// The provider has refused the client's secret, and nobody has logged in since.
    is_client_refused: AtomicBool,
}

fn with_causes(error: &dyn Error) -> String {
    match error.source() {
        Some(cause) => format!("{error}: {}", with_causes(cause)),
        None => error.to_string(),
    }
}

fn unusable(cause: &str) -> Problem {
    let text = format!("cannot use the identity provider: {cause:.500}");
    let hint = "try again later, or log in with a token";
    Problem::new(StatusCode::SERVICE_UNAVAILABLE, "login-provider", text, hint)
}

fn failed(error: impl Error) -> Problem {
    unusable(&with_causes(&error))
}

/// Returns the error for an answer that logs nobody in.
pub(crate) fn refused(code: &'static str, cause: &str) -> Problem {
    let hint = "log in again; if that fails too, show this message to an admin";
    Problem::new(StatusCode::FORBIDDEN, code, format!("cannot log you in: {cause:.500}"), hint)
}

fn read_secret(path: &Path) -> Result<ClientSecret, String> {
    let text = read_text(path)?;
    match text.trim() {
        line if line.is_empty() || line.contains(char::is_control) => {
            Err("client-secret-file: expected the secret on one line".into())
        }
        line => Ok(ClientSecret::new(line.into())),
    }
}

/// Returns all claims of an ID token, also those that the standard does not name.
fn payload(token: &str) -> Option<Value> {
    let encoded = token.split('.').nth(1)?.trim_end_matches('=');
    serde_json::from_slice(&BASE64URL_NOPAD.decode(encoded.as_bytes()).ok()?).ok()
}

impl Provider {
    pub(super) fn open(path: &Path) -> Result<Self, EngineError> {
        let read = || -> Result<Self, String> {
            let config = Config::parse(&read_text(path)?)?;
            let [secret_file, ca_file] = [&config.client_secret_file, &config.ca_file]
                .map(|name| Some(path.parent()?.join(name.as_ref()?)));
            let secret = secret_file.as_deref().map(read_secret).transpose()?;
            let transport = Transport::new(config.issuer.url(), ca_file.as_deref())?;
            let (metadata, is_client_refused) = (Mutex::new(None), AtomicBool::new(false));
            Ok(Self { config, secret, transport, metadata, is_client_refused })
        };
        read().map_err(|why| EngineError::usage(format!("--sso {}: {why}", path.display())))
    }

    fn discover(&self) -> Result<CoreProviderMetadata, Problem> {
        let found = CoreProviderMetadata::discover(&self.config.issuer, &self.transport);
        *lock(&self.metadata) = found.as_ref().ok().cloned();
        found.map_err(failed)
    }

    fn last_metadata(&self) -> Result<CoreProviderMetadata, Problem> {
        let last = lock(&self.metadata).clone();
        last.map_or_else(|| self.discover(), Ok)
    }

    /// Checks that people can log in, as far as that shows without one of them.
    pub(crate) fn check(&self) -> Result<(), Problem> {
        self.discover()?;
        match self.is_client_refused.load(Ordering::Relaxed) {
            true => Err(unusable("it has refused the client's id or secret")),
            false => Ok(()),
        }
    }

    fn client(&self, attempt: &Attempt, metadata: CoreProviderMetadata) -> Result<Client, Problem> {
        let takes_basic = metadata
            .token_endpoint_auth_methods_supported()
            .is_none_or(|methods| methods.contains(&CoreClientAuthMethod::ClientSecretBasic));
        let id = ClientId::new(self.config.client_id.clone());
        let callback = RedirectUrl::new(format!("{}/login/callback", attempt.origin));
        Ok(CoreClient::from_provider_metadata(metadata, id, self.secret.clone())
            .set_auth_type(if takes_basic { AuthType::BasicAuth } else { AuthType::RequestBody })
            .set_redirect_uri(callback.map_err(failed)?))
    }

    /// Returns the URL of the provider's login page.
    pub(crate) fn begin(&self, attempt: &Attempt) -> Result<String, Problem> {
        let (state, nonce) = (CsrfToken::new(attempt.state()), attempt.nonce());
        let scopes = self.config.scopes.iter().filter(|scope| *scope != "openid");
        let (url, ..) = self
            .client(attempt, self.last_metadata()?)?
            .authorize_url(CoreAuthenticationFlow::AuthorizationCode, move || state, move || nonce)
            .add_scopes(scopes.cloned().map(Scope::new))
            .set_pkce_challenge(PkceCodeChallenge::from_code_verifier_sha256(&attempt.verifier()))
            .url();
        Ok(url.into())
    }

    /// Trades the callback's code for an ID token, and verifies that.
    pub(crate) fn finish(
        &self,
        attempt: &Attempt,
        code: String,
    ) -> Result<(Identity, Claims), Problem> {
        let client = self.client(attempt, self.last_metadata()?)?;
        let request = client.exchange_code(AuthorizationCode::new(code)).map_err(failed)?;
        let tokens = match request.set_pkce_verifier(attempt.verifier()).request(&self.transport) {
            Ok(tokens) => tokens,
            Err(RequestTokenError::ServerResponse(answer)) => {
                use CoreErrorResponseType::{InvalidClient, UnauthorizedClient};
                let is_client = matches!(answer.error(), InvalidClient | UnauthorizedClient);
                self.is_client_refused.fetch_or(is_client, Ordering::Relaxed);
                return Err(refused("login-denied", &format!("the provider answers {answer}")));
            }
            Err(error) => return Err(failed(error)),
        };
        self.is_client_refused.store(false, Ordering::Relaxed);
        let wrong = |why: &str| refused("wrong-id-token", &format!("invalid ID token: {why}"));
        let token = tokens.id_token().ok_or_else(|| wrong("the provider has sent none"))?;
        let client = self.client(attempt, self.discover()?)?;
        let verified = token.claims(&client.id_token_verifier(), &attempt.nonce());
        let subject = verified.map_err(|error| wrong(&with_causes(&error)))?.subject();
        if subject.is_empty() {
            return Err(wrong("its subject is empty"));
        }
        let all = payload(&token.to_string()).ok_or_else(|| wrong("it is not JSON"))?;
        let mut claims = Claims(vec![all]);
        // A provider need not have user info.
        if !claims.is_complete(&self.config)
            && let Ok(request) =
                client.user_info(tokens.access_token().clone(), Some(subject.clone()))
        {
            let info = request.request::<OtherClaims, CoreGenderClaim, _>(&self.transport);
            claims.0.push(json!(info.map_err(failed)?));
        }
        let issuer = self.config.issuer.as_str().into();
        Ok((Identity { issuer, subject: subject.as_str().into() }, claims))
    }
}

//! Logins to servers with and without TLS.
use super::{
    Endpoint, Session, SessionError,
    test_server::{Answer, REGISTRY_PORT, SERVER_PORT, TestServer},
};
use quorate_dial::{ClientTls, TlsError, TlsFiles};
use rustls::{
    RootCertStore, ServerConfig, pki_types::PrivatePkcs8KeyDer, server::WebPkiClientVerifier,
};
use std::{fs, sync::Arc, time::Duration};
use tempfile::TempDir;
use tokio_rustls::TlsAcceptor;

const TLS_FACTORY: Option<&str> = Some("javax.rmi.ssl.SslRMIClientSocketFactory");

/// One certificate that is authority, server and client.
struct Identity {
    directory: TempDir,
    acceptor: TlsAcceptor,
}

impl Identity {
    fn new() -> Self {
        let made = rcgen::generate_simple_self_signed(["db1".into()]).unwrap();
        let directory = tempfile::tempdir().unwrap();
        fs::write(
            directory.path().join("pem"),
            made.cert.pem() + &made.signing_key.serialize_pem(),
        )
        .unwrap();
        let (ciphers, mut roots) =
            (Arc::new(quorate_tls::crypto_provider()), RootCertStore::empty());
        roots.add(made.cert.der().clone()).unwrap();
        let clients = WebPkiClientVerifier::builder_with_provider(roots.into(), ciphers.clone());
        let key = PrivatePkcs8KeyDer::from(made.signing_key.serialize_der());
        let config = ServerConfig::builder_with_provider(ciphers)
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_client_cert_verifier(clients.build().unwrap())
            .with_single_cert(vec![made.cert.der().clone()], key.into());
        Self { directory, acceptor: Arc::new(config.unwrap()).into() }
    }

    fn client(&self, has_certificate: bool) -> Option<ClientTls> {
        let path = &*self.directory.path().join("pem");
        let files =
            TlsFiles { authorities: Some(path), identity: has_certificate.then_some((path, path)) };
        Some(ClientTls::new(files, true, "jmx").unwrap())
    }

    /// Logs in to a server that encrypts `ports`. Checks that a failure sends no credentials.
    async fn login_error(
        &self,
        ports: &[u16],
        factory: Option<&'static str>,
        tls: Option<ClientTls>,
    ) -> Option<SessionError> {
        let server = TestServer::new(|_, _, _| Answer::Hang);
        server.state().tls_ports =
            ports.iter().map(|port| (*port, self.acceptor.clone())).collect();
        server.state().socket_factory = factory;
        let session =
            Session::open(Endpoint { tls, ..server.endpoint() }, Duration::from_secs(10)).await;
        assert_eq!(server.logins(), usize::from(session.is_ok()));
        session.err()
    }
}

#[tokio::test(start_paused = true)]
async fn registry_may_be_plain_or_encrypted() {
    let node = Identity::new();
    for ports in [&[SERVER_PORT][..], &[REGISTRY_PORT, SERVER_PORT]] {
        for factory in [TLS_FACTORY, Some("OwnFactory")] {
            assert_eq!(node.login_error(ports, factory, node.client(true)).await, None);
            assert_eq!(node.login_error(ports, factory, None).await, Some(SessionError::NeedsTls));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn stub_cannot_switch_tls_off() {
    let node = Identity::new();
    for ports in [&[][..], &[REGISTRY_PORT]] {
        assert_eq!(
            node.login_error(ports, None, node.client(true)).await,
            Some(SessionError::NotEncrypted)
        );
        assert!(node.login_error(ports, Some("OwnFactory"), node.client(true)).await.is_some());
    }
}

#[tokio::test(start_paused = true)]
async fn both_certificates_are_checked() {
    let node = Identity::new();
    let error = node.login_error(&[SERVER_PORT], TLS_FACTORY, Identity::new().client(true)).await;
    assert_eq!(error, Some(SessionError::Tls(TlsError::Untrusted)));
    let error = node.login_error(&[SERVER_PORT], TLS_FACTORY, node.client(false)).await;
    assert!(matches!(error, Some(SessionError::Tls(TlsError::Rejected(_)))), "{error:?}");
}

//! A receiver that posts each notice as JSON to a web address.
use quorate_ports::{BoxFuture, NoticeMessage, NoticeReceiver};
use quorate_spec::WebAddress;
use std::{fs, io, path::PathBuf, time::Duration};
use ureq::{Agent, Error};

/// The time limit of a request, from the DNS lookup to the response.
const TIMEOUT: Duration = Duration::from_secs(20);

/// The number of bytes that are read of an address file.
const MAX_FILE_BYTES: u64 = 64 * 1024;

/// The source of a webhook's address.
#[derive(Clone, Debug)]
enum AddressSource {
    Inline(WebAddress),
    File(PathBuf),
}

/// A web address that gets notices by POST.
#[derive(Clone, Debug)]
pub struct WebhookReceiver {
    source: AddressSource,
    name: String,
    timeout: Duration,
}

impl WebhookReceiver {
    /// Creates a receiver with a fixed address.
    pub fn new(address: WebAddress) -> Self {
        let name = format!("--notify-url {address}");
        Self { source: AddressSource::Inline(address), name, timeout: TIMEOUT }
    }

    /// Creates a receiver that reads its address from `path` for each notice.
    pub fn from_file(path: PathBuf) -> Self {
        let name = format!("--notify-url-file {}", path.display());
        Self { source: AddressSource::File(path), name, timeout: TIMEOUT }
    }

    /// Returns the current address.
    ///
    /// # Errors
    /// The file cannot be read, or holds no address. The error does not quote the contents.
    pub fn address(&self) -> Result<WebAddress, String> {
        match &self.source {
            AddressSource::Inline(address) => Ok(address.clone()),
            AddressSource::File(path) => {
                let read = |path: &PathBuf| -> io::Result<String> {
                    // A pipe can be read only once, and not at all by a process that takes the job
                    // over.
                    if !fs::metadata(path)?.is_file() {
                        return Err(io::Error::other(
                            "it must be a regular file, because it is read again for each \
                             notification",
                        ));
                    }
                    let mut text = String::new();
                    io::Read::read_to_string(
                        &mut io::Read::take(fs::File::open(path)?, MAX_FILE_BYTES),
                        &mut text,
                    )?;
                    Ok(text)
                };
                let text = read(path).map_err(|error| error.to_string())?;
                WebAddress::new(text.trim_start_matches('\u{feff}'))
            }
        }
    }

    fn post(&self, json: &str) -> Result<(), String> {
        self.post_with_headers(json, &[])
    }

    /// Posts `json` with further headers, such as a signature. Blocks until the response arrives.
    ///
    /// # Errors
    /// The request fails, or its status is not 2xx. The error quotes neither the address nor a
    /// header.
    pub fn post_with_headers(&self, json: &str, headers: &[(&str, String)]) -> Result<(), String> {
        let address = self.address()?;
        let is_secure = address.expose().starts_with("https:");
        let request = agent(self.timeout, is_secure)?
            .post(address.expose())
            .header("Content-Type", "application/json");
        let response = headers
            .iter()
            .fold(request, |request, (name, value)| request.header(*name, value))
            .send(json)
            .map_err(|error| describe_error(&error, self.timeout))?;
        match response.status().as_u16() {
            200..=299 => Ok(()),
            status @ 300..=399 => {
                Err(format!("HTTP status {status}: redirects are not followed; use the final URL"))
            }
            status => Err(format!("HTTP status {status}")),
        }
    }
}

impl NoticeReceiver for WebhookReceiver {
    fn name(&self) -> &str {
        &self.name
    }

    fn deliver<'a>(&'a self, message: &'a NoticeMessage) -> BoxFuture<'a, Result<(), String>> {
        let (webhook, json) = (self.clone(), message.json.clone());
        Box::pin(async move {
            let posted = tokio::task::spawn_blocking(move || webhook.post(&json)).await;
            posted.unwrap_or_else(|error| Err(error.to_string()))
        })
    }
}

/// Builds the HTTP agent. It follows no redirect: the notice would arrive with another method, or
/// at another host.
fn agent(limit: Duration, is_secure: bool) -> Result<Agent, String> {
    let mut config = Agent::config_builder()
        .timeout_global(Some(limit))
        .max_redirects(0)
        .http_status_as_error(false)
        .user_agent("quorate");
    if is_secure {
        config = config.tls_config(quorate_tls::system_tls_config()?);
    }
    Ok(config.build().into())
}

/// Describes a failed request. Some of ureq's errors quote the address, which may be secret.
fn describe_error(error: &Error, limit: Duration) -> String {
    match error {
        Error::Timeout(_) => format!("no answer within {} s", limit.as_secs()),
        Error::Io(error) => error.to_string(),
        Error::Rustls(error) => error.to_string(),
        Error::HostNotFound => "cannot resolve the host name".into(),
        Error::ConnectionFailed => "cannot connect".into(),
        Error::Protocol(_) => "the response is not HTTP".into(),
        Error::InvalidProxyUrl | Error::ConnectProxyFailed(_) => {
            "cannot use the proxy that is set in the environment".into()
        }
        Error::Http(_) => "the URL or a header is invalid".into(),
        _ => "the URL or the response is invalid".into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{
        io::{BufRead, BufReader, Read, Write},
        net::TcpListener,
        thread,
    };

    /// Starts a server that reads one request and sends this response. With an empty response, it
    /// hangs.
    fn server(response: &'static str) -> (String, thread::JoinHandle<String>) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = format!("http://{}/hook/secret?key=secret", listener.local_addr().unwrap());
        let handle = thread::spawn(move || {
            let mut stream = BufReader::new(listener.accept().unwrap().0);
            let (mut head, mut length) = (String::new(), 0);
            while !head.ends_with("\r\n\r\n") {
                let from = head.len();
                stream.read_line(&mut head).unwrap();
                let line = head[from..].to_lowercase();
                if let Some(value) = line.strip_prefix("content-length:") {
                    length = value.trim().parse().unwrap();
                }
            }
            let mut body = vec![0; length];
            stream.read_exact(&mut body).unwrap();
            match response {
                // Until the other end gives up.
                "" => drop(stream.read(&mut [0])),
                response => stream.get_mut().write_all(response.as_bytes()).unwrap(),
            }
            head + std::str::from_utf8(&body).unwrap()
        });
        (address, handle)
    }

    async fn deliver_to(webhook: WebhookReceiver) -> Result<(), String> {
        webhook
            .deliver(&NoticeMessage { json: r#"{"event":"held"}"#.into(), variables: Vec::new() })
            .await
    }

    fn at(address: &str) -> WebhookReceiver {
        WebhookReceiver {
            timeout: Duration::from_secs(1),
            ..WebhookReceiver::new(WebAddress::new(address).unwrap())
        }
    }

    #[tokio::test]
    async fn notice_is_posted_as_json() {
        let (address, handle) = server("HTTP/1.1 204 No Content\r\n\r\n");
        assert_eq!(deliver_to(at(&address)).await, Ok(()));
        let got = handle.join().unwrap();
        assert!(got.starts_with("POST /hook/secret?key=secret HTTP/1.1\r\n"), "{got}");
        assert!(got.to_lowercase().contains("content-type: application/json\r\n"), "{got}");
        assert!(got.ends_with("\r\n\r\n{\"event\":\"held\"}"), "{got}");
    }

    #[test]
    fn further_headers_are_sent_and_checked() {
        let (address, handle) = server("HTTP/1.1 204 No Content\r\n\r\n");
        let forged = [("webhook-id", "secret\r\nx-forged: 1".to_owned())];
        let error = at(&address).post_with_headers("{}", &forged).unwrap_err();
        assert_eq!(error, "the URL or a header is invalid");
        let headers = [("webhook-id", "7".to_owned()), ("webhook-signature", "v1,aB=".to_owned())];
        assert_eq!(at(&address).post_with_headers("{}", &headers), Ok(()));
        let got = handle.join().unwrap();
        for line in ["webhook-id: 7", "webhook-signature: v1,aB=", "content-type: application/json"]
        {
            assert!(got.contains(&format!("\r\n{line}\r\n")), "{got}");
        }
        assert!(got.ends_with("\r\n\r\n{}"), "{got}");
    }

    #[tokio::test]
    async fn failures_are_reported_without_secrets() {
        let moved = "HTTP/1.1 302 Found\r\nLocation: http://127.0.0.1:1/secret\r\n\
                     Content-Length: 0\r\n\r\n";
        for (response, why) in [
            ("HTTP/1.1 500 Oops\r\nContent-Length: 6\r\n\r\nsecret", "status 500"),
            (moved, "HTTP status 302: redirects are not followed"),
            ("", "no answer within 1 s"),
            ("SSH-2.0-OpenSSH_9.9\r\n", "is not HTTP"),
        ] {
            let (address, handle) = server(response);
            let webhook = at(&address);
            assert!(!format!("{} {webhook:?}", webhook.name()).contains("secret"));
            let error = deliver_to(webhook).await.unwrap_err();
            assert!(error.contains(why) && !error.contains("secret"), "{response:?}: {error}");
            handle.join().unwrap();
        }
        let nobody = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        let error = deliver_to(at(&format!("http://{nobody}/secret"))).await.unwrap_err();
        assert!(error.contains("refused"), "{error}");
        // Over TLS, with a server that speaks none.
        let (address, _serves) = server("HTTP/1.1 200 OK\r\n\r\n");
        let error = deliver_to(at(&address.replace("http:", "https:"))).await.unwrap_err();
        assert!(!error.contains("secret"), "{error}");
    }

    #[tokio::test]
    async fn address_file_is_read_for_each_notice() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("url");
        let webhook = WebhookReceiver::from_file(path.clone());
        assert!(deliver_to(webhook.clone()).await.unwrap_err().contains("No such file"));
        let (reader, mut writer) = io::pipe().unwrap();
        writer.write_all(b"http://a/secret").unwrap();
        drop(writer);
        let pipe = format!("/proc/self/fd/{}", std::os::fd::AsRawFd::as_raw_fd(&reader));
        assert!(
            deliver_to(WebhookReceiver::from_file(pipe.into()))
                .await
                .unwrap_err()
                .contains("must be a regular file")
        );
        fs::write(&path, "not an address: secret").unwrap();
        let error = deliver_to(webhook.clone()).await.unwrap_err();
        assert!(error.contains("http://") && !error.contains("secret"), "{error}");
        for _ in 0..2 {
            let (address, handle) = server("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
            fs::write(&path, format!("{address}\n")).unwrap();
            assert_eq!(deliver_to(webhook.clone()).await, Ok(()));
            handle.join().unwrap();
        }
    }
}

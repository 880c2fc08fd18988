//! A web address that gets each notice as JSON.
use quorate_ports::{BoxFuture, Message, Receiver};
use quorate_spec::WebAddress;
use std::{fs, io, path::PathBuf, time::Duration};
use ureq::{Agent, Error};

/// How long a request may take, from the first look-up of a name to the answer.
const LIMIT: Duration = Duration::from_secs(20);

/// Most bytes of a file with an address.
const LONGEST: u64 = 64 * 1024;

/// Where the address stands.
#[derive(Clone, Debug)]
enum From {
    Here(WebAddress),
    File(PathBuf),
}

/// Gets notices by POST.
#[derive(Clone, Debug)]
pub struct Web {
    from: From,
    name: String,
    limit: Duration,
}

impl Web {
    /// At this address.
    pub fn at(address: WebAddress) -> Self {
        let name = format!("--notify-url {address}");
        Self { from: From::Here(address), name, limit: LIMIT }
    }

    /// At the address that this file holds whenever there is something to tell.
    pub fn in_file(path: PathBuf) -> Self {
        let name = format!("--notify-url-file {}", path.display());
        Self { from: From::File(path), name, limit: LIMIT }
    }

    /// The address by now.
    ///
    /// # Errors
    /// The file can't be read, or holds none; why, without what it holds.
    pub fn address(&self) -> Result<WebAddress, String> {
        match &self.from {
            From::Here(address) => Ok(address.clone()),
            From::File(path) => {
                let read = |path: &PathBuf| -> io::Result<String> {
                    // A pipe gives it once, and nothing to a process that takes the job over.
                    if !fs::metadata(path)?.is_file() {
                        return Err(io::Error::other(
                            "it is no regular file, and is read whenever there is something to tell",
                        ));
                    }
                    let mut text = String::new();
                    io::Read::read_to_string(
                        &mut io::Read::take(fs::File::open(path)?, LONGEST),
                        &mut text,
                    )?;
                    Ok(text)
                };
                WebAddress::new(&read(path).map_err(|error| error.to_string())?)
            }
        }
    }

    fn post(&self, json: &str) -> Result<(), String> {
        let address = self.address()?;
        let is_secure = address.secret().starts_with("https:");
        let answer = agent(self.limit, is_secure)?
            .post(address.secret())
            .header("Content-Type", "application/json")
            .send(json)
            .map_err(|error| in_words(&error, self.limit))?;
        match answer.status().as_u16() {
            200..=299 => Ok(()),
            status @ 300..=399 => {
                Err(format!("status {status}: it leads to another address, which has to be named"))
            }
            status => Err(format!("status {status}")),
        }
    }
}

impl Receiver for Web {
    fn name(&self) -> &str {
        &self.name
    }

    fn tell<'a>(&'a self, message: &'a Message) -> BoxFuture<'a, Result<(), String>> {
        let (web, json) = (self.clone(), message.json.clone());
        Box::pin(async move {
            let posted = tokio::task::spawn_blocking(move || web.post(&json)).await;
            posted.unwrap_or_else(|error| Err(error.to_string()))
        })
    }
}

/// What sends. A redirection isn't followed: a notice would arrive as another request, or with
/// another host.
fn agent(limit: Duration, is_secure: bool) -> Result<Agent, String> {
    let mut config = Agent::config_builder()
        .timeout_global(Some(limit))
        .max_redirects(0)
        .http_status_as_error(false)
        .user_agent("quorate");
    if is_secure {
        config = config.tls_config(quorate_tls::of_this_machine()?);
    }
    Ok(config.build().into())
}

/// Why a request failed. Some errors repeat the address, which may be secret.
fn in_words(error: &Error, limit: Duration) -> String {
    match error {
        Error::Timeout(_) => format!("no answer within {} s", limit.as_secs()),
        Error::Io(error) => error.to_string(),
        Error::Rustls(error) => error.to_string(),
        Error::HostNotFound => "its host's name has no address".into(),
        Error::ConnectionFailed => "no connection".into(),
        Error::Protocol(_) => "its answer isn't HTTP".into(),
        Error::InvalidProxyUrl | Error::ConnectProxyFailed(_) => {
            "the proxy that the environment names can't be used".into()
        }
        _ => "the address, or its answer, can't be used".into(),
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

    /// A server that reads one request and says this; where it is to say nothing, it hangs.
    fn server(answer: &'static str) -> (String, thread::JoinHandle<String>) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = format!("http://{}/hook/secret?key=secret", listener.local_addr().unwrap());
        let serves = thread::spawn(move || {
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
            match answer {
                // Until the other end gives up.
                "" => drop(stream.read(&mut [0])),
                answer => stream.get_mut().write_all(answer.as_bytes()).unwrap(),
            }
            head + std::str::from_utf8(&body).unwrap()
        });
        (address, serves)
    }

    async fn tell(web: Web) -> Result<(), String> {
        web.tell(&Message { json: r#"{"event":"held"}"#.into(), variables: Vec::new() }).await
    }

    fn at(address: &str) -> Web {
        Web { limit: Duration::from_secs(1), ..Web::at(WebAddress::new(address).unwrap()) }
    }

    #[tokio::test]
    async fn an_address_gets_the_notice_by_post() {
        let (address, serves) = server("HTTP/1.1 204 No Content\r\n\r\n");
        assert_eq!(tell(at(&address)).await, Ok(()));
        let got = serves.join().unwrap();
        assert!(got.starts_with("POST /hook/secret?key=secret HTTP/1.1\r\n"), "{got}");
        assert!(got.to_lowercase().contains("content-type: application/json\r\n"), "{got}");
        assert!(got.ends_with("\r\n\r\n{\"event\":\"held\"}"), "{got}");
    }

    #[tokio::test]
    async fn every_other_answer_is_an_error_that_tells_no_secret() {
        let moved = "HTTP/1.1 302 Found\r\nLocation: http://127.0.0.1:1/secret\r\n\
                     Content-Length: 0\r\n\r\n";
        for (answer, why) in [
            ("HTTP/1.1 500 Oops\r\nContent-Length: 6\r\n\r\nsecret", "status 500"),
            (moved, "status 302: it leads to another address"),
            ("", "no answer within 1 s"),
            ("SSH-2.0-OpenSSH_9.9\r\n", "isn't HTTP"),
        ] {
            let (address, serves) = server(answer);
            let web = at(&address);
            assert!(!format!("{} {web:?}", web.name()).contains("secret"));
            let error = tell(web).await.unwrap_err();
            assert!(error.contains(why) && !error.contains("secret"), "{answer:?}: {error}");
            serves.join().unwrap();
        }
        let nobody = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        let error = tell(at(&format!("http://{nobody}/secret"))).await.unwrap_err();
        assert!(error.contains("refused"), "{error}");
        // Over TLS, with a server that speaks none.
        let (address, _serves) = server("HTTP/1.1 200 OK\r\n\r\n");
        let error = tell(at(&address.replace("http:", "https:"))).await.unwrap_err();
        assert!(!error.contains("secret"), "{error}");
    }

    #[tokio::test]
    async fn an_address_in_a_file_is_read_anew_each_time() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("url");
        let web = Web::in_file(path.clone());
        assert!(tell(web.clone()).await.unwrap_err().contains("No such file"));
        let (reader, mut writer) = io::pipe().unwrap();
        writer.write_all(b"http://a/secret").unwrap();
        drop(writer);
        let pipe = format!("/proc/self/fd/{}", std::os::fd::AsRawFd::as_raw_fd(&reader));
        assert!(tell(Web::in_file(pipe.into())).await.unwrap_err().contains("no regular file"));
        fs::write(&path, "not an address: secret").unwrap();
        let error = tell(web.clone()).await.unwrap_err();
        assert!(error.contains("http://") && !error.contains("secret"), "{error}");
        for _ in 0..2 {
            let (address, serves) = server("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
            fs::write(&path, format!("{address}\n")).unwrap();
            assert_eq!(tell(web.clone()).await, Ok(()));
            serves.join().unwrap();
        }
    }
}

//! A local mock HTTP server with scripted responses.
use std::{
    io::{BufRead, BufReader, Read, Write},
    net::{TcpListener, TcpStream},
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
};

/// A received request.
#[derive(Clone, Debug)]
pub(crate) struct MockRequest {
    pub(crate) method: String,
    /// The path, with its query.
    pub(crate) path: String,
    pub(crate) authorization: Option<String>,
    pub(crate) body: Vec<u8>,
}

/// A scripted response.
#[derive(Clone, Debug)]
pub(crate) struct MockResponse {
    status: u16,
    headers: Vec<String>,
    body: Vec<u8>,
    /// The body is repeated for ever.
    is_endless: bool,
}

impl MockResponse {
    pub(crate) fn new(status: u16, body: impl Into<Vec<u8>>) -> Self {
        Self { status, headers: Vec::new(), body: body.into(), is_endless: false }
    }

    pub(crate) fn header(mut self, name: &str, value: impl std::fmt::Display) -> Self {
        self.headers.push(format!("{name}: {value}\r\n"));
        self
    }

    pub(crate) fn endless(self) -> Self {
        Self { is_endless: true, ..self }
    }

    fn write(&self, stream: &mut TcpStream, has_body: bool) -> std::io::Result<()> {
        let head = format!("HTTP/1.1 {} X\r\nConnection: close\r\n", self.status);
        let mut head = head + &self.headers.concat();
        if !self.is_endless && !head.contains("Content-Length") {
            head += &format!("Content-Length: {}\r\n", self.body.len());
        }
        stream.write_all((head + "\r\n").as_bytes())?;
        if has_body {
            stream.write_all(&self.body)?;
        }
        if !self.is_endless {
            return Ok(());
        }
        // Until the client closes the connection.
        loop {
            stream.write_all(&self.body)?;
        }
    }
}

/// A server that runs until it is dropped.
pub(crate) struct MockServer {
    /// Its address: `127.0.0.1:PORT`.
    pub(crate) host: String,
    seen: Arc<Mutex<Vec<MockRequest>>>,
    is_stopped: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl MockServer {
    /// Answers each request as `answer` says. `None` is no answer, for as long as the other end
    /// waits.
    pub(crate) fn new(
        answer: impl Fn(&MockRequest) -> Option<MockResponse> + Send + 'static,
    ) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let host = listener.local_addr().unwrap().to_string();
        let (seen, is_stopped) = (Arc::default(), Arc::new(AtomicBool::new(false)));
        let (sees, ends) = (Arc::clone(&seen), Arc::clone(&is_stopped));
        let thread = thread::spawn(move || {
            for stream in listener.incoming() {
                if ends.load(Ordering::SeqCst) {
                    return;
                }
                serve(stream.unwrap(), &sees, &answer);
            }
        });
        Self { host, seen, is_stopped, thread: Some(thread) }
    }

    /// All requests so far.
    pub(crate) fn seen(&self) -> Vec<MockRequest> {
        self.seen.lock().unwrap().clone()
    }
}

impl Drop for MockServer {
    fn drop(&mut self) {
        self.is_stopped.store(true, Ordering::SeqCst);
        // Wake the thread, which waits for one more connection.
        let _ = TcpStream::connect(&self.host);
        if let Some(Err(panic)) = self.thread.take().map(JoinHandle::join)
            && !thread::panicking()
        {
            std::panic::resume_unwind(panic);
        }
    }
}

fn serve(
    stream: TcpStream,
    seen: &Mutex<Vec<MockRequest>>,
    answer: &impl Fn(&MockRequest) -> Option<MockResponse>,
) {
    let mut stream = BufReader::new(stream);
    let (mut head, mut length, mut authorization) = (String::new(), 0, None);
    while !head.ends_with("\r\n\r\n") {
        let from = head.len();
        if stream.read_line(&mut head).unwrap() == 0 {
            return;
        }
        if let Some((name, value)) = head[from..].split_once(':') {
            match name.to_lowercase().as_str() {
                "content-length" => length = value.trim().parse().unwrap(),
                "authorization" => authorization = Some(value.trim().to_owned()),
                _ => {}
            }
        }
    }
    let mut body = vec![0; length];
    stream.read_exact(&mut body).unwrap();
    let mut words = head.split(' ').map(str::to_owned);
    let (method, path) = (words.next().unwrap(), words.next().unwrap());
    let request = MockRequest { method, path, authorization, body };
    seen.lock().unwrap().push(request.clone());
    match answer(&request) {
        // The client may close the connection before everything is sent.
        Some(answer) => drop(answer.write(stream.get_mut(), request.method != "HEAD")),
        None => drop(stream.read(&mut [0])),
    }
}

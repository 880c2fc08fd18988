//! Parses the URL of a PostgreSQL database.
use percent_encoding::percent_decode_str;
use std::{error::Error, fmt, net::IpAddr, path::PathBuf, str::FromStr, time::Duration};
use tokio_postgres::{
    Config,
    config::{Host, SslMode, TargetSessionAttrs},
};

const FORM: &str = "expected postgres://USER@HOST:PORT/DATABASE";

/// The time limit of a TCP connection to one host, unless the URL has `connect_timeout`.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct TlsOptions {
    pub(super) checks_name: bool,
    /// `None` for those of this machine.
    pub(super) root_certificates: Option<PathBuf>,
    /// The client's certificate and its key.
    pub(super) identity: Option<(PathBuf, PathBuf)>,
}

/// A checked URL, without a password. It prints as the hosts and the database.
#[derive(Clone, Debug)]
pub struct DatabaseUrl {
    pub(super) config: Box<Config>,
    /// `None` without TLS.
    pub(super) tls: Option<TlsOptions>,
}

fn is_local(host: &Host) -> bool {
    match host {
        Host::Tcp(name) => {
            name == "localhost" || name.parse().is_ok_and(|it: IpAddr| it.is_loopback())
        }
        Host::Unix(_) => true,
    }
}

/// No error quotes the URL, which may hold a password.
impl FromStr for DatabaseUrl {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (base, query) = text.trim().split_once('?').unwrap_or((text.trim(), ""));
        if !base.starts_with("postgres://") && !base.starts_with("postgresql://") {
            return Err(FORM.into());
        }
        let mut pairs: Vec<&str> = query.split('&').filter(|pair| !pair.is_empty()).collect();
        if pairs.iter().any(|pair| pair.starts_with("ssl=")) {
            return Err("there is no key ssl; use sslmode=verify-full or sslmode=disable".into());
        }
        let [mode, roots, certificate, key] = ["sslmode=", "sslrootcert=", "sslcert=", "sslkey="]
            .map(|name| {
                let pair = pairs.extract_if(.., |pair| pair.starts_with(name)).last()?;
                Some(percent_decode_str(&pair[name.len()..]).decode_utf8_lossy().into_owned())
            });
        let parsed = format!("{base}?{}", pairs.join("&")).parse::<Config>();
        let mut config = parsed.map_err(|error| match error.source() {
            // A `?` in a password would put its rest into the name of an option.
            Some(cause) if !query.contains('@') => format!("{cause}; {FORM}"),
            _ => FORM.into(),
        })?;
        if config.get_password().is_some() {
            return Err("a password in the URL is visible to all users of this machine; use \
                        --database-password-from"
                .into());
        }
        if config.get_hosts().is_empty() || config.get_dbname().is_none_or(str::is_empty) {
            return Err(FORM.into());
        }
        let is_local = config.get_hosts().iter().all(is_local) && config.get_hostaddrs().is_empty();
        let has_files = roots.is_some() || certificate.is_some();
        let checks_name = match mode.as_deref() {
            None if is_local && !has_files => None,
            Some("disable") => None,
            None | Some("require" | "verify-full") => Some(true),
            // Without the name, any certificate of any public CA would do.
            Some("verify-ca") if roots.as_ref().is_none_or(|it| it == "system") => {
                return Err("sslmode=verify-ca needs sslrootcert=FILE".into());
            }
            Some("verify-ca") => Some(false),
            Some(_) => return Err("sslmode: expected verify-full, verify-ca or disable".into()),
        };
        if certificate.is_some() != key.is_some() {
            return Err("give both sslcert and sslkey".into());
        }
        let tls = checks_name.map(|checks_name| TlsOptions {
            checks_name,
            root_certificates: roots.filter(|it| it != "system").map(PathBuf::from),
            identity: certificate.map(PathBuf::from).zip(key.map(PathBuf::from)),
        });
        config.ssl_mode(if tls.is_some() { SslMode::Require } else { SslMode::Disable });
        config.connect_timeout(config.get_connect_timeout().copied().unwrap_or(CONNECT_TIMEOUT));
        if config.get_application_name().is_none() {
            config.application_name("quorate");
        }
        Ok(Self { config: Box::new(config), tls })
    }
}

impl DatabaseUrl {
    /// Returns the settings for each host alone. The driver would wait for a frozen host for ever,
    /// and never try the next.
    pub(super) fn for_each_host(&self) -> Vec<Config> {
        let (all, ports) = (&self.config, self.config.get_ports());
        let for_host = |(index, host): (usize, &Host)| {
            let mut one = Config::new();
            match host {
                Host::Tcp(name) => one.host(name),
                Host::Unix(directory) => one.host_path(directory),
            };
            ports.get(index).or(ports.first()).map(|it| one.port(*it));
            all.get_hostaddrs().get(index).map(|it| one.hostaddr(*it));
            all.get_user().map(|it| one.user(it));
            all.get_dbname().map(|it| one.dbname(it));
            all.get_options().map(|it| one.options(it));
            all.get_application_name().map(|it| one.application_name(it));
            all.get_connect_timeout().map(|it| one.connect_timeout(*it));
            all.get_tcp_user_timeout().map(|it| one.tcp_user_timeout(*it));
            all.get_keepalives_interval().map(|it| one.keepalives_interval(it));
            all.get_keepalives_retries().map(|it| one.keepalives_retries(it));
            one.keepalives(all.get_keepalives()).keepalives_idle(all.get_keepalives_idle());
            one.ssl_mode(all.get_ssl_mode()).ssl_negotiation(all.get_ssl_negotiation());
            one.channel_binding(all.get_channel_binding());
            // This chooses the primary.
            one.target_session_attrs(TargetSessionAttrs::ReadWrite);
            one
        };
        all.get_hosts().iter().enumerate().map(for_host).collect()
    }
}

impl fmt::Display for DatabaseUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ports = self.config.get_ports();
        let address = |(index, host): (usize, &Host)| {
            let port = ports.get(index).or(ports.first()).unwrap_or(&5432);
            match host {
                Host::Tcp(name) if name.contains(':') => format!("[{name}]:{port}"),
                Host::Tcp(name) => format!("{name}:{port}"),
                Host::Unix(directory) => directory.display().to_string(),
            }
        };
        let hosts = Vec::from_iter(self.config.get_hosts().iter().enumerate().map(address));
        write!(
            f,
            "database {} at {}",
            self.config.get_dbname().unwrap_or_default(),
            hosts.join(",")
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn checks_name(url: &str) -> Option<bool> {
        url.parse::<DatabaseUrl>().unwrap().tls.map(|tls| tls.checks_name)
    }

    #[test]
    fn tls_is_verified_unless_the_database_is_local() {
        for (url, expected) in [
            ("postgres://q@db.example.com/q", Some(true)),
            ("postgres://q@localhost,db.example.com/q", Some(true)),
            ("postgres://q@localhost/q?hostaddr=192.0.2.1", Some(true)),
            ("postgresql://q@db.example.com/q?sslmode=require", Some(true)),
            ("postgres://q@db.example.com/q?sslmode=verify-ca&sslrootcert=ca.pem", Some(false)),
            ("postgres://q@db.example.com/q?sslmode=disable", None),
            ("postgres://q@127.0.0.1:5433/q", None),
            ("postgres://q@127.0.0.1/q?sslrootcert=ca.pem", Some(true)),
            ("postgres:///q?host=/run/postgresql", None),
        ] {
            assert_eq!(checks_name(url), expected, "{url}");
        }
    }

    #[test]
    fn errors_never_quote_a_password() {
        for (url, message) in [
            ("postgres://q:hunter2@db/q", "--database-password-from"),
            ("postgres://q@db/q?password=hunter2", "--database-password-from"),
            ("postgres://q:a?hunter2=b@db/q", "--database-password-from"),
            ("host=db password=hunter2", "expected postgres://"),
            ("postgres://q@db", "expected postgres://"),
            ("postgres://q@db/q?sslmode=prefer", "expected verify-full"),
            ("postgres://q@db/q?sslmode=verify-ca", "needs sslrootcert"),
            ("postgres://q@db/q?ssl=true", "use sslmode="),
            ("postgres://q@db/q?sslcert=a.pem", "both sslcert and sslkey"),
        ] {
            let error = url.parse::<DatabaseUrl>().unwrap_err();
            assert!(error.contains(message) && !error.contains("hunter2"), "{url}: {error}");
        }
    }

    #[test]
    fn name_has_all_hosts() {
        let url: DatabaseUrl = "postgres://q@a:1,[::1]/fleet".parse().unwrap();
        assert_eq!(url.to_string(), "database fleet at a:1,[::1]:5432");
    }
}

//! Arguments of `serve`.
use super::{database::DatabaseArgs, parse_duration};
use clap::Args;
use ipnet::IpNet;
use std::{
    net::{IpAddr, SocketAddr},
    path::PathBuf,
};

/// The settings of a server.
#[derive(Clone, Debug, Args)]
pub struct ServeArgs {
    /// Try the server on two simulated clusters; nothing is kept
    #[arg(long, conflicts_with_all = ["tls_cert", "tls_client_ca", "behind_proxy", "reset_admin_token", "database"])]
    pub demo: bool,
    /// Address to listen on; outside loopback, TLS is used
    #[arg(long, value_name = "ADDR:PORT", default_value = "127.0.0.1:8742", value_parser = parse_address)]
    pub listen: SocketAddr,
    /// Certificate chain in PEM format [default: self-signed]
    #[arg(long, value_name = "FILE", requires = "tls_key")]
    pub tls_cert: Option<PathBuf>,
    /// Private key of --tls-cert; SIGHUP reloads both
    #[arg(long, value_name = "FILE", requires = "tls_cert")]
    pub tls_key: Option<PathBuf>,
    /// CA of client certificates that stand in for tokens
    #[arg(long, value_name = "FILE")]
    pub tls_client_ca: Option<PathBuf>,
    /// Serve plain HTTP, because a proxy provides TLS
    #[arg(long, conflicts_with_all = ["tls_cert", "tls_client_ca"])]
    pub behind_proxy: bool,
    /// Address or network whose X-Forwarded-For counts; may be repeated
    #[arg(long, value_name = "ADDR", value_delimiter = ',', value_parser = parse_proxy)]
    pub trusted_proxy: Vec<IpNet>,
    /// Run N tasks at a time; backups and urgent tasks may exceed it
    #[arg(long, value_name = "N", default_value = "64", value_parser = clap::value_parser!(u16).range(1..))]
    pub max_running: u16,
    /// Accept at most N requests a second per token
    #[arg(long, value_name = "N", default_value = "500", value_parser = clap::value_parser!(u32).range(1..))]
    pub rate_limit: u32,
    /// Time between two health probes of a node
    #[arg(long, value_name = "TIME", default_value = "15s", value_parser = parse_interval)]
    pub probe_interval: u64,
    /// Remove the journal and output of a job this long after its end
    #[arg(long, value_name = "TIME", default_value = "90d", value_parser = parse_retention)]
    pub keep_jobs: u64,
    /// Post notifications to the URL in this file; may be repeated
    #[arg(long, value_name = "FILE", requires = "webhook_secret_file")]
    pub webhook_url_file: Vec<PathBuf>,
    /// Sign notifications with the key in this file
    #[arg(long, value_name = "FILE", requires = "webhook_url_file")]
    pub webhook_secret_file: Option<PathBuf>,
    /// TOML file of webhooks with labels and events
    #[arg(long, value_name = "FILE")]
    pub webhooks: Option<PathBuf>,
    /// Offer single sign-on as this TOML file says; SIGHUP reloads it
    #[arg(long, value_name = "FILE")]
    pub sso: Option<PathBuf>,
    /// Replace the token `admin`, if its secret is lost
    #[arg(long)]
    pub reset_admin_token: bool,
    /// The server's own backups.
    #[command(flatten)]
    pub backups: super::server_backup::BackupScheduleArgs,
    /// The database that several servers share.
    #[command(flatten)]
    pub database: DatabaseArgs,
    /// Name of this server [default: that of the machine]
    #[arg(long, value_name = "NAME", requires = "database", value_parser = parse_name)]
    pub name: Option<String>,
    /// Lead this pool, or stand by for it; may be repeated [default: default]
    #[arg(long, value_name = "NAME", requires = "database", value_delimiter = ',', value_parser = parse_name)]
    pub pool: Vec<String>,
    /// URL to which the other servers send clients [default: from --listen]
    #[arg(long, value_name = "URL", requires = "database")]
    pub advertise_url: Option<String>,
    /// Silence after which a standby takes over from this server
    #[arg(long, value_name = "TIME", requires = "database", default_value = "15s", value_parser = parse_leader_timeout)]
    pub leader_timeout: u64,
}

fn parse_name(text: &str) -> Result<String, String> {
    quorate_spec::check_job_id(text).map(|()| text.into()).map_err(|why| why.to_string())
}

fn parse_leader_timeout(text: &str) -> Result<u64, String> {
    match parse_duration(text)? {
        ms @ 2_000..=600_000 => Ok(ms),
        _ => Err("expected 2s to 10m".into()),
    }
}

fn parse_address(text: &str) -> Result<SocketAddr, &'static str> {
    text.parse()
        .map_err(|_| "expected an IP address and a port, such as 0.0.0.0:8742 or [::1]:8742")
}

fn parse_interval(text: &str) -> Result<u64, String> {
    match parse_duration(text)? {
        ms @ 100..=3_600_000 => Ok(ms),
        _ => Err("expected 100ms to 1h".into()),
    }
}

fn parse_retention(text: &str) -> Result<u64, String> {
    match quorate_fleet::parse_period(text)? {
        ms @ 1_000.. => Ok(ms),
        _ => Err("the minimum is 1s".into()),
    }
}

fn parse_proxy(text: &str) -> Result<IpNet, &'static str> {
    let text = text.trim();
    let single = text.parse::<IpAddr>().map(|address| IpNet::from(address.to_canonical()));
    match single.or_else(|_| text.parse::<IpNet>()) {
        Ok(network) if network.prefix_len() > 0 => Ok(network),
        Ok(_) => Err("this would let every client choose its address; name only the proxies"),
        Err(_) => Err("expected an IP address or a network, such as 127.0.0.1 or 10.0.4.0/24"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn proxy_is_an_address_or_a_part_of_the_internet() {
        assert_eq!(parse_proxy(" ::ffff:10.0.4.1").unwrap().to_string(), "10.0.4.1/32");
        for text in ["", "proxy.example", "10.0.0.0/33", "0.0.0.0/0", "::/0"] {
            assert!(parse_proxy(text).is_err(), "{text}");
        }
    }
}

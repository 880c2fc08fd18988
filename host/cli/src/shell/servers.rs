//! The places where a line can run: this machine, and the servers with their credentials.
use crate::{
    remote::{
        api_client::ApiClient,
        connection_settings::{Credentials, ServerUrl},
        selection::{NO_SERVER, SERVER_VARIABLE},
    },
    terminal_client::home,
};
use quorate_engine::{EngineError, ServerEntry, read_servers};
use std::{env, path::PathBuf, process::Command, sync::Arc};

/// The name of this machine after `@`.
pub(super) const LOCAL: &str = "local";

/// The name that stands for all servers.
pub(super) const ALL: &str = "*";

/// A server.
#[derive(Debug)]
pub(super) struct Server {
    pub(super) url: String,
    credentials: Credentials,
}

impl Server {
    /// Creates a client. The token is read each time, so that it can be replaced.
    pub(super) fn client(&self) -> Result<ApiClient, EngineError> {
        ApiClient::with_credentials(&self.url, &self.credentials)
    }
}

/// A server, or this machine.
#[derive(Debug)]
pub(super) struct Site {
    pub(super) name: String,
    /// `None` for this machine.
    pub(super) server: Option<Server>,
}

impl Site {
    /// Returns the value of `--server` that selects this site.
    pub(super) fn selector(&self) -> &str {
        self.server.as_ref().map_or(NO_SERVER, |server| &server.url)
    }

    /// Points an error about the connection to the server's entry, if it has one.
    pub(super) fn locate(&self, mut error: EngineError) -> EngineError {
        if let Some(Server { credentials: Credentials::Saved(entry), .. }) = &self.server
            && error.hints.iter().any(|hint| hint.contains("QUORATE_"))
        {
            error.hints = vec!["check the server's url, token-file and ca".into()];
            return error.at(&entry.location);
        }
        error
    }

    /// Makes a child process work on this site, and gives it no other site's credentials.
    pub(super) fn select_for(&self, child: &mut Command) {
        child.env(SERVER_VARIABLE, self.selector());
        match &self.server {
            Some(server) => server.credentials.pass_to(child),
            None => Credentials::withhold_from(child),
        }
    }
}

/// The site and the cluster that a line uses unless it names others.
#[derive(Clone, Debug)]
pub(super) struct Selection {
    pub(super) site: Arc<Site>,
    pub(super) cluster: Option<String>,
}

/// All sites, this machine first.
#[derive(Debug)]
pub(super) struct Sites {
    pub(super) all: Vec<Arc<Site>>,
    file: PathBuf,
}

impl Sites {
    /// Reads `servers.toml`, and adds the server of `--server` or `QUORATE_SERVER`. Returns the
    /// sites, and the one to begin on.
    pub(super) fn load(selected: Option<&str>) -> Result<(Self, Arc<Site>), EngineError> {
        let file = home()?.root().join("servers.toml");
        let saved = read_servers(&file, env::home_dir().as_deref())?;
        // A token beside another server's URL is that server's.
        let variable = env::var(SERVER_VARIABLE).ok().filter(|url| !url.is_empty());
        let is_for_selected = variable.is_none() || selected == variable.as_deref();
        Self::new(file, saved, selected, is_for_selected && Credentials::are_in_environment())
    }

    /// `has_own_token` says that the environment has a token for the selected URL.
    fn new(
        file: PathBuf,
        saved: Vec<ServerEntry>,
        selected: Option<&str>,
        has_own_token: bool,
    ) -> Result<(Self, Arc<Site>), EngineError> {
        let mut all = vec![Site { name: LOCAL.into(), server: None }];
        for entry in saved {
            let url = ServerUrl::normalize(&entry.url).map_err(|error| {
                EngineError::usage(format!("{}: {}", entry.name, error.message)).at(&entry.location)
            })?;
            let name = entry.name.clone();
            let server = Server { url, credentials: Credentials::Saved(entry) };
            all.push(Site { name, server: Some(server) });
        }
        let mut name = selected.unwrap_or(LOCAL).to_owned();
        // Only a valid name may be quoted in an error: a URL may hold a password.
        if quorate_spec::check_job_id(&name).is_err() {
            let url = ServerUrl::normalize(&name)?;
            let server = Some(Server { url: url.clone(), credentials: Credentials::Environment });
            match all.iter_mut().find(|site| site.selector() == url) {
                Some(site) => {
                    name.clone_from(&site.name);
                    if has_own_token {
                        site.server = server;
                    }
                }
                None => {
                    let first = url.split(',').next().unwrap_or_default();
                    name = first.split_once("://").map_or(first, |(_, host)| host).into();
                    while all.iter().any(|site| site.name == name) {
                        name.push('+');
                    }
                    all.push(Site { name: name.clone(), server });
                }
            }
        }
        let sites = Self { all: all.into_iter().map(Arc::new).collect(), file };
        let first = sites.find(&name)?;
        Ok((sites, first))
    }

    /// Returns all sites but this machine.
    pub(super) fn servers(&self) -> &[Arc<Site>] {
        &self.all[1..]
    }

    pub(super) fn find(&self, name: &str) -> Result<Arc<Site>, EngineError> {
        let found = self.all.iter().find(|site| site.name == name);
        found.cloned().ok_or_else(|| {
            let names = Vec::from_iter(self.all.iter().map(|site| site.name.as_str()));
            EngineError::usage(format!("there is no server named '{}'", name.escape_debug()))
                .hint(format!("use one of: {}", names.join(", ")))
                .hint(format!("or add it to {}", self.file.display()))
        })
    }

    /// Returns the sites with these names, each once, or else the selected one. The selected
    /// cluster applies only on its own site: elsewhere its name means another cluster.
    pub(super) fn select(
        &self,
        names: &[String],
        current: &Selection,
    ) -> Result<Vec<Selection>, EngineError> {
        let mut sites = Vec::from_iter(names.is_empty().then(|| current.site.clone()));
        for name in names {
            let named = match name.as_str() {
                ALL if self.servers().is_empty() => {
                    let hint = format!("add servers to {}", self.file.display());
                    return Err(EngineError::usage("there are no servers").hint(hint));
                }
                ALL => self.servers().to_vec(),
                name => vec![self.find(name)?],
            };
            for site in named {
                if !sites.iter().any(|known| known.name == site.name) {
                    sites.push(site);
                }
            }
        }
        let with_cluster = |site: Arc<Site>| {
            let cluster = current.cluster.clone().filter(|_| site.name == current.site.name);
            Selection { site, cluster }
        };
        Ok(sites.into_iter().map(with_cluster).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sites(selected: &str, has_own_token: bool) -> Result<(Sites, Arc<Site>), EngineError> {
        let entry = |name: &str| ServerEntry {
            name: name.into(),
            url: format!("https://{name}.example/"),
            token_file: Some(format!("/q/{name}.token").into()),
            ..ServerEntry::default()
        };
        Sites::new("f".into(), vec![entry("eu"), entry("us")], Some(selected), has_own_token)
    }

    /// Returns what a child's variables are set to; `-` if one is removed.
    fn variables(site: &Site) -> Vec<String> {
        let mut child = Command::new("quorate");
        site.select_for(&mut child);
        let tokens = child.get_envs().filter(|(name, _)| name.to_string_lossy().contains("TOKEN"));
        tokens.map(|(_, value)| value.map_or("-".into(), |it| it.display().to_string())).collect()
    }

    #[test]
    fn child_gets_only_the_token_of_its_server() {
        let (sites, first) = sites("https://other.example:1", true).unwrap();
        assert_eq!((first.name.as_str(), variables(&first)), ("other.example:1", Vec::new()));
        assert_eq!(variables(&sites.find("us").unwrap()), ["-", "/q/us.token"]);
        assert_eq!(variables(&sites.find(LOCAL).unwrap()), ["-", "-"]);
    }

    #[test]
    fn saved_url_keeps_its_name() {
        let (_, first) = sites("https://eu.example", false).unwrap();
        assert_eq!((first.name.as_str(), variables(&first).len()), ("eu", 2));
        assert!(variables(&sites("https://eu.example", true).unwrap().1).is_empty());
        let error = sites("https://ann:hunter2@eu.example", false).unwrap_err();
        assert!(!format!("{error:?}").contains("hunter2"));
    }

    #[test]
    fn selected_cluster_stays_on_its_server() {
        let (sites, site) = sites("us", false).unwrap();
        let current = Selection { site, cluster: Some("prod".into()) };
        let found = sites.select(&[ALL.into(), "eu".into()], &current).unwrap();
        let found = found.iter().map(|it| (it.site.name.as_str(), it.cluster.as_deref()));
        assert_eq!(Vec::from_iter(found), [("eu", None), ("us", Some("prod"))]);
    }
}

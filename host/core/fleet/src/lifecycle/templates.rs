//! Checks templates, and decides who sees them.
use super::state::{LifecycleRecord, Template, TemplateSpec};
use crate::{cluster::Cluster, fleet::Fleet, record::Record, refusal::Refusal, token::Token};

impl TemplateSpec {
    /// Makes the checks that the settings of a cluster do not have.
    ///
    /// # Errors
    /// A setting is missing or belongs to one cluster, or no node is allowed.
    pub fn check(&self) -> Result<(), Refusal> {
        let has = |key: &str| self.settings.contains_key(key);
        if let Some(key) = ["seed-host", "provider-tag", "inventory"].iter().find(|key| has(key)) {
            return Err(Refusal::invalid(key, "this belongs to one cluster, not to a template")
                .with_hint("remove it; the server finds each new cluster's nodes by itself"));
        }
        if !has("provider") {
            return Err(Refusal::invalid("provider", "a template needs a provider of machines")
                .with_hint("use ec2, nova, or a program in the server's secrets"));
        }
        if let Some(key) = ["cql-password-file", "cqlshrc"].iter().find(|key| has(key)) {
            return Err(Refusal::invalid(key, "a template cannot have this login")
                .with_hint("remove it, or use cql-username and cql-password-from"));
        }
        match self.max_nodes {
            0 => Err(Refusal::invalid("max_nodes", "a cluster needs at least one node")),
            _ => Ok(()),
        }
    }
}

impl Template {
    /// Returns `true` if its clusters are in the caller's scope.
    pub fn is_visible_to(&self, caller: &Token) -> bool {
        caller.may_see(&Cluster { spec: self.spec.cluster_spec(), ..Cluster::default() })
    }

    /// Checks that one of its clusters may have so many nodes.
    ///
    /// # Errors
    /// They are too many.
    pub fn check_node_count(&self, count: u64) -> Result<(), Refusal> {
        let (name, max) = (&self.name, self.spec.max_nodes);
        if count <= u64::from(max) {
            return Ok(());
        }
        let message =
            format!("the cluster would have {count} nodes, but template {name} allows {max}");
        let hint = format!("an admin can run `quorate cluster template set {name} --max-nodes N`");
        Err(Refusal::conflict("too-many-nodes", message, &hint))
    }
}

impl Fleet {
    /// Returns a template in the caller's scope.
    ///
    /// # Errors
    /// There is none. The error does not tell whether it exists outside the scope.
    pub fn template_for(&self, caller: &Token, name: &str) -> Result<&Template, Refusal> {
        let found = self.templates.get(name).filter(|template| template.is_visible_to(caller));
        let list = "quorate cluster template list";
        found.ok_or_else(|| Refusal::not_found("unknown-template", name, list))
    }

    /// Returns the clusters that were created from a template.
    pub fn clusters_from(&self, template: &str) -> impl Iterator<Item = &Cluster> {
        self.clusters.values().filter(move |own| own.life.template.as_deref() == Some(template))
    }

    /// Returns the record that removes a template.
    ///
    /// # Errors
    /// A cluster still has its limit on nodes.
    pub fn remove_template(&self, name: &str) -> Result<Record, Refusal> {
        if let Some(cluster) = self.clusters_from(name).next() {
            let message = format!("template {name} still limits the cluster {}", cluster.name);
            let hint = format!(
                "to allow no new cluster: quorate cluster template set {name} --max-clusters 0"
            );
            return Err(Refusal::conflict("template-in-use", message, &hint));
        }
        Ok(Record::Lifecycle(LifecycleRecord::TemplateRemoved { template: name.into() }))
    }
}

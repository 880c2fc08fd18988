//! All tokens of a cluster and who owns them.
use crate::{NodeId, Token};
use alloc::{collections::BTreeSet, sync::Arc, vec::Vec};
use serde::{Deserialize, Serialize};

/// All tokens with their owners, ascending. Joining nodes' tokens are among them: they own nothing
/// yet, see [`Topology::ranges`](crate::Topology::ranges).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "SortedTokens")]
pub struct TokenRing {
    /// Shared by later topologies with the same tokens, which are nearly all of a topology's size.
    owned: Arc<Vec<(Token, NodeId)>>,
    /// The owners of `owned` alone. Placement reads them many times, in a twelfth of the memory.
    #[serde(skip)]
    token_owners: Arc<[NodeId]>,
    replaced: Vec<NodeReplacement>,
}

/// The stored members of a [`TokenRing`].
#[derive(Deserialize)]
struct SortedTokens {
    owned: Vec<(Token, NodeId)>,
    replaced: Vec<NodeReplacement>,
}

impl From<SortedTokens> for TokenRing {
    fn from(SortedTokens { owned, replaced }: SortedTokens) -> Self {
        let token_owners = owned.iter().map(|(_, id)| *id).collect();
        Self { owned: owned.into(), token_owners, replaced }
    }
}

/// A joining node that takes the place of a dead one: `ring` shows the dead one's tokens as its
/// own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeReplacement {
    /// The node that still counts as the owner.
    pub dead: NodeId,
    /// The joining node.
    pub by: NodeId,
}

impl TokenRing {
    /// Sorts the tokens. Returns a duplicate token as the error.
    pub fn new(
        mut owned: Vec<(Token, NodeId)>,
        replaced: Vec<NodeReplacement>,
    ) -> Result<Self, Token> {
        // This sort only merges the data centers' tokens, which nodetool prints in order.
        owned.sort();
        match owned.windows(2).find(|pair| pair[0].0 == pair[1].0) {
            Some(pair) => Err(pair[0].0.clone()),
            None => Ok(SortedTokens { owned, replaced }.into()),
        }
    }

    /// Tokens and owners as `ring` shows them, ascending.
    pub fn owned(&self) -> &[(Token, NodeId)] {
        &self.owned
    }

    /// Returns the owner of each token, in the order of [`TokenRing::owned`].
    pub(crate) fn token_owners(&self) -> &[NodeId] {
        &self.token_owners
    }

    /// Returns the nodes at which `ring` shows a token.
    pub(crate) fn owners(&self) -> BTreeSet<NodeId> {
        let mut has_token = Vec::new();
        for id in self.token_owners() {
            if has_token.len() <= id.index() {
                has_token.resize(id.index() + 1, false);
            }
            has_token[id.index()] = true;
        }
        (0..).map(NodeId).zip(has_token).filter_map(|(id, owns)| owns.then_some(id)).collect()
    }

    /// Dead nodes that are being replaced.
    pub fn replaced(&self) -> &[NodeReplacement] {
        &self.replaced
    }

    /// Changes the nodes' numbers.
    pub(crate) fn renumber(&mut self, number: impl Fn(&mut NodeId)) {
        Arc::make_mut(&mut self.owned).iter_mut().for_each(|(_, id)| number(id));
        Arc::make_mut(&mut self.token_owners).iter_mut().for_each(&number);
        for replacement in &mut self.replaced {
            number(&mut replacement.dead);
            number(&mut replacement.by);
        }
    }

    /// Returns the index of a token, if a node has it.
    pub(crate) fn index_of(&self, token: &Token) -> Option<u32> {
        self.owned.binary_search_by(|(known, _)| known.cmp(token)).ok().map(|place| place as u32)
    }

    /// Returns the node that counts as the owner of the tokens that `ring` shows at `shown`.
    pub(crate) fn effective_owner(&self, shown: NodeId) -> NodeId {
        self.replaced.iter().find(|r| r.by == shown).map_or(shown, |r| r.dead)
    }
}

//! Holds the access policy that a node enforces on all its client ports.

use std::path::PathBuf;
use std::sync::Arc;

use althing_network::{ClientIdentity, Refusal, RefusalReason};
use althing_rpc::{AdminToken, Client};
use althing_tokens::Authenticator;
use althing_types::B256;
use althing_types::access::{AccessPolicy, POLICY_FILE};
use arc_swap::ArcSwapOption;
use tokio::runtime::Handle;

use super::token_file;

/// The credentials that a node accepts. Without a policy, it accepts no certificate and no bearer token.
#[derive(Debug)]
pub struct Access {
    policy: ArcSwapOption<AccessPolicy>,
    /// The digest of the policy, once it also applies to the connections that were open before.
    confirmed: ArcSwapOption<B256>,
    pub(crate) tokens: Arc<Authenticator>,
    pub(crate) admin_token: AdminToken,
    /// The folder in which the admin token is published, or `None` if JSON-RPC uses TLS and so ignores that token.
    token_folder: Option<PathBuf>,
}

impl Access {
    pub(crate) fn new(policy: Option<AccessPolicy>, token_folder: Option<PathBuf>, runtime: &Handle) -> Self {
        let access = Self {
            policy: ArcSwapOption::empty(),
            confirmed: ArcSwapOption::empty(),
            tokens: Arc::default(),
            admin_token: AdminToken::generate(),
            token_folder,
        };
        access.set_policy(policy, runtime);
        access.confirm();
        access
    }

    /// Writes the admin token to the node's data folder, if the node uses one.
    pub(crate) fn publish_admin_token(&self) {
        if let Some(folder) = &self.token_folder {
            token_file::publish(&self.admin_token, folder);
        }
    }

    /// Replaces the policy for new connections. If an administrator's key is no longer accepted, the admin token is
    /// replaced too, because whoever has copied that key from this machine could also copy the token.
    pub(crate) fn set_policy(&self, policy: Option<AccessPolicy>, runtime: &Handle) {
        self.tokens
            .set_policy(policy.as_ref().map(|it| it.tokens.clone()), runtime);
        let administrators = policy.as_ref().map(|it| it.administrators.clone()).unwrap_or_default();
        let old = self.policy.swap(policy.map(Arc::new));
        if old.is_some_and(|old| !old.administrators.is_subset(&administrators)) {
            self.admin_token.replace();
            self.publish_admin_token();
        }
    }

    /// Records that the open connections have been checked against the present policy.
    pub(crate) fn confirm(&self) {
        let digest = self.policy.load().as_ref().map(|policy| policy.digest());
        self.confirmed.store(digest.map(Arc::new));
    }

    /// Returns the digest of the policy that the node enforces, for its status.
    pub(crate) fn digest(&self) -> Option<B256> {
        self.confirmed.load().as_deref().copied()
    }

    /// Returns the rights of a client with a valid certificate. Fails unless the policy lists the certificate's key.
    pub(crate) fn client(&self, identity: ClientIdentity) -> Result<Client, Refusal> {
        let ClientIdentity { name, key, public_key } = identity;
        let policy = self.policy.load();
        let is_listed = |it: &&AccessPolicy| it.administrators.contains(&key) || it.applications.contains(&key);
        let Some(policy) = policy.as_deref().filter(is_listed) else {
            let detail = format!(
                "the key {key} of {name:?} is not among the current keys of this node's agency in {POLICY_FILE}; it has been replaced, \
                 or is missing from spec.clientKeys of the Agency"
            );
            return Err(Refusal::new(RefusalReason::NotWhitelisted, detail));
        };
        Ok(Client {
            name,
            key,
            public_key,
            account: policy.tokens.account,
            is_administrator: policy.administrators.contains(&key),
        })
    }
}

//! Manifests for `althing up`, written as a person would write them.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::Path;
use std::sync::Arc;

use althing_servers::SoftHsm;
use anyhow::Context;

use crate::{Account, SmChain};

/// The signature and hash algorithms of a consortium.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Edition {
    /// secp256k1 and Keccak-256.
    Standard,
    /// SM2 and SM3.
    Sm,
}

impl Edition {
    /// As a manifest says it.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Standard => "Standard",
            Self::Sm => "SM",
        }
    }

    /// The account that `seed` names, for a chain that has so many blocks.
    pub fn account(self, seed: &str, evm_chain_id: u64, height: u64) -> anyhow::Result<Account> {
        match self {
            Self::Standard => Account::of(seed, evm_chain_id),
            Self::Sm => Account::sm_of(seed, SmChain::new(evm_chain_id, height)?),
        }
    }
}

/// The commitment scheme of the state root.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StateKind {
    /// A digest of each block's changes.
    Storage,
    /// The Ethereum trie.
    Mpt,
}

#[derive(Clone, Debug)]
pub struct GroupPlan {
    /// Its number.
    pub id: u32,
    /// Its sealers, by the numbers of the nodes.
    pub sealers: Vec<usize>,
    pub state: StateKind,
    /// The fields of `genesis.consensus` that choose the protocol, such as `type: Raft`.
    pub consensus: &'static str,
}

/// The database server of a node.
#[derive(Clone, Debug)]
pub struct StorePlan {
    pub uri: String,
    /// `spec.storage.restored`.
    pub restored: u64,
}

impl StorePlan {
    pub const fn new(uri: String) -> Self {
        Self { uri, restored: 0 }
    }

    /// The Node's field `storage` after a comma, and the document of its Secret.
    fn render(&self, node: usize) -> (String, String) {
        let Self { uri, restored } = self;
        let engine = if uri.starts_with("mongodb") {
            "MongoDB"
        } else {
            "PostgreSQL"
        };
        (
            format!(", storage: {{engine: {engine}, connection: {{secretName: store-{node}}}, restored: {restored}}}"),
            format!(
                "---\napiVersion: v1\nkind: Secret\nmetadata: {{name: store-{node}}}\nstringData: {{uri: \"{uri}\"}}\n"
            ),
        )
    }
}

/// The backups of a node.
#[derive(Clone, Debug)]
pub struct BackupPlan {
    /// `spec.backup`, without the names of Secrets.
    pub spec: serde_json::Value,
    /// The entries of the one Secret with the encryption key, and with any credentials and `ca.crt`.
    pub secret: serde_json::Value,
}

impl BackupPlan {
    pub fn to_folder(folder: &Path) -> Self {
        Self {
            spec: serde_json::json!({"target": {"folder": folder}}),
            secret: serde_json::json!({"encryption-key": "k".repeat(32)}),
        }
    }

    /// As for a store.
    fn render(&self, node: usize) -> (String, String) {
        let mut spec = self.spec.clone();
        let entries = &self.secret;
        let name = format!("backup-{node}");
        for key in entries.as_object().into_iter().flat_map(serde_json::Map::keys) {
            let field = match key.as_str() {
                "encryption-key" => &mut spec["encryptionKeySecretName"],
                "ca.crt" => &mut spec["target"]["caSecretName"],
                _ => &mut spec["target"]["credentialsSecretName"],
            };
            *field = name.as_str().into();
        }
        let secret = format!("---\napiVersion: v1\nkind: Secret\nmetadata: {{name: {name}}}\nstringData: {entries}\n");
        (format!(", backup: {spec}"), secret)
    }
}

/// A consortium of one agency whose nodes are `node-0`, `node-1`, …
#[derive(Clone, Debug)]
pub struct Manifests {
    /// How many nodes there are.
    pub nodes: usize,
    pub groups: Vec<GroupPlan>,
    /// Transactions a block may have.
    pub max_transactions: u32,
    /// The timeout of the first round for a block, in seconds.
    pub round_seconds: u32,
    pub edition: Edition,
    /// An account that owns one ether in every group.
    pub funded: Option<alloy_primitives::Address>,
    /// By the number of the node.
    pub stores: BTreeMap<usize, StorePlan>,
    /// The entries of the Secret of each node that encrypts its disk, by the number of the node.
    pub encryption: BTreeMap<usize, serde_json::Value>,
    /// The `spec.encryption` of those nodes that do not simply take the key from that Secret, `disk-N`.
    pub key_providers: BTreeMap<usize, serde_json::Value>,
    /// By the number of the node.
    pub backups: BTreeMap<usize, BackupPlan>,
    /// `spec.recovery` of group 1.
    pub recovery: Option<String>,
    /// The contracts in `genesis.predeploys` of every group.
    pub predeploys: &'static [&'static str],
    /// Whether only the agency has the permission to read the groups.
    pub restricts_reading: bool,
    /// `spec.tokens` of the agency.
    pub tokens: Option<serde_json::Value>,
    /// The token in which the agency keeps its keys.
    pub hsm: Option<Arc<SoftHsm>>,
}

impl Manifests {
    /// Nodes `0..sealers` seal groups 1 to `groups`.
    pub fn uniform(sealers: usize, groups: u32) -> Self {
        let group = |id| GroupPlan {
            id,
            sealers: (0..sealers).collect(),
            state: StateKind::Storage,
            consensus: "type: PBFT",
        };
        Self {
            nodes: sealers,
            groups: (1..=groups).map(group).collect(),
            max_transactions: 1000,
            round_seconds: 3,
            edition: Edition::Standard,
            funded: None,
            stores: BTreeMap::new(),
            encryption: BTreeMap::new(),
            key_providers: BTreeMap::new(),
            backups: BTreeMap::new(),
            recovery: None,
            predeploys: &PREDEPLOYS,
            restricts_reading: false,
            tokens: None,
            hsm: None,
        }
    }

    /// The sample's shape (spec/manifests.md 8): six nodes; group 1 is sealed by 0 to 3, group 2 by 3 and 4, node 5 is free.
    pub fn like_the_sample() -> Self {
        let group = |id, sealers, state| GroupPlan {
            id,
            sealers,
            state,
            consensus: "type: PBFT",
        };
        let groups = vec![
            group(1, vec![0, 1, 2, 3], StateKind::Storage),
            group(2, vec![3, 4], StateKind::Mpt),
        ];
        Self {
            nodes: 6,
            groups,
            max_transactions: 1000,
            round_seconds: 3,
            edition: Edition::Standard,
            funded: None,
            stores: BTreeMap::new(),
            encryption: BTreeMap::new(),
            key_providers: BTreeMap::new(),
            backups: BTreeMap::new(),
            recovery: None,
            predeploys: &PREDEPLOYS,
            restricts_reading: false,
            tokens: None,
            hsm: None,
        }
    }

    /// The documents.
    pub fn render(&self) -> String {
        let mut text = HEAD.replace("EDITION", self.edition.as_str());
        if let Some(tokens) = &self.tokens {
            text = text.replace("approval: Manifest", &format!("approval: Manifest, tokens: {tokens}"));
        }
        if let Some(hsm) = &self.hsm {
            let field = serde_json::json!({"uri": hsm.uri(), "secretName": "pin"});
            text = text.replace("approval: Manifest", &format!("approval: Manifest, hsm: {field}"));
            let pin = SoftHsm::PIN;
            let _ = write!(
                text,
                "---\napiVersion: v1\nkind: Secret\nmetadata: {{name: pin}}\nstringData: {{pin: {pin}}}\n"
            );
        }
        for node in 0..self.nodes {
            let (mut storage, mut secret) = self.stores.get(&node).map(|it| it.render(node)).unwrap_or_default();
            if let Some((field, document)) = self.backups.get(&node).map(|it| it.render(node)) {
                storage += &field;
                secret += &document;
            }
            if let Some(entries) = self.encryption.get(&node) {
                let usual = serde_json::json!({"secretName": format!("disk-{node}")});
                let provider = self.key_providers.get(&node).unwrap_or(&usual);
                let _ = write!(storage, ", encryption: {provider}");
                let _ = write!(
                    secret,
                    "---\napiVersion: v1\nkind: Secret\nmetadata: {{name: disk-{node}}}\nstringData: {entries}\n"
                );
            }
            let _ = write!(
                text,
                "---\n{API}\nkind: Node\nmetadata: {{name: node-{node}}}\nspec: {{agency: agency-a{storage}}}\n{secret}"
            );
        }
        for group in &self.groups {
            let sealers: Vec<String> = group.sealers.iter().map(|node| format!("node-{node}")).collect();
            let state = match group.state {
                StateKind::Storage => "Storage",
                StateKind::Mpt => "MPT",
            };
            let id = group.id;
            let sealers = sealers.join(", ");
            let limit = self.max_transactions;
            let timeout = self.round_seconds;
            let consensus = group.consensus;
            let predeploys = self.predeploys.join(", ");
            let _ = write!(
                text,
                "---\n{API}\nkind: Group\nmetadata: {{name: group-{id}}}\nspec:\n  consortium: trade\n  groupId: {id}\n  genesis:\n    \
                 timestamp: \"2026-01-01T00:00:00Z\"\n    sealers: [{sealers}]\n    \
                 consensus: {{{consensus}, maxTransactions: {limit}, timeout: {timeout}s}}\n    state: {state}\n    \
                 committee: {{seats: [{{agency: agency-a, weight: 1}}], threshold: 50}}\n    predeploys: [{predeploys}]\n"
            );
            if self.restricts_reading {
                text += "    permissions: {read: [agency/agency-a], send: [everybody], deploy: [everybody]}\n";
            }
            if let Some(address) = self.funded {
                let _ = writeln!(
                    text,
                    "    accounts: [{{address: \"{address}\", balance: \"1000000000000000000\"}}]"
                );
            }
            if id == 1
                && let Some(document) = self.recovery.as_ref()
            {
                let _ = writeln!(text, "  recovery: {}", serde_json::json!(document));
            }
        }
        text
    }

    /// Writes them into a folder.
    pub fn write(&self, folder: &Path) -> anyhow::Result<()> {
        std::fs::create_dir_all(folder).with_context(|| format!("make {}", folder.display()))?;
        let file = folder.join("consortium.yaml");
        std::fs::write(&file, self.render()).with_context(|| format!("write {}", file.display()))
    }
}

const PREDEPLOYS: [&str; 2] = ["Multicall3", "Create2"];
const API: &str = "apiVersion: althing.dev/v1alpha1";
const HEAD: &str = "apiVersion: althing.dev/v1alpha1
kind: Consortium
metadata: {name: trade}
spec:
  chainId: 20260
  cryptography: EDITION
  registrar: {managed: {validity: 87600h}}
---
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata: {name: agency-a}
spec: {consortium: trade, approval: Manifest}
";

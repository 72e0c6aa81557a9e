//! The names, labels and annotations of the Kubernetes objects that the operator generates.
//!
//! Names derive from validated manifest names ([`althing_planner::name`]), so they need no further checks. Two
//! manifests can still collide, such as the Node `a-ca` and the Agency `a` on the Secret `a-ca-key`. [`crate::diff`]
//! detects collisions and overwrites nothing.

use std::collections::BTreeMap;
use std::iter;

use althing_planner::clients::files as client_file;
use althing_planner::health::status::ObjectRef;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{
    AgencyName, AgentName, ChainKeyName, ConsortiumName, GroupName, NodeName, SignerName, SignerOwner,
};
use althing_planner::plan::Identity;
use althing_planner::sdk;
use althing_types::config::IdentityFiles;
use althing_types::genesis::Cryptography;

/// The field manager of everything this operator writes.
pub const MANAGER: &str = althing_crds::FIELD_MANAGER;

/// The keys of the labels that the operator sets or reads, and their fixed values.
pub mod label {
    /// The label that is set to [`ALTHING`] on every object that the operator creates. The watches select by it.
    pub const MANAGED_BY: &str = "app.kubernetes.io/managed-by";
    /// The label that names an object's component: `althing-node`, `althing-agency`, `althing-consortium`,
    /// `althing-group` or `althing-bridge`.
    pub const NAME: &str = "app.kubernetes.io/name";
    /// The label that names the consortium to which an object belongs.
    pub const PART_OF: &str = "app.kubernetes.io/part-of";
    /// The label with the kind of the manifest that owns an object.
    pub const KIND: &str = "althing.dev/kind";
    /// The label with the name of the manifest that owns an object.
    pub const OWNER: &str = "althing.dev/owner";
    /// The label on a node's pod that holds the node's name.
    pub const NODE: &str = "althing.dev/node";
    /// The label with the agency's name, on a node's pod and on all objects of a bridge agent.
    pub const AGENCY: &str = "althing.dev/agency";
    /// The prefix of a pod label that ends in a group's name, and shows that the manifests make the node a sealer of
    /// that group.
    pub const SEALS: &str = "seals.althing.dev/";
    /// The label on a pod that requires a group's sealers to run on separate `Machines` or in separate `Zones`.
    pub const APART: &str = "althing.dev/apart";
    /// The prefix of a pod label that ends in a group's name, and makes that group's Service select the pod.
    pub const SERVES: &str = "serves.althing.dev/";
    /// The label that users set to `true` on application pods, to let them reach the RPC, channel and metrics ports of
    /// the nodes in their namespace.
    pub const CLIENT: &str = "althing.dev/client";
    /// The label on a user's Secret or ServiceAccount that names who may use it: `node.NAME`, `group.NAME`, `bridge.NAME`, or
    /// `agency.NAME` for all nodes of an Agency.
    pub const SECRET_OF: &str = "althing.dev/secret-of";
    /// The label that is `true` on irreplaceable objects, which an admission policy protects from deletion.
    pub const KEEP: &str = althing_crds::KEEP_LABEL;
    /// The value of the [`MANAGED_BY`] label on the operator's objects.
    pub const ALTHING: &str = "althing";
    /// The value of the [`NAME`] label on the pods of nodes.
    pub const ALTHING_NODE: &str = "althing-node";
    /// The value of the [`NAME`] label on the pods of bridge agents.
    pub const ALTHING_BRIDGE: &str = "althing-bridge";
    /// The value of the [`NAME`] label on the pods of relayers.
    pub const ALTHING_RELAYER: &str = "althing-relayer";
    /// The value of [`NAME`] on the pods of a signer.
    pub const ALTHING_SIGNER: &str = althing_signer_types::PROGRAM;
    /// The value of the [`NAME`] label on backup pods.
    pub const ALTHING_BACKUP: &str = "althing-backup";
    /// The value of the [`NAME`] label on the operator's own pods.
    pub const ALTHING_OPERATOR: &str = "althing-operator";
}

/// The keys of the annotations that the operator sets or reads.
pub mod annotation {
    /// The annotation on a node's pod that records its startup settings as JSON ([`crate::lower::PodProcess`]).
    pub const PROCESS: &str = "althing.dev/process";
    /// The annotation on a backup pod with the digest of the pod as the operator submitted it.
    pub const POD_DIGEST: &str = "althing.dev/pod-digest";
    /// The annotation on the pod of a scheduled verification with the time at which that verification was due.
    pub const DUE: &str = "althing.dev/due";
    /// The annotation on a command's pod that lets the operator delete it after it has ended, in case the command has died.
    pub const DISPOSABLE: &str = "althing.dev/disposable";
    /// The annotation on a node's pod that runs under the ServiceAccount of the Consortium's `spec.backup`. It shows that the
    /// account's label was checked for the Consortium, and not for the Node.
    pub const INHERITED_ACCOUNT: &str = "althing.dev/inherited-account";
    /// The annotation on a node's ConfigMap and StatefulSet that records the image which the node last ran
    /// successfully. The node keeps that image when the operator's default changes, or when the image is removed from
    /// its manifest.
    pub const IMAGE: &str = "althing.dev/image";
    /// The annotation that lists, as JSON, the keys of the labels and annotations that an object inherited from
    /// `spec.template`. It distinguishes them from those that other clients added.
    pub const INHERITED: &str = "althing.dev/inherited";
    /// The annotation that a user sets to `true` on a deleted group's genesis ConfigMap, to make the namespace's nodes
    /// leave that group.
    pub const ENDED: &str = "althing.dev/ended";
    /// The annotation that is `true` on a genesis ConfigMap once a node has reported a block of that group.
    pub const STARTED: &str = "althing.dev/started";
    /// The annotation that records an object's own UID, or at first that of its manifest. An object that records any
    /// other UID is a copy.
    pub const UID: &str = "althing.dev/uid";
    /// The annotation on the backup Secret that records the state of the key backups, as JSON.
    pub const KEY_BACKUP: &str = "althing.dev/key-backup";
    /// The annotation on the backup Secret that names a newer key backup, after which the operator may write further ones.
    pub const SUPERSEDES: &str = "althing.dev/supersedes";
    /// The annotation on a node's ConfigMap that records the Node's last accepted spec.
    pub const ACCEPTED: &str = "althing.dev/accepted";
    /// The annotation on a node's PersistentVolumeClaim that records the requested storage class. The claim's spec does
    /// not show that, because the API server fills in a default.
    pub const STORAGE_CLASS: &str = "althing.dev/storage-class";
    /// The annotation on a node's PersistentVolumeClaim that records when the operator last enlarged it by itself.
    pub const GROWN_AT: &str = "althing.dev/grown-at";
    /// The annotation on a node's ConfigMap that records the size of a volume that may grow, for its replacement.
    pub const VOLUME_SIZE: &str = "althing.dev/volume-size";
    /// The annotation that marks a node's PersistentVolumeClaim as out of date, because the node has moved its ledgers
    /// to an external database.
    pub const SUPERSEDED: &str = "althing.dev/superseded";
    /// The annotation that allows the deletion of a protected object, such as a Secret with a private key.
    pub const ALLOW_DELETE: &str = althing_crds::ALLOW_DELETE_ANNOTATION;
}

/// The entry of a key Secret that holds the private key, as PKCS#8 PEM.
pub const KEY_FILE: &str = "key.pem";
/// The entry that holds the private key in a user-provided Secret of type `kubernetes.io/tls`.
pub const PROVIDED_KEY_FILE: &str = "tls.key";
/// The entry of the backup Secret whose hash identifies the namespace's key backups. No pod mounts it.
pub const ORIGIN_FILE: &str = "origin-secret";
/// The entry of a certificate Secret that holds the trusted root certificates.
pub const TRUST_FILE: &str = "ca.crt";
/// The entry that holds the certificate in each of a node's certificate Secrets: for peers, for the RPC listener and
/// for the channel port.
pub const NODE_CERTIFICATE_FILE: &str = "node.crt";
/// The entry of an agency's certificate Secret that holds its certificate signing request.
pub const REQUEST_FILE: &str = "tls.csr";
/// The entry of a genesis ConfigMap that holds the canonical genesis document.
pub const GENESIS_FILE: &str = "genesis.json";
/// The ConfigMap entry that holds the signatures of an agency, or of the consortium's root CA, over the public data
/// that it shares.
pub const ATTESTATIONS_FILE: &str = "attestations.json";
/// The ConfigMap entry that holds a manifest's last accepted spec.
pub const SPEC_FILE: &str = "spec.json";
/// The ConfigMap entry that holds an agency's signed bundle of certificates and addresses, which nodes gossip.
pub const BUNDLE_FILE: &str = "bundle.json";
/// The ConfigMap entry that holds an agency's record of client keys and revocations.
pub const ACCESS_RECORD_FILE: &str = "record.json";
/// The annotation by which `kubectl althing restart` and `kubectl rollout restart` change the template of a pod.
pub const RESTARTED_AT: &str = "kubectl.kubernetes.io/restartedAt";
/// The variable in a signer's pod with the signer's public key. A new key thus replaces the pods, and the operator can tell
/// which of them have it.
pub const SIGNER_KEY_VARIABLE: &str = "ALTHING_SIGNER_PUBLIC_KEY";
/// The suffix of the name of a node's ConfigMap.
pub const CONFIG_SUFFIX: &str = "-config";
/// The suffix of the name of a node's PersistentVolumeClaim.
pub const DATA_SUFFIX: &str = "-data";
/// The suffix of the name of a group's genesis ConfigMap.
pub const GENESIS_SUFFIX: &str = "-genesis";
/// The name of the ServiceAccount and the NetworkPolicy of a Consortium's backup pods.
pub const BACKUP_PODS: &str = "althing.backup";
/// The name of the pod that verifies ledger backups on a schedule.
pub const VERIFICATION_POD: &str = "althing-verify";

/// Returns the name of the ConfigMap with the signatures of `signer` over public data for other agencies. Returns
/// `None` unless `signer` is a node, or the CA of an agency or of the consortium.
pub fn attestations(signer: &Identity) -> Option<String> {
    match signer {
        Identity::AgencyCa(name) => Some(format!("{name}-attestations")),
        Identity::ReplacementCa(key) => Some(format!("{}-attestations.ca.{}", key.agency(), key.number())),
        // The dot prevents a collision with an agency that has the consortium's name.
        Identity::ChainCa(key) => Some(format!("{}-attestations.{}", key.consortium(), key.number())),
        Identity::Node(name) => Some(format!("node.{name}.key-proof")),
        _ => None,
    }
}

/// Returns the name of the ConfigMap with a manifest's last accepted spec. It contains dots, which prevents collisions
/// with objects that are simply named after a manifest.
pub fn accepted(object: &ObjectRef) -> String {
    format!("{}.{}.accepted", object.kind().to_ascii_lowercase(), object.name())
}

/// Returns the name of the ConfigMap with an agency's signed bundle of certificates and addresses, which nodes gossip.
pub fn bundle(agency: &AgencyName) -> String {
    format!("agency.{agency}.bundle")
}

/// Returns the name of the ConfigMap with an agency's record of client keys and revocations.
pub fn access_record(agency: &AgencyName) -> String {
    format!("agency.{agency}.access")
}

/// Returns the name of a node's StatefulSet, ServiceAccount, client Service, PodDisruptionBudget and NetworkPolicy.
pub fn node(node: &NodeName) -> String {
    node.to_string()
}

/// Returns the name of a node's pod.
pub fn pod(node: &NodeName) -> String {
    format!("{node}-0")
}

/// Returns the node name in a pod name of the form `NODE-0`, or `None` for any other name.
pub fn node_of_pod(pod: &str) -> Option<NodeName> {
    NodeName::new(pod.strip_suffix("-0")?).ok()
}

/// Returns the name of a bridge agent's StatefulSet, ServiceAccount, ConfigMap and NetworkPolicy.
pub fn agent(agent: &AgentName) -> String {
    of_pair(agent.bridge(), agent.agency()) + "-agent"
}

/// Returns the name of all objects of the relayer for a group's link to the chain `peer`.
pub fn relayer(group: &GroupName, peer: u64) -> String {
    of_pair(group, peer) + "-relay"
}

/// Joins two names. A long result is truncated and made unique with a hash, because a StatefulSet's name and revision must
/// fit into one label value.
fn of_pair(first: impl std::fmt::Display, second: impl std::fmt::Display) -> String {
    let both = format!("{first}-{second}");
    if both.len() <= 46 {
        return both;
    }
    let hash = format!("{:x}", alloy_primitives::keccak256(format!("{first}.{second}")));
    format!("{both:.37}-{hash:.8}")
}

/// Returns the name of a bridge agent's pod.
pub fn agent_pod(name: &AgentName) -> String {
    format!("{}-0", agent(name))
}

/// Returns the name of a signer's StatefulSet, Service and ServiceAccount.
pub fn signer(signer: &SignerName) -> String {
    match signer.owner() {
        SignerOwner::Agency(name) => format!("{name}-signer"),
        SignerOwner::Consortium(name) => format!("{name}-ca-signer"),
    }
}

/// Returns the names of the pods that a signer can have.
pub fn signer_pods(name: &SignerName) -> impl Iterator<Item = String> + use<> {
    let set = signer(name);
    (0..althing_crds::v1alpha1::Hsm::REPLICAS_MAX).map(move |number| format!("{set}-{number}"))
}

/// Returns the name of a node's headless Service, which peers connect to even when the node is not ready.
pub fn p2p_service(node: &NodeName) -> String {
    format!("{node}-p2p")
}

/// Returns the name of the NodePort or LoadBalancer Service for a node's peer-to-peer port.
pub fn external_service(node: &NodeName) -> String {
    format!("{node}-external")
}

/// Returns the name of the Service and NetworkPolicy for a group's clients.
pub fn group_service(group: &GroupName) -> String {
    format!("{group}-rpc")
}

/// Returns the key of the label by which a group's Service selects pods.
pub fn serves(group: &GroupName) -> String {
    format!("{}{group}", label::SERVES)
}

/// Returns the name of the ConfigMap with a node's configuration files.
pub fn config(node: &NodeName) -> String {
    format!("{node}{CONFIG_SUFFIX}")
}

/// Returns the name of a node's PersistentVolumeClaim.
pub fn data(node: &NodeName) -> String {
    format!("{node}{DATA_SUFFIX}")
}

/// Returns the name of the ConfigMap that records a group's genesis.
pub fn genesis(group: &GroupName) -> String {
    format!("{group}{GENESIS_SUFFIX}")
}

/// Returns the name of the Secret with an identity's private key. A user-provided root CA key is instead in the Secret
/// that `spec.registrar.secretName` names.
pub fn key_secret(identity: &Identity) -> String {
    match identity {
        Identity::ChainCa(key) => format!("{}-chain-key{}", key.consortium(), chain_key_suffix(key)),
        Identity::AgencyCa(name) => format!("{name}-ca-key"),
        Identity::ReplacementCa(key) => format!("{}-ca-key.{}", key.agency(), key.number()),
        Identity::Governance(name) => format!("{name}-governance"),
        Identity::ReplacementGovernance(key) => format!("{}-governance.{}", key.agency(), key.number()),
        Identity::Sdk(name) => format!("{name}-sdk-key"),
        Identity::Admin(name) => format!("{name}-admin-key"),
        Identity::Node(name) => format!("{name}-key"),
        Identity::ClientAuthority(name) => format!("{name}-clients-key"),
        Identity::Listener(name) => format!("{name}-tls-key"),
        Identity::Channel(name) => format!("{name}-channel-key"),
        Identity::Agent(name) => format!("{name}-agent-key"),
        Identity::Signer(name) => format!("{}-key", signer(name)),
        Identity::Relayer(name) => format!("{name}.relayer-key"),
        Identity::SmRelayer(name) => format!("{name}.sm-relayer-key"),
    }
}

/// Returns whether one of the operator's Secrets holds a private key, judging by its name.
pub fn is_key_secret(name: &str) -> bool {
    // Later chain keys, CA keys and governance keys have their number after a dot, as in `demo-chain-key.2`.
    let name = name.trim_end_matches(|it: char| it.is_ascii_digit() || it == '.');
    name.ends_with("-key") || name.ends_with("-governance")
}

/// Returns the identity whose key is in the Secret of this name, if that is a CA key or a governance key which replaces an
/// agency's first.
pub fn replacement_key(secret: &str) -> Option<Identity> {
    let name = |infix: &str| {
        let (agency, number) = secret.rsplit_once(infix)?;
        format!("{agency}.{number}").try_into().ok()
    };
    let governance = || name("-governance.").map(Identity::ReplacementGovernance);
    name("-ca-key.").map(Identity::ReplacementCa).or_else(governance)
}

/// Returns the entry of an identity's key Secret that holds the private key. Applications mount their Secret as the
/// client SDK's configuration folder, so that Secret uses the file name that the SDK expects.
pub const fn key_file(identity: &Identity) -> &'static str {
    match identity {
        Identity::Sdk(_) => sdk::KEY,
        _ => KEY_FILE,
    }
}

/// Returns the suffix for the Secret names of one of a consortium's numbered root CA keys: nothing for the first key,
/// `.2` for the second, and so on. It causes no collisions, because manifest names contain no dots.
fn chain_key_suffix(key: &ChainKeyName) -> String {
    match key.number() {
        1 => String::new(),
        number => format!(".{number}"),
    }
}

/// Returns the name of the Secret with an identity's certificate, or `None` for governance and bridge accounts, which
/// have no certificate, and for a provided root CA key, whose certificate is in the user's Secret.
pub fn certificate_secret(identity: &Identity) -> Option<String> {
    match identity {
        Identity::ChainCa(key) if key.is_provided() => None,
        Identity::ChainCa(key) => Some(format!("{}-chain{}", key.consortium(), chain_key_suffix(key))),
        Identity::AgencyCa(name) => Some(format!("{name}-ca")),
        Identity::ReplacementCa(key) => Some(format!("{}-ca.{}", key.agency(), key.number())),
        Identity::Governance(_)
        | Identity::ReplacementGovernance(_)
        | Identity::Agent(_)
        | Identity::Signer(_)
        | Identity::Relayer(_)
        | Identity::SmRelayer(_) => None,
        Identity::Sdk(name) => Some(format!("{name}-sdk")),
        Identity::Admin(name) => Some(format!("{name}-admin")),
        Identity::Node(name) => Some(format!("{name}-certificate")),
        Identity::ClientAuthority(name) => Some(format!("{name}-clients")),
        Identity::Listener(name) => Some(format!("{name}-tls")),
        Identity::Channel(name) => Some(format!("{name}-channel")),
    }
}

/// Returns the entry of an identity's certificate Secret that holds the certificate chain, leaf first.
pub const fn certificate_file(identity: &Identity) -> &'static str {
    match identity {
        Identity::Node(_) | Identity::Listener(_) | Identity::Channel(_) => NODE_CERTIFICATE_FILE,
        _ => "tls.crt",
    }
}

/// The file names under which a node's pod mounts one certificate and its key. They depend on the consortium's
/// cryptography (standard or SM), whereas the entry names in the Secrets do not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MountedIdentity {
    pub identity: Identity,
    pub certificate: &'static str,
    /// The file name of the trusted root certificates, or `None` if the identity's Secret has none.
    pub trust: Option<&'static str>,
    pub key: &'static str,
}

impl MountedIdentity {
    /// Returns the pairs of key and certificate that a node's pod mounts: the node's main pair, that of its ports for
    /// clients, and that for FISCO SDKs which need secp256k1.
    pub fn of_node(manifests: &NamespaceManifests, node: &NodeName) -> Vec<Self> {
        let agency = manifests.nodes.get(node).map(|object| &object.spec.agency);
        let edition = agency.and_then(|agency| manifests.edition_of_agency(agency));
        let files = IdentityFiles::of(edition.unwrap_or(Cryptography::Standard));
        let own = Self {
            identity: Identity::Node(node.clone()),
            certificate: files.certificate,
            trust: Some(files.chain_certificates),
            key: files.key,
        };
        let listener = Self {
            identity: Identity::Listener(node.clone()),
            certificate: client_file::CERTIFICATE,
            trust: Some(client_file::AUTHORITY),
            key: client_file::KEY,
        };
        let channel = Self {
            identity: Identity::Channel(node.clone()),
            certificate: client_file::CHANNEL_CERTIFICATE,
            trust: None,
            key: client_file::CHANNEL_KEY,
        };
        vec![own, listener, channel]
    }

    /// Returns the certificate and trust files, each as its entry in the Secret and its file name in the pod.
    pub fn public(&self) -> impl Iterator<Item = (&'static str, &'static str)> + use<> {
        let trust = self.trust.map(|name| (TRUST_FILE, name));
        iter::once((NODE_CERTIFICATE_FILE, self.certificate)).chain(trust)
    }
}

/// Returns the manifest that owns an identity's Secrets.
pub fn owner_of(identity: &Identity) -> ObjectRef {
    identity.into()
}

/// Returns whether the Secret with this identity's key gets [`annotation::UID`], by which the operator recognises a copied
/// namespace. That applies to the irreplaceable keys of the Consortium and the Agencies.
pub fn shows_copies(identity: &Identity) -> bool {
    let is_authority = matches!(owner_of(identity), ObjectRef::Consortium(_) | ObjectRef::Agency(_));
    is_authority && !identity.kind().is_replaceable()
}

/// Returns the labels that every object generated for the manifest `owner` carries.
///
/// `app.kubernetes.io/instance` is not among them. Argo CD can track objects by that label, and would then prune those
/// of a manifest that has the name of an Application.
pub fn labels(owner: &ObjectRef, consortium: Option<&ConsortiumName>) -> BTreeMap<String, String> {
    let kind = owner.kind();
    let name = owner.name();
    let application = format!("althing-{}", kind.to_ascii_lowercase());
    let mut labels = BTreeMap::from(
        [
            (label::MANAGED_BY, label::ALTHING),
            (label::NAME, application.as_str()),
            (label::KIND, kind),
            (label::OWNER, name),
        ]
        .map(|(key, value)| (key.to_owned(), value.to_owned())),
    );
    if let Some(consortium) = consortium {
        labels.insert(label::PART_OF.to_owned(), consortium.to_string());
    }
    labels
}

/// Returns the labels that identify a node's pod, its agency and its consortium.
pub fn pod_labels(
    node: &NodeName,
    agency: &AgencyName,
    consortium: Option<&ConsortiumName>,
) -> BTreeMap<String, String> {
    let mut labels = labels(&ObjectRef::Node(node.clone()), consortium);
    labels.insert(label::NODE.to_owned(), node.to_string());
    labels.insert(label::AGENCY.to_owned(), agency.to_string());
    labels
}

/// Returns the labels that select a node's pod. They never change, because a StatefulSet's selector is immutable.
pub fn pod_selector(node: &NodeName) -> BTreeMap<String, String> {
    BTreeMap::from([
        (label::NAME.to_owned(), label::ALTHING_NODE.to_owned()),
        (label::NODE.to_owned(), node.to_string()),
    ])
}

/// Returns the labels that select the backup pods of a Consortium or Node.
pub fn backup_pod_selector(owner: &ObjectRef) -> BTreeMap<String, String> {
    let labels = [
        (label::NAME, label::ALTHING_BACKUP),
        (label::KIND, owner.kind()),
        (label::OWNER, owner.name()),
    ];
    labels.map(|(key, value)| (key.to_owned(), value.to_owned())).into()
}

/// Returns the name of the NetworkPolicy of a node's backup pods.
pub fn backup_policy(node: &NodeName) -> String {
    format!("{node}.backup-pods")
}

#[cfg(test)]
mod tests {
    use althing_planner::manifest::{SourceFile, read};
    use althing_planner::name::{NAME_BYTES_MAX, Namespace};

    use super::*;

    #[test]
    fn names_fit_kubernetes_limits_when_owner_name_is_longest() {
        let longest = "n".repeat(NAME_BYTES_MAX);
        let node_name = NodeName::new(longest.clone()).unwrap();
        let agency = AgencyName::new(longest.clone()).unwrap();
        let identities = [
            Identity::first_chain_ca(ConsortiumName::new(longest.clone()).unwrap()),
            Identity::AgencyCa(agency.clone()),
            Identity::Governance(agency.clone()),
            Identity::Sdk(agency.clone()),
            Identity::Admin(agency.clone()),
            Identity::Node(node_name.clone()),
            Identity::ClientAuthority(agency),
            Identity::Listener(node_name.clone()),
            Identity::Channel(node_name.clone()),
        ];
        let secrets = identities
            .iter()
            .flat_map(|identity| [Some(key_secret(identity)), certificate_secret(identity)])
            .flatten();
        let others = [node, pod, p2p_service, external_service, config, data].map(|name| name(&node_name));
        for name in secrets
            .chain(others)
            .chain([genesis(&GroupName::new(longest).unwrap())])
        {
            assert!(
                name.len() <= 52,
                "{name}: a revision hash of 11 bytes must still fit a label"
            );
        }
    }

    #[test]
    fn secrets_differ_when_agency_and_node_share_a_name() {
        let agency = AgencyName::new("a").unwrap();
        let identities = [
            Identity::AgencyCa,
            Identity::Governance,
            Identity::Sdk,
            Identity::Admin,
            Identity::ClientAuthority,
        ];
        let identities = identities.map(|kind| kind(agency.clone()));
        let node = NodeName::new("a").unwrap();
        let of_node = [Identity::Node, Identity::Listener, Identity::Channel].map(|kind| kind(node.clone()));
        let identities: Vec<_> = identities.into_iter().chain(of_node).collect();
        let names: Vec<_> = identities
            .iter()
            .flat_map(|identity| [Some(key_secret(identity)), certificate_secret(identity)])
            .flatten()
            .collect();
        let distinct: std::collections::BTreeSet<_> = names.iter().collect();
        assert_eq!(distinct.len(), names.len(), "{names:?}");
    }

    #[test]
    fn long_names_of_agents_fit_and_differ() {
        let name = |last| {
            agent(
                &format!("{0}b.{0}{last}", "n".repeat(NAME_BYTES_MAX - 1))
                    .try_into()
                    .unwrap(),
            )
        };
        assert_eq!(name('a').len(), 52);
        assert_ne!(name('a'), name('b'));
    }

    #[test]
    fn a_pod_leads_back_to_its_node() {
        let name = NodeName::new("node-0").unwrap();
        assert_eq!(node_of_pod(&pod(&name)), Some(name));
        assert_eq!(node_of_pod("node-1"), None);
        assert_eq!(node_of_pod("-0"), None);
    }

    #[test]
    fn edition_changes_mounted_names_but_not_certificate_secret() {
        let channel = ("channel/node-0", "channel.crt", None, "channel.key");
        let listener = (
            "listener/node-0",
            "origin_cert/node.crt",
            Some("origin_cert/ca.crt"),
            "origin_cert/node.key",
        );
        for (edition, own) in [
            (
                Cryptography::Standard,
                ("node/node-0", "node.crt", Some("ca.crt"), "node.key"),
            ),
            (
                Cryptography::Sm,
                ("node/node-0", "gmnode.crt", Some("gmca.crt"), "gmnode.key"),
            ),
        ] {
            let expected = [own, listener, channel];
            let mounted = MountedIdentity::of_node(&one_node(edition), &NodeName::new("node-0").unwrap());
            let seen = mounted
                .iter()
                .map(|it| (it.identity.to_string(), it.certificate, it.trust, it.key));
            let expected = expected
                .into_iter()
                .map(|(identity, certificate, trust, key)| (identity.to_owned(), certificate, trust, key));
            assert_eq!(seen.collect::<Vec<_>>(), expected.collect::<Vec<_>>());
            for it in mounted {
                let keys = it.public().map(|(key, _)| key);
                assert!(
                    ["node.crt", "ca.crt"].starts_with(&keys.collect::<Vec<_>>()),
                    "{}",
                    it.identity
                );
            }
        }
    }

    fn one_node(edition: Cryptography) -> NamespaceManifests {
        let text = format!(
            "apiVersion: althing.dev/v1alpha1\nkind: Consortium\nmetadata: {{name: c}}\n\
             spec: {{chainId: 1, cryptography: {edition}, registrar: {{managed: {{validity: 87600h}}}}}}\n---\n\
             apiVersion: althing.dev/v1alpha1\nkind: Agency\nmetadata: {{name: a}}\nspec: {{consortium: c}}\n---\n\
             apiVersion: althing.dev/v1alpha1\nkind: Node\nmetadata: {{name: node-0}}\nspec: {{agency: a}}\n"
        );
        let file = SourceFile {
            name: "one.yaml".to_owned(),
            text,
        };
        let all = read(&[file], &Namespace::new("one").unwrap()).unwrap();
        all.namespaces.into_values().next().unwrap()
    }
}

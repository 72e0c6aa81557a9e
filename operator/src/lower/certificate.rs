//! Builds the Secrets that hold certificates, together with their trust anchors and signing requests.
//!
//! Their content is public. Private keys are in separate Secrets, so that renewing a certificate never touches a key.

use std::collections::BTreeMap;
use std::iter;

use althing_planner::health::status::ObjectRef;
use althing_planner::kinds::agency::ca_keys;
use althing_planner::name::AgencyName;
use althing_planner::plan::Identity;
use althing_planner::sdk;
use k8s_openapi::ByteString;
use serde_json::{Map, json as value};

use super::context::LoweringContext;
use super::node::{NodeContext, json};
use crate::child::{Child, ChildBuilder, ChildKind, Retention};
use crate::names::{self, MountedIdentity};

const BEGIN: &str = "-----BEGIN CERTIFICATE-----";
const END: &str = "-----END CERTIFICATE-----";

/// Returns the first certificate of a PEM chain. A text without a certificate is returned unchanged, so that the
/// caller's parser reports the error.
pub fn leaf(pem: &str) -> &str {
    let first = || {
        let from = pem.find(BEGIN)?;
        let length = pem.get(from..)?.find(END)? + END.len();
        pem.get(from..from + length)
    };
    first().unwrap_or(pem)
}

/// Builds the Secret with one of a node's certificates and its trust anchors, from the files in the plan.
pub(super) fn mounted(node: &NodeContext<'_>, mounted: &MountedIdentity) -> Child {
    let files = mounted.public();
    let data = files.filter_map(|(key, path)| Some((key, (*node.texts.get(path)?).to_owned())));
    let data = data.collect();
    let name = names::certificate_secret(&mounted.identity).unwrap_or_default();
    secret(&node.builder, name, Retention::Owned, data)
}

fn secret(builder: &ChildBuilder<'_>, name: String, retention: Retention, data: BTreeMap<&str, String>) -> Child {
    let data: BTreeMap<_, _> = data
        .into_iter()
        .map(|(name, text)| (name, ByteString(text.into_bytes())))
        .collect();
    let content = Map::from_iter([("type".to_owned(), value!("Opaque")), ("data".to_owned(), json(&data))]);
    builder.child(ChildKind::Secret, name, retention, content)
}

impl LoweringContext<'_> {
    /// Builds the certificate Secrets of the namespace's consortiums and agencies, from the certificates and signing
    /// requests that were observed. Nodes that could not be planned get those of their ports for clients in the same way.
    pub(super) fn certificates(&self) -> impl Iterator<Item = Child> {
        let observed = self.identities.iter().filter(|(identity, _)| match identity {
            Identity::Listener(node) | Identity::Channel(node) => {
                let is_local = self
                    .manifests
                    .nodes
                    .get(node)
                    .is_some_and(|it| it.spec.external.is_none());
                is_local && self.desired.processes.iter().all(|it| it.node != *node)
            }
            other => !matches!(names::owner_of(other), ObjectRef::Node(_)),
        });
        observed
            .filter(|(_, found)| found.certificate.is_some() || found.request.is_some())
            .filter_map(|(identity, found)| {
                self.certificate(identity, found.certificate.as_deref(), found.request.as_deref())
            })
    }

    /// Builds the Secret that holds an identity's certificate, its signing request, or both. The steps that issue or
    /// store a certificate use this function too, so later reconciliations find no difference.
    ///
    /// Returns `None` if the identity has no such Secret: it is a blockchain account or a user-provided root CA key, or
    /// its manifest is gone.
    pub fn certificate(&self, identity: &Identity, certificate: Option<&str>, request: Option<&str>) -> Option<Child> {
        let name = names::certificate_secret(identity)?;
        let builder = self.builder(&names::owner_of(identity))?;
        let mut data = BTreeMap::new();
        if let Some(certificate) = certificate {
            data.insert(names::certificate_file(identity), self.chain(identity, certificate));
        }
        if let Some(trusted) = self.trusted(identity, certificate, &builder) {
            data.insert(names::TRUST_FILE, trusted);
        }
        if let Some(request) = request {
            data.insert(names::REQUEST_FILE, request.to_owned());
        }
        // Other agencies have pinned the chain certificate, so it outlives the manifest, as its key does.
        let retention = match identity {
            Identity::ChainCa(_) => Retention::Unowned,
            _ => Retention::Owned,
        };
        Some(secret(&builder, name, retention, data))
    }

    /// Returns the names and contents of the public files that are stored beside the TLS key of an agency's
    /// applications: the configuration, trust anchors and certificate. They let applications mount that Secret as their
    /// client SDK's configuration folder (ADR 0072). Returns `None` until the certificate exists.
    pub fn sdk_files(&self, agency: &AgencyName) -> Option<[(&'static str, String); 3]> {
        let identity = Identity::Sdk(agency.clone());
        let certificate = self.identities.get(&identity)?.certificate.as_deref()?;
        let trusted = self.trusted(
            &identity,
            Some(certificate),
            &self.builder(&names::owner_of(&identity))?,
        )?;
        // Each node's own Service, because that of a group may lead to a node of another agency, which refuses this certificate.
        let nodes = self.manifests.nodes.iter();
        let own = nodes.filter(|(_, node)| node.spec.agency == agency.as_str());
        // Skip only nodes that are known to have no group. A node that could not be planned may well be serving.
        let processes = &self.desired.processes;
        let own = own.filter(|(name, _)| !processes.iter().any(|it| it.node == **name && it.groups.is_empty()));
        let addresses = own.filter_map(|(name, _)| self.live.channels.get(name).copied());
        let peers: Vec<_> = addresses.map(sdk::peer).collect();
        Some([
            (sdk::CONFIG, sdk::config(agency, sdk::MOUNT_PATH, &peers)),
            (sdk::TRUST, trusted),
            (sdk::CERTIFICATE, self.chain(&identity, certificate)),
        ])
    }

    /// Returns the PEM chain that an identity presents: its certificate, followed by its agency's if that is the
    /// issuer.
    fn chain(&self, identity: &Identity, certificate: &str) -> String {
        bundle(iter::once(leaf(certificate)).chain(self.issuer(identity)))
    }

    /// Returns the trust anchors, in PEM, to store beside an identity's certificate. While the consortium cannot be
    /// planned they are unknown, and the stored ones are kept.
    fn trusted(&self, identity: &Identity, certificate: Option<&str>, builder: &ChildBuilder<'_>) -> Option<String> {
        let anchors = self.anchors(identity, certificate, builder);
        anchors.or_else(|| self.identities.get(identity)?.trusted.clone())
    }

    /// Returns the trust anchors, in PEM, for users of an identity's certificate: the agency's client authority
    /// between nodes and clients, and otherwise the consortium's root certificates. Returns `None` if they are unknown or not needed.
    fn anchors(&self, identity: &Identity, certificate: Option<&str>, builder: &ChildBuilder<'_>) -> Option<String> {
        match identity {
            // The channel verifies clients with the anchors of the node's other certificate.
            Identity::Channel(_) => None,
            Identity::ClientAuthority(_) => certificate.map(|own| bundle(iter::once(leaf(own)))),
            Identity::Sdk(_) | Identity::Admin(_) | Identity::Listener(_) => {
                let authority = Identity::ClientAuthority(self.agency(identity)?.clone());
                let authority = self.identities.get(&authority)?.certificate.as_deref()?;
                Some(bundle(iter::once(leaf(authority))))
            }
            _ => {
                let trusted = self.desired.trust.get(builder.consortium.as_ref()?)?;
                Some(bundle(trusted.iter().map(String::as_str)))
            }
        }
    }

    /// Returns the intermediate certificate to send with an identity's certificate, which is its agency's. Returns
    /// `None` if the issuer is a root, which the other side already has.
    fn issuer(&self, identity: &Identity) -> Option<&str> {
        if !matches!(identity, Identity::Node(_)) {
            return None;
        }
        let agency = self.agency(identity)?;
        let mut newest_first = ca_keys::stored(self.identities, agency).rev();
        newest_first
            .find_map(|(_, issuer)| issuer.certificate.as_deref())
            .map(leaf)
    }

    /// Returns the agency of an Agency's or a Node's identity, or `None` for other identities and for missing
    /// manifests.
    fn agency(&self, identity: &Identity) -> Option<&AgencyName> {
        let name = match names::owner_of(identity) {
            ObjectRef::Agency(name) => name.to_string(),
            ObjectRef::Node(name) => self.manifests.nodes.get(&name)?.spec.agency.clone(),
            _ => return None,
        };
        let (agency, _) = self.manifests.agencies.get_key_value(name.as_str())?;
        Some(agency)
    }
}

fn bundle<'a>(certificates: impl Iterator<Item = &'a str>) -> String {
    certificates.map(|pem| format!("{}\n", pem.trim())).collect()
}

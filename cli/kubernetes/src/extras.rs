//! The parts of a namespace that only the web console shows: the user's right to vote, certificates in Secrets, and ABI files.

use std::collections::BTreeSet;

use althing_cli::backend::{ABI_FILES_MAX, AbiFile};
use althing_cli::status::{Gap, Observation};
use althing_operator::{names, secrets};
use althing_planner::health::status::ObjectRef;
use althing_planner::name::AgencyName;
use althing_planner::plan::{Identity, IdentityKind};
use anyhow::anyhow;
use futures::future::join_all;
use k8s_openapi::api::authorization::v1::{ResourceAttributes, SelfSubjectAccessReview, SelfSubjectAccessReviewSpec};
use k8s_openapi::api::core::v1::{ConfigMap, Secret};
use kube::api::{ListParams, PostParams};
use kube::{Api, Client, ResourceExt};

use crate::snapshot::describe_api_error;
use crate::tunnels::is_forbidden;

/// The label of ConfigMaps whose entries are ABI files; its value is ignored.
const ABI_LABEL: &str = "althing.dev/abi";

/// The rarely changing data that the web console adds to an [`Observation`]: the agencies that the user can vote as,
/// and the certificates stored in Secrets.
#[derive(Clone, Debug, Default)]
pub(crate) struct Extras {
    signers: BTreeSet<AgencyName>,
    certificates: Vec<(IdentityKind, String, String)>,
    gaps: Vec<Gap>,
}

impl Extras {
    /// Reads the certificates of clients and listeners, and determines which governance keys the user may read. No
    /// private key is read, because the API server is only asked whether access would be allowed.
    pub(crate) async fn fetch(client: &Client, observation: &Observation) -> Self {
        let namespace = observation.index.namespace.as_str();
        let own = &observation.index.own;
        let mut extras = Self::default();
        for agency in own {
            let status = observation.status(&ObjectRef::Agency(agency.clone()));
            let key = Identity::voting_key(agency, status.and_then(|it| it.details.governance_key));
            let secret = names::key_secret(&key);
            if may_get_secret(client, namespace, &secret).await {
                extras.signers.insert(agency.clone());
            } else {
                let agency = agency.clone();
                extras.gaps.push(Gap::GovernanceKey { agency, secret });
            }
        }
        let clients = own
            .iter()
            .flat_map(|it| [Identity::Sdk(it.clone()), Identity::Admin(it.clone())]);
        let nodes = observation.nodes.keys();
        let listeners = nodes.flat_map(|it| [Identity::Listener(it.clone()), Identity::Channel(it.clone())]);
        let identities: Vec<_> = clients.chain(listeners).collect();
        let api = Api::<Secret>::namespaced(client.clone(), namespace);
        let reads: Vec<_> = identities.iter().map(|identity| certificate(&api, identity)).collect();
        for (identity, read) in identities.iter().zip(join_all(reads).await) {
            let gap = match read {
                Ok(pem) => {
                    let found = pem.map(|pem| (identity.kind(), identity.owner().to_owned(), pem));
                    extras.certificates.extend(found);
                    continue;
                }
                Err(error) if is_forbidden(&error) => Gap::CertificateSecrets,
                Err(error) => Gap::Other(format!("read certificates: {}", describe_api_error(&error))),
            };
            if !extras.gaps.contains(&gap) {
                extras.gaps.push(gap);
            }
        }
        extras
    }

    pub(crate) fn add_to(self, observation: &mut Observation) {
        observation.signers = self.signers;
        observation.certificates = self.certificates;
        observation.gaps.extend(self.gaps);
    }
}

/// Reads the PEM certificate of `identity` from its Secret. Returns `None` if there is none, for example because the
/// consortium's cryptographic edition (standard or SM) does not use that identity.
async fn certificate(api: &Api<Secret>, identity: &Identity) -> Result<Option<String>, kube::Error> {
    let Some(name) = names::certificate_secret(identity) else {
        return Ok(None);
    };
    let secret = api.get_opt(&name).await?;
    Ok(secret.and_then(|secret| secrets::texts(&secret).remove(names::certificate_file(identity))))
}

async fn may_get_secret(client: &Client, namespace: &str, name: &str) -> bool {
    let review = SelfSubjectAccessReview {
        spec: SelfSubjectAccessReviewSpec {
            resource_attributes: Some(ResourceAttributes {
                namespace: Some(namespace.to_owned()),
                verb: Some("get".to_owned()),
                resource: Some("secrets".to_owned()),
                name: Some(name.to_owned()),
                ..ResourceAttributes::default()
            }),
            ..SelfSubjectAccessReviewSpec::default()
        },
        ..SelfSubjectAccessReview::default()
    };
    let answer = Api::all(client.clone()).create(&PostParams::default(), &review).await;
    answer.is_ok_and(|review| review.status.is_some_and(|status| status.allowed))
}

/// Reads the ABI files from the ConfigMaps with the label `althing.dev/abi`. File sizes need no check, because the API
/// server limits a ConfigMap to 1 MiB.
pub(crate) async fn abi_files(api: Api<ConfigMap>) -> anyhow::Result<Vec<AbiFile>> {
    let listed = api.list(&ListParams::default().labels(ABI_LABEL)).await;
    let listed = listed.map_err(|error| {
        anyhow!(
            "list ConfigMaps with the label {ABI_LABEL}: {}",
            describe_api_error(&error)
        )
    })?;
    let files = listed.into_iter().flat_map(|map| {
        let name = map.name_any();
        map.data.into_iter().flatten().map(move |(key, text)| AbiFile {
            name: format!("{name}/{key}"),
            text: Ok(text),
        })
    });
    Ok(files.take(ABI_FILES_MAX).collect())
}

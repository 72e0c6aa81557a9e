//! Finds the Bridge that a command refers to, and creates JSON-RPC clients for its two chains.

use std::collections::BTreeMap;
use std::sync::Arc;

use alloy_primitives::Address;
use althing_bridge::Deployment;
use althing_bridge::rpc::{Block, Client, Error, Transport};
use althing_bridge::safe::SafeState;
use althing_bridge::state::Bridge;
use althing_bridge_types::{Finality, Settings, Side, Sides};
use althing_crds::v1alpha1;
use althing_planner::governance::tolerance::Shares;
use althing_planner::health::status::ObjectRef;
use althing_planner::kinds::PlanError;
use althing_planner::kinds::bridge::{ValidatedBridge, check_distinct, group_hazard, validate};
use althing_planner::name::{AgencyName, BridgeName, GroupName, NodeName};
use althing_planner::plan::agent::URLS_FILE;
use althing_types::genesis::Cryptography;
use anyhow::{Context, anyhow, bail, ensure};
use futures::future::BoxFuture;
use serde_json::Value;

use crate::backend::{Access, Backend};
use crate::describe_error;
use crate::status::{BridgeVerdict, NamespaceStatus, StatusClient};

/// The options that select a Bridge and the endpoints of its foreign chain.
#[derive(Debug, clap::Args)]
pub(super) struct Choice {
    /// The name of the Bridge [default: the only one]
    #[arg(long, global = true, value_name = "NAME")]
    bridge: Option<String>,
    /// Endpoints of the foreign chain, separated by commas, of which a majority must agree [default: those in the Bridge's Secret]
    #[arg(
        long,
        global = true,
        value_name = "URLS",
        env = "ALTHING_FOREIGN_URL",
        hide_env_values = true
    )]
    foreign_url: Option<String>,
}

/// The maximum number of attempts for each request to a node. Retries make up for the short request timeout, which is
/// chosen for the `status` command, and every request of the `bridge` commands is safe to repeat.
const ATTEMPTS: usize = 3;

/// The context of a `bridge` command: the selected Bridge's validated manifest, and clients for its two chains.
pub(super) struct BridgeContext {
    pub declared: ValidatedBridge,
    /// The accounts with which the bridge agents sign, by agency name. Agencies whose account is not known
    /// yet are omitted.
    pub accounts: BTreeMap<AgencyName, Address>,
    pub clients: Sides<Client>,
    pub program: &'static str,
    /// The bridge's state as reported by this namespace's bridge agents, if that state prevents the delivery
    /// of transfers.
    pub stop: Option<BridgeVerdict>,
    /// Why a group of the bridge is unsafe for it, if one is.
    pub hazard: Option<String>,
    /// What is wrong with the manifest's limits, fee or allow-list. `declared` then has stand-ins for all three.
    mistake: Option<String>,
}

/// Validates a Bridge, and returns a mistake in its limits, fee or allow-list separately. A typing error there must not prevent
/// an emergency pause.
fn validate_leniently(
    name: &BridgeName,
    object: &v1alpha1::Bridge,
) -> anyhow::Result<(ValidatedBridge, Option<String>)> {
    let mistake = match validate(name, object) {
        Ok(declared) => return Ok((declared, None)),
        Err(PlanError::Pending(it) | PlanError::Stalled(it)) => format!("Bridge {name}: {}", it.message),
    };
    let mut plain = object.clone();
    plain.spec.limits = v1alpha1::BridgeLimits {
        minimum: "1".to_owned(),
        maximum: None,
        daily: "1".to_owned(),
    };
    plain.spec.withdrawal_fee = None;
    plain.spec.allow_list = None;
    let declared = validate(name, &plain).map_err(|_| anyhow!("{mistake}"))?;
    Ok((declared, Some(mistake)))
}

impl BridgeContext {
    pub(super) async fn open(backend: &Arc<dyn Backend>, choice: &Choice) -> anyhow::Result<Self> {
        // Unlike the backend, the client also reads the groups' governance state, which tells whether they are safe now.
        let observation = StatusClient::new(Arc::clone(backend)).observe().await?;
        let program = observation.platform.program();
        let manifests = observation.manifests.as_ref();
        let manifests =
            manifests.with_context(|| format!("the manifests cannot be read; `{program} doctor` says why"))?;
        let wanted = choice.bridge.as_deref();
        let mut found = manifests
            .bridges
            .iter()
            .filter(|(name, _)| wanted.is_none_or(|it| it == name.as_str()));
        let (Some((name, object)), None) = (found.next(), found.next()) else {
            let names: Vec<_> = manifests.bridges.keys().map(ToString::to_string).collect();
            ensure!(
                !names.is_empty(),
                "no Bridge is declared; docs/add-ons/bridge.md shows how to declare one"
            );
            bail!("name a Bridge with --bridge: {}", names.join(", "));
        };
        ensure!(
            observation.edition == Cryptography::Standard,
            "the SM edition can have no bridge: its contracts need Keccak and secp256k1"
        );
        let (declared, mistake) = validate_leniently(name, object)?;

        let recorded = observation.status(&ObjectRef::Bridge(name.clone()));
        let reported = recorded.into_iter().flat_map(|it| &it.details.signers);
        let reported = reported.filter_map(|it| Some((AgencyName::new(&*it.agency).ok()?, it.account.parse().ok()?)));
        let given = declared
            .signers
            .iter()
            .filter_map(|(agency, account)| Some((agency.clone(), (*account)?)));
        let accounts = reported.chain(given).collect();

        let status = NamespaceStatus::of(&observation);
        let state = status.bridges.iter().find(|it| it.name == *name);
        let stop = state.map(|it| it.verdict).filter(|it| it.is_stop());
        let group = status
            .groups
            .iter()
            .find(|it| it.name.as_ref() == Some(&declared.group));
        let initial =
            || Some(Shares::of_genesis(&manifests.groups.get(&declared.group)?.spec.genesis, manifests).tolerance());
        let tolerance = group.and_then(|it| it.tolerance.clone()).or_else(initial);
        let hazard = tolerance.and_then(|it| group_hazard(&declared.group, &it));
        let id = declared.foreign_chain_id;
        let foreign = match &choice.foreign_url {
            Some(urls) => Client::of_urls(id, &urls.replace(',', "\n")).context("use --foreign-url")?,
            None => {
                let secret = &object.spec.foreign.endpoints_secret_name;
                let urls = backend.secret_text(secret, URLS_FILE).await;
                let urls = urls.context("find the foreign chain, because --foreign-url is not given")?;
                Client::of_urls(id, &urls).with_context(|| format!("use the URLs in Secret {secret}"))?
            }
        };
        let home = group_client(backend, &status, &declared.group).await?;
        Ok(Self {
            declared,
            accounts,
            clients: Sides { foreign, home },
            program,
            // Agents that are down cannot report that the group is unsafe.
            stop: stop.or_else(|| hazard.as_ref().map(|_| BridgeVerdict::Stopped)),
            hazard,
            mistake,
        })
    }

    /// Returns the settings in the Bridge's manifest, completed with the account of each agency that signs transfers.
    /// Fails if a setting is invalid or an account is not known yet.
    pub(super) fn settings(&self) -> anyhow::Result<Settings> {
        if let Some(mistake) = &self.mistake {
            bail!("{mistake}");
        }
        let settings = self.declared.settings_with(&self.accounts).map_err(|lack| {
            anyhow!(
                "Bridge {}: {lack}. If the Bridge is not applied or is refused, `{} doctor` says so",
                self.declared.name,
                self.program
            )
        })?;
        check_distinct(&self.accounts, &self.declared.owners, &BTreeMap::new())
            .map_err(|(PlanError::Pending(it) | PlanError::Stalled(it))| anyhow!(it.message))?;
        Ok(settings)
    }

    /// Reads the present state of the Safe on `side`.
    pub(super) async fn safe(&self, deployment: &Deployment, side: Side) -> anyhow::Result<SafeState> {
        let safe = SafeState::read(&self.clients[side], deployment.sides[side].safe, Block::Latest);
        safe.await.with_context(|| format!("read the Safe on {side}"))
    }

    /// Returns the addresses that follow from the manifest, without a check. Fails if the bridge is not deployed.
    pub(super) fn deployment(&self) -> anyhow::Result<Deployment> {
        let name = &self.declared.name;
        let program = self.program;
        let founders = self.declared.contracts;
        let founders =
            founders.with_context(|| format!("Bridge {name} has no spec.contracts; run `{program} bridge deploy`"))?;
        let chain_ids = Sides::from_fn(|side| self.clients[side].chain_id());
        Ok(Deployment::new(self.declared.token, chain_ids, founders))
    }

    /// Verifies the deployed contracts and returns a handle to them. The verification keeps tokens from being sent to
    /// an arbitrary address that somebody put in a manifest.
    pub(super) async fn verified(&self) -> anyhow::Result<Bridge<'_>> {
        Box::pin(Bridge::open(&self.clients, self.deployment()?))
            .await
            .with_context(|| format!("check the contracts of Bridge {}", self.declared.name))
    }

    /// Returns a handle for commands that send no tokens, and must work when the contracts fail their verification.
    pub(super) async fn unverified(&self) -> anyhow::Result<Bridge<'_>> {
        Box::pin(Bridge::open_unverified(&self.clients, self.deployment()?))
            .await
            .with_context(|| format!("read the contracts of Bridge {}", self.declared.name))
    }

    pub(super) const fn finality(&self, side: Side) -> Finality {
        match side {
            Side::Foreign => self.declared.finality,
            Side::Home => Finality::Depth(0),
        }
    }
}

/// Creates a JSON-RPC client for `group` that uses the responding nodes of this namespace, trying the most up-to-date
/// member first. If no node responds, its requests fail, so that a command can still act on the other chain.
async fn group_client(
    backend: &Arc<dyn Backend>,
    status: &NamespaceStatus,
    group: &GroupName,
) -> anyhow::Result<Client> {
    let genesis = backend.genesis(group).await?;
    let mut hosts: Vec<_> = status
        .hosts(genesis.group_id)
        .filter(|(_, it)| it.height.is_some())
        .collect();
    hosts.sort_by_key(|(_, member)| (member.is_outside(), member.halted, member.lag));
    let transports = hosts.into_iter().map(|(node, _)| -> Box<dyn Transport> {
        Box::new(Member {
            backend: Arc::clone(backend),
            name: format!("Node {}", node.name),
            node: node.name.clone(),
            path: format!("/group/{}", genesis.group_id),
        })
    });
    Ok(Client::of_nodes(genesis.evm_chain_id, transports.collect()))
}

struct Member {
    backend: Arc<dyn Backend>,
    name: String,
    node: NodeName,
    path: String,
}

impl Transport for Member {
    fn name(&self) -> &str {
        &self.name
    }

    fn post<'a>(&'a self, request: &'a Value) -> BoxFuture<'a, Result<Value, Error>> {
        Box::pin(async move {
            let mut why = String::new();
            for _ in 0..ATTEMPTS {
                match self.backend.post(&self.node, &self.path, request, Access::Public).await {
                    Ok(answer) => return Ok(answer),
                    Err(error) => why = describe_error(&error),
                }
            }
            let endpoint = self.name.clone();
            Err(Error::Unreachable { endpoint, why })
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn mistake_in_the_limits_does_not_hide_the_bridge() {
        let validate = |threshold: u8, daily: &str| {
            let spec = json!({
                "group": "group-1", "foreign": {"chainId": 1, "endpointsSecretName": "urls"},
                "token": {"address": Address::repeat_byte(1)}, "signers": [{"agency": "a"}, {"agency": "b"}],
                "threshold": threshold, "limits": {"minimum": "1000", "daily": daily},
            });
            let object = v1alpha1::Bridge::new("rlc", serde_json::from_value(spec).unwrap());
            validate_leniently(&BridgeName::new("rlc").unwrap(), &object).map(|(_, mistake)| mistake)
        };
        assert_eq!(validate(2, "1000").unwrap(), None);
        assert!(validate(2, "10").unwrap().unwrap().contains("spec.limits.daily"));
        assert!(validate(3, "1000").is_err());
    }
}

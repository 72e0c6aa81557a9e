//! Combines the scanned FISCO node folders into one consortium, and gives its agencies and nodes names that are valid
//! in Kubernetes.

use std::collections::{BTreeMap, BTreeSet};

use althing_governance::{GovernanceRefusal, check_setting};
use althing_types::config::{ChainConfig, ChainSettings, GroupConfig, NodeConfig, render_group_config};
use althing_types::{Genesis, GroupId, NodeId};
use anyhow::{Context, bail, ensure};

use super::ledger::Head;
use super::scan::{Found, Identity, NodeFolder};
use super::settings::{Converted, entries};

/// The maximum number of characters kept from a FISCO agency's name. It leaves room for a prefix and a numeric suffix
/// in the new name.
const NAME_CHARACTERS: usize = 28;

/// The consortium derived from a FISCO chain's files, ready to be rendered as manifests.
#[derive(Debug)]
pub(super) struct Chain<'a> {
    pub(super) config: &'a ChainConfig,
    /// The first node of each agency, keyed by the agency's new manifest name.
    pub(super) agencies: BTreeMap<String, &'a Identity>,
    pub(super) nodes: Vec<Node<'a>>,
    pub(super) groups: Vec<Group>,
    pub(super) warnings: Vec<String>,
}

/// A node of the imported chain, with its new name and the new name of its agency.
#[derive(Debug)]
pub(super) struct Node<'a> {
    pub(super) name: String,
    pub(super) agency: String,
    pub(super) identity: &'a Identity,
    /// The node's converted `config.ini`, or `None` for a sealer of which only the certificate was found.
    pub(super) config: Option<&'a Converted<NodeConfig>>,
}

/// A group of the imported chain, with its genesis, members and settings.
#[derive(Debug)]
pub(super) struct Group {
    /// FISCO's genesis, with the current limits if `is_current`.
    pub(super) genesis: Genesis,
    /// Whether the members and limits come from the group's ledger, and not from its genesis.
    pub(super) is_current: bool,
    /// FISCO's gas limit, or `None` if Althing does not accept that value and the default applies.
    pub(super) gas_limit: Option<u64>,
    pub(super) sealers: Vec<String>,
    /// The agencies that get a committee seat, which are those that own a sealer.
    pub(super) seats: Vec<String>,
    /// The observers. Without a ledger, these are the nodes that have the group's files but are not sealers in its genesis.
    pub(super) observers: Vec<String>,
    pub(super) settings: BTreeMap<String, String>,
    pub(super) lost: Vec<String>,
}

/// A node's folder, with its genesis file and its configuration file for one group.
type Member<'a> = (&'a NodeFolder, &'a Converted<Genesis>, &'a Converted<GroupConfig>);

impl<'a> Chain<'a> {
    /// Combines the nodes in `found`. `heads` has the current members and limits of the groups whose ledgers were found.
    pub(super) fn of(found: &'a Found, heads: &BTreeMap<GroupId, &Head>) -> anyhow::Result<Self> {
        let first = found.nodes.first().context("no node was found")?;
        let mut chain = Self {
            config: &first.config.value.chain,
            agencies: BTreeMap::new(),
            nodes: vec![],
            groups: vec![],
            warnings: vec![],
        };
        let mut groups: BTreeMap<GroupId, Vec<Member<'_>>> = BTreeMap::new();
        for folder in &found.nodes {
            ensure!(
                folder.config.value.chain == *chain.config,
                "{} and {} differ in [chain] id or sm_crypto, so they are of two chains; import each chain from a folder of its own",
                first.config.file,
                folder.config.file
            );
            if let Some(twin) = chain
                .nodes
                .iter()
                .find(|it| it.identity.node_id == folder.identity.node_id)
            {
                bail!(
                    "{} and {} have one nodeID; move the copy out of the folder",
                    twin.identity.origin,
                    folder.identity.origin
                );
            }
            chain.add_node(&folder.identity, Some(&folder.config));
            for (genesis, config) in &folder.groups {
                groups
                    .entry(genesis.value.group_id)
                    .or_default()
                    .push((folder, genesis, config));
            }
        }
        for folder in found.nodes.iter().filter(|it| it.is_encrypted) {
            chain.warnings.push(format!(
                "{}: disk encryption is dropped, so the new node would store its ledgers in the clear; set spec.encryption before it first starts",
                folder.config.file
            ));
        }
        if let Some(folder) = found.nodes.iter().find(|it| !it.config.value.whitelist.is_empty()) {
            chain.warnings.push(format!(
                "{}: certificate_whitelist is dropped on all nodes, so each admits every node of the consortium; list the new nodeIDs in spec.p2p.allow",
                folder.config.file
            ));
        }
        ensure!(
            !groups.is_empty(),
            "neither {} nor another node has a conf/group.N.genesis; copy it from the node",
            first.identity.origin
        );
        for (id, members) in &groups {
            let group = chain.group(members, heads.get(id).copied(), &found.certificates)?;
            chain.groups.push(group);
        }
        Ok(chain)
    }

    /// Returns the new name of a node's agency, and adds the agency under a unique name if this is its first node.
    fn agency_of(&mut self, identity: &'a Identity) -> String {
        let is_ambiguous = |other: &&&Identity| {
            other.agency == identity.agency && (other.agency_key.is_none() || identity.agency_key.is_none())
        };
        if let Some(other) = self.agencies.values().find(is_ambiguous) {
            self.warnings.push(format!(
                "{} and {} have agencies of the same name, whose keys cannot be compared; check spec.agency in nodes.yaml, or append each agency's certificate to its node's and import again",
                other.origin, identity.origin
            ));
        }
        if let Some((name, _)) = self.agencies.iter().find(|(_, first)| first.has_agency_of(identity)) {
            return name.clone();
        }
        let mut name = agency_name(&identity.agency);
        for number in 2.. {
            if !self.agencies.contains_key(&name) {
                break;
            }
            name = format!("{}-{number}", agency_name(&identity.agency));
        }
        self.agencies.insert(name.clone(), identity);
        name
    }

    fn add_node(&mut self, identity: &'a Identity, config: Option<&'a Converted<NodeConfig>>) {
        let agency = self.agency_of(identity);
        let name = format!("node-{}", self.nodes.len());
        self.nodes.push(Node {
            name,
            agency,
            identity,
            config,
        });
    }

    fn group(
        &mut self,
        members: &[Member<'_>],
        head: Option<&Head>,
        certificates: &'a [Identity],
    ) -> anyhow::Result<Group> {
        let (_, first, _) = members.first().context("a group has no node")?;
        let mut genesis = first.value.clone();
        let file = &first.file;
        let mut lost = first.lost.clone();
        if let Some((_, other, _)) = members.iter().find(|(_, other, _)| other.value != genesis) {
            bail!(
                "{file} and {} differ, so these nodes are not in one group; import each chain separately, from a folder of its own",
                other.file
            );
        }
        let founders: BTreeSet<NodeId> = genesis.sealers.as_slice().iter().copied().collect();
        let sealer_ids = head.map_or(&founders, |head| &head.sealers);
        let observer_ids = head.iter().flat_map(|head| &head.observers);
        for id in sealer_ids.iter().chain(observer_ids) {
            if self.nodes.iter().any(|node| node.identity.node_id == *id) {
                continue;
            }
            if let Some(identity) = certificates.iter().find(|it| it.node_id == *id) {
                self.add_node(identity, None);
            } else {
                let why = "is left out, because neither its folder nor its cert_IP_PORT.crt was found";
                let role = if sealer_ids.contains(id) { "sealer" } else { "observer" };
                self.warnings.push(format!(
                    "{file}: the {role} {} {why}; add one of them and import again, unless it has left",
                    id.short()
                ));
                lost.push(format!("the {role} {} {why}", id.short()));
            }
        }
        let (sealers, others): (Vec<_>, Vec<_>) = self
            .nodes
            .iter()
            .partition(|node| sealer_ids.contains(&node.identity.node_id));
        ensure!(
            !sealers.is_empty(),
            "no sealer of the group in {file} was found; put the folders of its sealers beside this node's"
        );
        let is_observer = |node: &&Node<'_>| {
            let id = &node.identity.node_id;
            let has_files = || members.iter().any(|(folder, ..)| folder.identity.node_id == *id);
            head.map_or_else(has_files, |head| head.observers.contains(id))
        };
        if let Some(head) = head {
            apply_limits(&mut genesis, &head.config, &mut lost);
        }
        let mut seats: Vec<_> = sealers.iter().map(|node| node.agency.clone()).collect();
        seats.sort();
        seats.dedup();
        // FISCO allows gas limits that are too low for a governance vote.
        let unfit = check_setting("tx_gas_limit", &genesis.gas_limit.to_string()).err();
        if let Some(GovernanceRefusal::Config { value, accepted, .. }) = &unfit {
            lost.push(format!(
                "tx.gas_limit={value}: accepted is {accepted}, so the default applies"
            ));
        }
        if members
            .iter()
            .any(|(_, _, config)| !config.value.sdk_allowlist.is_empty())
        {
            self.warnings.push(format!(
                "group {} has an sdk_allowlist, so it refuses all applications until groups.yaml lists their new keys, which althing sdk prints",
                genesis.group_id
            ));
        }
        Ok(Group {
            gas_limit: unfit.is_none().then_some(genesis.gas_limit),
            settings: local_settings(&genesis, members, &mut lost),
            sealers: sealers.iter().map(|node| node.name.clone()).collect(),
            observers: others
                .into_iter()
                .filter(is_observer)
                .map(|node| node.name.clone())
                .collect(),
            seats,
            is_current: head.is_some(),
            genesis,
            lost,
        })
    }
}

/// Replaces the limits in `genesis` with those of a ledger's system configuration. Values that cannot be kept are described
/// in `lost`.
fn apply_limits(genesis: &mut Genesis, config: &BTreeMap<String, String>, lost: &mut Vec<String>) {
    for (key, value) in config {
        match (key.as_str(), value.parse::<u64>(), check_setting(key, value)) {
            // The caller replaces a gas limit that does not fit.
            ("tx_gas_limit", Ok(gas), _) => genesis.gas_limit = gas,
            ("tx_count_limit", Ok(count), Ok(())) => genesis.consensus.max_transactions = count as u32,
            ("consensus_timeout", Ok(seconds), Ok(())) => genesis.consensus.timeout_ms = seconds * 1000,
            ("tx_count_limit" | "consensus_timeout", _, Err(GovernanceRefusal::Config { accepted, .. })) => {
                lost.push(format!(
                    "{key}={value} of the ledger: accepted is {accepted}, so the value of the genesis applies"
                ));
            }
            _ => lost.push(format!("{key}={value} of the ledger: a group has no such setting")),
        }
    }
}

/// Merges the members' `group.N.ini` files into the single set of settings that a Group has. For each key, the first
/// non-default value wins. Settings that cannot be kept are described in `lost`.
fn local_settings(genesis: &Genesis, members: &[Member<'_>], lost: &mut Vec<String>) -> BTreeMap<String, String> {
    let default = GroupConfig::default();
    let defaults = entries(&render_group_config(&default));
    let mut settings = BTreeMap::new();
    let mut note = |line: String| {
        if !lost.contains(&line) {
            lost.push(line);
        }
    };
    for (_, _, read) in members {
        read.lost.iter().cloned().for_each(&mut note);
        let mut config = read.value.clone();
        if let Err(conflict) = ChainSettings::from(genesis).check_group(&config) {
            note(format!(
                "the minimum time between blocks and the expiration of pending transactions get their defaults: {conflict}"
            ));
            config.min_block_generation_ms = default.min_block_generation_ms;
            config.tx_pool.expiration_seconds = default.tx_pool.expiration_seconds;
        }
        // Keep one old key although no new certificate will match it, because an empty allow-list would open the group
        // to everybody.
        if let Some(key) = config.sdk_allowlist.pop_first() {
            config.sdk_allowlist = [key].into();
            note("sdk_allowlist.public_key.N: applications get new keys; one old key keeps the group closed until you list the new ones".to_owned());
        }
        for (key, value) in entries(&render_group_config(&config)) {
            if defaults.get(&key) == Some(&value) {
                continue;
            }
            let kept = settings.entry(key.clone()).or_insert_with(|| value.clone());
            if *kept != value && !key.starts_with("sdk_allowlist") {
                note(format!(
                    "{key}={value} of {}: all nodes of the group get {kept}",
                    read.file
                ));
            }
        }
    }
    settings
}

/// Converts a FISCO agency's name into a valid Kubernetes name, such as `agency-a` for `agencyA`.
fn agency_name(old: &str) -> String {
    let mut spaced = String::new();
    for (before, c) in " ".chars().chain(old.chars()).zip(old.chars()).take(NAME_CHARACTERS) {
        spaced.extend((before.is_ascii_lowercase() && c.is_ascii_uppercase()).then_some(' '));
        spaced.push(if c.is_ascii_alphanumeric() {
            c.to_ascii_lowercase()
        } else {
            ' '
        });
    }
    spaced.truncate(NAME_CHARACTERS);
    let mut words: Vec<_> = spaced.split_whitespace().collect();
    // YAML would read these names as booleans or null.
    let is_reserved = matches!(
        words[..],
        ["y" | "n" | "yes" | "no" | "on" | "off" | "true" | "false" | "null"]
    );
    if is_reserved || !spaced.trim_start().starts_with(|c: char| c.is_ascii_lowercase()) {
        words.insert(0, "agency");
    }
    words.join("-")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_common_name_becomes_a_name_for_kubernetes() {
        for (old, new) in [
            ("agencyA", "agency-a"),
            ("Bank_of.X_", "bank-of-x"),
            ("3M", "agency-3m"),
            ("NO", "agency-no"),
            ("银行", "agency"),
            ("a".repeat(99).as_str(), "a".repeat(28).as_str()),
        ] {
            assert_eq!(agency_name(old), new);
        }
    }
}

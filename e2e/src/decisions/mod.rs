//! The life of a consortium of four founders and a regulator, in which nobody edits a manifest (docs/guides/members.md).
//!
//! The founders start a closed ledger, admit the regulator as an observer, open a private group, expel one founder and let
//! another leave. Transactions go on throughout. A seed decides which founder plays which part, and the order of the votes.

mod companies;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use alloy_primitives::{B256, Bytes};
use alloy_sol_types::{SolEvent, sol};
use anyhow::{Context, bail, ensure};
use serde::Deserialize;
use serde_json::{Value, json};

use self::companies::Companies;
use crate::cluster::Case;
use crate::load::{Load, is_all_there};
use crate::{Account, PATIENCE, Rpc, RpcError, SeededRng, report_time, until, until_some};

/// The variable that repeats a run with the seed that it printed.
const SEED: &str = "ALTHING_DECISIONS_SEED";
const REGISTRAR: &str = "bank";
const INVITED: [&str; 3] = ["carrier", "exporter", "importer"];
const REGULATOR: &str = "regulator";
const EVERYBODY: [&str; 5] = [REGISTRAR, INVITED[0], INVITED[1], INVITED[2], REGULATOR];
const MAIN_GROUP: u32 = 1;
/// How soon after its last vote an expulsion is complete.
const EXPULSION: Duration = Duration::from_secs(30);
/// The warnings of `doctor` that follow from the size of this consortium and from the test's machine, and from no decision.
const EXPECTED_WARNINGS: [&str; 6] = [
    "KeysUnprotected",
    "NamespaceUnprotected",
    "NoFaultTolerated",
    // The operators are processes beside the cluster, and hold no Lease.
    "OperatorUnknown",
    "PowerConcentrated",
    "SealersShareMachine",
];
const GOVERNANCE_CONTRACT: &str = "0x0000000000000000000000000000000000001100";
/// The number of the role `Free` in the event `Stepped`.
const FREE: u8 = 0;

sol! {
    event Stepped(bytes32 indexed id, string node, uint8 from, uint8 to);
}

/// The ids of one decision's proposals, by the number of the group.
type Proposals = BTreeMap<u32, String>;

/// Plays the scenario with a state directory for each company.
pub async fn on_machines() -> anyhow::Result<()> {
    Scenario::new(Companies::on_machines(&EVERYBODY)?)?.play().await
}

/// Plays the scenario with a namespace for each company, whose manifests are applied only from its Git repository.
pub async fn through_git(case: &Case) -> anyhow::Result<()> {
    Scenario::new(Companies::through_git(case, &EVERYBODY).await?)?
        .play()
        .await
}

struct Scenario {
    companies: Companies,
    rng: SeededRng,
    /// The companies that are in each group, by the group's number.
    groups: BTreeMap<u32, BTreeSet<&'static str>>,
    /// The companies whose `doctor` must be clean: all that have joined, except the expelled one.
    examined: BTreeSet<&'static str>,
}

impl Scenario {
    fn new(companies: Companies) -> anyhow::Result<Self> {
        let seed = match std::env::var(SEED) {
            Ok(text) => text.parse().context(SEED)?,
            Err(_) => jiff::Timestamp::now().as_millisecond().unsigned_abs(),
        };
        eprintln!("    {SEED}={seed}");
        Ok(Self {
            companies,
            rng: SeededRng::of(seed),
            groups: BTreeMap::new(),
            examined: BTreeSet::new(),
        })
    }

    async fn play(mut self) -> anyhow::Result<()> {
        let [partner, expelled, leaver] = self.shuffled(INVITED)[..] else {
            bail!("three founders are invited");
        };
        self.found().await?;
        let load = self.start_load(MAIN_GROUP, partner).await?;
        self.check("the founding", &[&load]).await?;

        self.admit_regulator().await?;
        self.check("the admission", &[&load]).await?;

        let private_group = self.open_group([partner, expelled]).await?;
        let private_load = self.start_load(private_group, partner).await?;
        let loads = [&load, &private_load];
        self.check("the opening of a group", &loads).await?;

        self.expel(expelled, partner).await?;
        self.check("the expulsion", &loads).await?;

        self.leave(leaver).await?;
        self.check("the departure", &loads).await?;

        self.check_cut_off(expelled, MAIN_GROUP).await?;
        self.check_cut_off(expelled, private_group).await?;
        self.check_cut_off(leaver, MAIN_GROUP).await?;
        self.check_nothing_lost(MAIN_GROUP, load).await?;
        self.check_nothing_lost(private_group, private_load).await
    }

    async fn found(&mut self) -> anyhow::Result<()> {
        let companies = &self.companies;
        let init = format!(
            "init trade --closed --agency {REGISTRAR} --invite {}",
            INVITED.join(",")
        );
        companies.edit(REGISTRAR, &init).await?;
        for founder in INVITED {
            companies
                .edit(founder, &format!("join {founder}-invitation.yaml"))
                .await?;
        }
        companies.edit(REGISTRAR, "admit *-application.yaml").await?;
        let accept =
            format!(r#"accept group-1-welcome.yaml --phrase "$(cat {REGISTRAR}/founding-phrase.txt)" --no-wait"#);
        let founders = self.shuffled(INVITED.into_iter().chain([REGISTRAR]));
        for founder in &founders {
            self.companies.edit(founder, &accept).await?;
        }
        self.examined.extend(&founders);
        self.groups.insert(MAIN_GROUP, founders.into_iter().collect());
        self.await_members(MAIN_GROUP).await
    }

    async fn admit_regulator(&mut self) -> anyhow::Result<()> {
        let companies = &self.companies;
        let phrase = format!(r#"--phrase "$(cat {REGULATOR}/phrase.txt)""#);
        companies
            .edit(REGISTRAR, &format!("invite {REGULATOR} --role observer"))
            .await?;
        companies
            .edit(REGULATOR, &format!("join {REGULATOR}-invitation.yaml"))
            .await?;
        let admit = format!("admit {REGULATOR}-application.yaml {phrase}");
        let proposals = self.propose(REGISTRAR, &admit).await?;
        let heard = companies.run(INVITED[0], "phrase").await?;
        let accept = format!("accept {REGULATOR}-welcome.yaml --phrase '{}'", heard.trim());
        companies.edit(REGULATOR, &accept).await?;

        // Three of the four seats decide, so the last founder finds that the proposal has passed.
        let voters = self.shuffled(INVITED);
        for (position, voter) in voters.into_iter().enumerate() {
            self.vote(voter, &proposals, &phrase, position == 2).await?;
        }
        self.examined.insert(REGULATOR);
        self.groups.entry(MAIN_GROUP).or_default().insert(REGULATOR);
        self.await_members(MAIN_GROUP).await?;

        let reader = self.companies.client(REGULATOR, MAIN_GROUP).await?;
        until("the regulator to read", PATIENCE, || async {
            reader.height().await.is_ok()
        })
        .await?;
        let refused = self.companies.stranger(REGULATOR, MAIN_GROUP).await?.height().await;
        ensure!(
            matches!(refused, Err(RpcError::Refused { .. })),
            "a stranger reads: {refused:?}"
        );
        let rights = self.companies.run(REGISTRAR, "console listPermissions").await?;
        let granted: Vec<_> = rights.lines().filter(|line| line.contains(REGULATOR)).collect();
        ensure!(matches!(granted[..], [line] if line.starts_with("read")), "{rights}");
        Ok(())
    }

    /// Lets the registrar open a group with `partners`, and returns the group's number.
    async fn open_group(&mut self, partners: [&'static str; 2]) -> anyhow::Result<u32> {
        let open = format!("open-group deal --with {} -o json", partners.join(","));
        let report: Value = serde_json::from_str(&self.companies.edit(REGISTRAR, &open).await?)?;
        let id = report["offer"].as_str().context("the id of the offer")?;
        let mut number = 0;
        for partner in self.shuffled(partners) {
            let offer = self.await_listed(partner, id).await?;
            number = u32::deserialize(&offer["groupId"])?;
            self.companies.edit(partner, &format!("vote {id}")).await?;
        }
        self.groups
            .insert(number, partners.into_iter().chain([REGISTRAR]).collect());
        self.await_members(number).await?;
        Ok(number)
    }

    /// Expels a company from both groups. `partner` is the registrar's other partner in the private group.
    async fn expel(&mut self, expelled: &'static str, partner: &'static str) -> anyhow::Result<()> {
        let proposer = self.shuffled([REGISTRAR, partner])[0];
        let proposals = self.propose(proposer, &format!("expel {expelled}")).await?;
        ensure!(
            proposals.keys().eq(self.groups.keys()),
            "not one proposal for each group: {proposals:?}"
        );
        self.examined.remove(expelled);
        let seats = self.examined.clone().into_iter();
        for voter in self.shuffled(seats.filter(|it| ![proposer, REGULATOR].contains(it))) {
            self.vote(voter, &proposals, "", false).await?;
        }
        let last_vote = Instant::now();
        for group in proposals.keys() {
            self.await_removal(expelled, *group).await?;
        }
        report_time(
            "from the last vote until the expulsion is complete",
            last_vote.elapsed(),
            EXPULSION,
        )?;
        self.vote(REGULATOR, &proposals, "", true).await?;
        self.remove(expelled).await
    }

    async fn leave(&mut self, leaver: &'static str) -> anyhow::Result<()> {
        let proposals = self.propose(leaver, "leave").await?;
        // Two of the three seats decide, and the leaver has one of them.
        let seats = self.examined.clone().into_iter();
        let mut voters = self.shuffled(seats.filter(|it| ![leaver, REGULATOR].contains(it)));
        self.vote(voters.remove(0), &proposals, "", false).await?;
        for voter in self.shuffled(voters.into_iter().chain([REGULATOR])) {
            self.vote(voter, &proposals, "", true).await?;
        }
        self.remove(leaver).await
    }

    async fn remove(&mut self, company: &str) -> anyhow::Result<()> {
        for members in self.groups.values_mut() {
            members.remove(company);
        }
        for group in self.groups.keys() {
            self.await_members(*group).await?;
            let rights = format!("console --group {group} listPermissions");
            let rights = self.companies.run(REGISTRAR, &rights).await?;
            ensure!(!rights.contains(company), "{company} keeps a permission: {rights}");
        }
        Ok(())
    }

    /// Runs a command that opens proposals, and returns their ids.
    async fn propose(&self, company: &str, words: &str) -> anyhow::Result<Proposals> {
        let output = self.decide(company, &format!("{words} -o json")).await?;
        let report: Value = serde_json::from_str(&output)?;
        let listed = report["proposals"]
            .as_array()
            .with_context(|| format!("no proposal in {report}"))?;
        let entry = |it: &Value| Ok((u32::deserialize(&it["groupId"])?, String::deserialize(&it["id"])?));
        listed.iter().map(entry).collect()
    }

    /// Lets `voter` support the `proposals` of its groups with one command, and checks that nothing is left for it to do.
    /// `is_late` says whether they have passed already.
    async fn vote(&self, voter: &str, proposals: &Proposals, options: &str, is_late: bool) -> anyhow::Result<()> {
        let own = proposals.iter().filter(|(group, _)| self.groups[group].contains(voter));
        let ids: Vec<_> = own.map(|(_, id)| id.as_str()).collect();
        for id in &ids {
            let is_ready = |listing: &Value| {
                let proposal = find(listing, id)?;
                ensure!(proposal["passed"] == is_late, "{proposal}");
                Ok(())
            };
            self.companies.until(voter, "approvals", is_ready).await?;
        }
        eprintln!(
            "    {voter} votes{}",
            if is_late { " after the proposal has passed" } else { "" }
        );
        self.decide(voter, &format!("vote {} {options}", ids.join(" "))).await?;
        let is_done = |listing: &Value| {
            for proposal in ids.iter().filter_map(|id| find(listing, id).ok()) {
                let has_voted = proposal["voted"]
                    .as_array()
                    .is_some_and(|all| all.contains(&json!(voter)));
                ensure!(
                    has_voted && proposal["declared"] == true,
                    "one command was not enough: {proposal}"
                );
            }
            Ok(())
        };
        self.companies.until(voter, "approvals", is_done).await
    }

    /// Runs the one command with which a company supports a decision. With Git that command cannot vote, so it names the
    /// vote that a person must cast after the sync if the decision changes a seat.
    async fn decide(&self, company: &str, words: &str) -> anyhow::Result<String> {
        let output = self.companies.edit(company, words).await?;
        if self.companies.uses_git() {
            let named = regex::Regex::new(r"you, after that: kubectl althing (vote 0x[0-9a-f]{64} --as [a-z]+)")?;
            let votes: Vec<_> = named.captures_iter(&output).map(|it| it[1].to_owned()).collect();
            for vote in votes {
                let id = vote.split(' ').nth(1).unwrap_or_default();
                let is_declared = |listing: &Value| {
                    let proposal = find(listing, id)?;
                    ensure!(proposal["declared"] == true, "{proposal}");
                    Ok(())
                };
                self.companies.until(company, "approvals", is_declared).await?;
                self.companies.run(company, &vote).await?;
            }
        }
        Ok(output)
    }

    async fn await_listed(&self, company: &str, id: &str) -> anyhow::Result<Value> {
        self.companies
            .until(company, "approvals", |listing| find(listing, id).cloned())
            .await
    }

    /// Waits until each member of `group` sees its own node in its role, and exactly the members' nodes as sealers.
    async fn await_members(&self, group: u32) -> anyhow::Result<()> {
        let members = &self.groups[&group];
        let sealers = members.iter().filter(|it| **it != REGULATOR).count();
        for company in members {
            let role = if *company == REGULATOR { "observer" } else { "sealer" };
            let is_member = |status: &Value| {
                let membership = membership(status, company, group)?;
                ensure!(membership["role"] == role, "{membership}");
                let state = entry_with(&status["groups"], "id", &json!(group))?;
                ensure!(state["sealers"] == sealers, "{state}");
                Ok(())
            };
            self.companies.until(company, "status", is_member).await?;
        }
        Ok(())
    }

    /// Starts transactions in `group`, which the registrar and its `partner` receive and acknowledge in turn.
    async fn start_load(&self, group: u32, partner: &str) -> anyhow::Result<Load> {
        let clients = [
            self.companies.client(REGISTRAR, group).await?,
            self.companies.client(partner, group).await?,
        ];
        let chain_id = || async { clients[0].quantity("eth_chainId", json!([])).await.ok() };
        let account = Account::of("a customer", until_some("the chain id", PATIENCE, chain_id).await?)?;
        let permit = format!(
            "console --group {group} --as {REGISTRAR} addPermittedAccounts send {}",
            account.address()
        );
        self.companies.run(REGISTRAR, &permit).await?;
        Ok(Load::start(vec![account], &clients))
    }

    /// Checks that transactions go on after `step`, that `doctor` is clean, and that no proposal is left to act on.
    async fn check(&self, step: &str, loads: &[&Load]) -> anyhow::Result<()> {
        for load in loads {
            let before = load.count();
            let what = format!("transactions after {step}");
            until(&what, PATIENCE, || async { load.count() > before + 1 }).await?;
        }
        for company in &self.examined {
            let clean = self.companies.until(company, "doctor", is_clean).await;
            clean.with_context(|| format!("after {step}"))?;
            let open = self.companies.read(company, "approvals").await?;
            ensure!(
                open == json!([]),
                "after {step}, {company} has something left to approve: {open}"
            );
        }
        eprintln!("    doctor is clean after {step}");
        Ok(())
    }

    /// Waits until a block of `group` has removed the company's node, and returns the height of that block.
    async fn await_removal(&self, company: &str, group: u32) -> anyhow::Result<u64> {
        let status = self.companies.read(company, "status").await?;
        let node = String::deserialize(&own_node(&status, company)?["nodeId"])?;
        let client = self.companies.client(REGISTRAR, group).await?;
        let what = format!("the block that removes {company} from group {group}");
        until_some(&what, PATIENCE, || async {
            removal(&client, &node).await.ok().flatten()
        })
        .await
    }

    /// Checks that the node of a removed company has no block after the one that removed it, although the group has.
    async fn check_cut_off(&self, company: &str, group: u32) -> anyhow::Result<()> {
        let removed_at = self.await_removal(company, group).await?;
        let member = self.companies.client(REGISTRAR, group).await?;
        let is_ahead = || async { member.height().await.is_ok_and(|height| height > removed_at + 5) };
        until("blocks after the removal", PATIENCE, is_ahead).await?;
        let status = self.companies.read(company, "status").await?;
        let height = u64::deserialize(&membership(&status, company, group)?["height"])?;
        ensure!(
            height <= removed_at,
            "{company} has block {height} of group {group}, although block {removed_at} removed it"
        );
        Ok(())
    }

    /// Stops `load`, and checks that every remaining member of `group` has all that was acknowledged.
    async fn check_nothing_lost(&self, group: u32, load: Load) -> anyhow::Result<()> {
        let acknowledged = load.stop().await;
        let height = self.companies.client(REGISTRAR, group).await?.height().await?;
        for company in &self.groups[&group] {
            let client = self.companies.client(company, group).await?;
            let has_caught_up = || async { client.height().await.is_ok_and(|it| it >= height) };
            until(&format!("{company} to catch up"), PATIENCE, has_caught_up).await?;
            is_all_there(&acknowledged, &client).await;
        }
        eprintln!(
            "    all members of group {group} have its {} transactions",
            acknowledged.len()
        );
        Ok(())
    }

    fn shuffled(&mut self, companies: impl IntoIterator<Item = &'static str>) -> Vec<&'static str> {
        let mut companies: Vec<_> = companies.into_iter().collect();
        for end in (1..companies.len()).rev() {
            companies.swap(end, self.rng.index(end + 1));
        }
        companies
    }
}

/// Fails if the output of `doctor` has a problem, or a warning that is not expected.
fn is_clean(findings: &Value) -> anyhow::Result<()> {
    for finding in findings.as_array().context("a list of findings")? {
        let is_expected = EXPECTED_WARNINGS.iter().any(|reason| finding["reason"] == *reason);
        ensure!(is_expected && finding["severity"] == "warning", "{finding}");
    }
    Ok(())
}

/// Returns the height of the block that gave `node` the role `Free`, if there is one.
async fn removal(client: &Rpc, node: &str) -> anyhow::Result<Option<u64>> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Log {
        data: Bytes,
        block_number: alloy_primitives::U64,
    }
    let topics: [B256; 1] = [Stepped::SIGNATURE_HASH];
    let filter = json!([{"address": GOVERNANCE_CONTRACT, "fromBlock": "0x0", "topics": topics}]);
    for log in client.call::<Vec<Log>>("eth_getLogs", filter).await? {
        let (stepped, _, to) = Stepped::abi_decode_data(&log.data)?;
        if stepped == node && to == FREE {
            return Ok(Some(log.block_number.to()));
        }
    }
    Ok(None)
}

/// Returns the proposal or offer with this `id` in the output of `approvals`.
fn find<'a>(listing: &'a Value, id: &str) -> anyhow::Result<&'a Value> {
    entry_with(listing, "id", &json!(id))
}

/// Returns the company's node in the output of `status`.
fn own_node<'a>(status: &'a Value, company: &str) -> anyhow::Result<&'a Value> {
    entry_with(&status["nodes"], "name", &json!(format!("{company}-0")))
}

/// Returns what the output of `status` says about the company's node in `group`.
fn membership<'a>(status: &'a Value, company: &str, group: u32) -> anyhow::Result<&'a Value> {
    entry_with(&own_node(status, company)?["groups"], "group", &json!(group))
}

fn entry_with<'a>(list: &'a Value, field: &str, value: &Value) -> anyhow::Result<&'a Value> {
    let mut entries = list.as_array().into_iter().flatten();
    let found = entries.find(|it| it[field] == *value);
    found.with_context(|| format!("no entry has the {field} {value} in {list}"))
}

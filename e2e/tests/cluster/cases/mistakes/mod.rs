//! Mistakes that are drawn: each is made, looked at, and taken back, and four laws hold (`althing_e2e::mistakes::laws`).
//!
//! `ALTHING_MISTAKES=2000` makes more than usual, `ALTHING_MISTAKES_SEED` others; a fault is told with the commands that lead to it.

pub(crate) mod world;

use std::time::{Duration, Instant};

use althing_e2e::SeededRng;
use althing_e2e::cluster::Case;
use althing_e2e::mistakes::{Catalogue, Change, Manifest, laws};
use anyhow::{Context, ensure};

use self::world::{STRANGERS, World, is_calm};

/// How many changes are made.
const COUNT: &str = "ALTHING_MISTAKES";
const USUAL: u64 = 20;
/// The first number of the dice.
const SEED: &str = "ALTHING_MISTAKES_SEED";
/// How many consortia they are made on side by side.
const WORLDS: &str = "ALTHING_MISTAKES_WORLDS";
/// How long it may take until an agency has signed what its nodes say.
const SIGNED: Duration = Duration::from_secs(20);
/// So many changes are made on one consortium: votes, volumes and groups that last would pile up. The first that is well and has an effect
/// is compared with a consortium that was made so.
const EACH: usize = 100;

pub(crate) async fn a_wrong_manifest_is_reported_and_can_be_taken_back(case: Case) -> anyhow::Result<()> {
    let count = number(COUNT, USUAL)?;
    let seed = number(SEED, 1)?;
    let worlds = number(WORLDS, 1)?;
    let testers = (0..worlds).map(|world| Tester::run(&case, seed + world, count.div_ceil(worlds)));
    let faults: Vec<String> = futures::future::try_join_all(testers)
        .await?
        .into_iter()
        .flatten()
        .collect();
    ensure!(faults.is_empty(), "{} faults:\n\n{}", faults.len(), faults.join("\n\n"));
    Ok(())
}

pub(crate) fn number(variable: &str, usual: u64) -> anyhow::Result<u64> {
    match std::env::var(variable) {
        Ok(text) => text
            .parse()
            .with_context(|| format!("{variable}: found {text:?}; accepted: a number")),
        Err(_) => Ok(usual),
    }
}

/// Makes mistakes on one consortium after the other.
struct Tester {
    case: Case,
    catalogue: Catalogue,
    seed: u64,
    world: World,
    /// How many consortia there were.
    worlds: u32,
    /// The changes applied so far.
    past: Vec<Change>,
    /// How many changes were compared with a consortium that was made so.
    compared: u32,
    /// Whether this one has not been compared yet, and nothing that lasts was done to it.
    is_pristine: bool,
    /// The look that ended the last change, where that left nothing behind.
    at_rest: Option<laws::NamespaceSnapshot>,
    faults: Vec<String>,
}

impl Tester {
    async fn run(case: &Case, seed: u64, count: u64) -> anyhow::Result<Vec<String>> {
        let world = World::start(case, &format!("w{seed}-0"), None).await?;
        let mut tester = Self {
            case: case.clone(),
            catalogue: Catalogue::read()?,
            seed,
            world,
            worlds: 0,
            past: vec![],
            compared: 0,
            is_pristine: true,
            at_rest: None,
            faults: vec![],
        };
        let mut dice = SeededRng::of(seed);
        for number in 0..count + USUAL {
            // Every new field changes the draws, and the first ones may have nothing to compare.
            if number >= count && (count < USUAL || tester.compared > 0) {
                break;
            }
            // A consortium with lasting changes, such as open votes, cannot be compared with a new one.
            if tester.past.len() >= EACH || (number >= count && !tester.is_pristine) {
                tester.anew().await?;
            }
            let change = tester.draw(&mut dice, number)?;
            let begun = Instant::now();
            let broken = tester.broken_by(number, &change).await?;
            if !broken.is_empty() {
                tester.tell(number, &change, &broken).await?;
            }
            tester.past.push(change.clone());
            eprintln!("    {seed}.{number} {} ms: {change}", begun.elapsed().as_millis());
        }
        tester.world.end().await?;
        ensure!(
            count < USUAL || tester.compared > 0,
            "only {} changes were compared",
            tester.compared
        );
        Ok(tester.faults)
    }

    /// The next change that changes something.
    fn draw(&self, dice: &mut SeededRng, number: u64) -> anyhow::Result<Change> {
        loop {
            let change = self.catalogue.draw(dice, number);
            if change.of(&self.world.manifests)? != self.world.manifests {
                return Ok(change);
            }
        }
    }

    /// Another consortium, because this one does not get well again.
    async fn anew(&mut self) -> anyhow::Result<()> {
        self.worlds += 1;
        let name = format!("w{}-{}", self.seed, self.worlds);
        let world = World::start(&self.case, &name, None).await?;
        self.past.clear();
        self.at_rest = None;
        self.is_pristine = true;
        std::mem::replace(&mut self.world, world).end().await
    }

    /// The laws that a change breaks. After one that cannot be taken back there is another consortium.
    async fn broken_by(&mut self, number: u64, change: &Change) -> anyhow::Result<Vec<String>> {
        match self.make(number, change).await {
            Ok(broken) => Ok(broken),
            Err(error) => {
                self.anew().await?;
                Ok(vec![format!("{error:#}")])
            }
        }
    }

    /// Makes one change, holds what follows against the laws, and takes it back. An error means that it could not be taken back.
    async fn make(&mut self, number: u64, change: &Change) -> anyhow::Result<Vec<String>> {
        let usual = self.world.manifests.clone();
        let changed = change.of(&usual)?;
        let before = match self.at_rest.take() {
            Some(look) => look,
            None => self.world.is_well().await?,
        };
        let refusals = self.world.turn_into(&changed).await?;
        let under = self.world.settles().await.context("changed")?;
        for (object, sentence) in laws::troubles(&under) {
            eprintln!("    {}.{number} {object}: {sentence}", self.seed);
        }
        let mut broken = laws::neighbours_are_left_alone(change, &before, &under);
        let is_unseen = self.catalogue.is_unseen(change);
        broken.extend(laws::problems_are_reported(
            change, &refusals, &before, &under, is_unseen,
        ));
        let is_well = refusals.is_empty() && is_calm(&under);
        let is_kept = self.catalogue.is_lasting(change);
        // Other parties sign for one chain only, and what is named by another object is another thing there.
        let is_of_strangers = change.0.iter().any(|edit| STRANGERS.contains(&edit.name.as_str()));
        let is_named = changed.values().any(|spec| spec.to_string().contains("\"$"));
        let is_comparable = !is_unseen && !is_kept && !is_of_strangers && !is_named;
        if is_well && is_comparable && self.is_pristine {
            self.is_pristine = false;
            self.compared += 1;
            broken.extend(self.is_as_if_made_so(number, &changed, &under).await?);
        }
        self.is_pristine &= !is_kept || refusals.len() == change.0.len();
        if !(is_well && is_kept) {
            let refused = self.world.turn_into(&usual).await?;
            ensure!(refused.is_empty() || is_kept, "it cannot be taken back: {refused:?}");
            let left = self.is_as_before(&before, &under).await.context("taken back")?;
            if !is_kept {
                broken.extend(left);
            }
        }
        Ok(broken)
    }

    /// The differences that remain after a change is reverted. Retries, because agencies sign again only at their next reconciliation.
    async fn is_as_before(
        &mut self,
        before: &laws::NamespaceSnapshot,
        under: &laws::NamespaceSnapshot,
    ) -> anyhow::Result<Vec<String>> {
        let begun = Instant::now();
        loop {
            let after = self.world.is_well().await?;
            let broken = laws::revert_restores_state(before, under, &after);
            if broken.is_empty() || begun.elapsed() > althing_e2e::patience(SIGNED) {
                self.at_rest = broken.is_empty().then_some(after);
                return Ok(broken);
            }
        }
    }

    async fn is_as_if_made_so(
        &self,
        number: u64,
        changed: &Manifest,
        under: &laws::NamespaceSnapshot,
    ) -> anyhow::Result<Vec<String>> {
        let fresh = World::start(&self.case, &format!("w{}-fresh-{number}", self.seed), Some(changed)).await?;
        let look = fresh.is_well().await;
        fresh.end().await?;
        Ok(laws::equals_fresh_namespace(under, &look?))
    }

    /// Notes a fault, with the smallest part of what was done that leads to it.
    async fn tell(&mut self, number: u64, change: &Change, broken: &[String]) -> anyhow::Result<()> {
        let mut past = std::mem::take(&mut self.past);
        let mut fault = format!(
            "{SEED}={} change {number}: {change}\n  {}\n",
            self.seed,
            broken.join("\n  ")
        );
        eprintln!("FAULT {fault}");
        if !past.is_empty() {
            self.anew().await?;
        }
        let parts = change.0.iter().map(|edit| Change(vec![edit.clone()]));
        let mut smallest = None;
        for part in parts.chain((change.0.len() > 1).then(|| change.clone())) {
            let changed = part.of(&self.world.manifests)?;
            if !self.broken_by(number, &part).await?.is_empty() {
                smallest = Some(part.commands(&changed));
                break;
            }
        }
        fault += &match smallest {
            Some(commands) => format!("on a new consortium, this is enough:\n{commands}"),
            None => {
                past.push(change.clone());
                let steps: Vec<String> = past.iter().map(ToString::to_string).collect();
                format!(
                    "on a new consortium nothing of it is wrong; these changes came before:\n  {}",
                    steps.join("\n  ")
                )
            }
        };
        self.faults.push(fault);
        Ok(())
    }
}

//! Validates a Bridge's spec and parses it into a [`ValidatedBridge`].

use std::collections::BTreeMap;

use alloy_primitives::U256;
use althing_bridge_types::{Fee, Finality, Founding, Limits, Settings, Sides, Signer, is_majority, is_mistyped};
use althing_crds::v1alpha1::{
    Bridge, BridgeFee, BridgeFinality, BridgeFounding, BridgeLimits, BridgeSpec, FinalityTag,
};
use althing_types::Address;

use crate::kinds::{Outcome, PlanError};
use crate::name::{AgencyName, BridgeName, GroupName};

const DEFAULT_BASIS_POINTS: i32 = 10;
const DEFAULT_PAID_DELIVERIES: u32 = 200;

/// A Bridge whose spec has been parsed and validated. References to other objects are not checked yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ValidatedBridge {
    pub name: BridgeName,
    pub group: GroupName,
    pub foreign_chain_id: u64,
    pub finality: Finality,
    pub token: Address,
    /// The agencies that sign transfers, each with its account if the spec gives one.
    pub signers: BTreeMap<AgencyName, Option<Address>>,
    /// The owners' accounts that the spec gives.
    pub owners: BTreeMap<AgencyName, Address>,
    /// The desired settings of the bridge's contracts. Their `signers` list is still empty, because the accounts of
    /// local signers are known only during planning.
    pub settings: Settings,
    pub contracts: Option<Sides<Address>>,
    pub founding: Option<Founding>,
    pub paid_deliveries_per_day: u32,
}

impl ValidatedBridge {
    /// Returns the settings with their signers, whose agents have these `accounts`.
    ///
    /// # Errors
    ///
    /// Returns a sentence that names an account which is not known yet.
    pub fn settings_with(&self, accounts: &BTreeMap<AgencyName, Address>) -> Result<Settings, String> {
        let signer = |agency: &AgencyName| {
            let owner = self.owners.get(agency).ok_or_else(|| {
                format!("spec.signers: {agency} has no owner; enter the account of the key with which that agency signs proposals (docs/add-ons/bridge.md)")
            })?;
            let account = accounts.get(agency).ok_or_else(|| {
                format!(
                    "spec.signers: the account of {agency} is not known yet; a new key must first be backed up, and for an external Agency, copy the account that `althing bridge \
                     status` shows at that agency into the field account here"
                )
            })?;
            Ok(Signer {
                agency: agency.to_string(),
                account: *account,
                owner: *owner,
            })
        };
        Ok(Settings {
            signers: self.signers.keys().map(signer).collect::<Result<_, String>>()?,
            ..self.settings.clone()
        })
    }
}

/// Validates a Bridge's spec. Fails with a `PlanError::Stalled` that names the invalid field.
///
/// This repeats the CRD's CEL rules, because they are not applied when a previously accepted spec is read back.
pub fn validate(name: &BridgeName, object: &Bridge) -> Outcome<ValidatedBridge> {
    let spec = &object.spec;
    let (signers, owners) = signers(spec)?;
    let threshold = u8::try_from(spec.threshold).ok();
    let threshold = threshold.filter(|it| is_majority(usize::from(*it), signers.len()));
    let threshold = threshold.ok_or_else(|| {
        let accepted = format!(
            "a majority of the {} signers, and at least 2; no agency may decide alone",
            signers.len()
        );
        PlanError::field("spec.threshold", spec.threshold, &accepted)
    })?;
    let allowed = |list: &Vec<String>| list.iter().map(|it| address("spec.allowList", it)).collect();
    let contracts = spec.contracts.as_ref().map(|it| {
        Ok(Sides {
            foreign: address("spec.contracts.foreign", &it.foreign)?,
            home: address("spec.contracts.home", &it.home)?,
        })
    });
    let first_owners = spec.contracts.as_ref().and_then(|it| it.founding.as_ref());
    Ok(ValidatedBridge {
        name: name.clone(),
        group: GroupName::new(&*spec.group)
            .map_err(|_| PlanError::field("spec.group", format!("{:?}", spec.group), "the name of a Group"))?,
        finality: finality(spec.foreign.finality)?,
        foreign_chain_id: spec.foreign.chain_id.unsigned_abs(),
        token: address("spec.token.address", &spec.token.address)?,
        signers,
        owners,
        settings: Settings {
            signers: vec![],
            threshold,
            limits: limits(&spec.limits)?,
            withdrawal_fee: fee(&spec.withdrawal_fee.clone().unwrap_or_default())?,
            allow_list: spec.allow_list.as_ref().map(allowed).transpose()?,
            paused: spec.paused,
        },
        contracts: contracts.transpose()?,
        founding: first_owners.map(founding).transpose()?,
        paid_deliveries_per_day: spec
            .paid_deliveries_per_day
            .map_or(DEFAULT_PAID_DELIVERIES, i32::unsigned_abs),
    })
}

fn founding(spec: &BridgeFounding) -> Outcome<Founding> {
    let threshold = u8::try_from(spec.threshold)
        .map_err(|_| PlanError::field("spec.contracts.founding.threshold", spec.threshold, "2 to 32"))?;
    let account = |text: &String| address("spec.contracts.founding.accounts", text);
    let accounts = spec.accounts.iter().map(account).collect::<Outcome<_>>()?;
    Ok(Founding { threshold, accounts })
}

/// Parses a non-zero address. Mixed-case text must have a correct EIP-55 checksum, because tokens sent to a mistyped
/// address are lost.
fn address(field: &str, text: &str) -> Outcome<Address> {
    let found = text.parse::<Address>().ok().filter(|it| !it.is_zero());
    let found = found.ok_or_else(|| PlanError::field(field, text, "an address other than 0"))?;
    if is_mistyped(found, text) {
        let accepted = "an address in all lower or all upper case, or in mixed case with a valid EIP-55 checksum; look for a typing error";
        return Err(PlanError::field(field, text, accepted));
    }
    Ok(found)
}

fn finality(spec: Option<BridgeFinality>) -> Outcome<Finality> {
    match spec.map(|it| (it.tag, it.depth)) {
        None | Some((Some(FinalityTag::Finalized), None)) => Ok(Finality::Finalized),
        Some((Some(FinalityTag::Safe), None)) => Ok(Finality::Safe),
        Some((None, Some(depth))) => Ok(Finality::Depth(depth.unsigned_abs().into())),
        _ => Err(PlanError::field(
            "spec.foreign.finality",
            serde_json::json!(spec),
            "either tag or depth",
        )),
    }
}

/// The accounts of the agents, and those of the owners.
type Accounts = (BTreeMap<AgencyName, Option<Address>>, BTreeMap<AgencyName, Address>);

fn signers(spec: &BridgeSpec) -> Outcome<Accounts> {
    let mut owners = BTreeMap::new();
    let mut signers = BTreeMap::new();
    for (index, signer) in spec.signers.iter().enumerate() {
        let field = |name: &str| format!("spec.signers[{index}].{name}");
        let agency = AgencyName::new(&*signer.agency)
            .ok()
            .filter(|it| !signers.contains_key(it));
        let agency = agency.ok_or_else(|| PlanError::field(&field("agency"), &signer.agency, "each Agency once"))?;
        if let Some(owner) = &signer.owner {
            owners.insert(agency.clone(), address(&field("owner"), owner)?);
        }
        let account = signer.account.as_ref().map(|it| address(&field("account"), it));
        signers.insert(agency, account.transpose()?);
    }
    Ok((signers, owners))
}

/// Parses a bridge's transfer limits, and checks that `minimum` ≤ `maximum` ≤ `daily`. A transfer above the daily limit
/// could never be delivered.
fn limits(spec: &BridgeLimits) -> Outcome<Limits> {
    let at_least = |field: &str, text: &str, (other, least): (&str, U256)| {
        let found = amount(field, text)?;
        if found < least {
            return Err(PlanError::field(
                field,
                text,
                &format!("at least {least}, the value of {other}"),
            ));
        }
        Ok(found)
    };
    let minimum = amount("spec.limits.minimum", &spec.minimum)?;
    let lowest = ("minimum", minimum);
    let maximum = spec
        .maximum
        .as_ref()
        .map(|text| at_least("spec.limits.maximum", text, lowest));
    let maximum = maximum.transpose()?;
    let daily = at_least(
        "spec.limits.daily",
        &spec.daily,
        maximum.map_or(lowest, |it| ("maximum", it)),
    )?;
    Ok(Limits {
        minimum,
        maximum: maximum.unwrap_or(daily),
        daily,
    })
}

fn fee(spec: &BridgeFee) -> Outcome<Fee> {
    let given = spec.basis_points.unwrap_or(DEFAULT_BASIS_POINTS);
    let basis_points = u16::try_from(given)
        .ok()
        .filter(|it| (1..=Fee::BASIS_POINTS_MAX).contains(it));
    let accepted = format!("1 to {}", Fee::BASIS_POINTS_MAX);
    let flat = spec.flat.as_ref().map(|text| amount("spec.withdrawalFee.flat", text));
    Ok(Fee {
        flat: flat.transpose()?.unwrap_or_default(),
        basis_points: basis_points
            .ok_or_else(|| PlanError::field("spec.withdrawalFee.basisPoints", given, &accepted))?,
    })
}

fn amount(field: &str, text: &str) -> Outcome<U256> {
    let found = text.parse::<u128>().ok().filter(|it| *it > 0).map(U256::from);
    found.ok_or_else(|| PlanError::field(field, text, "a positive number of the token's smallest unit"))
}

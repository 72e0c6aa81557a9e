//! The names of the agent's metrics. All are gauges with the labels `bridge` and `agency`. `side` is `foreign` or `home`.

/// 1 while the agent has a problem of the label `cause`, a [`crate::Cause`]; otherwise 0.
pub const PROBLEM: &str = "althing_bridge_problem";
/// 1 while the agent has no problem but warnings.
pub const READY: &str = "althing_bridge_ready";
/// The newest block that was read, by `side`.
pub const HEIGHT: &str = "althing_bridge_height";
/// The newest final block, by `side`.
pub const FINAL_HEIGHT: &str = "althing_bridge_final_height";
/// The transfers that ever began on a `side`.
pub const SENT: &str = "althing_bridge_transfers_sent";
/// The transfers from a `side` that are not yet delivered.
pub const UNDER_WAY: &str = "althing_bridge_transfers_under_way";
/// The longest time for which this agent has seen a final transfer wait.
pub const WAITING_SECONDS: &str = "althing_bridge_longest_wait_seconds";
/// The balance of the agent's account in ether or its like, by `side`.
pub const GAS_BALANCE: &str = "althing_bridge_gas_balance";
/// The locked tokens. This and the next two count whole tokens.
pub const LOCKED: &str = "althing_bridge_locked_tokens";
/// The supply of the twin.
pub const SUPPLY: &str = "althing_bridge_supply_tokens";
/// The amount of all transfers under way.
pub const UNDER_WAY_TOKENS: &str = "althing_bridge_under_way_tokens";
/// The number of sides whose contracts differ from the manifest.
pub const CHANGES: &str = "althing_bridge_changes_pending";

//! The names of the agent's metrics. All are gauges with the labels `bridge` and `agency`. `side` is `foreign` or `home`.

/// Gauge that is 1 while the bridge agent has the problem in the label `cause`, and 0 otherwise.
pub const PROBLEM: &str = "althing_bridge_problem";
/// Gauge that is 1 while the bridge agent has no problems other than warnings.
pub const READY: &str = "althing_bridge_ready";
/// Gauge of the newest block number that the bridge agent has read, by `side`.
pub const HEIGHT: &str = "althing_bridge_height";
/// Gauge of the newest final block number, by `side`.
pub const FINAL_HEIGHT: &str = "althing_bridge_final_height";
/// Gauge of the total number of transfers sent, by the `side` of origin.
pub const SENT: &str = "althing_bridge_transfers_sent";
/// Gauge of the number of undelivered transfers, by the `side` of origin.
pub const UNDER_WAY: &str = "althing_bridge_transfers_under_way";
/// Gauge of how long this bridge agent has seen the oldest final transfer wait for delivery, in seconds.
pub const WAITING_SECONDS: &str = "althing_bridge_longest_wait_seconds";
/// Gauge of the bridge agent's balance in whole units of the native currency, such as ether, by `side`.
pub const GAS_BALANCE: &str = "althing_bridge_gas_balance";
/// Gauge of the amount locked on the foreign chain, in whole tokens.
pub const LOCKED: &str = "althing_bridge_locked_tokens";
/// Gauge of the supply of the wrapped token, in whole tokens.
pub const SUPPLY: &str = "althing_bridge_supply_tokens";
/// Gauge of the total amount of undelivered transfers, in whole tokens.
pub const UNDER_WAY_TOKENS: &str = "althing_bridge_under_way_tokens";

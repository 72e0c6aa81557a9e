//! Reads and writes `group.N.ini`, the file form of [`GroupConfig`], and defines its keys.

use super::ConfigError;
use super::group::{FlowLimits, GroupConfig, Retention, StorageEngine, SyncConfig, TxPoolConfig};
use super::table::{FileVisitor, Rows, SectionVisitor, Setting};
use crate::ini_file::syntax::{Syntax, boolean, choice, number, parsed, thousandths};
use crate::ini_file::{IniFile, IniWriter};

/// Parses the text of a `group.N.ini`. `file_name` is used only in error messages.
///
/// # Errors
///
/// Fails on malformed INI, unknown sections or keys, and invalid values.
pub fn parse_group_config(file_name: &str, text: &str) -> Result<GroupConfig, ConfigError> {
    let mut file = IniFile::parse(file_name, text)?;
    let mut config = GroupConfig::default();
    sections(&mut FileVisitor::Read(&mut file), &mut config)?;
    file.finish()?;
    Ok(config)
}

/// Writes a `group.N.ini` that [`parse_group_config`] reads back to the same value.
pub fn render_group_config(config: &GroupConfig) -> String {
    let mut writer = IniWriter::default();
    // Only free text can fail to be written, and the only such value here is the path in `connection`.
    let _ = sections(&mut FileVisitor::Write(&mut writer), &mut config.clone());
    writer.finish()
}

/// Returns the text of a `group.N.ini` without its `[sdk_allowlist]` section. A running node reloads that section,
/// whereas the remaining settings apply only when the group starts.
pub fn without_allowlist(text: &str) -> String {
    let Some((before, list)) = text.split_once("\n[sdk_allowlist]") else {
        return text.to_owned();
    };
    let after = list.find("\n[").and_then(|start| list.get(start..));
    [before, after.unwrap_or_default()].concat()
}

/// Returns whether `text` can be a group's name. A name begins with a letter, so that it cannot be taken for a number.
pub fn is_group_name(text: &str) -> bool {
    let is_allowed = |it: char| it.is_ascii_lowercase() || it.is_ascii_digit() || it == '-';
    text.len() <= 63 && text.starts_with(|it: char| it.is_ascii_lowercase()) && text.chars().all(is_allowed)
}

/// Returns a description of every key of `group.N.ini`, for the generated reference page.
pub fn group_settings() -> Vec<Setting> {
    let mut settings = vec![];
    let _ = sections(&mut FileVisitor::Describe(&mut settings), &mut GroupConfig::default());
    settings
}

fn sections(file: &mut FileVisitor<'_>, c: &mut GroupConfig) -> Rows {
    file.unless(c.name.is_none(), &["group"], |s| group(s, c))?;
    file.section(&["consensus"], |s| consensus(s, c))?;
    file.section(&["storage"], |s| storage(s, c))?;
    file.unless(c.retention == Retention::default(), &["retention"], |s| {
        retention(s, &mut c.retention)
    })?;
    file.section(&["tx_pool", "txpool"], |s| tx_pool(s, &mut c.tx_pool))?;
    file.section(&["sync"], |s| sync(s, &mut c.sync))?;
    // Newer files of FISCO lack this section, so it is written only to switch it off.
    file.unless(c.enable_parallel, &["tx_execute"], |s| tx_execute(s, c))?;
    flow_control(file, &mut c.flow)?;
    file.unless(c.sdk_allowlist.is_empty(), &["sdk_allowlist"], |s| sdk_allowlist(s, c))
}

#[rustfmt::skip]
fn group(s: &mut SectionVisitor<'_>, c: &mut GroupConfig) -> Rows {
    let name = Syntax::new("a lowercase letter, and up to 62 more of them, digits or hyphens", |text| is_group_name(text).then(|| text.to_owned()));
    s.value("name", &mut c.name, name.optional(), "A name by which clients can select the group, at the path `/group/NAME`. In manifests, \
        the default is the name of the Group.")
}

#[rustfmt::skip]
fn consensus(s: &mut SectionVisitor<'_>, c: &mut GroupConfig) -> Rows {
    s.value("min_block_generation_time", &mut c.min_block_generation_ms, number(0..=60_000), "The minimum average time between two blocks, in \
        milliseconds. A full block is proposed without waiting.")?;
    s.value("block_burst", &mut c.block_burst, number(0..=200), "How many blocks a quiet group may make without waiting for \
        `min_block_generation_time`. It earns one back for each such interval without a block.")?;
    s.ignored(&[
        "ttl", "enable_dynamic_block_size", "block_size_increase_ratio", "enable_ttl_optimization", "enable_prepare_with_txsHash",
        "broadcast_prepare_by_tree", "prepare_status_broadcast_percent", "max_request_missedTxs_waitTime",
        "max_request_prepare_waitTime",
    ])
}

#[rustfmt::skip]
fn storage(s: &mut SectionVisitor<'_>, c: &mut GroupConfig) -> Rows {
    s.value("type", &mut c.storage, choice(StorageEngine::NAMES), "The storage engine.")?;
    s.text("connection", &mut c.store.connection, "The folder with the connection files of the external database. If it is set while \
        `type` is `rocksdb`, the node moves the ledger from that database to its local disk.")?;
    s.value("local_blocks", &mut c.store.local_blocks, number(16..=1_000_000_000), "With an external database, how many of the newest \
        blocks are also kept on the local disk.")?;
    s.value("restored", &mut c.store.restored, number(0..=1_000_000), "A counter to raise by one after each restore of the external \
        database from a backup. The node then discards its outdated vote log and abstains until voting is safe.")?;
    s.value("archive", &mut c.archive, boolean(), "Keep all blocks, receipts and states. With an empty disk, the node executes all blocks instead of beginning with a snapshot.")?;
    s.value("index_accounts", &mut c.index_accounts, boolean(), "Index the transactions of new blocks by sender and recipient.")?;
    s.value("max_capacity", &mut c.storage_cache_mb, number(1..=65_536), "The size of the storage cache, in MiB. All groups of a node \
        share one cache, whose size is the largest that any of them sets.")?;
    s.ignored(&[
        "binary_log", "scroll_threshold_multiple", "cached_storage", "max_forward_block", "max_retry", "topic", "db_ip",
        "db_port", "db_username", "db_passwd", "db_name", "db_charset", "init_connections", "max_connections",
        "enable_reconfirm_committee",
    ])
}

#[rustfmt::skip]
fn retention(s: &mut SectionVisitor<'_>, c: &mut Retention) -> Rows {
    s.value("blocks", &mut c.blocks, number(1_000..=1_000_000_000).optional(), "How many of the newest blocks keep their transactions, \
        receipts and states; older ones are pruned. Nothing is pruned if neither this nor `days` is set, or if the ledger is in an \
        external database.")?;
    s.value("days", &mut c.days, number(1..=36_500).optional(), "For how many days blocks keep their transactions, receipts and states. \
        If `blocks` is set too, a block is kept while either setting covers it.")?;
    s.value("copies", &mut c.copies, number(0..=256), "How many other members that never prune must have a block before this node prunes it. All members of another agency count as one.")
}

#[rustfmt::skip]
fn tx_pool(s: &mut SectionVisitor<'_>, c: &mut TxPoolConfig) -> Rows {
    s.value("limit", &mut c.limit, number(1..=10_000_000), "The maximum number of pending transactions in the pool.")?;
    s.value("memory_limit", &mut c.memory_mb, number(1..=65_536), "The maximum total size of the pending transactions, in MiB.")?;
    s.value("txs_expiration_time", &mut c.expiration_seconds, number(1..=604_800), "The time after which a pending transaction is \
        dropped, in seconds.")?;
    s.value("allow_unprotected_txs", &mut c.allow_unprotected, boolean(), "Let clients send transactions and EIP-7702 authorisations that \
        were signed without a chain id, and so can be replayed on other chains.")?;
    s.ignored(&["notify_worker_num"])
}

#[rustfmt::skip]
fn sync(s: &mut SectionVisitor<'_>, c: &mut SyncConfig) -> Rows {
    s.value("allow_free_node", &mut c.allow_free_node, boolean(), "Send blocks, transactions and votes to peers outside the group too.")?;
    s.fixed("max_block_sync_memory_size", "512")?;
    s.fixed("idle_wait_ms", "200")?;
    s.fixed("gossip_interval_ms", "1000")?;
    s.fixed("gossip_peers_number", "3")?;
    s.fixed("txs_max_gossip_peers_num", "5")?;
    s.ignored(&["sync_block_by_tree", "send_txs_by_tree", "print_info_interval"])
}

#[rustfmt::skip]
fn tx_execute(s: &mut SectionVisitor<'_>, c: &mut GroupConfig) -> Rows {
    s.value("enable_parallel", &mut c.enable_parallel, boolean(), "Execute the transactions of a block on several cores. The results are \
        the same either way.")
}

/// Reads, writes or describes the `[flow_control]` section, which exists in both `config.ini` and `group.N.ini`.
#[rustfmt::skip]
pub(super) fn flow_control(file: &mut FileVisitor<'_>, c: &mut FlowLimits) -> Rows {
    file.unless(*c == FlowLimits::default(), &["flow_control"], |s| {
        s.value("limit_req", &mut c.requests_per_second, number(1..=1_000_000_000).optional(), "The maximum number of requests per \
            second, for all clients together. Administrators are exempt. If unset, there is no limit.")?;
        s.value("outgoing_bandwidth_limit", &mut c.outgoing_millimbit, thousandths(10..=1_000_000_000).optional(), "The limit on traffic \
            to peers, in Mbit per second. Above it, the node holds back blocks for peers that are catching up and AMOP messages, but \
            never votes or transactions. If unset, there is no limit.")
    })
}

#[rustfmt::skip]
fn sdk_allowlist(s: &mut SectionVisitor<'_>, c: &mut GroupConfig) -> Rows {
    let key = parsed("the public key of a client's certificate, 128 hex digits");
    s.list("public_key", &mut c.sdk_allowlist, key, "An allowlist of clients. If it is not empty, the group serves only these clients and \
        the node's administrators.")
}

//! Resource limits of a listener.

pub(crate) mod decode_queue;
pub(crate) mod flow_control;
pub(crate) mod permits;
pub(crate) mod request_limit;
pub(crate) mod unread;

use std::time::Duration;

/// A request that exceeds a limit is refused with an error that names the limit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Bytes of one HTTP body, WebSocket message or channel frame. Default 16 MiB.
    pub body_bytes: u32,
    /// Requests in one batch. Default 1000.
    pub batch_length: u32,
    /// Bytes of one answer, a whole batch counted together. Default 32 MiB.
    pub response_bytes: u32,
    /// Nesting of arrays and objects in the parameters of one request. Default 32.
    pub json_depth: usize,
    /// Values in the parameters of one request. Default 50,000.
    pub json_values: usize,
    /// Reads of the ledger after which a search for events ends; one counts once more for each KiB. Default 100,000.
    pub log_work: u64,
    /// Events that one answer may hold; one counts once more for each full KiB of its data. Default 10,000.
    pub log_results: usize,
    /// Addresses and topics that one filter may name. Default 1000.
    pub log_values: usize,
    /// Open connections, of both ports together. Default 1024.
    pub connections: usize,
    /// Requests of one WebSocket connection that are answered at once, together at most 256 KiB or one message; until some are answered, nothing more is read from it. One that waits for a receipt counts. Default 256.
    pub requests_in_flight: usize,
    /// Subscriptions of one WebSocket connection, or event filters of one channel connection. Default 64.
    pub subscriptions_per_connection: u32,
    /// Subscriptions of the listener; one counts once more forevery 100 addresses and topics that it names. Default 4096.
    pub subscriptions: usize,
    /// Notifications that wait for one slow WebSocket reader. Default 256.
    pub notifications_waiting: u32,
    /// Filters made over one connection. Default 64.
    pub filters_per_connection: usize,
    /// Filters of the listener, counted like subscriptions. Default 4096.
    pub filters: usize,
    /// A filter that was not polled for that long is evicted when a limit is reached. Default 5 minutes.
    pub filter_idle: Duration,
    /// How long the receipt of a pending transaction is waited for before the answer is null; the receipts of a batch
    /// together. Zero answers at once. Above 250 ms, for which ethers remembers a null, and not above the second after
    /// which web3.js drops an answer. Default 1 second.
    pub receipt_wait: Duration,
    /// Receipts that are waited for at once; beyond, a pending transaction's is null at once. Default 1024.
    pub receipt_waits: usize,
    /// How long ethers caches an answer, with a margin: its transactions are not answered sooner. Default 260 milliseconds.
    pub client_cache: Duration,
    /// How soon a request must come to count as following from an earlier one: a transaction from a query of its nonce, a
    /// subscription to heads from a wait for a receipt. Default 2 seconds.
    pub follow_up: Duration,
    /// Time for one request, or one batch as a whole. Default 30 seconds.
    pub request_timeout: Duration,
    /// Time for a TLS handshake, and for a body or a long WebSocket message to arrive. Default 10 seconds.
    pub arrival_timeout: Duration,
    /// A connection is closed when its client has read nothing of its answers for this long. Default 5 seconds.
    pub unread_timeout: Duration,
    /// Time until an idle HTTP connection is closed. Default 2 minutes.
    pub idle_timeout: Duration,
    /// Time until a channel connection without a frame in either direction is closed. Default 1 minute.
    pub channel_idle_timeout: Duration,
    /// Calls, estimates, log searches and proofs that run at once; others wait. Default 4.
    pub computations: usize,
    /// Requests for traces that run at once; others wait. Default 2.
    pub traces: usize,
    /// Bytes that the traces of one request may take while they are recorded. Zero refuses all. Default 32 MiB.
    pub trace_bytes: u32,
    /// Reads of blocks, transactions, receipts and code that run at once; others wait. Each may build an answer of tens of MiB. Default 4.
    pub reads: usize,
    /// Requests, or batches of them, whose transactions are checked at once; others wait. Default 4.
    pub submissions: usize,
    /// Transactions that `txpool_content` shows of each list. Default 4096.
    pub pool_transactions: usize,
    /// Blocks of one `eth_feeHistory`; more are cut to this, as Ethereum's nodes do. Default 1024.
    pub fee_history_blocks: u64,
    /// Slots of one `eth_getProof` or `eth_getStorageValues`. Default 1024.
    pub proof_slots: usize,
    /// Accounts and slots that the overrides of one call or simulation may name. Default 10,000.
    pub override_values: usize,
    /// Calls a second of all clients but administrators. No limit by default.
    pub requests_per_second: Option<u32>,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            body_bytes: 16 * 1024 * 1024,
            batch_length: 1000,
            response_bytes: 32 * 1024 * 1024,
            json_depth: 32,
            json_values: 50_000,
            log_work: 100_000,
            log_results: 10_000,
            log_values: 1000,
            connections: 1024,
            requests_in_flight: 256,
            subscriptions_per_connection: 64,
            subscriptions: 4096,
            notifications_waiting: 256,
            filters_per_connection: 64,
            filters: 4096,
            filter_idle: Duration::from_secs(300),
            receipt_wait: Duration::from_secs(1),
            receipt_waits: 1024,
            client_cache: Duration::from_millis(260),
            follow_up: Duration::from_secs(2),
            request_timeout: Duration::from_secs(30),
            arrival_timeout: Duration::from_secs(10),
            unread_timeout: Duration::from_secs(5),
            idle_timeout: Duration::from_secs(120),
            channel_idle_timeout: Duration::from_secs(60),
            computations: 4,
            traces: 2,
            trace_bytes: 32 * 1024 * 1024,
            reads: 4,
            submissions: 4,
            pool_transactions: 4096,
            fee_history_blocks: 1024,
            proof_slots: 1024,
            override_values: 10_000,
            requests_per_second: None,
        }
    }
}

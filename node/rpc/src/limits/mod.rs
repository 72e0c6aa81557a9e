//! The resource limits of the RPC server, and the mechanisms that share resources fairly among clients.
//!
//! `permits` limits concurrency and memory, `request_limit` the request rate, and `decode_queue` the time spent on
//! decoding. `response_budget` limits the memory that responses occupy. `unread` and `flow_control` apply back-pressure
//! to clients that do not read their responses.

pub(crate) mod decode_queue;
pub(crate) mod flow_control;
pub(crate) mod permits;
pub(crate) mod request_limit;
pub(crate) mod response_budget;
pub(crate) mod unread;

use std::time::Duration;

use althing_types::config::RpcConfig;

/// The limits on size, time and concurrency of the RPC server. A request that exceeds one is refused with an error that
/// names it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The maximum size of one HTTP body, WebSocket message or channel frame. Default 16 MiB.
    pub body_bytes: u32,
    /// The maximum number of requests in one batch. Default 1000.
    pub batch_length: u32,
    /// The maximum size of one response, or of all responses in a batch. Default 32 MiB.
    pub response_bytes: u32,
    /// The maximum nesting depth of arrays and objects in a request's parameters. Default 32.
    pub json_depth: usize,
    /// The maximum number of JSON values in a request's parameters. Default 50,000.
    pub json_values: usize,
    /// The budget of database reads for one log search. Each read costs one unit, plus one per KiB. Default 100,000.
    pub log_work: u64,
    /// The maximum number of addresses and topics in one log filter. Default 1000.
    pub log_values: usize,
    /// The maximum number of open connections on the JSON-RPC and FISCO SDK ports together. Default 1024.
    pub connections: usize,
    /// The maximum number of unanswered requests on one WebSocket or channel connection, including those that wait for
    /// a receipt. Reading pauses at this limit, and on a WebSocket also at 256 KiB of requests. Default 256.
    pub requests_in_flight: usize,
    /// The maximum number of subscriptions on one WebSocket, or of event filters on one channel connection. Default 64.
    pub subscriptions_per_connection: u32,
    /// The maximum number of subscriptions of all clients. Every 100 addresses and topics in a subscription count as
    /// one more. Default 4096.
    pub subscriptions: usize,
    /// The maximum number of notifications queued for one slow WebSocket client. Default 256.
    pub notifications_waiting: u32,
    /// The maximum number of polled filters created over one connection. Default 64.
    pub filters_per_connection: usize,
    /// The maximum number of polled filters of all clients. Every 100 addresses and topics in a filter count as one
    /// more. Default 4096.
    pub filters: usize,
    /// The time without a poll after which a filter may be evicted to make room for a new one. Default 5 minutes.
    pub filter_idle: Duration,
    /// How long a request or batch waits for the receipts of pending transactions before it returns null. Zero disables
    /// the wait. Default 1 second.
    ///
    /// The value should exceed the 250 ms for which ethers.js caches a null, but not the second after which web3.js
    /// discards a response.
    pub receipt_wait: Duration,
    /// The maximum number of receipts that are awaited at once; one remote client gets half. Beyond it, a pending transaction's receipt is null
    /// immediately. Default 1024.
    pub receipt_waits: usize,
    /// How long ethers.js caches a response, plus a margin. The response to its transactions is delayed at least this
    /// long, so that the next one does not reuse a cached nonce. Default 260 milliseconds.
    pub client_cache: Duration,
    /// The time within which a request counts as the follow-up to an earlier one: a transaction after a nonce query, or
    /// a `newHeads` subscription after a wait for a receipt. Default 2 seconds.
    pub follow_up: Duration,
    /// The time limit for handling one request or one whole batch. Default 30 seconds.
    pub request_timeout: Duration,
    /// The time limit for a TLS handshake, and for a request body or large message to arrive. Default 10 seconds.
    pub arrival_timeout: Duration,
    /// The time after which a connection is closed if its client reads none of its pending responses, or if it
    /// holds memory for responses that other clients wait for. Default 5 seconds.
    pub unread_timeout: Duration,
    /// Time until an idle HTTP connection is closed. Default 2 minutes.
    pub idle_timeout: Duration,
    /// The time after which a FISCO SDK connection is closed if no frame passes in either direction. Default 1 minute.
    pub channel_idle_timeout: Duration,
    /// The maximum number of concurrent calls, gas estimates, log searches and proofs; others wait. Default 4.
    pub computations: usize,
    /// The maximum number of concurrent trace requests; others wait. Default 2.
    pub traces: usize,
    /// The maximum size of one request's traces while they are recorded. Zero disables tracing. Default 32 MiB.
    pub trace_bytes: u32,
    /// The maximum number of concurrent reads of blocks, transactions, receipts and code; others wait. Each may build a
    /// response of tens of MiB. Default 4.
    pub reads: usize,
    /// The maximum number of requests or batches whose transactions are validated concurrently; others wait. Default 4.
    pub submissions: usize,
    /// The maximum number of transactions in each list of `txpool_content`. Default 4096.
    pub pool_transactions: usize,
    /// The maximum number of blocks in one `eth_feeHistory` result. A longer range is shortened, as on Ethereum nodes.
    /// Default 1024.
    pub fee_history_blocks: u64,
    /// The maximum number of storage slots in one `eth_getProof` or `eth_getStorageValues` request. Default 1024.
    pub proof_slots: usize,
    /// The maximum number of accounts and slots in the overrides of one call or simulation. Default 10,000.
    pub override_values: usize,
    /// The maximum calls per second for all clients together, except administrators. No limit by default.
    pub requests_per_second: Option<u32>,
    /// The maximum number of calls, and separately of transactions, that the access log records for one client in a minute.
    /// Further ones are served and counted. By default, there is no access log.
    pub access_lines_per_minute: Option<u32>,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            body_bytes: 16 * 1024 * 1024,
            batch_length: 1000,
            response_bytes: RpcConfig::RESPONSE_BYTES_DEFAULT,
            json_depth: 32,
            json_values: 50_000,
            log_work: 100_000,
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
            access_lines_per_minute: None,
        }
    }
}

//! The public data that agencies in different namespaces exchange, such as certificates and addresses.
//!
//! - `attestation` plans and verifies an agency's signatures over that data, and `attestation_record` has their stored
//!   form.
//! - `signing` is the stage of planning that orders all signatures of a namespace.
//! - `check` verifies the data of other agencies, however it arrives.
//! - `claims` keeps an external agency from claiming another agency's account or node.
//! - `participants` decides which agencies take part in a group, and so hear of it.
//! - `offer` defines the offers with which agencies open a private group.
//! - `bundle_gossip` distributes the signed data through the nodes, and applies what they receive.

pub mod attestation;
pub mod attestation_record;
pub mod bundle_gossip;
pub mod check;
pub mod claims;
pub mod confirmed_keys;
pub mod offer;
pub mod participants;
pub(crate) mod signing;

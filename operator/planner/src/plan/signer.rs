//! The desired and the observed state of a signer, the program that signs with the keys in one HSM (ADR 0108).

use std::collections::BTreeMap;
use std::net::IpAddr;

use alloy_primitives::B512;
use althing_signer_types::{KeyReference, KeyUri, TokenUri};
use althing_types::NodeId;
use serde::Serialize;

use super::{PodProblem, UserSecret};
use crate::name::SignerName;

/// The signers that a namespace needs. A signer that cannot be planned at present is `None`, and keeps running as it is.
pub type Signers = BTreeMap<SignerName, Option<Signer>>;

/// The settings of a signer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Signer {
    pub token: TokenUri,
    /// The user's Secret with the PIN.
    pub secret: UserSecret,
    /// The signer's own public key. The signer is restarted when it changes.
    pub key: NodeId,
    /// The container image. It is `None` only on a single machine.
    pub image: Option<String>,
    pub replicas: i32,
    /// The user's PersistentVolumeClaim for the vendor's library, if any.
    pub volume_claim: Option<String>,
}

/// The state of a signer's pods.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ObservedSigner {
    /// No pod runs. The value is the cause, if one is known.
    Stopped(Option<PodProblem>),
    /// A pod runs at `address`. Pods with the signer's present key come first, and among them those that are logged in
    /// to the token, for which `is_ready` is true.
    Running {
        address: IpAddr,
        is_ready: bool,
        /// Whether a pod still runs with an earlier key of the signer, and so accepts the references of that key.
        has_outdated_pod: bool,
    },
}

/// The public part of the reference that is stored in place of a key in an HSM.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObservedReference {
    pub uri: KeyUri,
    /// The public key of the signer for which the reference was made.
    pub signer_key: B512,
}

impl From<&KeyReference> for ObservedReference {
    fn from(reference: &KeyReference) -> Self {
        Self {
            uri: reference.pkcs11_uri.clone(),
            signer_key: reference.signer_key,
        }
    }
}

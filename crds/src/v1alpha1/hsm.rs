//! The settings of a hardware security module, which an Agency or a Consortium can declare.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The value in `status.keys` for a key that is not in an HSM: it is in a Secret, or in a file of `althing up`.
pub const KEY_IN_FILE: &str = "file";

/// A token in a hardware security module (HSM), and the signer through which the keys in it are used.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct Hsm {
    /// The PKCS#11 URI (RFC 7512) of the token and of the vendor's library, such as
    /// `pkcs11:token=bank?module-path=/usr/lib/softhsm/libsofthsm2.so`.
    #[schemars(length(min = 8, max = 512))]
    pub uri: String,
    /// The Secret whose entry `pin` holds the PIN of the token's user. Its entries `config`, `ca.crt`, `client.crt` and
    /// `client.key`, if any, become files in `/etc/althing/hsm` for the vendor's library. On Kubernetes it needs the label
    /// `althing.dev/secret-of` with the value `agency.NAME` or `consortium.NAME`. `althing up` reads it from the manifests.
    #[schemars(length(min = 1, max = 253), regex(pattern = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub secret_name: String,
    /// The container image of the signer, which has `althing-signer` and the vendor's library. Required on Kubernetes,
    /// and ignored by `althing up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub image: Option<String>,
    /// The number of the signer's pods. Defaults to 2. With 1, nothing is signed while that pod is replaced. Ignored by
    /// `althing up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = Hsm::REPLICAS_MAX))]
    pub replicas: Option<i32>,
    /// An existing PersistentVolumeClaim that all pods of the signer mount at `/var/lib/althing`, for a library that
    /// keeps files, such as SoftHSM. Ignored by `althing up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub volume_claim_name: Option<String>,
    /// The PKCS#11 URIs of keys that the token has already, such as `pkcs11:object=ca`, by the names that `status.keys`
    /// shows, such as `agency-ca/bank`. These keys are never generated. If such a key is still in a Secret, and the token
    /// signs with the same key, the operator removes it from that Secret.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 256))]
    pub keys: BTreeMap<String, String>,
}

impl Hsm {
    /// The maximum of `replicas`.
    pub const REPLICAS_MAX: i32 = 5;
}

//! The permissions read, send and deploy in the governance state, and their encoding (ADR 0076).

use alloy_primitives::Bytes;
use alloy_rlp::{RlpDecodable, RlpEncodable};
use althing_types::permissions::{Grantees, Permission, Permissions};

use crate::Governance;

/// The stored form of a permission that is not granted to everybody.
#[derive(RlpEncodable, RlpDecodable)]
pub(crate) struct PermissionRow {
    permission: u8,
    grantees: Bytes,
}

impl PermissionRow {
    /// Returns the stored form of `permissions`.
    pub(crate) fn all(permissions: &Permissions) -> Vec<Self> {
        let rows = permissions.stated().map(|(permission, grantees)| Self {
            permission: permission as u8,
            grantees: grantees.to_bytes().into(),
        });
        rows.collect()
    }

    /// Restores the permissions from their stored form. Returns `None` if a row is malformed.
    pub(crate) fn permissions(rows: Vec<Self>) -> Option<Permissions> {
        let mut permissions = Permissions::default();
        for row in rows {
            permissions.set(
                Permission::from_number(row.permission)?,
                Grantees::of_bytes(&row.grantees)?,
            );
        }
        Some(permissions)
    }
}

impl Governance {
    /// Returns the permissions as the genesis and votes have set them. The account lists that administrators manage are
    /// stored elsewhere.
    pub const fn permissions(&self) -> &Permissions {
        &self.permissions
    }
}

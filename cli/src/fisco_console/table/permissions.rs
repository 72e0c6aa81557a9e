//! Defines the commands for the `read`, `send` and `deploy` permissions. FISCO's console has no such commands.

use super::parameter::{Kind, Parameter};
use super::spec::{Action, CommandSpec, PermissionAction, Section};

const PERMISSION: Parameter = Parameter::new("permission", Kind::Permission);
const ACCOUNTS: &[Parameter] = &[PERMISSION, Parameter::several("account", Kind::Account)];
const KEEPS: &str = "The signing account must be an administrator of the permission (send or deploy); every agency that the permission names is one. Needs \
     no vote.";

const fn row(
    name: &'static str,
    parameters: &'static [Parameter],
    action: PermissionAction,
    summary: &'static str,
) -> CommandSpec {
    CommandSpec::new(
        Section::Permissions,
        name,
        parameters,
        Action::Permission(action),
        summary,
    )
}

pub(super) const ROWS: &[CommandSpec] = &[
    row(
        "listPermissions",
        &[],
        PermissionAction::List,
        "The voted entries of the permissions read, send and deploy",
    ),
    row(
        "addPermittedAccounts",
        ACCOUNTS,
        PermissionAction::AddAccounts,
        "Puts accounts on this administrator's list",
    )
    .details(KEEPS),
    row(
        "removePermittedAccounts",
        ACCOUNTS,
        PermissionAction::RemoveAccounts,
        "Takes accounts off this administrator's list",
    )
    .details(KEEPS),
    row(
        "listPermittedAccounts",
        &[PERMISSION, Parameter::new("administrator", Kind::Account)],
        PermissionAction::ListAccounts,
        "The accounts on an administrator's list",
    ),
];

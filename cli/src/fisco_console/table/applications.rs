//! Defines the commands for deploying and calling contracts, for the contract name service, and for SQL on tables.

use super::parameter::{Kind, Parameter};
use super::spec::{Action, CommandSpec, ContractAction, Section};

const CONTRACT: Parameter = Parameter::new("contract", Kind::Artifact);
const ADDRESS: Parameter = Parameter::new("contractAddress", Kind::Deployed);
const FUNCTION: Parameter = Parameter::new("function", Kind::Function);
const VERSION: Parameter = Parameter::new("version", Kind::Version);
const VALUES: Parameter = Parameter::any("parameters", Kind::Value);
const STATEMENT: &[Parameter] = &[Parameter::several("sql", Kind::Sql)];

const fn contract(
    name: &'static str,
    parameters: &'static [Parameter],
    action: ContractAction,
    summary: &'static str,
) -> CommandSpec {
    CommandSpec::new(Section::Contracts, name, parameters, Action::Contract(action), summary)
}

/// Defines an SQL command. `capitals` holds its upper-case alias, and `form` is the syntax summary shown by `help` and
/// in syntax errors.
const fn sql(
    name: &'static str,
    capitals: &'static [&'static str],
    summary: &'static str,
    form: &'static str,
) -> CommandSpec {
    let row = CommandSpec::new(Section::Tables, name, STATEMENT, Action::Sql, summary);
    row.with_aliases(capitals).details(form)
}

pub(super) const ROWS: &[CommandSpec] = &[
    contract(
        "deploy",
        &[CONTRACT, VALUES],
        ContractAction::Deploy,
        "Deploys a compiled contract",
    ),
    contract(
        "call",
        &[CONTRACT, ADDRESS, FUNCTION, VALUES],
        ContractAction::Call,
        "Calls a function of a contract, and shows its results and events",
    )
    .details("A view function is only read. Any other is sent as a transaction of the current account."),
    contract(
        "listAbi",
        &[CONTRACT],
        ContractAction::ListAbi,
        "The functions of a contract, with their selectors",
    ),
    contract(
        "deployByCNS",
        &[CONTRACT, VERSION, VALUES],
        ContractAction::DeployNamed,
        "Deploys a contract and registers it under its name",
    ),
    contract(
        "registerCNS",
        &[CONTRACT, ADDRESS, VERSION],
        ContractAction::Register,
        "Registers the address and ABI of a contract under its name",
    )
    .details("A registered version never changes."),
    contract(
        "queryCNS",
        &[
            Parameter::new("contractName", Kind::Registered),
            Parameter::optional("version", Kind::Version),
        ],
        ContractAction::Query,
        "The registered versions of a name",
    ),
    contract(
        "callByCNS",
        &[
            Parameter::new("contractName:version", Kind::Registered),
            FUNCTION,
            VALUES,
        ],
        ContractAction::CallNamed,
        "Calls a contract by its registered name and ABI",
    )
    .details("Without :version, the version that was registered last is called."),
    sql(
        "create",
        &["CREATE"],
        "Creates a table",
        "create table TABLE (FIELD varchar, ..., primary key(FIELD))",
    ),
    sql("desc", &["DESC"], "The fields of a table", "desc TABLE"),
    sql(
        "insert",
        &["INSERT"],
        "Inserts a row",
        "insert into TABLE [(FIELD, ...)] values (VALUE, ...)",
    ),
    sql(
        "select",
        &["SELECT"],
        "The rows of one key",
        "select *|FIELD, ... from TABLE where KEY = VALUE [and FIELD >= VALUE ...] [limit [OFFSET,] COUNT]",
    ),
    sql(
        "update",
        &["UPDATE"],
        "Changes rows of one key",
        "update TABLE set FIELD = VALUE, ... where KEY = VALUE [and FIELD >= VALUE ...] [limit [OFFSET,] COUNT]",
    ),
    sql(
        "delete",
        &["DELETE"],
        "Removes rows of one key",
        "delete from TABLE where KEY = VALUE [and FIELD >= VALUE ...] [limit [OFFSET,] COUNT]",
    ),
];

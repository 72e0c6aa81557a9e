//! The table of all console commands, which gives each command's name, parameters, help text and action. Names and
//! parameters follow the console of FISCO BCOS 2.x.

mod accounts;
mod applications;
mod chain;
mod governance;
mod groups;
mod membership;
mod own;
mod parameter;
mod permissions;
mod spec;

pub(super) use parameter::{Arity, Kind};
pub(super) use spec::{Action, CommandSpec, ContractAction, PermissionAction, ResultFormat, RpcQuery, Section};

/// Returns the definitions of all console commands.
pub(super) fn rows() -> impl Iterator<Item = &'static CommandSpec> {
    let all = [
        chain::ROWS,
        applications::ROWS,
        membership::ROWS,
        groups::ROWS,
        governance::ROWS,
        permissions::ROWS,
        accounts::ROWS,
        own::ROWS,
    ];
    all.into_iter().flatten()
}

/// Looks up a console command by its name or one of its aliases.
pub(super) fn find(name: &str) -> Option<&'static CommandSpec> {
    rows().find(|row| row.name == name || row.aliases.contains(&name))
}

/// Returns the command name that is closest to a mistyped `name` by edit distance, or `None` if none is close.
pub(super) fn nearest(name: &str) -> Option<&'static str> {
    althing_planner::name::nearest(name, rows().map(|row| row.name))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_name_is_one_command_s() {
        let names: Vec<&str> = rows()
            .flat_map(|row| row.aliases.iter().copied().chain([row.name]))
            .collect();
        let distinct: BTreeSet<&str> = names.iter().copied().collect();
        assert_eq!(names.len(), distinct.len());
    }

    #[test]
    fn only_last_parameters_may_be_left_out_or_be_several() {
        for row in rows() {
            let firsts = row
                .parameters
                .split_last()
                .map(|(_, firsts)| firsts)
                .unwrap_or_default();
            assert!(
                firsts.iter().all(|parameter| !parameter.arity.repeats()),
                "{}",
                row.name
            );
            let needed = row
                .parameters
                .iter()
                .rposition(|parameter| parameter.arity != Arity::Optional);
            let optional = row
                .parameters
                .iter()
                .position(|parameter| parameter.arity == Arity::Optional);
            assert!(
                needed.zip(optional).is_none_or(|(needed, optional)| needed < optional),
                "{}",
                row.name
            );
        }
    }

    #[test]
    fn a_mistyped_name_is_recognised_and_a_strange_one_is_not() {
        for (typed, suggestion) in [
            ("getblocknumber", Some("getBlockNumber")),
            ("getSealrList", Some("getSealerList")),
            ("addSelaer", Some("addSealer")),
            ("quti", Some("quit")),
            ("compile", None),
            ("xyz", None),
            ("", None),
        ] {
            assert_eq!(nearest(typed), suggestion, "{typed}");
        }
    }
}

//! The names that FISCO gives to the tables of accounts and of users. They changed with `supported_version` 2.2.

use althing_types::Address;

/// The parts around an address or a user's name in the name of a table.
#[derive(Debug)]
pub(in crate::import) struct Layout {
    pub(super) account_prefix: &'static str,
    pub(super) account_suffix: &'static str,
    pub(super) user_prefix: &'static str,
}

/// The layouts before 2.2, and since then.
pub(super) static LAYOUTS: [Layout; 2] = [
    Layout {
        account_prefix: "_contract_data_",
        account_suffix: "_",
        user_prefix: "_user_",
    },
    Layout {
        account_prefix: "c_",
        account_suffix: "",
        user_prefix: "u_",
    },
];

impl Layout {
    /// Returns the layout of a chain with this `supported_version`. FISCO takes a missing one for its first release.
    pub(in crate::import) fn of(version: Option<&str>) -> &'static Self {
        let minor = version.and_then(|version| version.split('.').nth(1));
        &LAYOUTS[usize::from(!matches!(minor, None | Some("0" | "1")))]
    }

    /// Returns the address of the account whose table is `name`, or `None` for any other table.
    pub(super) fn account_of(&self, name: &str) -> Option<Address> {
        let address = name.strip_prefix(self.account_prefix)?;
        address.strip_suffix(self.account_suffix)?.parse().ok()
    }

    /// Returns the name of the table of an account.
    pub(super) fn table_of(&self, account: Address) -> String {
        format!("{}{account:x}{}", self.account_prefix, self.account_suffix)
    }
}

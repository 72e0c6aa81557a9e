//! Prevents `sdk` from handing out revoked credentials, which the nodes would refuse.

use althing_planner::pki::inspect;
use althing_planner::sdk;
use althing_types::Address;
use althing_types::config::Blacklist;
use anyhow::ensure;

use super::SdkFolder;

impl SdkFolder {
    /// Checks the SDK credentials against the revocation list, and returns them unchanged if they are not on it.
    /// `replace` is the advice on getting a new key, for the error message.
    ///
    /// # Errors
    ///
    /// Fails if the agency or any key in the chain is revoked.
    pub fn unless_revoked(self, revoked: &Blacklist, replace: &str) -> anyhow::Result<Self> {
        let agency = &self.agency;
        let chain = inspect::all(self.credentials.get(sdk::CERTIFICATE).map_or("", String::as_str))?;
        let Some((leaf, above)) = chain.split_first() else {
            return Ok(self);
        };
        let has_account = |account: Address| revoked.accounts.contains(&account);
        ensure!(
            !above
                .iter()
                .any(|it| revoked.key_hashes.contains(&it.key_hash) || it.governance_account.is_some_and(has_account)),
            "{agency} or its CA key is revoked, so nodes refuse all its applications; nothing was written. Ask the registrar"
        );
        let has_key = leaf.public_key.is_some_and(|key| revoked.node_ids.contains(&key));
        ensure!(
            !has_key && !revoked.key_hashes.contains(&leaf.key_hash),
            "the key of {agency}'s applications is revoked; nothing was written. For a new key, {replace}; then run this command again"
        );
        Ok(self)
    }
}

#[cfg(test)]
mod tests {
    use althing_planner::name::AgencyName;
    use althing_types::GOVERNANCE_URI;
    use rcgen::{CertificateParams, DnType, KeyPair, SanType};

    use super::*;

    #[test]
    fn each_kind_of_revocation_is_refused_with_its_remedy() {
        let account = Address::repeat_byte(7);
        let certificate = || {
            let mut params = CertificateParams::default();
            params.distinguished_name.push(DnType::CommonName, "a");
            let uri = format!("{GOVERNANCE_URI}{account:#x}");
            params.subject_alt_names = vec![SanType::URI(uri.as_str().try_into().unwrap())];
            params.self_signed(&KeyPair::generate().unwrap()).unwrap().pem()
        };
        let chain = certificate() + &certificate();
        let refusal = |list: &dyn Fn(&mut Blacklist) -> bool| {
            let folder = SdkFolder {
                agency: AgencyName::new("a").unwrap(),
                credentials: [(sdk::CERTIFICATE.to_owned(), chain.clone())].into(),
                peers: vec![],
                public_key: String::new(),
                not_after: jiff::Timestamp::UNIX_EPOCH,
            };
            let mut revoked = Blacklist::default();
            list(&mut revoked);
            let refusal = folder.unless_revoked(&revoked, "delete it").err();
            refusal.map(|it| it.to_string()).unwrap_or_default()
        };
        let key = inspect::first(&chain).unwrap().public_key.unwrap();
        assert!(refusal(&|it| it.node_ids.insert(key)).contains("delete it"));
        let hash = inspect::first(&chain).unwrap().key_hash;
        assert!(refusal(&|it| it.key_hashes.insert(hash)).contains("delete it"));
        assert!(refusal(&|it| it.accounts.insert(account)).contains("registrar"));
        let agency = inspect::all(&chain).unwrap()[1].key_hash;
        assert!(refusal(&|it| it.key_hashes.insert(agency)).contains("registrar"));
        assert_eq!(refusal(&|it| it.accounts.insert(Address::ZERO)), "");
    }
}

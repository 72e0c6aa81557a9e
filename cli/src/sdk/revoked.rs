//! Prevents `sdk` from handing out revoked credentials, which the nodes would refuse.

use althing_operator::pki::inspect;
use althing_operator::sdk;
use althing_types::config::Blacklist;
use anyhow::ensure;

use super::SdkFolder;

impl SdkFolder {
    /// Checks the SDK credentials against the revocation list, and returns them unchanged if they are not on it.
    /// `replace` is the advice on getting a new key, for the error message.
    ///
    /// # Errors
    ///
    /// Fails if the agency, the key or any certificate in the chain is revoked.
    pub fn unless_revoked(self, revoked: &Blacklist, replace: &str) -> anyhow::Result<Self> {
        let agency = &self.agency;
        let chain = inspect::all(self.credentials.get(sdk::CERTIFICATE).map_or("", String::as_str))?;
        let Some((leaf, above)) = chain.split_first() else {
            return Ok(self);
        };
        ensure!(
            !above
                .iter()
                .any(|it| revoked.agencies.contains(&it.key_hash) || revoked.serials.contains(&it.serial)),
            "{agency} or its own certificate is revoked, so nodes refuse all its applications; nothing was written. Ask the registrar"
        );
        let again = format!("nothing was written. For a new key, {replace}; then run this command again");
        ensure!(
            leaf.public_key.is_none_or(|key| !revoked.node_ids.contains(&key)),
            "the key of {agency}'s applications is revoked; {again}"
        );
        ensure!(
            !revoked.serials.contains(&leaf.serial),
            "the certificate of {agency}'s applications is revoked; {again}. If the key was stolen, also add it to \
             spec.revocations.nodeIds, because its earlier certificates stay valid: {}",
            self.public_key
        );
        Ok(self)
    }
}

#[cfg(test)]
mod tests {
    use althing_operator::name::AgencyName;
    use rcgen::{CertificateParams, DnType, KeyPair};

    use super::*;

    #[test]
    fn each_kind_of_revocation_is_refused_with_its_remedy() {
        let certificate = |serial: u64| {
            let mut params = CertificateParams::default();
            params.distinguished_name.push(DnType::CommonName, "a");
            params.serial_number = Some(serial.into());
            params.self_signed(&KeyPair::generate().unwrap()).unwrap().pem()
        };
        let chain = certificate(1) + &certificate(2);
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
        assert!(refusal(&|it| it.serials.insert("1".into())).contains("nodeIds"));
        assert!(refusal(&|it| it.serials.insert("2".into())).contains("registrar"));
        let agency = inspect::all(&chain).unwrap()[1].key_hash;
        assert!(refusal(&|it| it.agencies.insert(agency)).contains("registrar"));
        assert_eq!(refusal(&|it| it.serials.insert("3".into())), "");
    }
}

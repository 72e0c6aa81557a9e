//! Encrypts a key backup with age, to the public keys in `spec.backup.recipients`.

use std::io::Write;
use std::str::FromStr;

use age::{Encryptor, Recipient};
use anyhow::{Context, anyhow};

/// Encrypts `plaintext` so that each of `recipients` can decrypt it. Fails if one of them is not a supported public key.
#[allow(deprecated, reason = "age-keygen creates classic keys by default")]
pub(crate) fn encrypt(recipients: &[String], plaintext: &[u8]) -> anyhow::Result<Vec<u8>> {
    let mut parsed = vec![];
    for (index, text) in recipients.iter().enumerate() {
        let recipient = parse::<age::x25519::Recipient>(text)
            .or_else(|| parse::<age::tag::Recipient>(text))
            .or_else(|| parse::<age::pq::Recipient>(text))
            .or_else(|| parse::<age::tagpq::Recipient>(text));
        parsed.push(recipient.with_context(|| {
            format!(
                "spec.backup.recipients[{index}] is mistyped or not supported; accepted: a public key from age-keygen"
            )
        })?);
    }
    let encryptor = Encryptor::with_recipients(parsed.iter().map(|it| &**it as &dyn Recipient));
    let encryptor = encryptor.map_err(|error| anyhow!("spec.backup.recipients: {error}"))?;
    let mut writer = encryptor.wrap_output(Vec::new())?;
    writer.write_all(plaintext)?;
    Ok(writer.finish()?)
}

fn parse<R: FromStr + Recipient + 'static>(text: &str) -> Option<Box<dyn Recipient>> {
    Some(Box::new(text.parse::<R>().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_recipient_can_decrypt_and_a_mistyped_one_is_refused() {
        let identities = [age::pq::Identity::generate(), age::pq::Identity::generate()];
        let mut recipients: Vec<_> = identities.iter().map(|it| it.to_public().to_string()).collect();
        let encrypted = encrypt(&recipients, b"keys").unwrap();
        for identity in &identities {
            assert_eq!(age::decrypt(identity, &encrypted).unwrap(), b"keys");
        }
        recipients[1].pop();
        let refusal = encrypt(&recipients, b"keys").unwrap_err().to_string();
        assert!(refusal.contains("recipients[1]"), "{refusal}");
    }
}

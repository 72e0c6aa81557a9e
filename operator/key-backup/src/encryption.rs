//! Encrypts and decrypts key backups with age (age-encryption.org/v1).
//!
//! The program `age` is needed only for SSH keys, protected identity files and plugins such as those of hardware keys. The
//! plaintext passes through pipes then, and is never written to a file.

use std::collections::HashSet;
use std::io::{Read, Write};
use std::path::Path;
use std::process::{Command, Stdio};
use std::str::FromStr;

use age::{Decryptor, EncryptError, Encryptor, Identity, IdentityFile, Recipient};
use age_core::format::{FileKey, Stanza};
use alloy_primitives::{hex, keccak256};
use anyhow::{Context, anyhow, ensure};
use zeroize::Zeroizing;

/// The type of the stanza in an age header that holds an [`AuthorTag`]. Decryption ignores stanzas of unknown types.
const AUTHOR_STANZA: &str = "althing-author";

/// Shows that somebody who has the secret of an origin has written a backup with a certain number. It can be checked
/// without decrypting the backup, and says nothing about the backup's content.
#[derive(Clone, Debug)]
pub struct AuthorTag(String);

impl AuthorTag {
    /// Computes the tag of the backup `number` of the origin with this secret.
    pub fn new(origin_secret: &str, number: u32) -> Self {
        let keyed = Zeroizing::new(format!("{AUTHOR_STANZA} {origin_secret} {number}"));
        Self(hex::encode(keccak256(keyed.as_bytes())))
    }

    /// Returns whether the age header of `ciphertext` has this tag.
    pub fn is_in(&self, ciphertext: &[u8]) -> bool {
        let wanted = format!("-> {AUTHOR_STANZA} {}", self.0);
        let lines = ciphertext.split(|byte| *byte == b'\n');
        let mut header = lines.take_while(|line| !line.starts_with(b"---"));
        header.any(|line| line == wanted.as_bytes())
    }
}

/// A recipient whose stanzas are followed by an [`AuthorTag`].
struct Tagged(Box<dyn Recipient>, AuthorTag);

impl Recipient for Tagged {
    fn wrap_file_key(&self, key: &FileKey) -> Result<(Vec<Stanza>, HashSet<String>), EncryptError> {
        let (mut stanzas, labels) = self.0.wrap_file_key(key)?;
        stanzas.push(Stanza {
            tag: AUTHOR_STANZA.to_owned(),
            args: vec![self.1.0.clone()],
            body: vec![],
        });
        Ok((stanzas, labels))
    }
}

/// Encrypts `plaintext` so that each of `recipients` can decrypt it. Fails if one of them is not a supported public key.
pub fn encrypt(recipients: &[String], plaintext: &[u8]) -> anyhow::Result<Vec<u8>> {
    encrypt_tagged(recipients, None, plaintext)
}

/// Does the same as [`encrypt`], and puts `author` into the header.
#[allow(deprecated, reason = "age-keygen creates classic keys by default")]
pub fn encrypt_tagged(recipients: &[String], author: Option<AuthorTag>, plaintext: &[u8]) -> anyhow::Result<Vec<u8>> {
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
    if let Some(author) = author
        && let Some(last) = parsed.pop()
    {
        parsed.push(Box::new(Tagged(last, author)));
    }
    let encryptor = Encryptor::with_recipients(parsed.iter().map(|it| &**it as &dyn Recipient));
    let encryptor = encryptor.map_err(|error| anyhow!("spec.backup.recipients: {error}"))?;
    let mut writer = encryptor.wrap_output(Vec::new())?;
    writer.write_all(plaintext)?;
    Ok(writer.finish()?)
}

/// Encrypts a backup that a user has asked for. `recipients` may be any public keys that the program `age` accepts.
pub fn encrypt_file(recipients: &[String], plaintext: &[u8]) -> anyhow::Result<Vec<u8>> {
    encrypt(recipients, plaintext).or_else(|_| {
        let recipients = recipients.iter().flat_map(|recipient| ["--recipient", recipient]);
        run(Command::new("age").arg("--encrypt").args(recipients), plaintext)
    })
}

/// Decrypts a backup with the private keys in the file `identity`. Fails if none of them is a recipient.
pub fn decrypt(ciphertext: &[u8], identity: &Path) -> anyhow::Result<Zeroizing<Vec<u8>>> {
    let name = identity.display();
    let keys = Zeroizing::new(std::fs::read(identity).with_context(|| format!("read {name}"))?);
    let Some(identities) = IdentityFile::from_buffer(keys.as_slice())
        .ok()
        .and_then(|it| it.into_identities().ok())
    else {
        let mut command = Command::new("age");
        return run(command.args(["--decrypt", "--identity"]).arg(identity), ciphertext).map(Zeroizing::new);
    };
    let decryptor = Decryptor::new_buffered(ciphertext).context("it is damaged, or was not encrypted with age")?;
    let mut reader = decryptor
        .decrypt(identities.iter().map(|it| &**it as &dyn Identity))
        .with_context(|| format!("the private key in {name} does not decrypt it"))?;
    let mut plaintext = Zeroizing::new(vec![]);
    reader.read_to_end(&mut plaintext).context("it is damaged")?;
    Ok(plaintext)
}

fn run(command: &mut Command, input: &[u8]) -> anyhow::Result<Vec<u8>> {
    let child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
    let mut child = child
        .context("the key is not one from age-keygen, and the program age cannot be started; install that program")?;
    let mut pipe = child.stdin.take().context("age has no input")?;
    // `age` writes output while it is still reading input, so serving both pipes from one thread could deadlock.
    let (output, written) = std::thread::scope(|scope| {
        let writer = scope.spawn(move || pipe.write_all(input));
        (child.wait_with_output(), writer.join())
    });
    let output = output.context("wait for age")?;
    ensure!(
        output.status.success() && matches!(written, Ok(Ok(()))),
        "age has failed, as it says above; nothing was written"
    );
    Ok(output.stdout)
}

fn parse<R: FromStr + Recipient + 'static>(text: &str) -> Option<Box<dyn Recipient>> {
    Some(Box::new(text.parse::<R>().ok()?))
}

#[cfg(test)]
mod tests {
    use age::secrecy::ExposeSecret;

    use super::*;

    #[test]
    fn each_recipient_can_decrypt_and_a_mistyped_one_is_refused() {
        let identities = [age::pq::Identity::generate(), age::pq::Identity::generate()];
        let mut recipients: Vec<_> = identities.iter().map(|it| it.to_public().to_string()).collect();
        let encrypted = encrypt_tagged(&recipients, Some(AuthorTag::new("secret", 7)), b"keys").unwrap();
        let tags = [("secret", 7), ("secret", 8), ("other", 7)];
        let found = tags.map(|(secret, number)| AuthorTag::new(secret, number).is_in(&encrypted));
        assert_eq!(found, [true, false, false]);
        let file = tempfile::NamedTempFile::new().unwrap();
        let decrypt_with = |identity: &age::pq::Identity| {
            std::fs::write(file.path(), identity.to_string().expose_secret()).unwrap();
            decrypt(&encrypted, file.path())
        };
        for identity in &identities {
            assert_eq!(*decrypt_with(identity).unwrap(), b"keys");
        }
        let refusal = decrypt_with(&age::pq::Identity::generate()).unwrap_err().to_string();
        assert!(refusal.contains("does not decrypt it"), "{refusal}");
        recipients[1].pop();
        let refusal = encrypt(&recipients, b"keys").unwrap_err().to_string();
        assert!(refusal.contains("recipients[1]"), "{refusal}");
    }
}

//! Encrypts and decrypts backups by running the program `age` (age-encryption.org/v1), whose plugins also support
//! hardware keys. The plaintext passes only through pipes, and is never written to a file.

use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, ensure};

pub(super) fn encrypt(plain: &[u8], recipients: &[String]) -> anyhow::Result<Vec<u8>> {
    let recipients = recipients.iter().flat_map(|recipient| ["--recipient", recipient]);
    run(Command::new("age").arg("--encrypt").args(recipients), plain)
}

pub(super) fn decrypt(encrypted: &[u8], identity: &Path) -> anyhow::Result<Vec<u8>> {
    run(
        Command::new("age").args(["--decrypt", "--identity"]).arg(identity),
        encrypted,
    )
}

fn run(command: &mut Command, input: &[u8]) -> anyhow::Result<Vec<u8>> {
    let child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
    let mut child = child.context("start the program age; install the package of that name")?;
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

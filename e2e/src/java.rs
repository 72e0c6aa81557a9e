//! Runs the scenarios of `e2e/clients/java` with one of FISCO's Java SDKs.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::process::Command;

use crate::{Consortium, Member, cache, patience, repository, run};

/// For compiling a scenario, and for running it.
const BOUND: Duration = Duration::from_secs(300);

/// The files of an application: `config.toml`, `ca.crt`, `sdk.crt` and `sdk.key`.
#[derive(Clone, Debug)]
pub struct SdkFolder(pub PathBuf);

impl SdkFolder {
    /// Writes the folder of an agency's application that connects to one node.
    pub async fn write(consortium: &Consortium, agency: &str, node: &Member) -> anyhow::Result<Self> {
        let folder = consortium.scratch().join(format!("sdk-{agency}-{}", node.name));
        let peer = format!("127.0.0.1:{}", node.channel_port);
        let mut althing = consortium.althing()?;
        run(
            althing.args(["sdk", agency, "--peer", &peer, "--out"]).arg(&folder),
            BOUND,
        )
        .await?;
        Ok(Self(folder))
    }

    /// The path that `BcosSDK.build` takes.
    pub fn config(&self) -> String {
        self.0.join("config.toml").display().to_string()
    }
}

/// An SDK, by the name of its file in `e2e/clients/java/sdks`.
#[derive(Clone, Copy, Debug)]
pub struct JavaSdk(pub &'static str);

impl JavaSdk {
    pub const LATEST: Self = Self("java-sdk-2.10.1");

    /// Runs `scenarios/<scenario>.java` in the folder, and returns its output. It fails unless the scenario reaches its end.
    pub async fn run(self, scenario: &str, folder: &SdkFolder, arguments: &[&str]) -> anyhow::Result<String> {
        let refuse = async |action: &str| bail!("{scenario} asks to {action}, which this case cannot do");
        self.run_with(scenario, folder, arguments, refuse).await
    }

    /// The same for a scenario that has the case act on the nodes, by `Scenario.ask`.
    pub async fn run_with(
        self,
        scenario: &str,
        folder: &SdkFolder,
        arguments: &[&str],
        act: impl AsyncFn(&str) -> anyhow::Result<()>,
    ) -> anyhow::Result<String> {
        let mut command = self.command(scenario, folder).await?;
        let errors = folder.0.join(format!("{}-{scenario}.log", self.0));
        command.args(arguments).kill_on_drop(true);
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut java = command.stderr(std::fs::File::create(&errors)?).spawn()?;
        let mut input = java.stdin.take().context("its input")?;
        let mut lines = BufReader::new(java.stdout.take().context("its output")?).lines();
        let mut said = String::new();
        let dialogue = async {
            while let Some(line) = lines.next_line().await? {
                said.extend([line.as_str(), "\n"]);
                if let Some(action) = line.strip_prefix("ask: ") {
                    act(action).await?;
                    input.write_all(b"\n").await?;
                }
            }
            anyhow::Ok(())
        };
        let ended = tokio::time::timeout(patience(BOUND), dialogue).await;
        ended.with_context(|| format!("{scenario} still runs with {}:\n{said}", self.0))??;
        ensure!(
            said.contains(&format!("{scenario}: passed")),
            "{scenario} failed with {}:\n{said}{}",
            self.0,
            std::fs::read_to_string(&errors)?
        );
        Ok(said)
    }

    /// Compiles a scenario and returns its command.
    pub async fn command(self, scenario: &str, SdkFolder(folder): &SdkFolder) -> anyhow::Result<Command> {
        let sources = repository().join("e2e/clients/java");
        let jars = cache()?.join("java").join(self.0);
        ensure!(
            jars.join(".installed").exists(),
            "{} is not installed; run scripts/setup.sh java java-older",
            self.0
        );
        let classes = folder.join(format!("classes-{}-{scenario}", self.0));
        let class_path = std::env::join_paths([&classes, &jars.join("*")])?;
        let mut javac = Command::new("javac");
        javac
            .args(["-J-XX:TieredStopAtLevel=1", "-proc:none", "-d"])
            .arg(&classes);
        javac
            .arg("-cp")
            .arg(&class_path)
            .arg("-sourcepath")
            .arg(sources.join("lib"));
        javac.arg(sources.join("lib/Scenario.java"));
        run(javac.arg(sources.join(format!("scenarios/{scenario}.java"))), BOUND).await?;
        let property = |name: &str, path: &Path| format!("-D{name}={}", path.display());
        let mut java = Command::new("java");
        // The SDK unpacks native libraries into the home and the temporary folder, where runs side by side would overwrite each other's.
        java.args([property("user.home", &classes), property("java.io.tmpdir", &classes)]);
        java.args([
            property("contracts", &sources.join("contracts")),
            property("compilers", &cache()?.join("bin")),
        ]);
        // Without these, the JVM warns of the SDK's native libraries and of Netty's use of `Unsafe`.
        java.args([
            "--enable-native-access=ALL-UNNAMED",
            "--sun-misc-unsafe-memory-access=allow",
        ]);
        java.args(["-XX:TieredStopAtLevel=1", "-cp"]).arg(class_path);
        java.args(["Scenario", scenario]).current_dir(folder);
        Ok(java)
    }
}

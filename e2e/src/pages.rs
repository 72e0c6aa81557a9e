//! Pages of the documentation, followed word by word from an empty folder.
//!
//! ```text
//! docs/guides/*.md ──▶ Page ──▶ section ──▶ blocks("sh") ──▶ Shell (an empty folder, the programs on the path) runs them
//! ```

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, ensure};
use tempfile::TempDir;
use tokio::process::Command;

use crate::consortium::stop_all;
use crate::{Member, binary, ports, repository, run};

/// Delimits a code block.
const FENCE: &str = "```";

/// A page, or a section of one.
#[derive(Clone, Debug)]
pub struct Page {
    name: String,
    lines: Vec<String>,
}

impl Page {
    /// A page of `docs`, such as `guides/found.md`.
    pub fn read(name: &str) -> anyhow::Result<Self> {
        let path = repository().join("docs").join(name);
        let text = std::fs::read_to_string(&path).with_context(|| format!("read {}", path.display()))?;
        Ok(Self::new(name, &text))
    }

    fn new(name: &str, text: &str) -> Self {
        Self {
            name: name.to_owned(),
            lines: text.lines().map(str::to_owned).collect(),
        }
    }

    /// The text below a heading, such as `## Join a group`, up to the next heading of the same or a higher level.
    pub fn section(&self, heading: &str) -> anyhow::Result<Self> {
        let mut is_within = false;
        let mut is_block = false;
        let mut lines = Vec::new();
        for line in &self.lines {
            is_block ^= line.starts_with(FENCE);
            if !is_block && line.starts_with('#') && depth(line) <= depth(heading) {
                is_within = line == heading;
            } else if is_within {
                lines.push(line.clone());
            }
        }
        let name = format!("{} {heading:?}", self.name);
        ensure!(!lines.is_empty(), "{name}: there is no such section");
        Ok(Self { name, lines })
    }

    /// The blocks in this language, in their order, also those in the steps of a list; at least one.
    pub fn blocks(&self, language: &str) -> anyhow::Result<Vec<String>> {
        let all = self.all_blocks().into_iter();
        let blocks: Vec<_> = all
            .filter_map(|(found, block)| (found == language).then_some(block))
            .collect();
        ensure!(!blocks.is_empty(), "{}: there is no block of {language}", self.name);
        Ok(blocks)
    }

    /// Returns the language and the text of every code block, in the page's order.
    pub fn all_blocks(&self) -> Vec<(&str, String)> {
        let mut blocks = Vec::new();
        let mut lines = self.lines.iter();
        while let Some(line) = lines.next() {
            let Some(found) = line.trim_start().strip_prefix(FENCE) else {
                continue;
            };
            let indent = &line[..line.len() - line.trim_start().len()];
            let block: Vec<&str> = lines
                .by_ref()
                .map(|line| line.strip_prefix(indent).unwrap_or(line))
                .take_while(|line| *line != FENCE)
                .collect();
            blocks.push((found, block.join("\n") + "\n"));
        }
        blocks
    }

    /// Returns the lines of the page's tables, without the rule below each heading.
    pub fn table_rows(&self) -> Vec<&str> {
        let lines = self.lines.iter().map(String::as_str);
        lines
            .filter(|line| line.starts_with('|') && !line.starts_with("| ---"))
            .collect()
    }

    /// All commands of the page, for one shell.
    pub fn commands(&self) -> anyhow::Result<String> {
        Ok(self.blocks("sh")?.concat())
    }
}

/// Returns the first piece of a page's `excerpt` that `printed` lacks or has in another order. Pieces end at line breaks and
/// at `…`. Both texts are compared with single spaces between their words, and after `normalise` has been applied.
pub fn first_missing(excerpt: &str, printed: &str, normalise: impl Fn(String) -> String) -> Option<String> {
    let normalised = |text: &str| normalise(text.split_whitespace().collect::<Vec<_>>().join(" "));
    let printed = normalised(printed);
    let mut rest = printed.as_str();
    for piece in excerpt.split(['\n', '…']).map(normalised) {
        let Some((_, after)) = rest.split_once(piece.as_str()) else {
            return Some(piece);
        };
        rest = after;
    }
    None
}

/// How many `#` a heading begins with.
fn depth(heading: &str) -> usize {
    heading.bytes().take_while(|byte| *byte == b'#').count()
}

/// Where somebody sits who follows the documentation: an empty folder, but for what of a checkout the pages name, and the
/// programs they name.
#[derive(Debug)]
pub struct Shell {
    folder: TempDir,
    environment: Vec<(OsString, OsString)>,
    /// The state directories of further machines.
    machines: Vec<PathBuf>,
}

impl Shell {
    /// One with `althing` and kubectl's plugin; what is started there has a state and ports that nobody else has.
    pub fn new() -> anyhow::Result<Self> {
        let folder = tempfile::Builder::new().prefix("althing-pages-").tempdir()?;
        let mut shell = Self {
            folder,
            environment: Vec::new(),
            machines: Vec::new(),
        };
        for own in [shell.folder(), shell.programs()] {
            std::fs::create_dir(own)?;
        }
        std::os::unix::fs::symlink(repository().join("deploy"), shell.folder().join("deploy"))?;
        shell.set("ALTHING_STATE", shell.state());
        shell.set("ALTHING_PORT_OFFSET", ports::free_offset()?.to_string());
        for program in ["althing", "kubectl-althing"] {
            shell.install(program, &binary(program)?)?;
        }
        Ok(shell)
    }

    /// Another company's machine: gives a program that runs `althing` with a state and ports of its own.
    pub fn add_machine(&mut self, name: &str) -> anyhow::Result<()> {
        let state = self.folder.path().join(format!("state-{name}"));
        let offset = ports::free_offset()?;
        let script = format!(
            "#!/bin/sh\nALTHING_STATE='{}' ALTHING_PORT_OFFSET={offset} exec althing \"$@\"\n",
            state.display()
        );
        let path = self.programs().join(name);
        std::fs::write(&path, script)?;
        std::fs::set_permissions(&path, std::os::unix::fs::PermissionsExt::from_mode(0o755))?;
        self.machines.push(state);
        Ok(())
    }

    /// Returns the folder of the namespace `default` in the state directory of a machine.
    pub fn namespace_of(&self, machine: &str) -> PathBuf {
        self.folder.path().join(format!("state-{machine}/default"))
    }

    /// Returns a node of a machine.
    pub fn member(&self, machine: &str, node: &str) -> anyhow::Result<Member> {
        let namespace = self.namespace_of(machine);
        Member::read(&namespace, &namespace.join(format!("processes/{node}.json")))
    }

    /// Where the commands are typed.
    pub fn folder(&self) -> PathBuf {
        self.folder.path().join("work")
    }

    fn programs(&self) -> PathBuf {
        self.folder.path().join("bin")
    }

    fn state(&self) -> PathBuf {
        self.folder.path().join("state")
    }

    /// Suspends the supervisors of all machines until their next `althing up`, so that they do not repair what a case breaks.
    pub fn suspend_supervisors(&self) -> anyhow::Result<()> {
        let mut states = self.machines.iter().cloned().chain([self.state()]);
        states.try_for_each(|state| crate::suspend_supervisor(&state))
    }

    /// Makes a program available under this name.
    pub fn install(&self, name: &str, program: &Path) -> anyhow::Result<()> {
        let link = self.programs().join(name);
        std::os::unix::fs::symlink(program, &link).with_context(|| format!("link {}", link.display()))
    }

    /// Sets an environment variable for every command.
    pub fn set(&mut self, variable: &str, value: impl Into<OsString>) {
        self.environment.push((variable.into(), value.into()));
    }

    /// Runs commands in one shell, which stops at the first that fails; returns their output.
    pub async fn run_commands(&self, commands: &str, patience: Duration) -> anyhow::Result<String> {
        let mut path = self.programs().into_os_string();
        if let Some(rest) = std::env::var_os("PATH") {
            path.push(":");
            path.push(rest);
        }
        let script = format!("trap 'echo \"stopped at: $BASH_COMMAND\" >&2' ERR\n{commands}");
        let mut bash = Command::new("bash");
        bash.args(["-E", "-e", "-u", "-o", "pipefail", "-c", &script])
            .current_dir(self.folder())
            .env("PATH", path)
            .envs(self.environment.iter().cloned());
        run(&mut bash, patience).await
    }
}

/// Functions for the scripts that a [`Shell`] runs on its machine. They wait for events, expect refusals, and find processes.
pub const MACHINE_FUNCTIONS: &str = r#"
exec 2>&1
eventually() { local end=$((SECONDS + 180)); while [ $SECONDS -lt $end ]; do eval "$1" >last.txt 2>&1 && return; sleep 0.2; done; echo "never: $1"; cat last.txt; exit 1; }
refused() { local words=$1; shift; if "$@" >last.txt 2>&1; then echo "accepted: $*"; exit 1; fi; cat last.txt; grep -q -- "$words" last.txt; }
pid_in() { sed -n 's/.*"pid": \([0-9]*\).*/\1/p' "$1"; }
node() { pid_in "$ALTHING_STATE"/*/processes/$1.json; }
status() { althing status "$@" || true; }
doctor() { althing doctor "$@" || true; }
supervisor() { pid_in "$ALTHING_STATE/supervisor.json"; }
parent() { sed -n 's/^PPid:\t//p' /proc/$1/status; }
runs() { [ -n "$1" ] && grep -qv '^[^)]*) Z' /proc/$1/stat; }
"#;

impl Drop for Shell {
    fn drop(&mut self) {
        stop_all(&self.state());
        self.machines.iter().for_each(|state| stop_all(state));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "# Page\n```sh\n# not a heading\none\n```\n## A\ntext\n```yaml\nkey: 1\n```\n### B\n```sh\ntwo\n\nthree\n```\n## C\n1. Step\n   ```\n   plain\n   ```\n";

    #[test]
    fn blocks_are_those_of_a_language_in_their_order() {
        let page = Page::new("page", TEXT);
        assert_eq!(page.commands().unwrap(), "# not a heading\none\ntwo\n\nthree\n");
        assert_eq!(page.blocks("yaml").unwrap(), ["key: 1\n"]);
        assert_eq!(page.blocks("").unwrap(), ["plain\n"]);
        assert!(page.blocks("json").unwrap_err().to_string().contains("json"));
    }

    #[test]
    fn a_section_ends_where_the_next_begins() {
        let page = Page::new("page", TEXT);
        let section = page.section("## A").unwrap();
        assert_eq!(section.commands().unwrap(), "two\n\nthree\n");
        assert_eq!(section.section("### B").unwrap().commands().unwrap(), "two\n\nthree\n");
        assert!(page.section("## C").unwrap().commands().is_err());
        assert!(page.section("## D").unwrap_err().to_string().contains("## D"));
    }

    #[test]
    fn chinese_pages_have_the_commands_and_outputs_of_the_english_ones() {
        for (english, chinese) in [
            ("tutorials/first-ledger.md", "zh/quickstart.md"),
            ("../README.md", "../README.zh-CN.md"),
        ] {
            for language in ["sh", "text"] {
                let blocks = |name: &str| Page::read(name).unwrap().blocks(language).unwrap();
                assert_eq!(blocks(chinese), blocks(english), "{chinese} differs from {english}");
            }
        }
    }

    #[tokio::test]
    async fn a_command_that_fails_is_named_and_ends_the_shell() {
        let shell = Shell::new().unwrap();
        let said = shell
            .run_commands("cd /\nexpr 1 - 1\necho on\n", Duration::from_secs(9))
            .await;
        let said = said.unwrap_err().to_string();
        assert!(
            said.contains("stopped at: expr 1 - 1") && !said.contains("\non\n"),
            "{said}"
        );
    }
}

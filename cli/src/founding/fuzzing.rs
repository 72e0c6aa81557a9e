//! Fuzzes the parser of invitations, applications and welcomes, and the checks of their content.

use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::Namespace;
use althing_planner::pki::inspect;
use jiff::Timestamp;
use serde_json::{Value, json};

use super::args::{JoinArgs, NodeArgs};
use super::folder::Folder;
use super::letter::{CHECKSUM, Letter};
use super::view::View;
use super::{admit, join, members};
use crate::status::Platform;

/// 9 January 2027, a day on which the invitation in `fuzz/corpus/invitation` and its certificates are valid.
const NOW_SECONDS: i64 = 1_799_452_800;

/// Reads `text` as one of the three files, and checks its content as the command that receives it does.
pub(crate) fn letter(text: &str) -> anyhow::Result<()> {
    let letter = Letter::read(text).or_else(|_| ignoring_checksum(text))?;
    let mut folder = Folder {
        namespace: Namespace::new("default")?,
        files: Default::default(),
    };
    match letter {
        Letter::Invitation(invitation) => {
            let args = JoinArgs {
                file: Default::default(),
                agency: None,
                nodes: NodeArgs {
                    nodes: None,
                    advertise: None,
                    passthrough: false,
                    storage: None,
                },
                out: None,
            };
            join::join(&view_of(folder)?, &invitation, &args, (Platform::Machine, 30_300))?;
            Ok(())
        }
        Letter::Application(application) => {
            add_consortium(&mut folder)?;
            let (public_data, _) = admit::verified(&view_of(folder.clone())?, &application)?;
            folder.take(&public_data)
        }
        // `accept` needs the statuses that an operator writes, so only its checks of the file's own content run here.
        Letter::Welcome(welcome) => {
            add_consortium(&mut folder)?;
            let view = view_of(folder.clone())?;
            let terms = &welcome.terms;
            view.group_spec(terms)?;
            if let Some(running) = &terms.running {
                running.phrase(terms.trusted(), &terms.group)?;
                members::check_spec(&view, terms, &running.document()?)?;
            }
            for certificate in welcome.certificates.values() {
                inspect::first(certificate)?;
            }
            let public_data = view.parse_public_data(&welcome.objects)?;
            view.check_import(&public_data)?;
            folder.take(&public_data)
        }
    }
}

/// Parses a file whose checksum is wrong. A forger can compute the checksum, but a fuzzer cannot.
fn ignoring_checksum(text: &str) -> anyhow::Result<Letter> {
    let mut value: Value = serde_yaml::from_str(text)?;
    if let Some(fields) = value.as_object_mut() {
        fields.remove(CHECKSUM);
    }
    Ok(serde_json::from_value(value)?)
}

fn add_consortium(folder: &mut Folder) -> anyhow::Result<()> {
    let spec = json!({"chainId": 20_260, "cryptography": "Standard", "registrar": {"managed": {"validity": "87600h"}}});
    folder.add("consortium.yaml", "", ("Consortium", "trade"), spec)
}

fn view_of(folder: Folder) -> anyhow::Result<View> {
    let applied = NamespaceManifests::new(folder.namespace.clone());
    View::new(folder, applied, Vec::new(), Timestamp::from_second(NOW_SECONDS)?)
}

//! The trace of a run, as a hash and optionally as text.

use althing_consensus::{Limits, raft};
use althing_crypto::Suite;
use althing_replication::sync::SyncMessage;
use althing_types::genesis::ConsensusKind;

use crate::block::Reader;
use crate::disk::StoredBlock;
use crate::event::Event;
use crate::network::{Module, Packet};
use crate::plan::Plan;
use crate::suite::ToySuite;

const PRIME: u64 = 0x0000_0100_0000_01B3;

#[derive(Debug)]
pub(crate) struct Trace {
    hash: u64,
    events: u64,
    lines: Option<Vec<String>>,
    is_raft: bool,
}

impl Trace {
    /// With lines, or as a hash only.
    pub(crate) fn new(lines: bool) -> Self {
        Self {
            hash: 0xCBF2_9CE4_8422_2325,
            events: 0,
            lines: lines.then(Vec::new),
            is_raft: false,
        }
    }

    fn mix(&mut self, number: u64) {
        self.hash = (self.hash ^ number).wrapping_mul(PRIME).rotate_left(19);
    }

    fn mix_bytes(&mut self, bytes: &[u8]) {
        for chunk in bytes.chunks(8) {
            let mut word = [0; 8];
            word.iter_mut().zip(chunk).for_each(|(to, from)| *to = *from);
            self.mix(u64::from_le_bytes(word));
        }
    }

    fn mix_all(&mut self, kind: u64, numbers: &[u64]) {
        self.mix(kind << 56);
        numbers.iter().for_each(|number| self.mix(*number));
    }

    fn packet(&mut self, packet: &Packet) {
        match packet {
            Packet::Consensus(bytes) | Packet::OnConnection { bytes, .. } => self.mix_bytes(bytes),
        }
    }

    /// Writes the plan to the text trace.
    pub(crate) fn plan(&mut self, plan: &Plan) {
        self.is_raft = plan.protocol.kind() == ConsensusKind::Raft;
        if self.lines.is_some() {
            self.line(format!(
                "faults end at {} ms; {:?}, {:?}",
                plan.chaos_ms, plan.steps, plan.clock_jump
            ));
            for (identity, what) in plan.faults.iter().enumerate() {
                let sets = plan.sets.iter().enumerate();
                let id = plan.ids.get(identity);
                let seals: Vec<usize> = sets
                    .filter(|(_, set)| id.is_some_and(|id| set.contains(id)))
                    .map(|(n, _)| n)
                    .collect();
                let line = plan.lines[identity];
                self.line(format!(
                    "node {identity}: {what:?}, seals in the sets {seals:?}, {line:?}"
                ));
            }
        }
    }

    /// Records an event before it is handled.
    pub(crate) fn event(&mut self, now_ms: u64, event: &Event) {
        self.events += 1;
        self.mix(now_ms);
        match event {
            Event::Packet { from, to, packet } => {
                self.mix_all(0, &[*from as u64, *to as u64]);
                self.packet(packet);
            }
            Event::Timer { node, setting, .. } => self.mix_all(1, &[*node as u64, *setting]),
            Event::Saved { node, id, .. } => self.mix_all(2, &[*node as u64, id.0]),
            Event::Executed { node, hash, .. } => {
                self.mix_all(3, &[*node as u64]);
                self.mix_bytes(hash.as_slice());
            }
            Event::Build { node, slot, .. } => self.mix_all(4, &[*node as u64, slot.height, slot.view]),
            Event::Phantom { node } => self.mix_all(5, &[*node as u64]),
            Event::Crash { node, down_ms } => self.mix_all(6, &[*node as u64, *down_ms]),
            Event::Restart { node } => self.mix_all(7, &[*node as u64]),
            Event::Written { node, .. } => self.mix_all(8, &[*node as u64]),
            Event::Tick { node } => self.mix_all(9, &[*node as u64]),
            Event::Split { heal_ms } => self.mix_all(10, &[*heal_ms]),
            Event::LoseDisk(loss) => self.mix_all(14, &[loss.identity as u64, loss.files as u64]),
            Event::Submit => self.mix(11),
            Event::Links => self.mix(12),
            Event::Heal => self.mix(13),
            Event::Import { node, blocks, .. } => self.mix_all(15, &[*node as u64, blocks.len() as u64]),
            Event::Replace { node, times } => self.mix_all(16, &[*node as u64, *times]),
            Event::Wake { node } => self.mix_all(17, &[*node as u64]),
        }
        if self.lines.is_some() {
            self.line(describe(now_ms, event, self.is_raft));
        }
    }

    /// A block was written.
    pub(crate) fn committed(&mut self, now_ms: u64, node: usize, stored: &StoredBlock) {
        self.mix(node as u64);
        self.mix_bytes(stored.hash.as_slice());
        if self.lines.is_some() {
            let (height, view) = (stored.certificate.height, stored.certificate.view);
            self.line(format!(
                "{now_ms:>7} node {node} WRITES height {height} of view {view}: {}",
                stored.hash
            ));
        }
    }

    fn line(&mut self, line: String) {
        self.lines.get_or_insert_default().push(line);
    }

    /// The hash so far.
    pub(crate) const fn hash(&self) -> u64 {
        self.hash
    }

    pub(crate) const fn events(&self) -> u64 {
        self.events
    }

    /// Empty unless lines were enabled.
    pub(crate) fn into_lines(self) -> Vec<String> {
        self.lines.unwrap_or_default()
    }
}

fn describe(now_ms: u64, event: &Event, is_raft: bool) -> String {
    match event {
        Event::Packet {
            from,
            to,
            packet: Packet::Consensus(bytes),
        } if is_raft => format!("{now_ms:>7} {from} -> {to} {}", describe_raft(bytes)),
        Event::Packet {
            from,
            to,
            packet: Packet::Consensus(bytes),
        } => {
            format!("{now_ms:>7} {from} -> {to} {}", describe_message(bytes))
        }
        Event::Packet {
            from,
            to,
            packet:
                Packet::OnConnection {
                    module: Module::Sync,
                    bytes,
                    ..
                },
        } => match SyncMessage::decode(bytes) {
            Ok(SyncMessage::Blocks(blocks)) => format!("{now_ms:>7} {from} -> {to} {} blocks", blocks.len()),
            other => format!("{now_ms:>7} {from} -> {to} {other:?}"),
        },
        other => {
            let text = format!("{other:?}");
            format!("{now_ms:>7} {}", text.chars().take(160).collect::<String>())
        }
    }
}

fn describe_raft(bytes: &[u8]) -> String {
    match raft::decode_message(
        bytes,
        Limits { block_bytes: 4_096 },
        &Reader::new(ToySuite::default().hash_fn()),
    ) {
        Ok(message) => format!(
            "{}.{} {:.100}",
            message.height,
            message.term,
            format!("{:?}", message.body)
        ),
        Err(error) => format!("{} bytes, kind {:?}: {error}", bytes.len(), bytes.first()),
    }
}

fn describe_message(bytes: &[u8]) -> String {
    use althing_consensus::pbft::{Message, decode_message};
    let any = |bytes: &alloy_primitives::Bytes| {
        let block = crate::block::Block::decode(bytes)?;
        let (height, parent, unix_ms) = (block.height, block.parent, block.unix_ms);
        Some(althing_consensus::BlockSummary {
            height,
            parent,
            hash: alloy_primitives::B256::ZERO,
            unix_ms,
        })
    };
    match decode_message(bytes, Limits { block_bytes: 4_096 }, &any) {
        Ok(Message::Vote(vote)) => {
            let (slot, phase) = (vote.slot, vote.phase);
            format!(
                "{phase:?} {}.{} {} by {}",
                slot.height,
                slot.view,
                vote.block,
                vote.by.sealer.short()
            )
        }
        Ok(Message::RoundChange(message)) => {
            let change = message.change;
            format!(
                "RoundChange {}.{} {:?} by {}",
                change.slot.height,
                change.slot.view,
                change.claim,
                change.by.sealer.short()
            )
        }
        Ok(other) => format!("{:?}", other.slot()),
        Err(error) => format!("{} bytes, kind {:?}: {error}", bytes.len(), bytes.first()),
    }
}

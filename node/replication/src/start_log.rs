//! Supplies the vote log records for each start of the consensus (spec/ledger.md 3). A process reads its vote log only
//! once, but may restart the consensus later for an abstention or a recovery.

use althing_consensus::Record;
use althing_types::Bytes;

/// The vote log records that the next start of the consensus must be given.
#[derive(Debug)]
pub struct StartLog {
    /// The records that the vote log held at process start. The first start of the consensus takes them.
    found: Vec<Record>,
    /// The newest record that applies at all heights, such as Raft's term. Every start of the consensus gets it.
    lasting: Option<Record>,
}

impl StartLog {
    /// Wraps the records that were read from the vote log at process start.
    pub fn new(mut found: Vec<Record>) -> Self {
        let lasting = found.extract_if(.., |it| it.height() == Record::LASTING).last();
        Self { found, lasting }
    }

    /// Tracks a record that is written to the vote log. Returns whether it must replace the earlier records stored
    /// under `height`. That is so for records such as Raft's term, which are stored under a reserved, very large height
    /// that pruning never reaches.
    pub fn persisted(&mut self, height: u64, record: &Bytes) -> bool {
        let is_lasting = height == Record::LASTING;
        if is_lasting {
            let bytes = record.clone();
            self.lasting = Some(Record::Signed { height, bytes });
        }
        is_lasting || height == Record::SEQUENCE
    }

    /// Returns the records for [`althing_consensus::Start::log`]: the whole log the first time, and afterwards only the
    /// record that applies at all heights.
    pub fn next_start(&mut self) -> Vec<Record> {
        let found = std::mem::take(&mut self.found);
        found.into_iter().chain(self.lasting.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_start_gets_the_newest_lasting_record() {
        let signed = |height, byte: u8| Record::Signed {
            height,
            bytes: vec![byte].into(),
        };
        let term = |byte| signed(Record::LASTING, byte);
        let mut log = StartLog::new(vec![term(1), term(2), signed(7, 0)]);
        assert_eq!(log.next_start(), [signed(7, 0), term(2)]);
        assert_eq!(log.next_start(), [term(2)]);
        let written = [term(3), signed(8, 0), Record::Abstain { through: 9 }];
        let supersede = written.map(|it| log.persisted(it.height(), &it.encode()));
        assert_eq!((supersede, log.next_start()), ([true, false, false], vec![term(3)]));
    }
}

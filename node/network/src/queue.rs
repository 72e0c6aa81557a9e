//! The bounded send queue of one connection. Adding a frame never blocks.
//!
//! Control frames are sent first, then the frames of groups, and finally application (AMOP) messages and bundles. A
//! full consensus queue drops its oldest frames, whereas a full bulk queue drops the new frame.

use std::collections::VecDeque;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::api::{Lane, SendOutcome};
use crate::frame::{Frame, control};

/// The maximum number of queued control frames, such as pings. Normally only a few are waiting.
const MAX_CONTROL: usize = 64;

/// The maximum number of lowest-priority messages (between applications, or with agencies' signed public data) queued
/// for one connection.
const MAX_AMOP_FRAMES: usize = 4_096;

/// The maximum total size of the lowest-priority messages (between applications, or with agencies' signed public data)
/// queued for one connection. It leaves room for the largest message behind smaller ones.
const MAX_AMOP_BYTES: usize = 8 << 20;

/// Maximum bytes per wake-up of the writer: enough to fill a socket buffer, small enough to stay fair.
const BATCH_BYTES: usize = 256 << 10;

/// Maximum frames per wake-up of the writer.
const BATCH_FRAMES: usize = 1_024;

/// The bounded queue of frames that wait to be written to one connection.
#[derive(Debug)]
pub(crate) struct OutQueue {
    lane: Lane,
    max_frames: usize,
    max_bytes: usize,
    state: Mutex<QueueState>,
    filled: Notify,
}

#[derive(Debug, Default)]
struct QueueState {
    control: VecDeque<Frame>,
    frames: VecDeque<Frame>,
    bytes: usize,
    sequence: u32,
    /// The queued lowest-priority messages: those between applications (AMOP), and those with agencies' signed public
    /// data. They are not counted in `bytes`, because sync, gossip and consensus hold back when that value is high.
    amop: VecDeque<Frame>,
    amop_bytes: usize,
}

/// The outcome of a push, and the number of frames dropped because of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct PushOutcome {
    pub(crate) outcome: SendOutcome,
    pub(crate) lost: u64,
}

impl OutQueue {
    pub(crate) fn new(lane: Lane, max_frames: usize, max_bytes: usize) -> Self {
        Self {
            lane,
            max_frames,
            max_bytes,
            state: Mutex::default(),
            filled: Notify::new(),
        }
    }

    /// Queues a frame of a group. If the queue is full, a consensus connection drops its oldest frames and a bulk-data
    /// connection drops this one. Dropped frames use up sequence numbers, so that the peer can detect the loss.
    pub(crate) fn push(&self, group: u32, module: u16, payload: Bytes) -> PushOutcome {
        let mut state = self.state.lock();
        state.sequence = state.sequence.wrapping_add(1);
        let frame = Frame {
            group,
            module,
            sequence: state.sequence,
            payload,
        };
        let size = frame.wire_bytes();
        let mut lost = 0;
        while state.frames.len() >= self.max_frames || state.bytes + size > self.max_bytes {
            let oldest = if self.lane == Lane::Consensus {
                state.frames.pop_front()
            } else {
                None
            };
            let Some(oldest) = oldest else {
                return PushOutcome {
                    outcome: SendOutcome::Full,
                    lost: lost + 1,
                };
            };
            state.bytes -= oldest.wire_bytes();
            lost += 1;
        }
        let first = state.frames.is_empty();
        state.bytes += size;
        state.frames.push_back(frame);
        drop(state);
        if first {
            self.filled.notify_one();
        }
        let outcome = if lost == 0 {
            SendOutcome::Queued
        } else {
            SendOutcome::QueuedDroppingOldest
        };
        PushOutcome { outcome, lost }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.state.lock().bytes
    }

    /// Queues a control frame, such as a ping, ahead of all other kinds of frame. It is dropped if too many are
    /// waiting.
    pub(crate) fn push_control(&self, module: u16, payload: Bytes) {
        let mut state = self.state.lock();
        if state.control.len() < MAX_CONTROL {
            state.control.push_back(Frame::control(module, payload));
            drop(state);
            self.filled.notify_one();
        }
    }

    /// Queues an announcement of groups as a control frame. It is never dropped, because it is not repeated. If too many
    /// control frames are waiting, it replaces the earlier announcements among them.
    pub(crate) fn push_groups(&self, payload: Bytes) {
        let mut state = self.state.lock();
        if state.control.len() >= MAX_CONTROL {
            state.control.retain(|frame| frame.module != control::GROUPS);
        }
        state.control.push_back(Frame::control(control::GROUPS, payload));
        drop(state);
        self.filled.notify_one();
    }

    /// Queues an application (AMOP) message. These have the lowest priority, and take no space from the frames of
    /// groups.
    pub(crate) fn push_amop(&self, payload: Bytes) -> SendOutcome {
        self.push_last(Frame::control(control::AMOP, payload))
    }

    /// Adds a frame to the lowest-priority queue, which holds messages between applications (AMOP) and those with
    /// agencies' signed public data.
    pub(crate) fn push_last(&self, frame: Frame) -> SendOutcome {
        let mut state = self.state.lock();
        if state.amop.len() >= MAX_AMOP_FRAMES || state.amop_bytes + frame.wire_bytes() > MAX_AMOP_BYTES {
            return SendOutcome::Full;
        }
        state.amop_bytes += frame.wire_bytes();
        state.amop.push_back(frame);
        drop(state);
        self.filled.notify_one();
        SendOutcome::Queued
    }

    /// Waits until a frame is queued, and then moves frames into `batch` in order of priority, up to the batch limits.
    pub(crate) async fn take(&self, batch: &mut Vec<Frame>) {
        loop {
            self.take_now(batch);
            if !batch.is_empty() {
                return;
            }
            self.filled.notified().await;
        }
    }

    fn take_now(&self, batch: &mut Vec<Frame>) {
        let mut state = self.state.lock();
        batch.extend(state.control.drain(..));
        let mut bytes = 0;
        while bytes < BATCH_BYTES && batch.len() < BATCH_FRAMES {
            let Some(frame) = state.frames.pop_front() else { break };
            bytes += frame.wire_bytes();
            batch.push(frame);
        }
        state.bytes -= bytes;
        while bytes < BATCH_BYTES && batch.len() < BATCH_FRAMES {
            let Some(frame) = state.amop.pop_front() else { break };
            bytes += frame.wire_bytes();
            state.amop_bytes -= frame.wire_bytes();
            batch.push(frame);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn push(queue: &OutQueue, payload: usize) -> PushOutcome {
        queue.push(1, 1, vec![0; payload].into())
    }

    fn sequences(queue: &OutQueue) -> Vec<u32> {
        let mut batch = Vec::new();
        queue.take_now(&mut batch);
        batch.iter().map(|frame| frame.sequence).collect()
    }

    #[test]
    fn newest_announcement_is_kept_when_the_control_queue_is_full() {
        let queue = OutQueue::new(Lane::Consensus, 1, 1);
        for _ in 0..MAX_CONTROL {
            queue.push_control(control::PONG, Bytes::new());
        }
        queue.push_groups(Bytes::from_static(b"older"));
        queue.push_groups(Bytes::from_static(b"newer"));
        let mut batch = Vec::new();
        queue.take_now(&mut batch);
        assert_eq!(batch.len(), MAX_CONTROL + 1);
        assert_eq!(batch[MAX_CONTROL].payload.as_ref(), b"newer");
    }

    #[test]
    fn full_bulk_queue_drops_new_frame_and_skips_its_number() {
        let queue = OutQueue::new(Lane::Bulk, 2, 1_000);
        assert_eq!(
            push(&queue, 1),
            PushOutcome {
                outcome: SendOutcome::Queued,
                lost: 0
            }
        );
        assert_eq!(push(&queue, 1).outcome, SendOutcome::Queued);
        assert_eq!(
            push(&queue, 1),
            PushOutcome {
                outcome: SendOutcome::Full,
                lost: 1
            }
        );
        assert_eq!(sequences(&queue), [1, 2]);
        assert_eq!(push(&queue, 1).outcome, SendOutcome::Queued);
        assert_eq!(sequences(&queue), [4]);
    }

    #[test]
    fn a_full_consensus_queue_drops_its_oldest_frames() {
        let queue = OutQueue::new(Lane::Consensus, 10, 100);
        assert_eq!(push(&queue, 30).outcome, SendOutcome::Queued);
        assert_eq!(push(&queue, 30).outcome, SendOutcome::Queued);
        assert_eq!(
            push(&queue, 80),
            PushOutcome {
                outcome: SendOutcome::QueuedDroppingOldest,
                lost: 2
            }
        );
        assert_eq!(sequences(&queue), [3]);
        assert_eq!(
            push(&queue, 200),
            PushOutcome {
                outcome: SendOutcome::Full,
                lost: 1
            }
        );
    }

    #[test]
    fn amop_waits_behind_groups_and_takes_none_of_their_room() {
        let queue = OutQueue::new(Lane::Bulk, 2, 1_000);
        let outcomes = [(); 3].map(|()| queue.push_amop(vec![0; 3 << 20].into()));
        assert_eq!(outcomes, [SendOutcome::Queued, SendOutcome::Queued, SendOutcome::Full]);
        assert_eq!(queue.bytes(), 0);
        assert!(push(&queue, 900).outcome.is_queued());
        assert_eq!(sequences(&queue), [1, 0]);
        assert!(queue.push_amop(vec![0; 3 << 20].into()).is_queued());
    }

    #[test]
    fn a_batch_is_bounded_and_signs_of_life_go_first() {
        let queue = OutQueue::new(Lane::Bulk, 5_000, 64 << 20);
        for _ in 0..4_000 {
            assert!(push(&queue, 10).outcome.is_queued());
        }
        queue.push_control(3, Bytes::new());
        let mut batch = Vec::new();
        queue.take_now(&mut batch);
        assert_eq!((batch[0].group, batch.len()), (0, BATCH_FRAMES));
        let mut total = batch.len();
        loop {
            batch.clear();
            queue.take_now(&mut batch);
            if batch.is_empty() {
                break;
            }
            total += batch.len();
        }
        assert_eq!(total, 4_001);
        assert_eq!(queue.state.lock().bytes, 0);
    }
}

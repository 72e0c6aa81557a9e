// Runs every check on the group with a heartbeat and on the one without, and fails where an outcome is not the one in checks.mjs.
//
//   node run.mjs ENDPOINT PYTHON FOLDER      CHECK=text runs those with that in their name

import { attempt } from './attempt.mjs';
import { checks } from './checks.mjs';

// Without its idle time, the slowest check takes about half a minute. One that should end gets more, so that a busy machine does not fail it.
const PATIENCE_MS = { works: 180_000, waits: 60_000 };

const [endpoint, python, folder] = process.argv.slice(2);
const chosen = checks.filter(({ name }) => name.includes(process.env.CHECK ?? ''));
let unexpected = 0;

// One after the other: the transactions of one tool would be the confirmations of another.
async function runOn(group, label, expectedOf) {
  for (const check of chosen) {
    const expected = expectedOf(check);
    const patienceMs = PATIENCE_MS[expected] + (check.idleMs ?? 0);
    const { outcome, seconds, output } = await attempt(check, `${endpoint}/group/${group}`, { python, folder, patienceMs });
    console.log(`${outcome === expected ? 'ok    ' : 'not ok'}  ${label}  ${outcome}  ${String(seconds).padStart(2)} s  ${check.name}`);
    if (outcome === expected) continue;
    unexpected += 1;
    console.log(`expected: ${expected}\n${output}`.replace(/^/gm, '        '));
  }
}

await Promise.all([
  runOn(1, 'heartbeat', () => 'works'),
  runOn(2, 'without  ', (check) => (check.needsHeartbeat ? 'waits' : 'works')),
]);
console.log(`${chosen.length} checks on two groups, ${unexpected} outcomes not as expected`);
process.exit(unexpected === 0 && chosen.length > 0 ? 0 : 1);

// Runs every check on the group with a heartbeat and on the one without, then those for the closed group, and fails where an outcome is not the one in checks.mjs.
//
//   node run.mjs ENDPOINT PYTHON FOLDER      CHECK=text runs those with that in their name
//
// ALTHING names the program althing, and ALTHING_STATE the consortium's state directory.

import { execFileSync } from 'node:child_process';

import { attempt } from './attempt.mjs';
import { checks, closedChecks } from './checks.mjs';

// Without its idle time, the slowest check takes about half a minute. One that should end gets more, so that a busy machine does not fail it.
const PATIENCE_MS = { works: 180_000, waits: 60_000 };

const [endpoint, python, folder] = process.argv.slice(2);
const isChosen = ({ name }) => name.includes(process.env.CHECK ?? '');
let attempts = 0;
let unexpected = 0;

// Each check has a process group of its own, which a signal to this one does not reach. An orderly exit ends those too.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(1));

// One after the other: the transactions of one tool would be the confirmations of another.
async function runOn(group, label, list, expectedOf, token) {
  for (const check of list.filter(isChosen)) {
    attempts += 1;
    const expected = expectedOf(check);
    const patienceMs = PATIENCE_MS[expected] + (check.idleMs ?? 0);
    const { outcome, seconds, output } = await attempt(check, `${endpoint}/group/${group}`, { python, folder, patienceMs, token });
    console.log(`${outcome === expected ? 'ok    ' : 'not ok'}  ${label}  ${outcome}  ${String(seconds).padStart(2)} s  ${check.name}`);
    if (outcome === expected) continue;
    unexpected += 1;
    console.log(`expected: ${expected}\n${output}`.replace(/^/gm, '        '));
  }
}

await Promise.all([
  runOn(1, 'heartbeat', checks, () => 'works'),
  runOn(2, 'without  ', checks, (check) => (check.needsHeartbeat ? 'waits' : 'works')),
]);
// These come last, because a restart of a node would disturb the other checks.
const createToken = ['token', 'create', 'checks', '--as', 'agency', '--role', 'send'];
const token = execFileSync(process.env.ALTHING, createToken, { encoding: 'utf8', stdio: 'pipe' }).trim();
await runOn(3, 'closed   ', closedChecks, () => 'works', token);
console.log(`${unexpected} of ${attempts} outcomes not as expected`);
process.exit(unexpected === 0 && attempts > 0 ? 0 : 1);

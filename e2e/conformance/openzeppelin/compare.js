// Holds the outcomes on the group against those on anvil and against differences.json.
//
//   node compare.js GROUP_RESULTS ANVIL_RESULTS

const { readFileSync } = require('node:fs');
const differences = require('./differences.json');

function read(file) {
  const lines = readFileSync(file, 'utf8').trim().split('\n').map((line) => JSON.parse(line)).filter((line) => !line.mark);
  const results = new Map();
  // Mocha can report a test twice, when an error comes after its end. The failure counts.
  for (const line of lines) if (results.get(line.title)?.outcome !== 'failed') results.set(line.title, line);
  return results;
}

function summary(results) {
  const outcomes = [...results.values()].map(({ outcome }) => outcome);
  const counts = ['passed', 'failed', 'skipped', 'not run'].map((name) => `${outcomes.filter((one) => one === name).length} ${name}`);
  return `${outcomes.length} tests: ${counts.join(', ')}`;
}

const [group, anvil] = process.argv.slice(2).map(read);
const listed = new Map(differences.flatMap((difference) => difference.tests.map((title) => [title, difference])));
const faults = [];

for (const title of new Set([...group.keys(), ...anvil.keys(), ...listed.keys()])) {
  const [ours, theirs, difference] = [group.get(title), anvil.get(title), listed.get(title)];
  const told = `${title}\n    group: ${ours?.outcome} ${ours?.error ?? ''}\n    anvil: ${theirs?.outcome} ${theirs?.error ?? ''}`;
  if (difference) {
    const asListed = ours?.outcome === 'failed' && ours.error.includes(difference.error) && theirs?.outcome === difference.anvil;
    if (!asListed) faults.push(`not as listed: ${told}`);
  } else if (ours?.outcome !== 'passed' || theirs?.outcome !== 'passed') {
    // Also where both fail: otherwise a broken provider.js would fail every test twice, and the run would pass.
    faults.push(`not listed: ${told}`);
  }
}

console.log(`group: ${summary(group)}\nanvil: ${summary(anvil)}`);
for (const { tests, anvil: there, reason } of differences) console.log(`listed: ${tests.length}, on anvil ${there}. ${reason}`);
for (const fault of faults) console.log(fault);
process.exit(faults.length === 0 && group.size > 0 ? 0 : 1);

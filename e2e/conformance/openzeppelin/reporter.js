// A reporter for mocha that adds the outcome of every test to $CONFORMANCE_RESULTS, one JSON object a line.

const { appendFileSync } = require('node:fs');
const { basename } = require('node:path');

function testsOf(suite) {
  return [...suite.tests, ...suite.suites.flatMap(testsOf)];
}

module.exports = function Reporter(runner) {
  const file = process.env.CONFORMANCE_RESULTS;
  // Some tests share a title; a number keeps them apart.
  const titles = new Map();
  const seen = new Map();
  for (const test of testsOf(runner.suite)) {
    const title = `${basename(test.file, '.test.js')}: ${test.fullTitle()}`;
    seen.set(title, (seen.get(title) ?? 0) + 1);
    titles.set(test, seen.get(title) > 1 ? `${title} #${seen.get(title)}` : title);
  }

  const write = (title, outcome, error) => appendFileSync(file, `${JSON.stringify({ title, outcome, error })}\n`);
  const untold = new Set(titles.keys());
  function note(test, outcome, error) {
    write(titles.get(test) ?? test.fullTitle(), outcome, error?.message);
    untold.delete(test);
  }

  runner.on('pass', (test) => note(test, 'passed'));
  runner.on('pending', (test) => note(test, 'skipped'));
  runner.on('fail', (failed, error) => {
    if (failed.type !== 'hook') return note(failed, 'failed', error);
    // Mocha leaves out the rest of a suite whose hook has failed, and says nothing of those tests.
    for (const test of testsOf(failed.parent).filter((one) => untold.has(one))) note(test, 'failed', error);
  });
  runner.on('end', () => {
    for (const test of untold) write(titles.get(test), 'not run');
    appendFileSync(file, '{"mark":"end"}\n');
  });
};

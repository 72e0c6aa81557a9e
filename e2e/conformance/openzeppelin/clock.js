// Sets the time of the next block. The tests wait for hours and days, and expect each block to be a second later than its parent.

const { renameSync, writeFileSync } = require('node:fs');

/** A group takes the time from its leader's clock, so that clock is set: libfaketime reads it from a file. */
function byFile(file) {
  return async (seconds) => {
    // A date without a sign before it is frozen, so a slow test sees the same times as a quick one.
    writeFileSync(`${file}.next`, `${new Date(seconds * 1000).toISOString().slice(0, 19).replace('T', ' ')}\n`);
    renameSync(`${file}.next`, file);
  };
}

function byRequest(network) {
  return (seconds) => network.request({ method: 'evm_setNextBlockTimestamp', params: [seconds] });
}

exports.clockOf = (network) => (process.env.CONFORMANCE_CLOCK ? byFile(process.env.CONFORMANCE_CLOCK) : byRequest(network));

#!/usr/bin/env node
// forge asks a compiler for its version and for standard JSON. This answers both with npm's, so that nothing is downloaded.

const { readFileSync } = require('node:fs');
const solc = require('solc');

console.log(process.argv.includes('--version') ? `Version: ${solc.version()}` : solc.compile(readFileSync(0, 'utf8')));

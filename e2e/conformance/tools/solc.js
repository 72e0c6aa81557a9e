#!/usr/bin/env node
// The compiler of npm behind the two commands that forge gives a native one, so that nothing is downloaded.

const { readFileSync } = require('node:fs');
const solc = require('solc');

if (process.argv.includes('--version')) console.log(`Version: ${solc.version()}`);
else console.log(solc.compile(readFileSync(0, 'utf8')));

#!/usr/bin/env node
// Gives npm's Solidity compiler the command line that forge expects.
const solc = require('solc');
const input = () => require('node:fs').readFileSync(0, 'utf8');
console.log(process.argv.includes('--version') ? `Version: ${solc.version()}` : solc.compile(input()));

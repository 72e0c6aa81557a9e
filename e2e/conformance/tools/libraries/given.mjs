// The group, the account, the contract and the task of one run of a library.

import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

export const { GROUP_URL: url, GROUP_KEY: key } = process.env;
export const { abi, bytecode } = JSON.parse(readFileSync('Tally.json', 'utf8'));

/** `listen` waits for an event, `confirm` for a second block, `send` for a receipt only. */
export const task = process.argv[2];
export const overWebSocket = url.startsWith('ws');

/** Most listeners do not tell when they are in place. A check may leave the group idle for longer. */
export const listenerInPlace = () => sleep(2000 + Number(process.env.IDLE_MS ?? 0));

// ask.mjs FOLDER PORT: asks a channel for its version with the TLS settings of FISCO's Node.js SDK and of Caliper. Prints the answer.

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:tls';

const [folder, port] = process.argv.slice(2);
const [ca, cert, key] = ['ca.crt', 'sdk.crt', 'sdk.key'].map((file) => readFileSync(`${folder}/${file}`));
const settings = { ca, cert, key, ecdhCurve: 'secp256k1', maxVersion: 'TLSv1.2', checkServerIdentity: () => undefined };
const channel = connect({ host: '127.0.0.1', port: Number(port), ...settings });

const body = Buffer.from(JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'getClientVersion', params: [] }));
const header = Buffer.alloc(42).fill('1', 6, 38);
header.writeUInt32BE(header.length + body.length, 0);
header.writeUInt16BE(0x12, 4);
channel.write(Buffer.concat([header, body]));
const [frame] = await once(channel, 'data');
console.log(frame.subarray(header.length).toString());
channel.destroy();

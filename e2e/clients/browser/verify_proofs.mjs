// Runs the verifier of docs/verifier.html on test vectors: node verify_proofs.mjs FILE
// FILE has the format of docs/spec/proofs.md, section 7. A vector without `anchor` or `recoveries` inherits them from the one before.
// For each vector, the script prints a line of JSON: the result in the form of `expected`, or null if the proof is refused.
import { readFileSync } from 'node:fs';

const html = readFileSync(new URL('../../../docs/verifier.html', import.meta.url), 'utf8');
const [, source] = /<script id="verifier">(.*?)<\/script>/s.exec(html);
const { verifyProof, Refusal } = new Function(`${source}\nreturn { verifyProof, Refusal };`)();

const FIELDS = ['height', 'blockHash', 'unixMs', 'index', 'transactionHash', 'sender', 'recipient', 'value', 'input', 'status',
  'refusalCode', 'output', 'logs', 'signers'];

function resultOf(proof, anchor, recoveries) {
  try {
    const result = verifyProof(proof, anchor, recoveries);
    return Object.fromEntries(FIELDS.map((field) => [field, result[field]]));
  } catch (error) {
    // Any other exception is a bug in the verifier, and must not pass for a refusal.
    if (error instanceof Refusal) return null;
    throw error;
  }
}

/** Writes a BigInt as a JSON number with all its digits. */
const exactly = (_, value) => (typeof value === 'bigint' ? JSON.rawJSON(String(value)) : value);

let anchor;
let recoveries = [];
for (const vector of JSON.parse(readFileSync(process.argv[2], 'utf8'))) {
  anchor = vector.anchor ?? anchor;
  recoveries = vector.recoveries ?? recoveries;
  if (anchor === undefined) throw new Error('the first vector has no anchor');
  const proof = Uint8Array.fromHex(vector.proof.replace(/^0x/, ''));
  console.log(JSON.stringify(resultOf(proof, anchor, recoveries), exactly));
}

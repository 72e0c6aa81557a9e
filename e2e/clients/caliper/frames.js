// Makes each `data` event of a TLS socket carry one message of the channel protocol, which begins with its length.
//
// Caliper's adapter assumes that. Node.js 26 joins the messages that have arrived together, and the adapter then fails to parse them.

const { TLSSocket } = require('node:tls');

const { emit } = TLSSocket.prototype;
const incomplete = new WeakMap();

TLSSocket.prototype.emit = function (event, ...values) {
  if (event !== 'data') return emit.call(this, event, ...values);
  let bytes = Buffer.concat([incomplete.get(this) ?? Buffer.alloc(0), values[0]]);
  while (bytes.length >= 4 && bytes.length >= bytes.readUInt32BE(0)) {
    const length = Math.max(4, bytes.readUInt32BE(0));
    emit.call(this, 'data', bytes.subarray(0, length));
    bytes = bytes.subarray(length);
  }
  incomplete.set(this, bytes);
  return true;
};

// Runs all companies' backends, and serves the page. It has no login, so it serves only this machine.
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { stringify } from 'viem';
import { start } from './company.ts';
import { COMPANIES, explain } from './ledger.ts';

const FILES: Record<string, string> = { 'index.html': 'text/html', 'page.js': 'text/javascript', 'style.css': 'text/css' };
// The page runs only its own script, and no other site may put it into a frame.
const HEADERS = { 'Content-Security-Policy': "default-src 'self'; frame-ancestors 'none'", 'X-Content-Type-Options': 'nosniff' };
const backends = new Map<string, ReturnType<typeof start>>(COMPANIES.map((it) => [it, start(it)]));

async function route(request: IncomingMessage): Promise<[status: number, type: string, body: string]> {
  // Another site could otherwise reach this server by pointing its own name at 127.0.0.1.
  if (!/^(127\.0\.0\.1|localhost)(:\d+)?$/.test(request.headers.host ?? '')) return [403, 'text/plain', 'unknown host'];
  const [, first, resource, id] = request.url!.split(/[/?]/);
  const file = first || 'index.html';
  if (file in FILES) return [200, FILES[file], readFileSync(new URL(`../web/${file}`, import.meta.url), 'utf8')];
  const backend = backends.get(first);
  if (backend && resource === 'view') return [200, 'application/json', stringify(await backend.view())];
  if (backend && resource === 'proofs') return [200, 'application/octet-stream', `${await backend.proof(id)}`];
  // The client chooses the id, so it can safely repeat a request whose answer was lost.
  if (backend && resource === 'actions' && id && request.method === 'PUT') {
    backend.act(id, (await json(request)) as Record<string, string>);
    return [202, 'text/plain', 'queued'];
  }
  return [404, 'text/plain', 'not found'];
}

const server = createServer(async (request, response) => {
  const [status, type, body] = await route(request).catch((error) => [500, 'text/plain', explain(error)] as const);
  response.writeHead(status, { ...HEADERS, 'Content-Type': type }).end(body);
});
server.listen(Number(process.env.PORT ?? 3000), '127.0.0.1', () => {
  console.log(`Open http://127.0.0.1:${(server.address() as AddressInfo).port} in a browser.`);
});

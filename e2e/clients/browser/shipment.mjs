// Completes a shipment in examples/shipment while its nodes and its backend are restarted: node shipment.mjs DATA [EXAMPLE]
// DATA is a folder for the example's files. The script leaves bill-1.proof in the current folder, and no node running.
// EXAMPLE is the folder of the example that runs, by default the checkout's.
// If ALTHING_PICTURES names a folder, it gets pictures of the page.
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, get } from 'node:http';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { accountOf, artifact, COMPANIES, connect, GROUP_OF, GROUPS, tokenOf } from '../../../examples/shipment/backend/ledger.ts';
import { outbox } from '../../../examples/shipment/backend/outbox.ts';
import { launch, watchedPage } from './lib.mjs';

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const EXAMPLE = process.argv[3] ?? join(import.meta.dirname, '../../../examples/shipment');
const PATIENCE_MS = Number(process.env.ALTHING_PATIENCE_MS ?? 180_000);
const GATEWAY = '0x0000000000000000000000000000000000001102';
const PRICE = 84_500;

const data = resolve(process.argv[2]);
process.env.ALTHING_PORT_OFFSET ??= '500';
Object.assign(process.env, { DATA: data, SHIPMENT_DATA: data, ALTHING_STATE: join(data, 'state'), PORT: '0' });

const althing = (...args) => promisify(execFile)('althing', args);
const database = (company) => new DatabaseSync(join(data, `${company}.sqlite`), { timeout: PATIENCE_MS });
const contracts = () => JSON.parse(readFileSync(join(data, 'contracts.json'), 'utf8'));
let backend;
let page;

async function until(what, condition) {
  const deadline = Date.now() + PATIENCE_MS;
  while (!(await condition())) {
    assert.ok(Date.now() < deadline, `never happened: ${what}`);
    await sleep(50);
  }
}

/** Starts a program that serves the page, in a process group of its own, and returns the page's address. */
function startBackend(program, ...args) {
  backend = spawn(program, args, { cwd: EXAMPLE, detached: true, stdio: ['ignore', 'pipe', 'inherit'] });
  return new Promise((resolve, reject) => {
    backend.on('exit', (code) => reject(new Error(`${program} ended with ${code}`)));
    createInterface({ input: backend.stdout }).on('line', (line) => {
      console.log(line);
      if (line.startsWith('Open http')) resolve(line.split(' ')[1]);
    });
  });
}

async function stopBackend(signal) {
  if (!backend || backend.exitCode !== null || backend.signalCode !== null) return;
  process.kill(-backend.pid, signal);
  await once(backend, 'exit');
}

/** Kills the backend, runs `meanwhile`, and starts the backend again. */
async function crashBackend(meanwhile = () => {}) {
  await stopBackend('SIGKILL');
  await meanwhile();
  await startBackend('node', 'backend/server.ts');
}

/** Restarts a company's node, and runs `step` as soon as the node no longer answers. */
async function duringRestartOf(company, step) {
  let isOver = false;
  const restart = althing('restart', `${company}-0`).finally(() => (isOver = true));
  const isDown = () => connect(company, 'trade').getBlockNumber().then(() => false, () => true);
  await Promise.all([restart, until(`${company}-0 stops`, async () => isOver || isDown()).then(step)]);
}

async function actAs(company) {
  await page.click(`nav a[href="#${company}"]`);
  await page.waitForSelector(`body[data-shows="${company}"]`);
}

/** Presses a button, and waits until the backend has queued the call. */
async function press(name) {
  const queued = page.waitForResponse((it) => it.status() === 202);
  await page.getByRole('button', { name }).click();
  await queued;
}

const sees = (text) => page.getByText(text).first().waitFor();

async function issue(goods) {
  await actAs('carrier');
  await page.getByLabel('Goods').fill(goods);
  await page.getByLabel('Document').setInputFiles({ name: 'bill.txt', mimeType: 'text/plain', buffer: Buffer.from(goods) });
  await press('Issue a bill');
}

/** Checks the accessibility and the width of a company's page, on a desktop and on a phone. */
async function examine(company, name = company) {
  await actAs(company);
  await page.evaluate(AXE);
  for (const width of [360, 1100]) {
    await page.setViewportSize({ width, height: 480 });
    const { violations } = await page.evaluate(() => axe.run({ resultTypes: ['violations'], preload: false }));
    assert.deepEqual(violations.map(({ id, nodes }) => `${id}: ${nodes[0].html}`), []);
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${name} is too wide`);
    const folder = process.env.ALTHING_PICTURES;
    if (folder) await page.screenshot({ path: join(folder, `shipment-${name}-${width}.png`), fullPage: true });
  }
}

async function completeShipment() {
  await actAs('exporter');
  await page.getByLabel('Price in euros').fill(String(PRICE));
  await examine('exporter', 'issued');
  await duringRestartOf('exporter', () => press('Offer in private'));
  await actAs('importer');
  await sees('Offered to the importer');
  await examine('importer', 'offered');
  await duringRestartOf('importer', async () => {
    await press('Accept and pay');
    await crashBackend();
  });
  await duringRestartOf('carrier', () => sees('Held by the importer'));
  await sees('Paid to the exporter');
  await sees('Your balance is €15,500');
  await examine('importer');
  const [proof] = await Promise.all([page.waitForEvent('download'), page.getByText('Download the proof').click()]);
  await proof.saveAs(proof.suggestedFilename());

  // This event is certain to be emitted while a listener's node is down. Its text must not be taken for HTML.
  await althing('stop', 'bank-0');
  await issue('<b>Tea</b>');
  await sees('<b>Tea</b>');
  await althing('restart', 'bank-0');
}

/** Makes the backend forget that its transactions were committed, as if it had crashed right after it sent each. */
async function checkNothingIsSentTwice() {
  const unfinished = (company) => database(company).prepare("SELECT id FROM outbox WHERE outcome IS NOT 'success'").all();
  const areAllFinished = () => COMPANIES.every((it) => unfinished(it).length === 0);
  await until('all calls succeed', areAllFinished);
  await crashBackend(() => {
    for (const company of COMPANIES) database(company).exec('UPDATE outbox SET outcome = NULL');
    // This call was signed with a nonce that another transaction has used, so it must be signed again.
    database('bank').prepare("INSERT INTO outbox VALUES ('replaced', 'deal', ?, '0x', 0, '0x00', NULL)").run(accountOf('bank').address);
  });
  await until('all calls succeed again', areAllFinished);
  const sent = (company, group) => connect(company, group).getTransactionCount(accountOf(company));
  assert.equal(await sent('carrier', 'trade'), 10, 'eight to deploy, and two bills');
  assert.equal(await sent('exporter', 'trade'), 2, 'the approval and the lock');
  assert.equal(await sent('exporter', 'deal'), 1, 'the offer');
  assert.equal(await sent('importer', 'deal'), 1, 'the acceptance');
  assert.equal(await sent('bank', 'deal'), 6, 'five to deploy, and the replaced call');

  // A contract's nonce 0 is used by no transaction, so the node answers as it does for a pruned one.
  const db = new DatabaseSync(':memory:');
  const queue = outbox(db, 'trade', { ...connect('bank', 'trade'), account: { address: contracts().Delivery } });
  db.exec("INSERT INTO outbox VALUES ('pruned', 'trade', '0x', '0x', 0, '0x00', NULL)");
  await queue.poll();
  assert.match(db.prepare('SELECT outcome FROM outbox').get().outcome, /^unknown/);
}

/** Checks that a call waits while its account may not send, and that a call that can never succeed does not hold up the next. */
async function checkRefusedCalls() {
  const db = new DatabaseSync(':memory:');
  const queue = outbox(db, 'trade', connect('bank', 'trade'));
  const outcome = (id) => db.prepare('SELECT outcome FROM outbox WHERE id = ?').get(id).outcome;
  const { address } = accountOf('bank');
  const list = (command) => althing('console', '--group', 'trade', '--as', 'bank', command, 'send', address);
  queue.add('waits', address, '0x');
  // The call asks the precompiled contract BLAKE2 for 100 million rounds.
  queue.add('too much work', `0x${'9'.padStart(40, '0')}`, `0x05f5e100${'00'.repeat(209)}`);
  queue.add('too large', address, `0x${'00'.repeat(530_000)}`);
  // The call is ownerOf(999), which reverts with a custom error.
  queue.add('reverts', contracts().BillOfLading, `0x6352211e${(999).toString(16).padStart(64, '0')}`);
  queue.add('last', address, '0x');
  await list('removePermittedAccounts');
  await assert.rejects(queue.poll(), /may not send/);
  await list('addPermittedAccounts');
  await until('the last call is finished', () => queue.poll().then(() => outcome('last')));
  assert.deepEqual([outcome('waits'), outcome('last')], ['success', 'success']);
  assert.match(outcome('too much work'), /work limit/);
  assert.match(outcome('too large'), /too large/);
  assert.match(outcome('reverts'), /ERC721NonexistentToken\(999\)/);
}

async function checkEachEventWasHandledOnce() {
  for (const company of COMPANIES) {
    for (const group of GROUPS.filter((it) => tokenOf(company, it))) {
      const logs = await connect('exporter', group).getLogs({ address: Object.values(contracts()), fromBlock: 0n });
      const query = database(company).prepare('SELECT hash FROM events WHERE ledger = ? ORDER BY rowid');
      await until(`${company} catches up in ${group}`, () => query.all(group).length >= logs.length);
      assert.deepEqual(query.all(group).map((it) => it.hash), logs.map((it) => it.transactionHash), `${company} in ${group}`);
    }
  }
}

/** Returns all transactions and events of a group as text. */
async function history(group) {
  const { request, getBlockNumber } = connect('exporter', group);
  const parts = [];
  for (let number = await getBlockNumber(); number > 0n; number--) {
    parts.push(await request({ method: 'eth_getBlockByNumber', params: [`0x${number.toString(16)}`, true] }));
    parts.push(await request({ method: 'eth_getBlockReceipts', params: [`0x${number.toString(16)}`] }));
  }
  return JSON.stringify(parts);
}

async function checkThePriceIsPrivate() {
  const price = PRICE.toString(16).padStart(64, '0');
  assert.ok((await history('deal')).includes(price));
  assert.ok(!(await history('trade')).includes(price), 'the shared ledger has the price');
  for (const group of GROUPS) {
    const logs = await connect('exporter', group).getLogs({ address: GATEWAY, fromBlock: 0n });
    const events = logs.map((it) => it.data).join();
    const recipient = contracts()[group === 'trade' ? 'Payment' : 'Delivery'];
    assert.ok(events.includes(recipient.slice(2).toLowerCase()), `${group} has sent no message`);
    assert.ok(!events.includes(price), `a message of ${group} has the price`);
  }

  await actAs('carrier');
  await sees('The carrier cannot read this ledger');
  console.log(`The carrier is told: ${await page.innerText('.refusal code')}`);
  assert.doesNotMatch(await (await page.request.get('/carrier/view')).text(), /"price"/);
  const [rebound] = await once(get({ host: '127.0.0.1', port: process.env.PORT, path: '//localhost/importer/view', headers: { host: 'other.example' } }), 'response');
  assert.equal(rebound.resume().statusCode, 403);
  // The exporter's node has the group, and refuses the carrier with and without its token.
  for (const headers of [{}, { Authorization: `Bearer ${tokenOf('carrier', 'trade')}` }]) {
    const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'eth_blockNumber' });
    const response = await fetch(`${process.env.EXPORTER_URL}/group/deal`, { method: 'POST', headers, body });
    assert.ok(response.status === 401 || (await response.json()).error.code === 4100);
  }
}

/** Checks that no company alone can freeze a contract, or limit who writes to it. */
async function checkNoCompanyManagesAContract() {
  for (const [name, address] of Object.entries(contracts())) {
    const { stdout } = await althing('console', '--group', GROUP_OF[name], '--as', 'exporter', 'listContractStatusManager', address);
    assert.deepEqual(stdout.toLowerCase().match(/0x[0-9a-f]{40}/g), [address], `the managers of ${name}`);
  }
}

/** Checks that the page names the true parties of a sale that no form offers, and the true holder of a bill. */
async function checkThePartiesAreNotAssumed() {
  const [exporter, bank] = [accountOf('exporter').address, accountOf('bank').address];
  const send = (name, functionName, args) => {
    const call = { address: contracts()[name], abi: artifact(name).abi, functionName, args };
    return connect('exporter', GROUP_OF[name]).writeContractSync({ chain: null, ...call, throwOnReceiptRevert: true });
  };
  await send('Payment', 'offer', [2n, exporter, 0n, `0x${'01'.repeat(32)}`]);
  await send('Payment', 'accept', [2n]);
  await actAs('importer');
  const shown = (title) => page.locator('article', { has: page.getByRole('heading', { name: title }) });
  await shown('Bill 2').getByText('Delivered').waitFor();
  assert.equal(await shown('Bill 2').locator('.state').innerText(), 'Held by the exporter');
  await shown('Sale 2').getByText('From the exporter to the exporter').waitFor();
  await send('BillOfLading', 'transferFrom', [exporter, bank, 2n]);
  await shown('Bill 2').getByText('Held by the bank').waitFor();
}

/** Another site can link to the page with any fragment, such as one that is itself the address of a false answer. */
async function checkALinkCannotChooseTheAnswer() {
  const view = { events: [], isInDeal: false, problem: 'forged' };
  await page.goto(`/#data:;base64,${btoa(JSON.stringify(view))}#`);
  await page.waitForSelector('body[data-shows="carrier"]');
  assert.match((await page.request.get('/')).headers()['content-security-policy'], /default-src 'self'/);
}

// Another program has the first node's usual port, and must not be sent a token.
const stranger = createServer(() => assert.fail('a request went to the program that has the usual port'));
await once(stranger.listen(8545 + Number(process.env.ALTHING_PORT_OFFSET), '127.0.0.1').unref(), 'listening');
const browser = await launch();
try {
  const started = Date.now();
  const address = await startBackend('./demo.sh');
  const watched = await watchedPage(browser, [address]);
  page = watched.page;
  await page.goto('/');
  await issue('20 t of green coffee, Santos to Hamburg');
  await sees('Held by the exporter');
  console.log(`The first bill was on the page after ${Math.round((Date.now() - started) / 1000)} s.`);

  // Ctrl-C stops everything, and a second run continues with the same ledger.
  process.env.PORT = new URL(address).port;
  await stopBackend('SIGINT');
  await startBackend('./demo.sh');
  process.loadEnvFile(join(data, 'secrets.env'));
  const { nodes } = JSON.parse((await althing('status', '-o', 'json')).stdout);
  for (const { agency, rpc } of nodes) process.env[`${agency.toUpperCase()}_URL`] = rpc;
  // SIGKILL leaves the nodes running, so from here on the backend can be restarted alone.
  await crashBackend();

  await completeShipment();
  await checkNothingIsSentTwice();
  await checkRefusedCalls();
  await checkEachEventWasHandledOnce();
  await checkThePriceIsPrivate();
  for (const company of ['carrier', 'bank']) await examine(company);
  await checkNoCompanyManagesAContract();
  await checkThePartiesAreNotAssumed();
  await checkALinkCannotChooseTheAnswer();
  assert.deepEqual(watched.faults, []);
} catch (error) {
  console.error(`The page shows:\n${await page?.innerText('body', { timeout: 2000 }).catch(() => '')}`);
  throw error;
} finally {
  await browser.close();
  await stopBackend('SIGKILL');
  await althing('down');
}

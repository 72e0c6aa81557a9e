// Four people use a shared console: node shared.mjs CONSOLE PROVIDER RPC_OF_GROUP_1
// ../js/login.mjs has their claims. Alice sees everything, Bob group-1, Dave group-2, and Carol nothing.
import assert from 'node:assert/strict';
import { download, examine, launch, watchedPage } from './lib.mjs';
import { BOB, payInGrain, signerAt } from './tokens.mjs';

const [origin, issuer, rpc] = process.argv.slice(2);
const browser = await launch();
const people = [];

/** Opens `path` in a new browser and signs in. `callback` is the address with which the provider sent the browser back. */
async function signIn(name, path) {
  const person = await watchedPage(browser, [origin, issuer], { ignoreHTTPSErrors: true });
  people.push(person);
  const { page } = person;
  await page.goto(path, { waitUntil: 'commit' });
  await page.fill('[name=login]', name);
  const [request] = await Promise.all([page.waitForRequest((it) => it.url().startsWith(`${origin}/sign-in?`)), page.click('button')]);
  await page.locator('main').waitFor();
  return { ...person, callback: request.url() };
}

const sees = (page, selector, text) => page.locator(selector, { hasText: text }).first().waitFor();
const ask = (page, path, options) => page.evaluate(async (args) => {
  const response = await fetch(...args);
  return { status: response.status, text: await response.text() };
}, [path, options]);

async function run() {
  const { grain, payments } = await payInGrain(signerAt(rpc));

  // Alice finds a token's transfers in a group that has a read permission, and copies the link.
  const alice = await signIn('alice', '/');
  await sees(alice.page, '.viewer', 'Alice');
  await sees(alice.page, '#group-2', 'group-2');
  alice.faults.push(...(await examine(alice.page, '/', 'shared-overview')));
  // The page updates by itself once the node has the console's token in its policy.
  await alice.page.goto(`/groups/1/address/${grain}`);
  await alice.page.click('#transfers');
  await sees(alice.page, '#events', '12.5 GRN');
  const link = alice.page.url();
  await alice.page.goto('/approvals');
  await sees(alice.page, '.command', 'kubectl althing vote');
  assert.equal(await alice.page.locator('main a[href*="do=approve"]').count(), 0);
  alice.faults.push(...(await examine(alice.page, '/approvals', 'shared-approvals')));
  assert.equal((await ask(alice.page, '/approvals', { method: 'POST', body: 'do=approve' })).status, 405);
  await alice.page.goto('/groups/1/connect');
  await sees(alice.page, '#endpoint', 'https://rpc.example/group/1');
  await sees(alice.page, '#endpoint', `${origin}/groups/1`);
  alice.faults.push(...(await examine(alice.page, '/groups/1/connect', 'shared-connect')));
  const [cookie] = (await alice.context.cookies(origin)).filter((it) => it.name === '__Host-althing-session');
  assert.ok(cookie.secure && cookie.httpOnly);

  // Bob opens her link, signs in on the way, and exports the transfers.
  const bob = await signIn('bob', link);
  assert.equal(bob.page.url(), link);
  const csv = await download(bob.page, '#export a:has-text("CSV")');
  assert.ok(payments.every((hash) => csv.includes(hash)) && csv.trim().split('\n').length === 5, csv);
  bob.faults.push(...(await examine(bob.page, link, 'shared-transfers')));
  // A link on another site finds his session.
  await bob.page.goto(`${issuer}/.well-known/openid-configuration`);
  await bob.page.evaluate((link) => void (location.href = link), link);
  await sees(bob.page, '#events', '12.5 GRN');

  // Dave lacks the claim for group-1.
  const dave = await signIn('dave', link);
  await sees(dave.page, 'h1', 'Not found');
  const hidden = ['/groups/1/blocks', '/groups/01/blocks', '/groups/1/events?format=csv', '/groups/1/permissions', `/groups/1/token/${grain}`, '/network/groups/1', '/history?group=1'];
  for (const path of hidden) assert.equal((await ask(dave.page, path)).status, 404, path);
  const searches = [payments[0], grain, BOB, '1', 'group'].map((it) => `/search?q=${it}`);
  const open = ['/', '/network', '/network/nodes/node-0', '/certificates', '/approvals', '/history', '/explorer', `/tx/${payments[0]}`];
  for (const path of [...open, ...searches]) {
    const { text } = await ask(dave.page, path);
    assert.doesNotMatch(text, /group[- =]1\b|groups\/1\b|tx_count_limit|GRN/, path);
  }
  await dave.page.goto('/');
  await sees(dave.page, '#group-2', 'group-2');
  dave.faults.push(...(await examine(dave.page, '/', 'shared-restricted')));

  // Carol has no claim at all, and gets no session.
  const carol = await signIn('carol', '/');
  await sees(carol.page, 'main', 'You may not use this console');
  assert.equal((await ask(carol.page, '/session')).status, 401);

  // A code works once, and only in the browser that asked for it. No link leads to another site.
  await bob.page.goto(bob.callback);
  await sees(bob.page, 'main', 'This sign-in has been used');
  await carol.page.goto(alice.callback);
  await sees(carol.page, 'main', 'This sign-in is not valid');
  const lured = await signIn('bob', `${origin}//evil.example/?next=https://evil.example`);
  assert.equal(new URL(lured.page.url()).origin, origin);

  // Signing out ends the session in the other tabs too.
  await dave.page.goto('/');
  const tab = await dave.context.newPage();
  await tab.goto('/');
  await tab.click('.viewer button');
  await sees(tab, 'main', 'You have signed out');
  await dave.page.bringToFront();
  await sees(dave.page, '#notice', 'Your session has ended');
  assert.deepEqual(people.flatMap((it) => it.faults), []);
}

try {
  await run();
  console.log('all promises kept');
} catch (error) {
  for (const { page } of people) console.error(`${page.url()} shows:\n${await page.innerText('body', { timeout: 2000 }).catch(() => '')}`);
  throw error;
} finally {
  await browser.close();
}

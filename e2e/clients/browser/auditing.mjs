// What developers and auditors do in the explorer of a group that has no ABI file: tokens, filters and exports.
import assert from 'node:assert/strict';
import { download, examine } from './lib.mjs';
import { BOB, CAROL, deploy, mined, payInGrain, signerAt } from './tokens.mjs';
import { install } from './wallet.mjs';

async function shows(page, path, ...wanted) {
  if (path) await page.goto(`/groups/1/${path}`);
  for (const [selector, text] of wanted) {
    const texts = await page.locator(selector).allInnerTexts();
    assert.ok(texts.some((it) => it.includes(text)), `${page.url()} has no "${text}" in ${selector}`);
  }
}

/** Returns the texts of some columns of a card's table. */
const cells = (page, card, columns) =>
  page.locator(`${card} tbody tr`).evaluateAll((rows, columns) => rows.map((it) => columns.map((at) => it.cells[at].textContent.trim())), columns);

const exported = async (page, path) => (await page.request.get(path.startsWith('/') ? path : `/groups/1/${path}`)).json();

export async function tokensAreDecoded({ page, context, faults }, url) {
  const signer = signerAt(url);
  const owner = await signer.getAddress();
  const { grain, payments } = await payInGrain(signer);
  const deeds = await deploy(signer, 'ERC721PresetMinterPauserAutoId', 'Deeds', 'DEED', '');
  await mined(deeds.mint(owner));
  const deed = await mined(deeds.transferFrom(owner, BOB, 0));
  const goods = await deploy(signer, 'ERC1155PresetMinterPauser', '');
  await mined(goods.mintBatch(owner, [7, 8], [70, 80], '0x'));
  const batch = await mined(goods.safeBatchTransferFrom(owner, BOB, [7, 8], [5, 6], '0x'));
  const note = await mined(signer.sendTransaction({ to: BOB, data: `0x${Buffer.from('发票 42\n<b>paid</b>\u202e').toString('hex')}` }));

  await shows(page, `tx/${payments[0]}`, ['#call .headline', 'transfer(0xb0b00000…0b0b, '], ['#call .amount', '12.5 GRN'], ['#events .amount', '12.5 GRN']);
  faults.push(...(await examine(page, page.url(), 'transfer')));
  await shows(page, `tx/${deed}`, ['#call dt', 'tokenId'], ['#events dt', 'tokenId']);
  await shows(page, `tx/${batch}`, ['#call .headline', 'safeBatchTransferFrom'], ['#events li', 'TransferBatch']);
  await shows(page, `tx/${note}`, ['#text', '发票 42\n<b>paid</b>\\u202e']);
  await shows(page, `address/${grain}`, ['#facts', 'ERC-20'], ['#facts', 'Grain']);
  faults.push(...(await examine(page, page.url(), 'token')));
  await shows(page, `address/${BOB}?show=tokens`);
  const balances = await cells(page, '#tokens', [0, 2, 3]);
  assert.deepEqual(balances, [['ERC-1155 #7', 'ERC-1155', '5'], ['ERC-1155 #8', 'ERC-1155', '6'], ['Deeds', 'ERC-721', '1 DEED'], ['Grain', 'ERC-20', '13.5 GRN']]);
  faults.push(...(await examine(page, page.url(), 'balances')));

  // The contracts are listed without the account that only received a note, and nothing mentions FISCO's features.
  const short = (address) => `${address.slice(0, 10)}…${address.slice(-4)}`.toLowerCase();
  await shows(page, 'contracts');
  assert.deepEqual(await cells(page, '#deployed', [1, 2]), ['ERC-1155', 'Deeds ERC-721', 'Grain ERC-20'].map((it) => [it, short(owner)]));
  for (const path of ['contracts', `tx/${payments[0]}`, `address/${owner}`]) {
    await shows(page, path);
    assert.doesNotMatch(await page.innerText('main'), /FISCO|CNS|Table|Operator/, path);
  }

  // These are the addresses of EIP-3091. Wallets write accounts with a checksum.
  await shows(page, `token/${grain}`, ['#facts', '1000 GRN'], ['#history tbody tr:last-child', 'newly minted']);
  assert.deepEqual(await cells(page, '#holders', [0, 1]), [[short(owner), '983.5 GRN'], [short(BOB), '13.5 GRN'], [short(CAROL), '3 GRN']]);
  assert.equal(await page.locator('.partial').count(), 0);
  await shows(page, `token/${goods.target}?id=8`);
  assert.deepEqual(await cells(page, '#holders', [1, 2]), [[short(owner), '74'], [short(BOB), '6']]);
  await mined(deeds.mint(CAROL));
  await shows(page, `token/${deeds.target}`);
  assert.deepEqual(await cells(page, '#holders', [0, 1]), [['#1', short(CAROL)], ['#0', short(BOB)]]);
  await shows(page, `tx/${deed}`);
  await Promise.all([page.waitForEvent('load'), page.click('#events .token-id')]);
  assert.deepEqual(await cells(page, '#history', [1, 2]), [[short(owner), short(BOB)], ['newly minted', short(owner)]]);
  faults.push(...(await examine(page, page.url(), 'nft')));
  await shows(page, `token/${BOB}`, ['h1', 'Account']);
  const { blockHash, blockNumber } = await signer.provider.getTransactionReceipt(deed);
  for (const block of [blockHash, blockNumber]) await shows(page, `block/${block}`, ['#transactions', deed.slice(0, 10)]);
  await shows(page, `block/${deed}`, ['h1', 'No such block']);

  const wallet = await install(context, `0x${'11'.repeat(32)}`, url);
  const chainId = await signer.provider.send('eth_chainId', []);
  await shows(page, 'connect', ['#endpoint', '/group/1'], ['#endpoint', `${Number(chainId)}`]);
  await page.click('#add-network');
  await page.locator('#progress .good').waitFor();
  assert.deepEqual(wallet.added, [chainId]);
}

export async function listsAreFilteredAndExported({ page, faults }, url) {
  const signer = signerAt(url);
  const { grain, payments } = await payInGrain(signer);
  await shows(page, `address/${grain}`);
  await page.click('#transfers');
  await page.locator('#filter').waitFor();
  const lines = (await download(page, '#export a:has-text("CSV")')).trim().split('\r\n').map((line) => line.split(','));
  assert.deepEqual(lines[0].slice(5, 9), ['event', 'from', 'to', 'value']);
  assert.deepEqual(lines.slice(1, 4).map((it) => [it[3], it[7].toLowerCase(), it[8]]), [
    [payments[2], BOB, '1000000000000000000'],
    [payments[1], CAROL, '3000000000000000000'],
    [payments[0], BOB, '12500000000000000000'],
  ]);
  assert.equal(lines.length, 5, 'the header, three payments and the minting');

  await page.fill('#filter [name=account]', CAROL);
  await Promise.all([page.waitForEvent('load'), page.click('#filter button')]);
  assert.deepEqual(await page.locator('#events .amount').allInnerTexts(), ['3 GRN']);
  faults.push(...(await examine(page, page.url(), 'filtered-events')));

  // Every block has a later time than its parent, so the times of two payments enclose exactly the first of them.
  const all = (await exported(page, 'transactions?format=json')).rows;
  const hashes = async (path) => (await exported(page, `${path}&format=json`)).rows.map((it) => it.transaction);
  const [since, until] = [1, 2].map((at) => all.find((it) => it.transaction === payments[at]).time);
  for (const list of ['transactions', 'events']) {
    assert.deepEqual(await hashes(`${list}?since=${since}&until=${until}`), [payments[1]]);
    assert.deepEqual(await hashes(`${list}?since=${since}`), [payments[2], payments[1]]);
    for (const outside of ['since=2999-01-01', 'until=1999-01-01', `since=${until}&until=${since}`]) assert.deepEqual(await hashes(`${list}?${outside}`), []);
  }
  assert.deepEqual(await hashes(`events?account=${BOB}`), [payments[2], payments[0]]);
  assert.deepEqual(await hashes('events?event=Approval'), []);
  assert.equal((await hashes(`transactions?account=${grain}`)).length, 4);
  await shows(page, `transactions?since=${since}&until=${until}`, ['#transactions tbody', payments[1].slice(0, 10)]);
  assert.equal(await page.locator('#transactions tbody tr').count(), 1);

  // An export that reaches its limit says so, and its link continues without a gap.
  for (const list of ['transactions', 'events']) {
    const parts = [await exported(page, `${list}?format=json&limit=3`)];
    parts.push(await exported(page, parts[0].next));
    assert.deepEqual(parts.map((it) => it.complete), [false, true]);
    assert.deepEqual(parts.flatMap((it) => it.rows), (await exported(page, `${list}?format=json`)).rows);
  }
  for (const [query, text] of [['event=Transferr', 'No known ABI'], ['since=soon', 'Enter a date'], ['format=csv&limit=1000001', '1,000,000']]) {
    await shows(page, `events?${query}`, ['#mistake', text]);
  }

  // This code crowds a block with events. Its constructor counts down from 10,001.
  const crowd = await (await signer.sendTransaction({ data: '0x6127115b5f5fa0600190038060035700', gasLimit: 10_000_000 })).wait();
  const crowded = await exported(page, `events?format=json&contract=${crowd.contractAddress}&limit=10001`);
  assert.deepEqual([crowded.complete, crowded.rows.length], [true, 10_001]);
  const rest = await exported(page, `events?format=json&before=${crowd.blockNumber}-2`);
  assert.deepEqual([rest.complete, ...rest.rows.slice(0, 3).map((it) => it.transaction)], [true, crowd.hash, crowd.hash, payments[2]]);
}

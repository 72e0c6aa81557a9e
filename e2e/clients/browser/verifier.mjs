// Verifies a proof with docs/verifier.html, and then a damaged copy of it: node verifier.mjs PROOF ANCHOR ABI [TEXT...]
// Each TEXT must appear in the verdict or the details. If ALTHING_PICTURES names a folder, it gets pictures of the page.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { launch, watchedPage } from './lib.mjs';

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const ADDRESS = new URL('../../../docs/verifier.html', import.meta.url).href;

const [proof, anchor, abi, ...texts] = process.argv.slice(2);
const browser = await launch();
// Files and the blob of the page's worker have no origin of their own, so the next lines check requests by their whole address.
const { context, page, faults } = await watchedPage(browser, ['null', 'file://'], { baseURL: undefined, offline: true });
context.on('request', (it) => it.url() === ADDRESS || it.url().startsWith('blob:') || faults.push(`a request to ${it.url()}`));
page.on('console', (it) => it.type() === 'error' && faults.push(it.text()));

/** Waits for the verdict, and checks it and the page's accessibility in both themes. */
async function expectVerdict(result) {
  assert.equal(await page.locator('#verdict[data-result]').getAttribute('data-result'), result);
  for (const [colorScheme, width] of [['dark', 360], ['light', 1100]]) {
    const name = `verifier-${result}-${colorScheme}`;
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: 900 });
    const { violations } = await page.evaluate(() => axe.run({ resultTypes: ['violations'], preload: false }));
    for (const { id, nodes } of violations) faults.push(`${name}: ${id}: ${nodes[0].html.slice(0, 200)} ${nodes[0].failureSummary}`);
    if (await page.evaluate(() => document.documentElement.scrollWidth > innerWidth)) faults.push(`${name}: the page is too wide`);
    if (process.env.ALTHING_PICTURES) await page.screenshot({ path: join(process.env.ALTHING_PICTURES, `${name}.png`), fullPage: true });
  }
}

/** Returns the proof with one byte of its receipt changed. Not every byte will do: a verifier cannot check a recovery's signatures. */
function damaged(file) {
  const text = file.toString('latin1');
  const bytes = text.startsWith('0x') ? Buffer.from(text.slice(2).trimEnd(), 'hex') : Buffer.from(file);
  // The last logs bloom in a proof is the receipt's, and this is the RLP prefix of its 256 bytes.
  bytes[bytes.lastIndexOf(Buffer.of(0xb9, 0x01, 0x00)) + 3] ^= 1;
  return bytes;
}

async function run() {
  await page.goto(ADDRESS);
  await page.evaluate(AXE);
  for (const [id, file] of Object.entries({ abi, anchor, proof })) await page.setInputFiles(`#${id}`, file);
  await expectVerdict('valid');
  const shown = (await page.locator('#verdict, #details').allInnerTexts()).join('\n');
  for (const text of texts) assert.ok(shown.includes(text), `the page does not show "${text}"`);

  await page.setInputFiles('#proof', { name: 'damaged.proof', mimeType: 'application/octet-stream', buffer: damaged(readFileSync(proof)) });
  await expectVerdict('invalid');
  assert.match(await page.innerText('#verdict'), /^Not valid/);
  assert.equal(await page.textContent('#details'), '');
  assert.deepEqual(faults, []);
}

try {
  await run();
  console.log('verified in the browser');
} catch (error) {
  console.error(`The page shows:\n${await page.innerText('body', { timeout: 2000 }).catch(() => '')}`);
  throw error;
} finally {
  await browser.close();
}

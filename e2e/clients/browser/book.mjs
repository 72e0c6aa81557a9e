// Checks the built book in a browser: node book.mjs FOLDER [PICTURES]. With PICTURES, it saves a picture of each page there.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { launch } from './lib.mjs';

/** The page that a search for each term must find first. */
const SEARCHES = {
  'rolling upgrade': 'guides/upgrade',
  'high availability': 'guides/platform',
  'disaster recovery': 'guides/disaster-recovery',
  RBAC: 'guides/access-control',
  validator: 'concepts/model',
  'archive node': 'guides/history',
  HSM: 'guides/hsm',
};
const WIDTHS = { desktop: 1280, phone: 390 };

const [folder, pictures] = process.argv.slice(2);
const address = (name) => pathToFileURL(resolve(folder, `${name}.html`)).href;
const contents = readFileSync(new URL('../../../docs/SUMMARY.md', import.meta.url), 'utf8').split('# For contributors')[0];
const names = [...contents.matchAll(/\]\((.+)\.md\)/g)].map((found) => found[1]);
assert(names.length > 30, 'docs/SUMMARY.md lists too few pages');

const browser = await launch();
const faults = [];
for (const [device, width] of Object.entries(WIDTHS)) {
  const page = await browser.newPage({ viewport: { width, height: 900 } });
  page.on('pageerror', (error) => faults.push(`${page.url()}: ${error.message}`));
  for (const name of names) {
    await page.goto(address(name));
    await page.locator('code.language-mermaid').first().waitFor({ state: 'detached' });
    if (name.startsWith('concepts/') && (await page.locator('figure.diagram svg').count()) === 0) faults.push(`${name} has no diagram`);
    const excess = await page.locator('.content').evaluate((it) => it.scrollWidth - it.clientWidth);
    if (excess > 0) faults.push(`${name} is ${excess} pixels too wide for a ${device}`);
    if (pictures) await page.screenshot({ path: `${pictures}/${device}-${name.replace('/', '-')}.png`, fullPage: true });
  }
}

const page = await browser.newPage();
for (const [term, name] of Object.entries(SEARCHES)) {
  await page.goto(`${address('introduction')}?search=${encodeURIComponent(term)}`);
  const first = await page.locator('[id$=searchresults] a').first().getAttribute('href');
  if (!first.startsWith(`${name}.html`)) faults.push(`a search for "${term}" finds ${first} first, not ${name}`);
}
await browser.close();
assert.deepEqual(faults, []);

// Chromium, watched for what no page may do, and the walk over all pages.
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { delimiter, join } from 'node:path';
import { chromium } from 'playwright-core';
import { pages } from './pages.mjs';

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const PATIENCE_MS = Number(process.env.ALTHING_PATIENCE_MS ?? 180_000);
// Names that Chinese texts write in Latin letters too.
const NAMES = `Althing FISCO BCOS Kubernetes PBFT Raft Aura YAML JSON CSV Cookie ABI CNS RPC TLS SDK SM EVM ID nodeID CA Gas gas Git
  Solidity Foundry Hardhat ConfigMap Secret Pod UTC ms wei`.split(/\s+/);

function executable() {
  const found = process.env.ALTHING_CHROMIUM ?? process.env.PATH.split(delimiter).map((it) => join(it, 'chromium')).find(existsSync);
  if (!found) throw new Error('no chromium on PATH: run scripts/setup.sh browser, or name one in ALTHING_CHROMIUM');
  return found;
}

/** Starts Chromium, in which every host below `.example` is this machine. */
export function launch() {
  return chromium.launch({
    executablePath: executable(),
    args: ['--disable-gpu', '--disable-quic', '--no-proxy-server', '--host-resolver-rules=MAP *.example 127.0.0.1'],
  });
}

/** Opens a page with cookies of its own. `faults` collects requests to hosts outside `origins`, policy violations and errors. */
export async function watchedPage(browser, origins, options = {}) {
  const context = await browser.newContext({ baseURL: origins[0], locale: 'en', viewport: { width: 1440, height: 900 }, ...options });
  context.setDefaultTimeout(PATIENCE_MS);
  const page = await context.newPage();
  const faults = [];
  page.on('request', (it) => origins.includes(new URL(it.url()).origin) || faults.push(`a request to ${it.url()}`));
  page.on('response', (it) => it.ok() || !it.url().includes('/assets/') || faults.push(`${it.status()} for ${it.url()}`));
  page.on('pageerror', (error) => faults.push(`${page.url()}: ${error.stack}`));
  // Chromium reports violations of the content policy here, and also every status such as 404, which pages use on purpose.
  page.on('console', (it) => {
    if (it.type() === 'error' && !it.text().startsWith('Failed to load resource')) faults.push(`${page.url()}: ${it.text()}`);
  });
  return { context, page, faults };
}

/** Opens the address that `althing web` printed. */
export async function enter(address, options = {}) {
  const browser = await launch();
  const { origin } = new URL(address);
  const { context, page, faults } = await watchedPage(browser, [origin], options);
  await page.goto(address, { waitUntil: 'commit' });
  await page.waitForSelector('#main');
  await page.waitForLoadState();
  return { browser, context, page, origin, address, faults };
}

/** Yields the name and the path of each page, or of those named. */
export async function* walk(page, names = []) {
  const pathOf = async (name) => {
    const { path, from, follow } = pages.find((it) => it.name === name);
    if (path) return path;
    await page.goto(await pathOf(from));
    return page.locator(follow).first().getAttribute('href');
  };
  for (const { name } of pages) {
    if (names.length === 0 || names.includes(name)) yield { name, path: await pathOf(name) };
  }
}

/** Shows a page in both languages and themes, wide and narrow, and yields a name for each variant. */
export async function* variants(page, path) {
  for (const language of ['zh', 'en']) {
    await page.goto(`${path}${path.includes('?') ? '&' : '?'}lang=${language}`);
    for (const width of [360, 1440]) {
      await page.setViewportSize({ width, height: 900 });
      for (const theme of ['dark', 'light']) {
        await page.emulateMedia({ colorScheme: theme });
        yield { language, width, theme, variant: `${language}-${theme}-${width}` };
      }
    }
  }
}

function englishWords(names) {
  const texts = [];
  const isExempt = (element) => element.closest('[translate="no"], [lang="en"], code, pre, kbd, textarea');
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (walker.nextNode()) if (!isExempt(walker.currentNode.parentElement)) texts.push(walker.currentNode.data);
  for (const name of ['aria-label', 'placeholder', 'alt']) {
    for (const it of document.querySelectorAll(`[${name}]`)) if (!isExempt(it)) texts.push(it.getAttribute(name));
  }
  // A word with a digit, a hyphen or an underscore is a name, such as node-0 or tx_count_limit.
  const words = texts.flatMap((text) => text.match(/[\w.-]+/g) ?? []).filter((word) => /^[A-Za-z]{2,}\.?$/.test(word));
  return [...new Set(words)].filter((word) => !names.includes(word));
}

/** The faults of one page: findings of axe-core, English on the Chinese page, and content wider than the window.
 *  If ALTHING_PICTURES names a folder, it also gets pictures of the page. */
export async function examine(page, path, name = path) {
  const found = [];
  if (process.env.ALTHING_PICTURES) await photograph(page, path, name.replace(/\W+/g, '_').slice(-60), process.env.ALTHING_PICTURES);
  for await (const { language, width, theme, variant } of variants(page, path)) {
    const note = (text) => found.push(`${name} (${variant}): ${text}`);
    const excess = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
    if (excess > 0) note(`${excess} px too wide`);
    if (variant === 'zh-light-1440') {
      const words = await page.evaluate(englishWords, NAMES);
      if (words.length > 0) note(`English words: ${words.join(' ')}`);
    }
    // axe-core is slow. Four of the eight variants still pair every language, theme and width with every other.
    if (((language === 'zh') !== (theme === 'dark')) !== (width === 360)) continue;
    if (!(await page.evaluate(() => 'axe' in window))) await page.evaluate(AXE);
    const { violations } = await page.evaluate(() => axe.run({ resultTypes: ['violations'], preload: false }));
    for (const { id, nodes } of violations) note(`${id}: ${nodes[0].html.slice(0, 200)} ${nodes[0].failureSummary}`);
  }
  return found;
}

/** Clicks a link that downloads a file, and returns the file's text. */
export async function download(page, selector) {
  const [file] = await Promise.all([page.waitForEvent('download'), page.click(selector)]);
  return readFileSync(await file.path(), 'utf8');
}

/** Writes NAME-LANGUAGE-THEME-WIDTH.png of one page. */
export async function photograph(page, path, name, folder) {
  mkdirSync(folder, { recursive: true });
  for await (const { variant } of variants(page, path)) {
    await page.screenshot({ path: join(folder, `${name}-${variant}.png`), fullPage: true });
  }
}

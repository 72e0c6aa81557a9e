// Signs in to a shared console, and waits until it shows a block: node shared_block.mjs CONSOLE PROVIDER GROUP HEIGHT HASH
import { launch, watchedPage } from './lib.mjs';

const [origin, issuer, group, height, hash] = process.argv.slice(2);
const browser = await launch();
const { page } = await watchedPage(browser, [origin, issuer], { ignoreHTTPSErrors: true });
try {
  await page.goto(`/groups/${group}/block/${height}`, { waitUntil: 'commit' });
  await page.fill('[name=login]', 'alice');
  await page.click('button');
  await page.locator('main', { hasText: hash }).waitFor();
} catch (error) {
  console.error(`${page.url()} shows:\n${await page.innerText('body', { timeout: 2000 }).catch(() => '')}`);
  throw error;
} finally {
  await browser.close();
}

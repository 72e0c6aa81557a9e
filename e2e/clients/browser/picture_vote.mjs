// Takes the README's picture of an open vote: node picture_vote.mjs ADDRESS FILE.
import { enter } from './lib.mjs';

const [address, file] = process.argv.slice(2);
const { browser, page, faults } = await enter(address, { viewport: { width: 1200, height: 700 } });
await page.goto('/approvals');
await page.getByText('Approve as').first().waitFor();
await page.screenshot({ path: file, fullPage: true });
await browser.close();
if (faults.length > 0) throw new Error(faults.join('\n'));

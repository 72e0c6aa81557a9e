import { fileURLToPath } from 'node:url';
import toolbox from '@nomicfoundation/hardhat-toolbox-viem';
import { configVariable, defineConfig } from 'hardhat/config';
import solc from 'solc/package.json' with { type: 'json' };

const { CONFIRMATIONS } = process.env;

export default defineConfig({
  plugins: [toolbox],
  // The compiler of the lock file, so that nothing is downloaded.
  solidity: { version: solc.version, path: fileURLToPath(import.meta.resolve('solc/soljson.js')) },
  networks: { group: { type: 'http', url: configVariable('GROUP_URL'), accounts: [configVariable('GROUP_KEY')] } },
  ignition: CONFIRMATIONS ? { requiredConfirmations: Number(CONFIRMATIONS) } : {},
});

// @module-tag long
/** What the command line adds on a node with a validating signer. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { PAIRING_FILE } from '../../../src/daemon/data-files.ts';
import { examineStopped } from '../../../src/daemon/doctor/examine-stopped.ts';
import { exampleOutput } from '../../harness/api/fake-node.ts';
import { dataDir, makeFolder, run, runnel, start, stop } from '../../harness/cli/in-process.ts';

beforeEach(makeFolder);
afterEach(stop);

const { address } = exampleOutput('newaddress');
const addressWarning = 'the address could be false';

it('warns of an address on stderr, so that a script still gets the bare address', async () => {
  await start({
    newaddress: async () => ({ address, addressWarning }),
    receive: async () => ({ ...exampleOutput('receive'), addressWarning }),
  });
  const stderr = `Warning: ${addressWarning}.\n`;
  expect(await runnel('newaddress')).toEqual({ status: 0, stdout: `${address}\n`, stderr });
  expect((await runnel('receive', '1000')).stderr).toBe(stderr);
});

it("names the signer's address to an owner who keeps the fee reserve", async () => {
  await start({
    estimatefee: async () => ({ amountSat: 50_000n, feeSat: 141n, reserveWarning: 'low', hasSigner: true }),
  });
  const { stderr } = await run(['withdraw', address, '50000'], { ask: async () => 'n' });
  expect(stderr).toContain('runnel signer status');
});

it('does not advise a restore from the 24 words if the pairing file is damaged', async () => {
  writeFileSync(join(dataDir, PAIRING_FILE), 'damaged');
  const [node] = await examineStopped(dataDir, {
    RUNNEL_SIGNER_ADDRESS: '127.0.0.1:1',
    RUNNEL_CHAIN_RPC_URL: 'http://127.0.0.1:1',
  });
  expect(node).toMatchObject({
    message: expect.stringContaining('copy it again'),
    advice: 'correct that, and start the node',
  });
});

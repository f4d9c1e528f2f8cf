import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { connectLightChain } from '../../../src/daemon/light-connection.ts';
import { fake } from '../../harness/chain/fakes.ts';
import { noteLog } from '../../harness/node/node-parts.ts';

it('reports that it has replaced a corrupt file of headers, so that the node raises an alarm', () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'runnel-headers-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  function hadDamage() {
    const config = { dataDir, network: 'regtest', chain: { peers: [] } };
    const connection = connectLightChain(fake(config), noteLog().logger, () => undefined, fake({}));
    connection.close();
    return connection.chain.light?.hadDamagedHeaders;
  }
  expect(hadDamage()).toBe(false);
  writeFileSync(join(dataDir, 'chain.db'), 'no database '.repeat(1_000));
  expect([hadDamage(), hadDamage()]).toEqual([true, false]);
});

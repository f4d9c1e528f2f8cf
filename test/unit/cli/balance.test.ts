import { expect, it } from 'vitest';
import { renderBalance } from '../../../src/cli/render/wallet.ts';
import { exampleOutput } from '../../harness/api/fake-node.ts';
import { render } from '../../harness/cli/render.ts';

it('`runnel balance` does not say that the wallet keeps coins for fees that it lacks', () => {
  const example = exampleOutput('balance');
  const shown = (confirmedSat: bigint): string =>
    renderBalance({ ...example, onchain: { ...example.onchain, confirmedSat, reservedForFeesSat: 30_000n } });
  expect(shown(30_000n)).toMatch(/of which fee reserve +30\u202f000 sat\n/);
  expect(shown(0n)).toMatch(/needed for fees +30\u202f000 sat\n/);
  expect(shown(0n)).not.toMatch(/fee reserve/);
});

it('`runnel overview` calls the coins for fees needed, since the wallet may lack them', () => {
  const example = exampleOutput('overview');
  const onchain = { ...example.onchain, confirmedSat: 0n, reservedForFeesSat: 30_000n };
  expect(render('overview', { ...example, onchain }, true)).toMatch(/needed for force close fees +30\u202f000 sat\n/);
});

/** Holds the light chain against public data. */
// @module-tag long
import { gunzipSync } from 'node:zlib';
import { Block } from 'bitcoinjs-lib';
import { beforeEach, describe, expect, it } from 'vitest';
import { buildFilter, filterHasAll, filterHeaderOf, filterMatches } from '../../protocols/bitcoin/block-filter.ts';
import { hash256 } from '../../protocols/crypto/hash.ts';
import { bytesOf, displayHash, hexOf } from '../../protocols/hex.ts';
import { askForBlock } from '../../src/bitcoin/light/blocks.ts';
import { sampleOf } from '../../src/bitcoin/light/fee-estimator.ts';
import { BITCOIN_NETWORKS } from '../../src/bitcoin/light/networks.ts';
import { PeerLie, type AnswerReader, type Peer } from '../../src/bitcoin/light/peer.ts';
import { hasVectors, NO_VECTORS, readVectors } from '../harness/public-vectors.ts';

type Row = [number, string, string, string[], string, string, string];
const read = (name: string): Buffer => readVectors(`bitcoin/${name}`);

describe('public vectors', () => {
  beforeEach(({ skip }) => skip(!hasVectors, NO_VECTORS));

  it('of BIP 158 have the filters that are built here', () => {
    const rows = (JSON.parse(read('bip158-blockfilters.json').toString()) as Row[]).filter((row) => row.length > 1);
    expect(rows).toHaveLength(10);
    for (const [, hash, raw, spent, previous, hex, header] of rows) {
      const paid = Block.fromHex(raw).transactions!.flatMap(({ outs }) => outs.map(({ script }) => script));
      const scripts = [...paid, ...spent.map(bytesOf)];
      const filter = bytesOf(hex);
      expect(hexOf(buildFilter(hash, scripts))).toBe(hex);
      expect(displayHash(filterHeaderOf(hash256(filter), bytesOf(previous).reverse()))).toBe(header);
      expect(filterHasAll(filter, hash, scripts)).toBe(true);
      expect(filterMatches(filter, hash, scripts)).toBe(hex !== '00');
      expect(filterMatches(filter, hash, [new Uint8Array(22)])).toBe(false);
    }
  });

  it('have a full block of mainnet, which is taken whole and not with a changed byte', async () => {
    const raw = new Uint8Array(gunzipSync(read('mainnet-block-702861.raw.gz')));
    const ref = { height: 702_861, hash: '000000000000000000000c835b2adcaedc20fdf6ee440009c249452c726dafae' };
    const fetch = (bytes: Uint8Array) => {
      const ask = async (_: unknown, take: AnswerReader<unknown>) =>
        (take({ command: 'block', bytes }) as { value: unknown }).value;
      return askForBlock({ ask } as Peer, BITCOIN_NETWORKS.main, ref);
    };
    const block = await fetch(raw);
    expect(block.transactions).toHaveLength(2_500);
    const { weight, feeratePerKw } = sampleOf(BITCOIN_NETWORKS.main, block);
    expect(weight).toBeGreaterThan(3_990_000);
    const paidSat = block.transactions[0]!.outs.reduce((sum, { value }) => sum + value, 0n);
    expect(feeratePerKw).toBe(Math.ceil((Number(paidSat - 625_000_000n) * 1_000) / weight));
    await expect(fetch(raw.with(raw.length - 1, 1))).rejects.toThrow(PeerLie);
  });
});

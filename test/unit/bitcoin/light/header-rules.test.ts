import { Block } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { readHeader, targetOf, workOf, type Header } from '../../../../protocols/bitcoin/header.ts';
import { bytesOf, displayHash } from '../../../../protocols/hex.ts';
import { CHAIN_HASHES } from '../../../../src/bitcoin/chain/chain-hashes.ts';
import { faultOfHeader, requiredBits } from '../../../../src/bitcoin/light/header-rules.ts';
import { BITCOIN_NETWORKS, signetOf } from '../../../../src/bitcoin/light/networks.ts';
import { hasSignetSolution } from '../../../../src/bitcoin/light/signet.ts';
import { birthdayOf } from '../../../../src/lightning/backup/birthday.ts';

const { main, signet, test: testnet, testnet4 } = BITCOIN_NETWORKS;
/** The default signet's first two blocks. */
const GENESIS = readHeader(
  bytesOf(
    '0100000000000000000000000000000000000000000000000000000000000000000000003ba3edfd7a7b12b27ac72c3e67768f617fc81bc3888a51323a9fb8aa4b1e5e4a008f4d5fae77031e8ad22203',
  ),
);
const BLOCK_1 =
  '00000020f61eee3b63a380a477a063af32b2bbc97c9ff9f01f2c4225e973988108000000f575c83235984e7dc4afc1f30944c170462e84437ab6f2d52e16878a79e4678bd1914d5fae77031eccf4070001010000000001010000000000000000000000000000000000000000000000000000000000000000ffffffff025151feffffff0200f2052a010000001600149243f727dd5343293eb83174324019ec16c2630f0000000000000000776a24aa21a9ede2f61c3f71d1defd3fa999dfa36953755c690689799962b48bebd836974e8cf94c4fecc7daa2490047304402205e423a8754336ca99dbe16509b877ef1bf98d008836c725005b3c787c41ebe46022047246e4467ad7cc7f1ad98662afcaf14c115e0095a227c7b05c5182591c23e7e01000120000000000000000000000000000000000000000000000000000000000000000000000000';
const HEADER_1 = readHeader(bytesOf(BLOCK_1.slice(0, 160)));
const like = (fields: Partial<Header>): Header => ({ ...HEADER_1, ...fields });

describe('checkpoints', () => {
  it.each(Object.values(BITCOIN_NETWORKS))(
    '$name has a real header at the start of a period',
    ({ name, checkpoint }) => {
      const { hash, bits } = readHeader(bytesOf(checkpoint.header));
      expect(BigInt(`0x${hash}`)).toBeLessThanOrEqual(targetOf(bits));
      expect(checkpoint.height % 2016).toBe(0);
      expect(hash === displayHash(bytesOf(CHAIN_HASHES[name]))).toBe(checkpoint.height === 0);
      expect(checkpoint.height).toBeLessThanOrEqual(birthdayOf(name, true));
    },
  );
});

describe('difficulty', () => {
  it('counts work as Bitcoin Core does', () => {
    expect([0x1d00ffff, 0x207fffff, 0x1d80ffff, 0xff123456, 0].map(workOf)).toEqual([0x1_0001_0001n, 2n, 0n, 0n, 0n]);
  });

  // These figures are from Bitcoin Core's pow_tests.cpp.
  it.each([
    [32_256, 1261130161, 1262152739, 0x1d00ffff, 0x1d00d86a],
    [2_016, 1231006505, 1233061996, 0x1d00ffff, 0x1d00ffff],
    [68_544, 1279008237, 1279297671, 0x1c05a3f4, 0x1c0168fd],
    [68_544, 1279297671, 1279008237, 0x1c05a3f4, 0x1c0168fd],
    [46_368, 1263163443, 1269211443, 0x1c387f6f, 0x1d00e1fd],
  ])('retargets at block %i', (height, first, last, bits, expected) => {
    const known = new Map([
      [height - 2016, like({ time: first, bits })],
      [height - 1, like({ time: last, bits })],
    ]);
    expect(requiredBits(main, last + 1, height, (at) => known.get(at))).toBe(expected);
  });

  it('changes every two weeks on a signet with blocks of 30 seconds', () => {
    const bits = 0x1d00ffff;
    const at = (height: number): Header => like({ time: height * 15, bits });
    const changes = (height: number): boolean => requiredBits(signetOf('51', 30), 0, height, at) !== bits;
    expect([2_016, 40_319, 40_320].map(changes)).toEqual([false, false, true]);
  });

  it('has the rule of 20 minutes on the testnets, and the retarget of BIP 94 on testnet4', () => {
    const [hard, easy] = [0x1c05a3f4, 0x1d00ffff];
    const at = (height: number): Header =>
      like(height === 0 ? { time: 0, bits: hard } : { time: 1_209_600, bits: easy });
    expect([1_200, 1_201].map((late) => requiredBits(testnet, 1_209_600 + late, 9, at))).toEqual([hard, easy]);
    expect([testnet, testnet4].map((network) => requiredBits(network, 2e6, 2016, at))).toEqual([easy, hard]);
  });
});

describe('faultOfHeader', () => {
  const faultOf = (header: Header, now = header.time) =>
    faultOfHeader(signet, header, 1, (at) => [GENESIS][at], now * 1000);

  it('accepts a real header up to two hours ahead, and calls a later one early', () => {
    expect(faultOf(HEADER_1, HEADER_1.time - 7_200)).toBeUndefined();
    expect(faultOf(HEADER_1, HEADER_1.time - 7_201)?.isEarly).toBe(true);
  });

  it.each([
    ['does not follow', { previousHash: '00'.repeat(32) }],
    ['difficulty', { bits: 0x207fffff }],
    ['proof of work', { hash: '01'.repeat(32) }],
    ['median time', { time: GENESIS.time }],
  ])('refuses a header and says "%s"', (text, fields) => {
    expect(faultOf(like(fields), 0)).toEqual({ isEarly: false, reason: expect.stringContaining(text) });
  });

  it('lets the block after a checkpoint be earlier than the checkpoint', () => {
    const at = (height: number) => (height === 2016 ? GENESIS : undefined);
    expect(faultOfHeader(signet, like({ time: GENESIS.time - 1 }), 2017, at, Infinity)).toBeUndefined();
  });

  it('refuses a time warp on testnet4 (BIP 94)', () => {
    const [bits, time] = [0x1d00ffff, 1_300_000];
    const at = (height: number) => like({ hash: GENESIS.hash, bits, time: height === 2015 ? time : height });
    const fault = (back: number) =>
      faultOfHeader(testnet4, like({ hash: '00', bits, time: time - back }), 2016, at, Infinity);
    expect(fault(600)).toBeUndefined();
    expect(fault(601)?.reason).toContain('ten minutes');
  });
});

describe('hasSignetSolution', () => {
  const isSigned = (hex: string, challenge = signet.signetChallenge!): boolean =>
    hasSignetSolution(challenge, readHeader(bytesOf(hex.slice(0, 160))), Block.fromHex(hex).transactions!);

  it('accepts a real block, but not for a challenge of two signatures', () => {
    expect(isSigned(BLOCK_1)).toBe(true);
    expect(isSigned(BLOCK_1, signet.signetChallenge!.with(0, 0x52))).toBe(false);
  });

  it.each([
    ['time', 'd1914d5f', 'd2914d5f'],
    ['parent', 'f61eee3b', 'f61eee3c'],
    ['payout', '9243f727', '9243f728'],
    ['signature', '5e423a87', '5e423a88'],
    ['mark of the solution', 'ecc7daa2', 'ecc7daa3'],
    ['dummy', 'a2490047', 'a2495147'],
  ])('refuses that block with another %s', (_, from, to) => {
    expect(isSigned(BLOCK_1.replace(from, to))).toBe(false);
  });
});

// @ts-nocheck: the fixtures have only the fields that the code under test reads.
import { describe, expect, it } from 'vitest';
import { commitmentDeadline, fundingDeadline, outputDeadline } from '../../../../machines/onchain/claim-deadlines.ts';
import {
  claimLockTime,
  claimSighash,
  claimTransaction,
  claimTransactionWeight,
  pairedOutputs,
} from '../../../../machines/onchain/claim-transaction.ts';
import { resolve } from '../../../../machines/onchain/resolver.ts';
import { usesRevocationKey } from '../../../../machines/onchain/spend.ts';

const paymentPreimage = new Uint8Array(32).fill(7);
const htlcOf = (direction) => ({ direction, id: 0n, cltvExpiry: 500 });

describe('an HTLC output at height 200 that expires at 500', () => {
  const block = (height) => ({ type: 'blockConnected', height });
  const reorg = (height) => ({ type: 'blockDisconnected', height });
  const spend = { blockHeight: 300 };

  it.each([
    ['offered', {}, block(499), 'waiting'],
    ['offered', {}, block(500), 'claimable'],
    ['offered', { csvDelay: 400 }, block(506), 'waiting'],
    ['offered', { paymentPreimage }, block(499), 'waiting'],
    ['received', {}, block(505), 'waiting'],
    ['received', {}, block(506), 'expired'],
    ['received', { paymentPreimage, csvDelay: 2 }, block(200), 'waiting'],
    ['received', { paymentPreimage, csvDelay: 2 }, block(201), 'claimable'],
    ['received', { state: 'expired' }, block(599), 'expired'],
    ['received', { state: 'expired' }, block(600), 'resolved'],
    ['offered', { state: 'claimed', spend }, block(304), 'claimed'],
    ['offered', { state: 'claimed', spend }, block(305), 'claimBuried'],
    ['offered', { state: 'claimed', spend }, reorg(301), 'claimed'],
    ['offered', { state: 'claimed', spend }, reorg(300), 'waiting'],
    ['offered', {}, reorg(201), 'waiting'],
    ['offered', {}, reorg(200), 'unconfirmed'],
  ])('changes its state at the right block: %s (%#)', (direction, change, event, state) => {
    const row = { kind: 'htlc', state: 'waiting', blockHeight: 200, csvDelay: 1, htlc: htlcOf(direction), ...change };
    expect(resolve(row, event, { reasonableDepth: 6, irrevocableDepth: 100 }).row.state).toBe(state);
  });

  const channel = (kind) => ({ data: { local: { toSelfDelay: 144 } }, htlcs: { get: () => ({ removal: { kind } }) } });
  it.each([
    ['18 blocks before the incoming expiry', {}, undefined, 540, 522],
    ['12 blocks after its own if that is later', {}, undefined, 520, 512],
    ['12 blocks after a late commitment', { blockHeight: 502 }, undefined, 520, 514],
    ['3 blocks before the incoming expiry at the latest', {}, undefined, 510, 507],
    ['never for our own payment', {}, undefined, undefined, undefined],
    ['never with the preimage from the chain', { paymentPreimage }, undefined, 540, undefined],
    ['never with the preimage from the peer', {}, 'fulfilled', 540, undefined],
    ['never in its second stage', { kind: 'second_stage' }, undefined, 540, undefined],
    ["within the cheater's delay if it is revoked", { kind: 'revoked_htlc' }, undefined, 540, 344],
  ])('must be taken back %s', (_, change, removal, upstreamExpiry, deadline) => {
    const row = { kind: 'htlc', blockHeight: 200, htlc: htlcOf('offered'), ...change };
    expect(outputDeadline(channel(removal), row, () => upstreamExpiry)).toBe(deadline);
  });

  it.each([
    ['offered', undefined, [513, 508]],
    ['offered', 'fulfilled', [undefined, undefined]],
    ['received', 'fulfilled', [491, 487]],
    ['received', undefined, [undefined, undefined]],
  ])(
    'gives half of its blocks to the commitment, and half of those to the funding: %s, %s',
    (direction, removal, deadlines) => {
      expect(
        [commitmentDeadline, fundingDeadline].map((deadline) =>
          deadline(channel(removal), htlcOf(direction), () => 541),
        ),
      ).toEqual(deadlines);
    },
  );
});

it('reads the branch of to_local as consensus does, with each form of zero', () => {
  const branches = [[], [0], [0, 0x80], [1], [0x80, 0], [0, 1]];
  expect(branches.map((bytes) => usesRevocationKey([new Uint8Array(71), Uint8Array.from(bytes)]))).toEqual([
    false,
    false,
    false,
    true,
    true,
    true,
  ]);
});

describe('a claim', () => {
  const outpoint = { txid: new Uint8Array(32).fill(1), outputIndex: 1 };
  const pairedOutput = { script: Uint8Array.of(0x51), amountSat: 900n };
  const claim = {
    outpoint,
    amountSat: 1_000n,
    witnessScript: new Uint8Array(40),
    sequence: 1,
    lockTime: 500,
    pairedOutput,
  };

  it.each([
    [{ kind: 'delayed' }, [72, 0]],
    [{ kind: 'to_remote' }, [72]],
    [{ kind: 'htlc_timeout' }, [72, 0]],
    [{ kind: 'htlc_success' }, [72, 32]],
    [{ kind: 'htlc_transaction' }, [0, 72, 72, 0]],
    [{ kind: 'htlc_transaction', paymentPreimage }, [0, 72, 72, 32]],
    [{ kind: 'revoked_delayed' }, [72, 1]],
    [{ kind: 'revoked_htlc' }, [72, 33]],
    [{ kind: 'stream_closing' }, [72, 72, 1]],
    [{ kind: 'stream_refund' }, [72, 0]],
  ])('weighs as much as its transaction with the longest signatures (%#)', (witness, sizes) => {
    for (const length of [252, 253]) {
      const each = { ...claim, witness, witnessScript: new Uint8Array(length) };
      const transaction = claimTransaction([each], [pairedOutput]);
      transaction.setWitness(
        0,
        [...sizes, length].map((size) => new Uint8Array(size)),
      );
      expect(claimTransactionWeight([each], [pairedOutput.script])).toBe(transaction.weight());
    }
  });

  it.each([
    ['txid', ({ ins }) => (ins[0].hash = new Uint8Array(32))],
    ['output index', ({ ins }) => (ins[0].index = 0)],
    ['sequence', ({ ins }) => (ins[0].sequence = 2)],
    ['number of inputs', ({ ins }) => ins.pop()],
    ['version', (transaction) => (transaction.version = 3)],
    ['lock time', (transaction) => (transaction.locktime = 501)],
    ['number of outputs', ({ outs }) => outs.pop()],
    ['amount', ({ outs }) => (outs[0].value = 899n)],
    ['script', ({ outs }) => (outs[0].script = Uint8Array.of(0x52))],
  ])('is not signed in a transaction with another %s', (_, change) => {
    const transaction = claimTransaction([claim], [pairedOutput]);
    expect(claimSighash(transaction, 0, claim)).toHaveLength(32);
    change(transaction);
    expect(() => claimSighash(transaction, 0, claim)).toThrow(/is not (that of the claim|what the peer signed)/);
  });

  it('with a paired output comes first, and keeps its lock time', () => {
    const free = { lockTime: 501 };
    expect(pairedOutputs([claim, free])).toEqual([pairedOutput]);
    expect(() => pairedOutputs([free, claim, claim])).toThrow(RangeError);
    expect(claimLockTime([free, { lockTime: 0 }])).toBe(501);
    expect(() => claimLockTime([claim, free])).toThrow(RangeError);
  });
});

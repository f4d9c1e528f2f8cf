// @ts-nocheck: the fixtures have only the fields that the code under test reads.
import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { basepointsOf } from '../../../../machines/channel/resolution/spending.ts';
import { obscuringFactor } from '../../../../machines/commitment/commitment-number.ts';
import { secretStoreOf } from '../../../../machines/commitment/secrets.ts';
import { fundingOutputsToCover } from '../../../../machines/tower/covered-outputs.ts';
import { madeUpCommitment } from '../../../../machines/tower/drill.ts';
import { addRevocations, newSecrets, secretOf } from '../../../../machines/tower/revocations.ts';
import { honestSat, penaltyFeerate, signedKit, statesToRevoke } from '../../../../machines/tower/revoked-state.ts';
import { stepWatchedChannel } from '../../../../machines/tower/watched-channel.machine.ts';
import { watchedSpendOf, penaltyClaims, withSecret } from '../../../../machines/tower/watched-spend.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { signerOf } from '../../../../src/devnet/testing/simulated/signers.ts';
import { channelWith, PAYOUT_SCRIPT, revokingChannel } from '../../../harness/towers/fakes.ts';

const { data } = channelWith();
const terms = {
  obscuringFactor: obscuringFactor(basepointsOf(data)),
  revocationBasepointSecret: signerOf('bob').channel(0).revocationBasepointSecret(),
  delayedPaymentBasepoint: data.remote.delayedPaymentBasepoint,
  toSelfDelay: data.local.toSelfDelay,
};
const NONE = { count: 0, secrets: new Uint8Array() };
const revocations = addRevocations(NONE, { count: 3, knownCount: 0, secrets: newSecrets(data.remoteSecrets, 0) });

describe('a channel that the tower watches for its owner', () => {
  const scriptOf = (version, length) => Uint8Array.of(version, length, ...new Uint8Array(length));
  /** Has the cheater's output, an HTLC, an anchor, a P2WPKH and a P2TR output. */
  const breach = madeUpCommitment(data, 1);
  breach.addOutput(scriptOf(0, 32), 5_000n);
  breach.addOutput(scriptOf(0, 32), 330n);
  breach.addOutput(scriptOf(0, 20), 5_000n);
  breach.addOutput(scriptOf(0x51, 32), 5_000n);
  const toLocal = breach.outs[0].script;
  function spending(txid, index, script = PAYOUT_SCRIPT, witness = []) {
    const transaction = new Transaction();
    transaction.addInput(txid, index);
    transaction.setWitness(0, witness);
    transaction.addOutput(script, 4_000n);
    return transaction;
  }
  const penaltyOf = (parent, script) =>
    spending(parent.getHash(), 0, script, [new Uint8Array(71), Uint8Array.of(1), new Uint8Array(77)]);
  const htlcTimeout = spending(breach.getHash(), 1, toLocal);
  const close = spending(data.funding.txid, data.funding.outputIndex, scriptOf(0, 32));
  const block = (height, transactions = [], more = {}) => ({
    type: 'blockConnected',
    height,
    irrevocableHeight: height - 99,
    isFunding: () => false,
    spendOf({ txid, outputIndex }) {
      const transaction = transactions.find(
        ({ ins }) => hexOf(ins[0].hash) === hexOf(txid) && ins[0].index === outputIndex,
      );
      return transaction && { transaction, inputIndex: 0 };
    },
    ...more,
  });
  const reorg = (height) => ({ type: 'blockDisconnected', height });
  const open = { state: 'open', data: { funding: data.funding, terms, revocations } };
  const after = (events, from = open) =>
    events.reduce((now, event) => stepWatchedChannel(now.state, now.data, event), from);
  const [breached, punished] = [block(10, [breach]), block(11, [penaltyOf(breach)])];
  const allTaken = block(12, [htlcTimeout, penaltyOf(htlcTimeout)]);
  const splice = { isFunding: () => true };

  it.each([
    ['an empty block', [block(10)], 'open'],
    ['a breach', [breached], 'punishing'],
    ['a penalty', [breached, punished], 'punished'],
    ['a penalty in the block of the breach', [block(10, [breach, penaltyOf(breach)])], 'punished'],
    ["the cheater's sweep", [breached, block(11, [spending(breach.getHash(), 0)])], 'missed'],
    ['an HTLC transaction', [breached, punished, block(12, [htlcTimeout])], 'punishing'],
    ['a reorg of the penalty', [breached, punished, reorg(11)], 'punishing'],
    ['a reorg of the HTLC transaction', [breached, punished, block(12, [htlcTimeout]), reorg(12)], 'punished'],
    ['a reorg of the breach', [breached, reorg(10)], 'open'],
    ['many blocks with an unspent HTLC', [breached, punished, block(500)], 'punished'],
    ['99 confirmations of the last penalty', [breached, punished, allTaken, block(110)], 'punished'],
    ['100 confirmations of the last penalty', [breached, punished, allTaken, block(111)], 'gone'],
    ['99 confirmations of a mutual close', [block(10, [close]), block(108)], 'ended'],
    ['100 confirmations of a mutual close', [block(10, [close]), block(109)], 'gone'],
    ['a splice', [block(10, [close], splice)], 'spliced'],
    ['a splice that the node reports late', [block(10, [close]), block(500, [], splice)], 'spliced'],
  ])('follows %s', (_, events, state) => {
    expect(after(events).state).toBe(state);
  });

  it('notes only the P2WSH outputs of a commitment that are no anchors', () => {
    expect(watchedSpendOf(terms, breach, 10).outputs.map(({ outpoint }) => outpoint.outputIndex)).toEqual([0, 1]);
    expect(watchedSpendOf(terms, close, 10).outputs).toEqual([]);
  });

  it("claims each unspent output of the cheater before that output's delay ends", () => {
    const claims = (...events) => penaltyClaims(after(events).data.ending, terms);
    expect(claims(breached)).toMatchObject([
      { amountSat: 1_000_000n, deadline: 10 + terms.toSelfDelay, isContested: false },
    ]);
    expect(claims(breached, punished, block(12, [htlcTimeout]))).toMatchObject([
      { amountSat: 4_000n, deadline: 12 + terms.toSelfDelay },
    ]);
    expect(claims(block(10, [close]))).toEqual([]);
  });

  it('punishes a breach whose secret arrives after its block', () => {
    const early = after([breached], { ...open, data: { ...open.data, revocations: NONE } });
    expect(early.state).toBe('ended');
    expect(after([{ type: 'covered' }], { ...early, data: { ...early.data, revocations } }).state).toBe('punishing');
  });

  it('looks for no secret of a mutual close, and keeps a secret that it has', () => {
    const closed = watchedSpendOf(terms, close, 10);
    expect(withSecret(closed, terms, revocations)).toBe(closed);
    const { ending } = after([breached]).data;
    expect(withSecret(ending, terms, revocations)).toBe(ending);
  });

  it('makes up only a commitment that is revoked', () => {
    expect(() => madeUpCommitment(data, 3)).toThrow(RangeError);
  });
});

describe('the revocations that a tower keeps', () => {
  const secret = (number, name = 'alice') =>
    signerOf(name)
      .channel(0)
      .perCommitmentSecret(number, number + 1);
  const update = (count, knownCount, name) => ({
    count,
    knownCount,
    secrets: newSecrets(
      secretStoreOf(count, (number) => secret(number, name)),
      knownCount,
    ),
  });

  it.each([
    [4, 3],
    [7, 3],
    [7, 1],
    [8, 0],
  ])('grow to %i by the secrets after %i', (count, knownCount) => {
    const grown = addRevocations(revocations, update(count, knownCount));
    for (let number = 0; number < count; number++) expect(secretOf(grown, number)).toEqual(secret(number));
    expect(secretOf(grown, count)).toBeUndefined();
  });

  it('ignore a repeated update', () => {
    expect(addRevocations(revocations, update(3, 0, 'carol'))).toBe(revocations);
  });

  it.each([
    [update(5, 4), 'after revocation 3'],
    [{ ...update(4, 3), secrets: [] }, 'too few'],
    [{ ...update(4, 3), secrets: [secret(3), secret(3)] }, 'too many'],
    [update(4, 3, 'carol'), 'do not derive'],
    [update(7, 3, 'carol'), 'do not derive'],
  ])('refuse the bad update %#', (bad, message) => {
    expect(() => addRevocations(revocations, bad)).toThrow(message);
  });
});

describe("a revoked state for lnd's tower", () => {
  // The justice transaction weighs 487 units, which costs 12,175, 3,652 and 1,217 sat at the three feerates.
  it.each([
    [121_750n, 25_000],
    [121_749n, 7_500],
    [36_520n, 7_500],
    [36_519n, 2_500],
    [1_511n, 2_500],
    [1_510n, undefined],
  ])('spends at most a tenth of %i sat on fees if it can, and leaves no dust', (amountSat, feerate) => {
    expect(penaltyFeerate(amountSat)).toBe(feerate);
  });

  const { data: revoking, htlcs } = revokingChannel();

  it("is worth the peer's balance and all HTLCs, less what the peer has spliced in", () => {
    expect(statesToRevoke(data, channelWith().htlcs)).toEqual([]);
    expect(statesToRevoke(revoking, htlcs)).toMatchObject([
      { commitmentNumber: 3, worthSat: 700_000n, feeratePerKw: 25_000 },
    ]);
    expect(honestSat(revoking, htlcs)).toBe(670_000n);
    const spliced = { ...revoking, formerFundings: [{ remoteContributionSat: 50_000n }] };
    expect(statesToRevoke(spliced, htlcs)).toMatchObject([{ worthSat: 650_000n }]);
    expect(honestSat(spliced, htlcs)).toBe(620_000n);
  });

  it('has a txid for each feerate at which that commitment was signed', () => {
    const replacedCommitments = [
      { commitmentNumber: 3, feeratePerKw: 2_000 },
      { commitmentNumber: 2, feeratePerKw: 3_000 },
      { commitmentNumber: 1, feeratePerKw: 3_000 },
    ];
    const states = statesToRevoke({ ...revoking, replacedCommitments }, htlcs);
    expect(new Set(states.map(({ txid }) => hexOf(txid))).size).toBe(2);
  });

  it.each([
    ['our balance would be negative', { toLocalMsat: -1n }, 0],
    ["the peer's balance would be negative", { toLocalMsat: 999_000_000n, toRemoteMsat: -1n }, 0],
    ['our balance is zero', { toLocalMsat: 0n, toRemoteMsat: 1_000_000_000n }, 1],
  ])('is counted on a funding output where %s', (_, balances, count) => {
    expect(statesToRevoke({ ...revoking, ...balances }, htlcs)).toHaveLength(count);
  });

  it('needs the secret for its justice kit', () => {
    expect(() => signedKit(data, { commitmentNumber: 3 }, PAYOUT_SCRIPT)).toThrow('expected the secret');
  });

  it('covers a spliced funding output until the splice has 100 confirmations', () => {
    const formerFundings = [{ funding: 'first' }, { funding: 'second', shortChannelId: 200n << 40n }];
    const spliced = { funding: 'third', formerFundings, confirmation: { blockHeight: 300 } };
    expect([298, 299, 398, 399].map((height) => fundingOutputsToCover(spliced, height).join())).toEqual([
      'third,first,second',
      'third,second',
      'third,second',
      'third',
    ]);
    expect(fundingOutputsToCover({ ...spliced, confirmation: undefined }, 999)).toEqual(['third', 'second']);
    expect(fundingOutputsToCover({}, 0)).toEqual([]);
  });
});

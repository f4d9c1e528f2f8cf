import { describe, expect, it, vi } from 'vitest';
import { defaultPolicy } from '../../../../../machines/channel/policy.ts';
import { displayTxid } from '../../../../../protocols/hex.ts';
import { encodeFeatures } from '../../../../../protocols/wire/features.ts';
import { hintOf, kindOf } from '../../../../../src/api/errors.ts';
import { settled, VirtualClock } from '../../../../../src/devnet/testing/virtual-clock.ts';
import { SpliceChecker } from '../../../../../src/lightning/channels/splicing/splice-checker.ts';
import { Splicer } from '../../../../../src/lightning/channels/splicing/splicer.ts';
import {
  fake,
  fakeChannel,
  fakeChannels,
  fakeLogger,
  fakeTurn,
  filled,
  thrownBy,
  type Fake,
} from '../../../../harness/fakes.ts';

const side = { dustLimitSatoshis: 354n, channelReserveSatoshis: 10_000n, fundingPubkey: filled(2, 33) };
const terms = {
  features: ['option_splice', 'option_quiesce'],
  local: side,
  remote: side,
  feeratePerKw: 253,
  feeUpdates: [],
  remoteNodeId: filled(2, 33),
};
const channelOf = ({ data, ...rest }: Fake = {}, index = 1) =>
  fakeChannel(index, { data: { ...terms, ...data }, ...rest });
const coin = { txid: filled(3), outputIndex: 1, amountSat: 9_000n };
const p2wpkh: Uint8Array = Uint8Array.of(0, 20, ...filled(1, 20));
const attempt = (more = {}) => ({
  funding: { txid: filled(7), outputIndex: 0 },
  isInitiator: true,
  feeratePerKw: 1_000,
  remoteFundingPubkey: side.fundingPubkey,
  remoteContributionSat: 0n,
  contribution: { amountSat: 8_000n, inputs: [coin], outputs: [] },
  ...more,
});
const signing = (stage = 'awaitingSignatures', more = {}) => ({ funding: { signing: stage }, ...more });

describe('a splice of our own', () => {
  const out = (amountSat = 5_000n, script = p2wpkh) =>
    fake({ kind: 'out', feeratePerKw: 1_000, output: { script, amountSat } });
  const replace = (feeratePerKw: number) => ({ kind: 'replace', feeratePerKw });

  function setUp(channel: Fake = {}, { others = [], isFrozen = false, fault, utxo, sparesHtlcs = true }: Fake = {}) {
    const [clock, turn] = [new VirtualClock(), fakeTurn()];
    const list = [channelOf(channel), ...others];
    const wallet = fake({
      dryRun: (work) => work(),
      tipHeight: () => 500,
      release: vi.fn(),
      reserveUtxos: vi.fn(),
      reserve: { sparesHtlcs: () => sparesHtlcs },
      listUnspent: () => [
        { txid: displayTxid(coin.txid), outputIndex: 1, confirmations: 1, reserved: false, ...utxo },
        { txid: 'other', confirmations: 1 },
      ],
    });
    const splicer = new Splicer(
      fake({
        clock,
        wallet,
        policy: defaultPolicy,
        channels: { ...fakeChannels(list), isFrozen: () => isFrozen },
        dispatcher: { submit: turn.dispatch, inTurn: async (work: Fake) => work(turn) },
        risk: { spliceFault: () => fault },
        peers: { features: () => encodeFeatures({}) },
      }),
    );
    const events = () => turn.events.map(({ event }: Fake) => event.type);
    return { splicer, list, clock, turn, wallet, events };
  }

  const pending = { data: { splices: [attempt()] } };
  const paying = (amountSat: bigint, script = p2wpkh) => ({
    others: [channelOf({ data: { spliceRequest: { contribution: { outputs: [{ script, amountSat }] } } } }, 2)],
  });
  it.each<Fake[]>([
    ['it can', {}, {}, out(354n)],
    ['at least 354 sat', {}, {}, out(353n)],
    ['at least 546 sat', {}, {}, out(545n, filled(0x76, 25))],
    ['it is shuttingDown', { lifecycle: 'shuttingDown' }, {}, out()],
    ['is offline', { value: { connection: 'offline' } }, {}, out()],
    ['is quiescent', { isPaused: true }, {}, out()],
    ['is quiescent', { value: { funding: 'aborting' } }, {}, out()],
    ['is frozen', {}, { isFrozen: true }, out()],
    ['too much risk', {}, { fault: 'too much risk' }, out()],
    ['does not offer splicing', { data: { features: [] } }, {}, out()],
    ['the same amount to that address', {}, paying(5_000n), out()],
    ['it can', {}, paying(5_001n), out()],
    ['it can', {}, paying(5_000n, filled(1)), out()],
    ['has to be locked first', pending, {}, out()],
    ['no splice of this channel is pending', {}, {}, replace(2_000)],
    ['at least 5.1 sat/vB', pending, {}, replace(1_252)],
    ['it can', { data: { splices: [attempt({ remoteSignatures: [] })] } }, {}, replace(1_253)],
    ['the peer initiated it', { data: { splices: [attempt({ isInitiator: false })] } }, {}, replace(2_000)],
    ['being negotiated', { data: { openingAttempts: [] } }, {}, replace(2_000)],
    [
      'it is confirming',
      { lifecycle: 'confirming', value: { funding: 'pending' }, data: { openingAttempts: [] } },
      {},
      out(),
    ],
  ])('says why it cannot begin: %s (%#)', (reason, channel, world, order) => {
    const { splicer, list } = setUp(channel, world);
    expect(thrownBy(() => splicer.preview(list[0], order))?.message ?? 'it can').toContain(reason);
  });

  it('tells the caller to try again if the channel is quiescent', () => {
    const { splicer, list } = setUp({ isPaused: true }, {});
    const error = thrownBy(() => splicer.preview(list[0], out()));
    expect([kindOf(error), hintOf(error)]).toEqual(['unavailable', expect.stringMatching(/^try again once/)]);
  });

  it.each<Fake[]>([
    ['is signed', { data: { splices: [attempt({ remoteSignatures: [] })] } }, true],
    ['loses its connection while signing', { ...pending, value: signing(undefined, { connection: 'offline' }) }, false],
    ['is still signing', { ...pending, value: signing() }, 'the node is stopping'],
    ['has only an earlier attempt', { data: { splices: [attempt({ feeratePerKw: 500 })] } }, 'the node is stopping'],
    ['has ended', { isEnded: true }, 'the channel is closed'],
  ])('is the only one of its channel, and is answered when the channel %s', async (_, after, answer) => {
    const { splicer, list, events, wallet } = setUp();
    const outcome = splicer.splice(list[0], out()).then(
      ({ isBroadcast }) => isBroadcast,
      (error: Error) => error.message,
    );
    await settled();
    expect([events(), thrownBy(() => splicer.preview(list[0], out())).message]).toEqual([
      ['splice'],
      expect.stringContaining('another splice'),
    ]);
    splicer.changed(channelOf(after), fake(signing()));
    splicer.stop();
    expect([await outcome, wallet.release.mock.calls, splicer.preview(list[0], out()).feeSat]).toEqual([
      answer,
      [['splice-1']],
      725n,
    ]);
  });

  it('frees its UTXOs if the peer has not signed after 30 minutes, and once the signing has ended', () => {
    const { splicer, clock, events, wallet } = setUp();
    const change = (data: object, value: object, before = {}) =>
      splicer.changed(channelOf({ data, value }), fake(before));
    change({ splices: [attempt(), attempt()] }, signing());
    change({ splices: [attempt({ contribution: { inputs: [] } })] }, signing());
    expect(clock.pending).toBe(0);
    for (const value of [signing(), {}, signing(), signing()]) change(pending.data, value);
    expect([clock.pending, clock.nextDueMs, wallet.release.mock.calls]).toEqual([1, 1_800_000, []]);
    clock.runNext();
    change(pending.data, signing(), signing());
    change(pending.data, signing('withoutCoins'), signing());
    expect([events(), wallet.release.mock.calls]).toEqual([['spliceCoinsFreed'], [['splice-1']]]);
    change(pending.data, signing());
    splicer.stop();
    expect(clock.pending).toBe(0);
  });

  it.each<Fake[]>([
    ['withoutCoins', {}, 1],
    ['awaitingSignatures', {}, 0],
    ['withoutCoins', { utxo: { reserved: true } }, 0],
    ['withoutCoins', { utxo: { confirmations: 0 } }, 0],
    ['withoutCoins', { utxo: { outputIndex: 2 } }, 0],
    ['withoutCoins', { sparesHtlcs: false }, 0],
  ])('takes freed UTXOs back for late signatures only if nothing else needs them (%s, %j)', (stage, world, times) => {
    const { splicer, list, turn, wallet, events } = setUp({ ...pending, value: signing(stage) }, world);
    splicer.signed(list[0], turn);
    turn.commit();
    expect([wallet.reserveUtxos.mock.calls.length, events().length, wallet.release.mock.calls.length]).toEqual([
      times,
      times,
      times,
    ]);
  });
});

describe("the check of a peer's splice or dual funding", () => {
  async function verdicts({ data, construction, stage = 'checking', others = [], chain, isReplaced, ...given }: Fake) {
    const turn = fakeTurn();
    const spliceConstruction = { data: { feeratePerKw: 1_000, locktime: 500 }, ...construction };
    const channel = channelOf({ data: { spliceConstruction, ...data }, value: { funding: { negotiating: stage } } });
    const checker = new SpliceChecker({
      channels: fakeChannels([isReplaced ? channelOf() : channel, ...others]),
      dispatcher: { inTurn: async (work: Fake) => work(turn) },
      risk: { spliceFault: () => undefined },
      ownParts: { partOf: async () => ({ name: 'our part' }) },
      logger: fakeLogger(),
      chain: {
        tip: async () => ({ height: 500 }),
        floorFeeratePerKw: async () => 253,
        feeratePerKw: async () => 4_000,
        unspentOutput: async () => ({ confirmations: 1 }),
        mempoolSpends: async () => [],
        ...chain,
      },
      ...given,
    });
    checker.changed(channel);
    checker.changed(channel);
    await settled();
    const told = ({ reason, peerText }: Fake) => (peerText === reason ? '' : `, told as ${peerText}`);
    return turn.events
      .map(({ event }: Fake) => `${event.type} ${event.reason ?? event.part?.name ?? ''}${told(event)}`)
      .join('; ');
  }

  const input = { construction: { coin } };
  const risky = { risk: { spliceFault: () => 'too much risk' } };
  const opening = { openingAttempts: [] };
  const spentBy = (txid: number) => ({
    unspentOutput: async () => undefined,
    mempoolSpends: async () => [{ getHash: () => filled(txid) }],
  });
  const failing = { ownParts: { partOf: () => Promise.reject(new Error('down')) } };
  const ours = (data: object) => ({
    ...input,
    data: { ...opening, spliceRequest: { contribution: { inputs: [{ ...coin, outputIndex: 5 }] } } },
    others: [channelOf({ data }, 2)],
  });
  it.each<Fake[]>([
    [/^spliceApproved $/, {}],
    [/^$/, { stage: 'constructing' }],
    [/^$/, { isReplaced: true }],
    [/^spliceApproved $/, { splicePeers: ['peer'] }],
    [/^abortSplice .*channel.splice_peers/, { splicePeers: [] }],
    [/^abortSplice .*at least 1001/, { chain: { feeratePerKw: async () => 4_004 } }],
    [/^abortSplice too much risk, told as this node/, risky],
    [/^abortSplice at most 5000 sat, told as \D+ at risk \D+$/, { risk: { spliceFault: () => 'at most 5000 sat' } }],
    [/^spliceApproved $/, { ...input, ...risky }],
    [/^abortSplice .*unknown or spent/, { ...input, chain: spentBy(8), data: { splices: [attempt()] } }],
    [/^spliceApproved $/, { ...input, chain: spentBy(7), data: { splices: [attempt()] } }],
    [/^spliceApproved $/, { ...input, chain: { ...spentBy(8), light: {} } }],
    [/^spliceApproved our part$/, { data: opening, ...risky, splicePeers: [] }],
    [/^fundingUnavailable .*Bitcoin backend/, { data: opening, ...failing }],
    [/^abortSplice .*Bitcoin backend/, { data: { openingAttempts: [attempt()] }, ...failing }],
    [
      /^abortSplice .*no UTXO of this node/,
      ours({ openingAttempts: [attempt({ contribution: { inputs: [coin, { ...coin, outputIndex: 6 }] } })] }),
    ],
    [/^spliceApproved $/, ours({ splices: [attempt()] })],
    [/^spliceApproved $/, { ...ours({ openingAttempts: [attempt()] }), data: opening }],
  ])('answers once, by the peer, the terms and each input: %s (%#)', async (verdict, given) =>
    expect(await verdicts(given)).toMatch(verdict),
  );
});

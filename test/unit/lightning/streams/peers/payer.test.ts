// @ts-nocheck: the fixtures have only the fields that the code under test reads.
import { describe, expect, it, vi } from 'vitest';
import { STREAM_STATUS } from '../../../../../protocols/wire/streams.ts';
import { settled } from '../../../../../src/devnet/testing/virtual-clock.ts';
import { PaidChannel } from '../../../../../src/lightning/streams/peers/paid-channel.ts';
import { NO_CHANNEL } from '../../../../../src/lightning/streams/peers/peer-link.ts';
import { PeerPayer } from '../../../../../src/lightning/streams/peers/peer-payer.ts';
import { PeerStreams } from '../../../../../src/lightning/streams/peers/peer-streams.ts';
import {
  forgedVoucher,
  outcomeCode,
  outpointAt,
  payeeRow,
  PAYER_SECRET,
  payerRow,
  streamParts,
  TERMS,
  voucherOf,
  PEER,
  OTHER_PEER,
} from '../../../../harness/streams/rows.ts';

const { waiting: WAITING, open: OPEN, closing: CLOSING } = STREAM_STATUS;
const { outpoint } = TERMS;

/** The payer has signed 5,000 msat, and has offered its channel. */
function paying(row = {}, ...rows) {
  const parts = streamParts([payerRow({ signedMsat: 5_000n, ...row }), ...rows]);
  const funder = { fund: vi.fn() };
  const payer = new PeerPayer({ ...parts, funder, signer: { payerSecret: () => PAYER_SECRET } });
  payer.connected(PEER);
  return {
    ...parts,
    payer,
    funder,
    pay: (amountMsat = 1_000n, text) => outcomeCode(payer.pay(payerRow(), amountMsat, text)),
    answer: (status, totalMsat, voucher = voucherOf(totalMsat), nodeId = PEER) =>
      payer.takeTotal(nodeId, { outpoint, status, ...voucher }),
    refuse: (about = outpoint) => payer.takeRefusal(PEER, { outpoint: about, data: Uint8Array.of(0x78) }),
    /** Returns what was sent since the last call. */
    said: () => parts.sent.splice(0).map(({ type, totalMsat }) => `${type} ${totalMsat}`),
  };
}
async function opened() {
  const parts = paying();
  await parts.answer(OPEN, 5_000n);
  parts.said();
  return parts;
}
const stateOf = (promise) => Promise.race([promise, settled().then(() => 'pending')]);

it('offers a peer only its own confirmed channels, until it takes them, and again on each connection', async () => {
  const others = [{ payee: OTHER_PEER }, { state: 'funding' }, { role: 'payee' }, { payee: 'https://radio.example' }];
  const { payer, peers, said, answer } = paying(
    {},
    ...others.map((more, at) =>
      payerRow({ channelIndex: at + 1, terms: { ...TERMS, outpoint: outpointAt(at + 1) }, ...more }),
    ),
  );
  expect([said(), [...payer.payees()]]).toEqual([['offer_stream 5000'], [PEER, OTHER_PEER]]);
  await answer(OPEN, 5_000n);
  payer.disconnected(OTHER_PEER);
  payer.connected(OTHER_PEER);
  payer.offer(PEER);
  expect(said()).toEqual(['offer_stream 0']);
  payer.connected(PEER);
  expect(said()).toEqual(['offer_stream 5000']);
  peers.isUp = () => false;
  payer.connected(PEER);
  expect(said()).toEqual([]);
});

it.each([
  ['has not answered', () => {}, 'has not accepted'],
  ['waits', ({ answer }) => answer(WAITING, 5_000n), 'wants more confirmations'],
  ['refuses', ({ refuse }) => refuse(), 'refuses the stream channel'],
  ['closes', ({ answer }) => answer(CLOSING, 5_000n), 'is closing'],
  ['is offline', ({ peers }) => (peers.isUp = () => false), 'not connected'],
  [
    'has reconnected',
    async ({ answer, payer }) => (await answer(OPEN, 5_000n), payer.disconnected(PEER)),
    'has not accepted',
  ],
  ['is not the one that answered', ({ answer }) => answer(OPEN, 5_000n, undefined, OTHER_PEER), 'has not accepted'],
  ['claims an unsigned total', ({ answer }) => answer(OPEN, 6_000n, forgedVoucher(6_000n)), 'has not signed'],
  ['closes with an unsigned total', ({ answer }) => answer(CLOSING, 0n, forgedVoucher(0n)), 'has not signed'],
])('signs nothing while the peer %s', async (_, prepare, message) => {
  const parts = paying();
  await prepare(parts);
  await expect(parts.payer.pay(payerRow(), 1_000n)).rejects.toThrow(message);
  expect(parts.streams.get(0).signedMsat).toBe(5_000n);
});

it('signs nothing for a channel that it is closing, although the peer still takes payments', async () => {
  const { pay, streams } = await opened();
  streams.put({ ...streams.get(0), state: 'closing' });
  expect([await stateOf(pay()), streams.get(0).signedMsat]).toEqual(['stream_closing', 5_000n]);
});

it.each([
  [{ state: 'preparing' }, 'stream_waiting'],
  [{ state: 'funding' }, 'stream_waiting'],
  [{ state: 'refunding' }, 'stream_closing'],
  [{ channelIndex: 1 }, 'stream_unknown'],
])('neither pays nor closes a channel with %j', async (row, code) => {
  const { pay, payer } = paying(row);
  expect([await pay(), await outcomeCode(payer.close(payerRow()))]).toEqual([code, code]);
});

it('pays up to the last millisatoshi, and succeeds when the peer has the total', async () => {
  const { payer, pay, answer, sent, clock } = await opened();
  await expect(payer.pay(payerRow(), 99_641_001n)).rejects.toThrow(/has 99.?641 sat left/);
  const text = Uint8Array.of(1);
  const paid = pay(99_641_000n, text);
  await settled();
  await answer(OPEN, 5_000n);
  expect(sent).toMatchObject([{ type: 'stream_payment', ...voucherOf(99_646_000n), text }]);
  expect(await stateOf(paid)).toBe('pending');
  await answer(OPEN, 99_646_000n);
  expect([await paid, clock.pending]).toEqual(['ok', 0]);
});

it('reports a payment as unanswered after 30 s, and sends it once more after a refusal', async () => {
  const { pay, clock, refuse, answer, said } = await opened();
  const paid = pay();
  await clock.run();
  expect([await paid, clock.now(), said()]).toEqual(['stream_unanswered', 30_000, ['stream_payment 6000']]);
  refuse();
  await answer(OPEN, 5_000n);
  void pay();
  await settled();
  expect(said()).toEqual(['stream_payment 6000', 'stream_payment 7000']);
});

it.each([
  ['sends what the peer has missed as one payment', OPEN, 2_000n, [5_000n, 'open', ['stream_payment 5000']]],
  ['sends nothing to a peer that waits', WAITING, 2_000n, [5_000n, 'open', []]],
  ['believes a higher total with its own signature', OPEN, 6_000n, [6_000n, 'open', []]],
  ['takes back what a closing peer has not taken', CLOSING, 2_000n, [2_000n, 'closing', []]],
])('%s', async (_, status, totalMsat, expected) => {
  const { answer, streams, said } = paying();
  said();
  await answer(status, totalMsat);
  expect([streams.get(0).signedMsat, streams.get(0).state, said()]).toEqual(expected);
});

it('believes no higher total within the same satoshi, and needs no signature for it', async () => {
  const { answer, streams, pay } = paying({ signedMsat: 4_001n });
  await answer(OPEN, 5_000n, forgedVoucher(5_000n));
  expect([streams.get(0).signedMsat, await stateOf(pay())]).toEqual([4_001n, 'pending']);
});

it('fails the untaken payments and ends each wait when the peer closes', async () => {
  const { payer, pay, answer, said, clock } = await opened();
  const payments = [pay(), pay()];
  await settled();
  const closings = [1, 2].map(() => outcomeCode(payer.close(payerRow())));
  expect(said().at(-1)).toBe('close_stream 7000');
  await answer(CLOSING, 6_000n);
  expect(await Promise.all([...payments, ...closings])).toEqual(['ok', 'stream_closing', 'ok', 'ok']);
  await answer(OPEN, 6_000n);
  payer.connected(PEER);
  expect([await outcomeCode(payer.close(payerRow())), said(), clock.pending]).toEqual(['ok', [], 0]);
  payer.ended(payerRow());
  payer.offer(PEER);
  expect(said()).toEqual(['offer_stream 6000']);
});

it.each([
  ['stream_refused', ({ refuse }) => refuse(), 0],
  ['stream_no_answer', ({ clock }) => clock.run(), 30_000],
])('ends a close with %s', async (code, act, ms) => {
  const parts = await opened();
  const closed = outcomeCode(parts.payer.close(payerRow()));
  await act(parts);
  expect([await closed, parts.clock.now(), parts.clock.pending]).toEqual([code, ms, 0]);
});

it('lets nobody wait after a stop, and asks no offline peer', async () => {
  const { payer, pay, peers } = await opened();
  const calls = () => [pay(), outcomeCode(payer.close(payerRow())), outcomeCode(payer.open({ nodeId: PEER }))];
  const waiting = calls();
  await settled();
  payer.stop(new Error('stopped'));
  expect(await Promise.all(waiting)).toEqual(Array(3).fill('stopped'));
  peers.isUp = () => false;
  expect(await Promise.all(calls())).toEqual(Array(3).fill('peer_not_connected'));
});

it('has at most 1,000 unanswered payments, and sends none while it is disconnected or closing', async () => {
  const { link, clock, sent } = streamParts();
  const channel = new PaidChannel({ nodeId: PEER, terms: TERMS, payerSecret: PAYER_SECRET, link, clock });
  const payments = Array.from({ length: 999 }, (_, at) => outcomeCode(channel.pay(BigInt(at + 1))));
  channel.answered(OPEN, 0n, 0n);
  channel.requireOpen();
  payments.push(outcomeCode(channel.pay(1_000n)));
  expect(sent).toHaveLength(1);
  expect(() => channel.requireOpen()).toThrow('1000 payments await');
  channel.answered(CLOSING, 1_000n, 1_000n);
  expect(() => channel.requireOpen()).toThrow('is closing the stream channel');
  expect([await payments.at(-1), await outcomeCode(channel.pay(1_001n))]).toEqual(['ok', 'stream_closing']);
});

const terms = (minCapacitySatoshis) => ({ minCapacitySatoshis, leastBlocks: 432, mostBlocks: 2_100 });
it.each([
  ['ok', ({ payer }) => payer.takeTerms(PEER, terms(20_000n)), 0],
  ['stream_terms', ({ payer }) => payer.takeTerms(PEER, terms(20_001n)), 0],
  ['stream_refused', ({ refuse }) => refuse(NO_CHANNEL), 0],
  ['peer_not_connected', ({ payer }) => payer.disconnected(PEER), 0],
  ['stream_no_answer', ({ clock }) => clock.run(), 15_000],
])("asks for the peer's terms before each opening, with the outcome %s", async (code, act, ms) => {
  const parts = paying();
  for (const round of [1, 2]) {
    const outcome = outcomeCode(parts.payer.open({ nodeId: PEER, capacitySat: 20_000n }));
    expect(parts.sent.at(-1).type).toBe('ask_stream_terms');
    await act(parts);
    expect([await outcome, parts.clock.now()]).toEqual([code, round * ms]);
  }
  expect(parts.funder.fund.mock.calls).toMatchObject(
    code === 'ok' ? [1, 2].map(() => [{ payee: PEER, blocks: 2_016 }]) : [],
  );
});

describe('the news for payer and payee', () => {
  function routing(payees) {
    const calls = [];
    const recorder = (name) =>
      new Proxy(
        {},
        {
          get: (_, method) =>
            method === 'payees' ? () => new Set(payees) : async () => calls.push(`${name}.${method}`),
        },
      );
    const [want, unwant] = ['want', 'unwant'].map((name) => () => calls.push(name));
    return {
      calls,
      peerStreams: new PeerStreams({ payer: recorder('payer'), payee: recorder('payee'), want, unwant }),
    };
  }

  it.each([
    ['start', [], ['want']],
    ['stop', [], ['payer.stop']],
    ['blockConnected', [], ['payer.offer']],
    ['peerChanged', [PEER, true], ['payer.connected']],
    ['peerChanged', [PEER, false], ['payer.disconnected']],
    ['changed', [payeeRow()], []],
    ['changed', [payeeRow(), payeeRow()], ['payee.stateChanged']],
    ['changed', [payeeRow({ state: 'settled' }), payeeRow()], ['payee.stateChanged', 'payee.ended']],
    ['changed', [payeeRow({ shop: 'radio' }), payeeRow()], []],
    ['changed', [payerRow({ state: 'funding' })], ['want']],
    ['changed', [payerRow()], ['want', 'payer.offer']],
    ['changed', [payerRow({ state: 'returned' })], ['payer.ended']],
    ['changed', [payerRow({ state: 'returned', payee: OTHER_PEER })], ['unwant', 'payer.ended']],
    ['changed', [payerRow({ payee: 'https://radio.example' })], []],
  ])('reach only those whom they concern: %s (%#)', (method, input, expected) => {
    const { calls, peerStreams } = routing([PEER]);
    peerStreams[method](...input);
    expect(calls).toEqual(expected);
  });
});

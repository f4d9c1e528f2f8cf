// @ts-nocheck: the fixtures have only the fields that the code under test reads.
import { expect, it, vi } from 'vitest';
import { RunnelError } from '../../../../../protocols/errors.ts';
import { peerText } from '../../../../../protocols/wire/peer-text.ts';
import { STREAM_STATUS } from '../../../../../protocols/wire/streams.ts';
import { settled } from '../../../../../src/devnet/testing/virtual-clock.ts';
import { StreamRefusal } from '../../../../../src/lightning/streams/errors.ts';
import { PeerPayee } from '../../../../../src/lightning/streams/peers/peer-payee.ts';
import {
  forgedVoucher,
  outpointAt,
  PAYEE_POINT,
  payeeRow,
  SALT,
  streamParts,
  TERMS,
  voucherOf,
  PEER,
  OTHER_PEER,
} from '../../../../harness/streams/rows.ts';

const { outpoint } = TERMS;

/** By default the payee has an open channel of the peer, with a total of 5,000 msat. */
function paid({ rows = [payeeRow()], height = 1_000, isChainOld = false, refusal } = {}) {
  const parts = streamParts(rows);
  const accepter = {
    refusal,
    accept: vi.fn(async () => payeeRow()),
    recover: vi.fn(async (known, voucher) => ({ ...known, voucher })),
  };
  const payments = [];
  const payee = new PeerPayee({
    ...parts,
    accepter,
    signer: { payeePoint: PAYEE_POINT },
    randomBytes: (size) => new Uint8Array(size),
    blockHeight: () => height,
    isChainOld: () => isChainOld,
    onPayment: (payment) => payments.push(payment),
  });
  const shown = ({ type, status, totalMsat, data }) =>
    type === 'stream_total'
      ? `${Object.keys(STREAM_STATUS)[status]} ${totalMsat}`
      : Buffer.from(data ?? type).toString();
  return {
    ...parts,
    accepter,
    payee,
    payments,
    offer: (totalMsat = 0n, nodeId = PEER, more = {}) =>
      payee.takeOffer(nodeId, { ...TERMS, totalMsat, signature: new Uint8Array(64), ...more }),
    pay: (totalMsat, more, nodeId = PEER) =>
      payee.takePayment(nodeId, { type: 'stream_payment', outpoint, ...voucherOf(totalMsat), ...more }),
    /** Returns the answers since the last call. */
    answers: () => settled().then(() => parts.sent.splice(0).map(shown)),
  };
}
const close = { type: 'close_stream' };
const TOO_MANY = 'too many requests: try again in a minute';

it('tells its terms, or why it has none', async () => {
  const { payee, sent } = paid();
  payee.sendTerms(PEER);
  expect(sent).toMatchObject([
    { payeeKey: TERMS.payeeKey, payeeSalt: SALT, minCapacitySatoshis: 20_000n, leastBlocks: 432, mostBlocks: 2_100 },
  ]);
  const light = paid({ refusal: new StreamRefusal('stream_terms', 'é'.repeat(1_001)) });
  light.payee.sendTerms(PEER);
  expect(await light.answers()).toEqual(['?'.repeat(1_000)]);
});

it('answers 40 questions of a peer at once, offers and late totals among them', async () => {
  const { payee, offer, answers } = paid({ rows: [payeeRow({ state: 'closing' })] });
  for (let i = 0; i < 41; i++) payee.sendTerms(PEER);
  await offer(6_000n);
  await offer(0n, PEER, { outpoint: outpointAt(1) });
  await offer(5_000n);
  expect((await answers()).slice(39)).toEqual(['stream_terms', TOO_MANY, TOO_MANY, TOO_MANY, 'closing 5000']);
});

it.each([
  [{ rows: [payeeRow({ state: 'funding' })] }, 'waiting 5000'],
  [{ isChainOld: true }, 'waiting 5000'],
  [{ height: 2_711 }, 'open 5000'],
  [{ height: 2_712 }, 'closing 6000'],
  [{ rows: [payeeRow({ state: 'closing' })] }, 'closing 6000'],
  [{ rows: [payeeRow({ state: 'closing', lateMsat: 1n })] }, 'closing 5000'],
])('takes a higher total from an offer only once, and only while it closes (%#)', async (setting, answer) => {
  const { offer, answers, accepter } = paid(setting);
  await offer(6_000n);
  expect([await answers(), accepter.accept.mock.calls]).toEqual([[answer], []]);
});

it('checks a new channel once at a time, and takes one with a total for forgotten', async () => {
  const { offer, answers, accepter } = paid({ rows: [] });
  await Promise.all([offer(), offer()]);
  await offer(1n);
  expect(accepter.accept.mock.calls).toMatchObject([[{ shop: PEER, isServed: false }], [{ isServed: true }]]);
  expect(await answers()).toEqual(['open 5000', 'open 5000']);
});

it('takes 20 channels of one peer, with those that it is checking', async () => {
  const rows = Array.from({ length: 21 }, (_, channelIndex) =>
    payeeRow({ channelIndex, ...[{ shop: OTHER_PEER }, { role: 'payer' }][channelIndex] }),
  );
  const { offer, answers, accepter } = paid({ rows });
  await Promise.all([OTHER_PEER, PEER, PEER].map((nodeId, at) => offer(0n, nodeId, { outpoint: outpointAt(at + 1) })));
  expect(accepter.accept).toHaveBeenCalledTimes(2);
  expect(await answers()).toContain('expected at most 20 channels of one peer');
});

it("tells a peer what is wrong with its channel, and nothing of the node's own faults", async () => {
  const { offer, answers, accepter } = paid({ rows: [] });
  for (const error of [
    new StreamRefusal('stream_terms', peerText`too small`),
    new RunnelError('chain_down', 'private'),
    new Error('bug'),
  ])
    accepter.accept.mockRejectedValueOnce(error);
  await offer();
  await offer();
  await expect(offer()).rejects.toThrow('bug');
  expect(await answers()).toEqual(['too small', 'it cannot be checked now']);
});

it.each([
  ['a higher total', {}, [6_000n], 'open 6000', [1_000n]],
  ['the same total', {}, [5_000n, forgedVoucher(5_000n)], 'open 5000', []],
  ['a forged total', {}, [6_000n, forgedVoucher(6_000n)], 'the signature is not that of a total of 6000 msat', []],
  [
    "another peer's payment",
    {},
    [6_000n, {}, OTHER_PEER],
    'no open stream channel of this payer has this outpoint',
    [],
  ],
  ['a payment 288 blocks before the expiry', { height: 2_712 }, [6_000n], 'closing 5000', []],
  ['a close with a higher total', {}, [6_000n, close], 'closing 6000', [1_000n]],
  ['a close with a lower total', {}, [1n, { ...close, ...forgedVoucher(1n) }], 'closing 5000', []],
])('answers %s', async (_, setting, payment, answer, amounts) => {
  const { pay, answers, payments, streams } = paid(setting);
  pay(...payment);
  expect([await answers(), payments.map(({ amountMsat }) => amountMsat)]).toEqual([[answer], amounts]);
  expect(streams.get(0).voucher.totalMsat).toBe(5_000n + (amounts[0] ?? 0n));
});

it('takes the payments that come during a write as one batch, and announces each', async () => {
  const { pay, answers, payments, payee } = paid();
  const text = Uint8Array.of(1);
  pay(6_000n);
  pay(7_000n, { text });
  pay(7_000n);
  pay(9_000n);
  pay(8_000n, close);
  payee.stateChanged(payeeRow());
  expect(await answers()).toEqual(['open 6000', 'closing 9000']);
  expect(payments).toMatchObject([{ amountMsat: 1_000n }, { amountMsat: 1_000n, text }, { amountMsat: 2_000n }]);
  payee.stateChanged(payeeRow());
  expect(await answers()).toEqual(['open 5000']);
});

it('keeps 1,000 waiting payments, of which the last includes those that it replaces', async () => {
  const { payee, answers, payments } = paid();
  const { signature } = voucherOf(7_000n);
  const pay = (voucher) => payee.takePayment(PEER, { type: 'stream_payment', outpoint, ...voucher });
  pay(voucherOf(5_999n));
  for (let totalMsat = 6_000n; totalMsat <= 7_000n; totalMsat++) pay({ totalMsat, signature });
  expect(await answers()).toEqual(['open 5999', 'open 7000']);
  expect([payments.length, payments.at(-1).amountMsat]).toEqual([1_001, 2n]);
});

it.each([
  ['closes', ({ streams }) => streams.put(payeeRow({ state: 'closing' })), ['closing 5000']],
  ['passes to a shop', ({ streams }) => streams.put(payeeRow({ shop: 'radio' })), []],
  ['cannot be written', () => Promise.reject(new Error('disk full')), []],
])('takes no payment of a channel that %s before the turn', async (_, meanwhile, expected) => {
  const parts = paid();
  parts.dispatcher.beforeTurn = () => meanwhile(parts);
  parts.pay(6_000n);
  expect([await parts.answers(), parts.payments, parts.streams.get(0).voucher.totalMsat]).toEqual([
    expected,
    [],
    5_000n,
  ]);
});

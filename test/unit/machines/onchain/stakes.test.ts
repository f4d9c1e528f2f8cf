import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { p2wsh } from '../../../../machines/commitment/scripts.ts';
import { claimVersion, claimWitness } from '../../../../machines/onchain/claim-transaction.ts';
import { bumpOf, claimsOf, fundingStake, unsecuredSat } from '../../../../machines/onchain/claims.ts';
import { secondStage } from '../../../../machines/onchain/commitment-outputs.ts';
import { resolve } from '../../../../machines/onchain/resolver.ts';
import { inputSpending, isOpenOffer, preimageIn, spenderOf } from '../../../../machines/onchain/spend.ts';
import { hash160, sha256 } from '../../../../protocols/crypto/hash.ts';
import {
  addHtlc,
  ChannelPair,
  commitmentOf,
  preimageOf,
  reachNormal,
  type Party,
} from '../../../harness/channel/pair.ts';
import { fulfil } from '../../../harness/channel/states.ts';
import { fake, filled, type Fake } from '../../../harness/fakes.ts';

const contextOf = (party: Party, data: object = {}): Fake => ({
  ...party.actor.getSnapshot().context,
  data: { ...party.data, ...data },
});
const transactionOf = (party: Party): Transaction => Transaction.fromBuffer(commitmentOf(party));

/**
 * Alice has forwarded 20,000 sat, pays 30,000 sat herself, and has forwarded 354 and 353 sat. She has fulfilled
 * 4,000 sat from Bob, and holds another 5,000 sat. All expire at 500.
 */
function busyPair(format?: 'zero_fee'): ChannelPair {
  const pair = new ChannelPair({ format });
  reachNormal(pair, { pushMsat: 300_000_000n });
  for (const amountSat of [20_000n, 30_000n, 354n, 353n]) addHtlc(pair.alice, amountSat * 1_000n, 2);
  for (const amountSat of [5_000n, 4_000n]) addHtlc(pair.bob, amountSat * 1_000n);
  pair.settle();
  pair.alice.send(fulfil(1n));
  return pair;
}
const upstream = (id: bigint) => (id === 1n ? undefined : 541);
const [anchors, zeroFee] = [busyPair(), busyPair('zero_fee')];
const bump = ({ alice }: ChannelPair, inMempool?: Transaction, data?: object) =>
  bumpOf(contextOf(alice, data), transactionOf(alice), inMempool, upstream);

describe('an unconfirmed commitment', () => {
  it('has its forwards and fulfilled HTLCs at stake, if they have outputs', () => {
    // The opener pays 1,984 sat for the weight with five HTLC outputs, and 660 sat for the anchors.
    expect(bump(anchors)).toMatchObject({
      isInMempool: false,
      feeSat: 1_984n + 353n,
      ownSat: 700_000n - 353n - 1_984n - 660n + 9_000n,
      unearnedSat: 5_000n,
      valueAtStakeSat: 24_354n,
      largestAtStakeSat: 20_000n,
      numHtlcTransactions: 3,
      deadline: 491,
      anchor: { amountSat: 330n, witness: { kind: 'anchor' }, isContested: false },
    });
    expect(fundingStake(contextOf(anchors.alice), upstream)).toEqual({ deadline: 487, valueAtStakeSat: 24_354n });
    expect(unsecuredSat(contextOf(anchors.alice))).toBe(54_354n);
  });

  it("gives way to the peer's in the mempool, whose zero-fee form pays for itself from our balance", () => {
    for (const [pair, balance] of [
      [anchors, undefined],
      [zeroFee, { version: 3, witness: { kind: 'to_remote' } }],
    ] as const) {
      const theirs = transactionOf(pair.bob);
      const bumped = bump(pair, theirs);
      expect({ balance: undefined, ...bumped }).toMatchObject({
        commitment: theirs,
        isInMempool: true,
        numHtlcTransactions: 0,
        balance,
      });
    }
  });

  it('does not give way to a transaction of another version, or without our anchor', () => {
    const otherVersion = Object.assign(transactionOf(zeroFee.bob), { version: 2 });
    const withoutAnchor = Object.assign(transactionOf(zeroFee.bob), { outs: [] });
    for (const other of [otherVersion, withoutAnchor])
      expect(bump(zeroFee, other).commitment.getId()).toBe(transactionOf(zeroFee.alice).getId());
  });

  it.each([
    ['peer_error', true, undefined],
    ['force_close', undefined, true],
    ['htlc_expired', undefined, undefined],
  ])('says who wanted the close only if it has no fee of its own: %s', (code, ...expected) => {
    const flags = (pair: ChannelPair) => {
      const { isPeersTurn, isOwnersClose } = bump(pair, undefined, { failure: { code } });
      return [isPeersTurn, isOwnersClose];
    };
    expect([flags(zeroFee), flags(anchors)]).toEqual([expected, [undefined, undefined]]);
  });
});

describe('an output of a confirmed commitment', () => {
  const paymentPreimage = preimageOf(1);
  const outpoint = { txid: filled(1), outputIndex: 1 };
  const htlcOf = (direction: string) => ({ direction, id: 1n, cltvExpiry: 500, paymentHash: sha256(paymentPreimage) });
  const [offered, received] = [{ htlc: htlcOf('offered') }, { htlc: htlcOf('received') }];
  const point = { perCommitmentPoint: anchors.bob.data.local.fundingPubkey };
  const revoked = { ...point, perCommitmentSecret: filled(2) };
  const claim = (kind: string, sequence: number, lockTime = 0, isContested = false) => [
    { witness: { kind }, sequence, lockTime, isContested },
  ];

  it.each<[string, object, object, object[]]>([
    ['to_remote', { csvDelay: 0 }, {}, claim('to_remote', 0xfffffffd)],
    ['to_local', { csvDelay: 144 }, point, claim('delayed', 144)],
    ['to_local', { state: 'waiting' }, point, []],
    ['to_local', {}, {}, []],
    ['htlc', offered, point, claim('htlc_timeout', 1, 500, true)],
    ['htlc', offered, {}, []],
    ['htlc', { ...received, paymentPreimage }, point, claim('htlc_success', 1)],
    ['htlc', received, point, []],
    ['htlc', { ...offered, outpoint: { outputIndex: 99 } }, { ...point, owner: 'local' }, []],
    ['second_stage', offered, point, claim('delayed', 1)],
    ['revoked_htlc', offered, revoked, claim('revoked_htlc', 1, 0, true)],
    ['revoked_htlc', offered, point, []],
    ['revoked_second_stage', offered, revoked, claim('revoked_delayed', 1)],
    ['revoked_to_local', {}, point, []],
  ])('is claimed when it is due and its keys are known: %s (%#)', (kind, row, ending, claims) => {
    const outputs = [{ kind, state: 'claimable', outpoint, csvDelay: 1, blockHeight: 400, ...row }];
    expect(
      claimsOf(contextOf(anchors.alice, { outputs, ending: { owner: 'remote', ...ending } }), upstream),
    ).toMatchObject(claims);
  });

  it.each([
    ['to_local', 'local', [71, 0, 80], 'us'],
    ['second_stage', 'local', [71, 1, 80], 'peer'],
    ['revoked_to_local', 'remote', [71, 1, 80], 'us'],
    ['revoked_second_stage', 'remote', [71, 0, 80], 'peer'],
    ['anchor', 'local', [71, 40], 'us'],
    ['anchor', 'local', [0, 40], 'peer'],
    ['anchor', 'local', [], 'peer'],
    ['revoked_htlc', 'remote', [71, 33, 133], 'us'],
    ['revoked_htlc', 'remote', [71, 32, 133], 'peer'],
    ['revoked_htlc', 'remote', [0, 33, 71, 0, 133], 'peer'],
    ['htlc', 'local', [0, 71, 71, 0, 133], 'us'],
    ['htlc', 'local', [71, 32, 133], 'peer'],
    ['htlc', 'remote', [0, 71, 71, 32, 133], 'peer'],
    ['htlc', 'remote', [71, 0, 133], 'us'],
  ] as const)(
    'shows its spender by the witness: %s of the %s commitment, with items of %j bytes',
    (kind, owner, sizes, by) => {
      expect(
        spenderOf(
          fake({ kind, witnessScript: filled(1) }),
          owner,
          sizes.map((size) => filled(1, size)),
        ),
      ).toBe(by);
    },
  );

  it('shows a preimage only if it has 32 bytes and fits its HTLC', () => {
    const witness = [filled(9), paymentPreimage, filled(1, 33)];
    const rows = [offered, {}, { htlc: { paymentHash: sha256(filled(1, 33)) } }];
    expect(rows.map((row) => preimageIn(fake(row), witness))).toEqual([paymentPreimage, undefined, undefined]);
  });

  it('is watched in the mempool while it is an offered HTLC that nobody has taken', () => {
    const changes = [{}, { state: 'claimable' }, { state: 'claimed' }, received, { kind: 'revoked_htlc' }];
    const isOpen = changes.map((change) =>
      isOpenOffer(fake({ kind: 'htlc', state: 'waiting', ...offered, ...change })),
    );
    expect(isOpen).toEqual([true, true, false, false, false]);
  });

  it('is spent by the input with its txid and its index', () => {
    const ins = [
      { hash: filled(1), index: 0 },
      { hash: filled(2), index: 1 },
      { hash: filled(1), index: 1 },
    ];
    expect(inputSpending({ outpoint }, fake({ ins }))).toBe(2);
    expect(inputSpending({ outpoint }, fake({ ins: ins.slice(0, 2) }))).toBeUndefined();
    expect(inputSpending({ outpoint: undefined }, fake({ ins }))).toBeUndefined();
  });

  it("has a second stage only in the expected script at its input's index", () => {
    const transaction = new Transaction();
    for (const byte of [1, 2]) transaction.addOutput(p2wsh(filled(byte)), 900n);
    const at = (index: number, kind = 'htlc') =>
      secondStage(fake({ kind }), transaction, index, filled(2), 144, 400)?.kind;
    expect([at(0), at(1), at(1, 'revoked_htlc'), at(2)]).toEqual([
      undefined,
      'second_stage',
      'revoked_second_stage',
      undefined,
    ]);
  });

  const step = (row: object, event: object) =>
    resolve(fake({ kind: 'htlc', state: 'waiting', blockHeight: 400, ...offered, ...row }), fake(event), {
      reasonableDepth: 6,
      irrevocableDepth: 100,
    });

  it('keeps a preimage from the mempool, and passes it upstream', () => {
    expect(step({}, { type: 'preimageSeen', paymentPreimage })).toMatchObject({
      row: { state: 'waiting', paymentPreimage },
      effects: [{ type: 'fulfilled', paymentPreimage }],
    });
  });

  it('passes nothing upstream for a spend without a preimage', () => {
    expect(step(received, { type: 'spent', spend: { by: 'peer' } })).toMatchObject({
      row: { state: 'taken' },
      effects: [],
    });
  });

  it('gets a witness only with the preimage that its script asks for', () => {
    const scriptOf = (hashed: Uint8Array, ...tail: number[]) =>
      Uint8Array.of(0xa9, 20, ...filled(0, 20), 0x87, 0xa9, 20, ...hash160(hashed), 0x88, ...tail);
    const witnessOf = (kind: string, witnessScript: Uint8Array, preimage?: Uint8Array) => () =>
      claimWitness(
        fake({ witnessScript, witness: { kind, paymentPreimage: preimage, remoteSignature: filled(1, 64) } }),
        filled(1, 64),
      );
    const [ofOffered, ofReceived] = [scriptOf(paymentPreimage), scriptOf(paymentPreimage, 0xb1)];

    expect(witnessOf('htlc_success', ofOffered, paymentPreimage)()[1]).toEqual(paymentPreimage);
    expect(witnessOf('htlc_transaction', ofReceived, paymentPreimage)()[3]).toEqual(paymentPreimage);
    expect(witnessOf('htlc_transaction', ofOffered)()[3]).toHaveLength(0);
    for (const wrong of [
      witnessOf('htlc_success', ofOffered, filled(9)),
      witnessOf('htlc_success', scriptOf(filled(1, 31)), filled(1, 31)),
      witnessOf('htlc_success', Uint8Array.of(20, ...hash160(paymentPreimage)), paymentPreimage),
      witnessOf('htlc_transaction', ofReceived),
      witnessOf('htlc_transaction', ofOffered, paymentPreimage),
    ])
      expect(wrong).toThrow(expect.objectContaining({ code: 'wrong_preimage' }));
    expect(witnessOf('shared_anchor', filled(0, 0))()).toEqual([]);
  });

  it('is swept in the highest version that a claim needs', () => {
    expect([[], [{}], [{}, { version: 3 }]].map((claims) => claimVersion(fake(claims)))).toEqual([2, 2, 3]);
  });
});

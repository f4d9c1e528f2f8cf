import { describe, expect, it } from 'vitest';
import { freeSlots, slotKindOf } from '../../../../machines/channel/commitments/balances.ts';
import { negotiated } from '../../../../machines/channel/context.ts';
import type { ChannelPolicy } from '../../../../machines/channel/policy.ts';
import { decodeMessage, encodeMessage } from '../../../../protocols/wire/messages.ts';
import { answerTo } from '../../../harness/channel/answers.ts';
import { addHtlc, ChannelPair, crossSign, preimageOf, reachNormal, type Party } from '../../../harness/channel/pair.ts';
import { cases, changed, genuine } from '../../../harness/channel/rule-cases.ts';
import { talk } from '../../../harness/channel/splices.ts';
import type { Scene } from '../../../harness/channel/states.ts';

const OUTPUT_MSAT = 546_000n;
const DUST_MSAT = OUTPUT_MSAT - 1n;

/** Bob accepts 4 HTLCs, and 2 of them from his dust limit of 546 sat on. Alice's dust limit is lower. */
function offered(amountsMsat: bigint[], policy: Partial<ChannelPolicy> = { maxHtlcOutputs: 2 }): Scene {
  const bob = { maxAcceptedHtlcs: 4, dustLimitSatoshis: 546n, ...policy };
  const pair = new ChannelPair({ policies: { alice: { dustLimitSatoshis: 354n }, bob } });
  reachNormal(pair, { pushMsat: 300_000_000n });
  for (const amountMsat of amountsMsat) addHtlc(pair.alice, amountMsat);
  crossSign(pair);
  return { pair, victim: 'bob' };
}
const full = () => offered([OUTPUT_MSAT, OUTPUT_MSAT]);

function free({ actor }: Party, side: 'local' | 'remote' = 'local'): number[] {
  const { data, htlcs } = actor.getSnapshot().context;
  return (['any', 'output'] as const).map((kind) => freeSlots(negotiated(data), htlcs, side, kind));
}

describe('max_htlc_outputs in the opening', () => {
  it.each([
    ['v1', undefined],
    ['v2', 500_000n],
  ])('is stored by both sides (%s)', (_name, contributionSat) => {
    const pair = new ChannelPair({
      contributionSat,
      policies: { alice: { maxHtlcOutputs: 30 }, bob: { maxHtlcOutputs: 1 } },
    });
    pair.alice.send({ type: 'open', pushMsat: 0n });
    talk(pair);
    expect([pair.alice, pair.bob].map(({ data }) => [data.local.maxHtlcOutputs, data.remote?.maxHtlcOutputs])).toEqual([
      [30, 1],
      [1, 30],
    ]);
  });

  it('is an odd record at the end of the message, and absent by default', () => {
    const { alice } = new ChannelPair();
    alice.send({ type: 'open', pushMsat: 0n });
    const plain = genuine(alice, 'open_channel');
    const bytes = encodeMessage({ ...plain, maxHtlcOutputs: 30 });
    expect(plain).not.toHaveProperty('maxHtlcOutputs');
    expect([...bytes]).toEqual([...encodeMessage(plain), 0xfe, 0x00, 0x01, 0x01, 0x2f, 2, 0, 30]);
    expect(decodeMessage(bytes)).toEqual({ ...plain, maxHtlcOutputs: 30 });
  });

  it.each([
    ['open_channel', undefined, 'alice', 'bob'],
    ['accept_channel', undefined, 'bob', 'alice'],
    ['open_channel2', 500_000n, 'alice', 'bob'],
    ['accept_channel2', 500_000n, 'bob', 'alice'],
  ] as const)('is refused if it is 0 in %s', (_name, contributionSat, sender, receiver) => {
    const pair = new ChannelPair({ contributionSat, policies: { [sender]: { maxHtlcOutputs: 0 } } });
    pair.alice.send({ type: 'open', pushMsat: 0n });
    talk(pair);
    expect(pair[receiver].told('channelAbandoned')).toMatchObject([
      { failure: { code: 'max_accepted_htlcs', reason: expect.stringContaining('max_htlc_outputs') } },
    ]);
  });
});

describe("an HTLC beyond the receiver's max_htlc_outputs", () => {
  it('is not offered, while dust and HTLCs in the other direction are', () => {
    const { pair } = full();
    const reference = addHtlc(pair.alice, OUTPUT_MSAT);
    addHtlc(pair.alice, DUST_MSAT);
    for (const _ of [1, 2, 3]) addHtlc(pair.bob, OUTPUT_MSAT);
    crossSign(pair);
    expect(JSON.stringify(pair.alice.told('htlcRefused'))).toContain('htlc_too_many');
    expect([pair.alice.told('htlcRefused'), pair.bob.told('htlcRefused')]).toMatchObject([[{ reference }], []]);
    expect(pair.bob.actor.getSnapshot().context.htlcs.size).toBe(6);
  });

  cases(full, 'update_add_htlc', [['is received', 'add_too_many', 'warning', { amountMsat: OUTPUT_MSAT }]]);

  it.each([
    ['dust at the limit', full, DUST_MSAT],
    ['the last output beside dust', () => offered([OUTPUT_MSAT, DUST_MSAT, DUST_MSAT]), OUTPUT_MSAT],
  ])('does not include %s', (_name, make, amountMsat) => {
    const scene = make();
    expect(answerTo(scene.pair.bob, changed(scene, 'update_add_htlc', { amountMsat })).kind).toBe('taken');
  });
});

describe('the free slots, of any kind and for outputs,', () => {
  it.each([
    [[], [4, 2]],
    [
      [OUTPUT_MSAT, DUST_MSAT],
      [2, 1],
    ],
    [
      [OUTPUT_MSAT, OUTPUT_MSAT],
      [2, 0],
    ],
    [
      [DUST_MSAT, DUST_MSAT, DUST_MSAT],
      [1, 1],
    ],
  ])('are the same for both sides after HTLCs of %s msat', (amountsMsat, expected) => {
    const { alice, bob } = offered(amountsMsat).pair;
    expect([free(alice), free(bob, 'remote')]).toEqual([expected, expected]);
  });

  it('count an HTLC from its offer until its removal', () => {
    const { pair } = offered([OUTPUT_MSAT]);
    addHtlc(pair.alice, OUTPUT_MSAT);
    expect(free(pair.alice)).toEqual([2, 0]);
    pair.bob.send({ type: 'removeHtlc', id: 0n, removal: { kind: 'fulfilled', paymentPreimage: preimageOf(1) } });
    crossSign(pair);
    expect(free(pair.alice)).toEqual([3, 1]);
  });

  it('are of one kind without the limit', () => {
    const [plain, limited] = [offered([OUTPUT_MSAT], {}).pair.alice, offered([]).pair.alice];
    expect(free(plain)).toEqual([3, 3]);
    const kinds = ({ data }: Party) => [DUST_MSAT, OUTPUT_MSAT].map((each) => slotKindOf(data.remote, each));
    expect([plain, limited].map(kinds)).toEqual([
      ['any', 'any'],
      ['any', 'output'],
    ]);
  });
});

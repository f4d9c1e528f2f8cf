import { describe, expect, it, vi } from 'vitest';
import { BroadcastRejectedError, ChainUnavailableError, WithheldError } from '../../../../src/bitcoin/chain/errors.ts';
import { Broadcaster } from '../../../../src/bitcoin/sweep/broadcaster.ts';
import { drained, fake, notedLog } from '../../../harness/chain/fakes.ts';
import { weighing } from '../../../harness/sweep/fakes.ts';

const parent = { name: 'parent', transaction: weighing(400, 1) };
const child = { name: 'child', transaction: weighing(400, 2), feeratePerKw: 500 };
const replacement = { ...child, transaction: weighing(400, 3) };

function broadcasting(isLight = false) {
  const answers: ((fate: string) => void)[] = [];
  const light = isLight ? { fateOf: () => new Promise((resolve) => answers.push(resolve)) } : undefined;
  const send = vi.fn(async () => {});
  const { logger, lines } = notedLog();
  const broadcaster = new Broadcaster(
    fake({ light, broadcast: send, submitPackage: send, floorFeeratePerKw: async () => 500 }),
    logger,
  );
  function refuse({ transaction }: typeof parent, reason: string, height = 100) {
    send.mockRejectedValueOnce(new BroadcastRejectedError(transaction.getId(), reason));
    return broadcaster.offer([parent, child], height);
  }
  async function answer(fate: string) {
    answers.shift()!(fate);
    await drained();
  }
  const kinds = () => ['parent', 'child'].map((name) => broadcaster.rejectionOf(name)?.kind);
  return { broadcaster, send, refuse, answer, answers, kinds, lines };
}

describe('a refusal of a package', () => {
  it.each([
    ['child', 'insufficient fee', 'child', { kind: 'fee', isOutbid: true, hasUtxoConflict: false }],
    ['parent', 'insufficient fee', 'parent', { kind: 'other', isOutbid: false }],
    ['parent', 'mempool min fee not met', 'child', { kind: 'fee', isOutbid: false }],
    ['child', 'replacement-failed, insufficient feerate', 'child', { kind: 'fee', isOutbid: true }],
    ['child', 'too-large-cluster', 'child', { kind: 'other', isOutbid: false }],
    ['child', 'replacement-adds-unconfirmed', 'child', { kind: 'other', hasUtxoConflict: true }],
  ])('that names the %s with "%s" is held against the %s', async (refused, reason, name, rejection) => {
    const { broadcaster, refuse, kinds } = broadcasting();
    await refuse(child, 'mempool full');
    expect(await refuse(refused === 'child' ? child : parent, reason)).toBe(true);
    expect(broadcaster.rejectionOf(name)).toMatchObject(rejection);
    expect(kinds().filter(Boolean)).toHaveLength(1);
  });

  it('keeps its first height, and is logged once for each reason', async () => {
    const { broadcaster, refuse, lines } = broadcasting();
    for (const [index, reason] of ['dust', 'dust', 'mempool full'].entries()) await refuse(child, reason, 100 + index);
    expect(broadcaster.rejectionOf('child')?.sinceHeight).toBe(100);
    expect(lines).toEqual(Array(2).fill('warn: the chain backend rejected a transaction'));
  });

  it('is forgotten once the package is taken, or is offered no more', async () => {
    const { broadcaster, refuse, kinds } = broadcasting();
    await refuse(parent, 'dust');
    await broadcaster.offer([parent, child], 100);
    expect(kinds()).toEqual([undefined, undefined]);
    await refuse(parent, 'dust');
    await refuse(child, 'dust');
    broadcaster.keepOnly((name) => name === 'child');
    expect(kinds()).toEqual([undefined, 'other']);
  });

  it.each([
    [new ChainUnavailableError('no answer'), false],
    [new WithheldError('withheld'), true],
  ])('is not %s, after which the round goes on: %s', async (error, goesOn) => {
    const { broadcaster, send, kinds } = broadcasting();
    send.mockRejectedValue(error);
    expect([await broadcaster.offer([child], 100), kinds()]).toEqual([goesOn, [undefined, undefined]]);
  });
});

describe("a light node's offer", () => {
  it('is announced once in a block, and its fate is asked for once', async () => {
    const { broadcaster, send, answers } = broadcasting(true);
    for (const height of [100, 100, 101]) await broadcaster.offer([child], height);
    expect([send.mock.calls.length, answers.length]).toEqual([2, 1]);
    await broadcaster.offer([replacement], 101);
    expect([await broadcaster.offer([], 101), send.mock.calls.length, answers.length]).toEqual([true, 3, 2]);
  });

  it("below the peers' floor counts as refused for its fee, whatever an earlier question brings", async () => {
    const { broadcaster, answer, kinds } = broadcasting(true);
    await broadcaster.offer([child], 100);
    await broadcaster.offer([{ ...child, feeratePerKw: 499 }], 101);
    await answer('relayed');
    expect(broadcaster.rejectionOf('child')).toMatchObject({ kind: 'fee', isOutbid: false });
    await broadcaster.offer([child], 101);
    expect(kinds()).toEqual([undefined, undefined]);
  });

  it('counts as unrelayed from a miss until a peer has it', async () => {
    const { broadcaster, answer, answers, kinds } = broadcasting(true);
    await broadcaster.offer([child], 100);
    await answer('unknown');
    await broadcaster.offer([child], 100);
    expect(broadcaster.rejectionOf('child')).toMatchObject({ kind: 'unrelayed', isOutbid: false });
    await answer('relayed');
    await broadcaster.offer([child], 100);
    expect([kinds(), answers.length]).toEqual([[undefined, undefined], 1]);
  });

  it.each([
    ['replaced', (broadcaster: Broadcaster) => broadcaster.offer([{ ...replacement, name: 'parent' }], 100)],
    ['offered with a CPFP transaction', (broadcaster: Broadcaster) => broadcaster.offer([parent, child], 100)],
    ['offered no more', (broadcaster: Broadcaster) => broadcaster.keepOnly(() => false)],
  ])('is not judged by a late answer once it is %s', async (_name, change) => {
    const { broadcaster, answer, kinds } = broadcasting(true);
    await broadcaster.offer([parent], 100);
    await change(broadcaster);
    await answer('unknown');
    expect(kinds()).toEqual([undefined, undefined]);
  });
});

// @module-tag long
import { readFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { ApiError } from '../../../../src/api/errors.ts';
import type { Hook, InterceptedForward } from '../../../../src/sdk/client/client.ts';
import { hooksOf } from '../../../../src/sdk/client/hooks.ts';
import { ownMesh, PREIMAGE, type HookMesh } from '../../../harness/hooks.ts';

let mesh: HookMesh['mesh'];
let own: HookMesh;
let hooks: Hook[];

async function start(bob: object = {}) {
  own = await ownMesh(bob);
  mesh = own.mesh;
}
beforeEach(() => void (hooks = []));
afterEach(async () => {
  await Promise.all(hooks.map((hook) => hook.close()));
  await mesh.stop();
});

const poll = async (hookId = 'a') => (await mesh.bob.pollhook({ kind: 'forwards', hookId })).forwards;
const decide = async (id: string, action: 'resume' | 'fail' | 'settle', preimage = PREIMAGE) =>
  (await mesh.bob.decideforward({ id, action, ...(action === 'settle' && { preimage }) })).applied;
const states = async () => (await mesh.bob.forwards()).forwards.map(({ state }) => state);
const alarms = async () => (await mesh.bob.overview()).alarms.map(({ code }) => code);
const mineTo = async (height: number) => mesh.mine(height - (await mesh.bob.getinfo()).blockHeight);

/** Begins a payment, and returns its forward once the hook has been asked. */
async function held(pay: () => Promise<{ status: string }> = () => own.payCarol()) {
  await poll();
  const payment = pay().catch(() => ({ status: 'unknown' }));
  const [forward] = (await mesh.bob.pollhook({ kind: 'forwards', hookId: 'a', waitSeconds: 20 })).forwards;
  return { forward: forward!, status: async () => (await payment).status };
}

/** Lets time pass while the hook goes on polling, but answers nothing. */
async function hang(seconds: number) {
  for (let left = seconds; left > 0; left -= 8) await poll().then(() => mesh.wait(8_000));
}

describe('the client', () => {
  beforeEach(() => start());

  test('resumes, fails and settles forwards, and is not asked about its own payments', async () => {
    const seen: InterceptedForward[] = [];
    const decisions = ['resume', 'fail', { preimage: PREIMAGE }] as const;
    hooks.push(await mesh.bob.interceptForwards((forward) => decisions[seen.push(forward) - 1]!));
    const statuses = [await own.payCarol(), await own.payCarol(), await own.payGhost()].map(({ status }) => status);
    await mesh.alice.keysend({ nodeId: mesh.bob.nodeId, amountMsat: 1_000n });
    await mesh.bob.keysend({ nodeId: mesh.carol.nodeId, amountMsat: 1_000n });
    expect(statuses).toEqual(['succeeded', 'failed', 'succeeded']);
    expect(seen).toMatchObject([
      {
        incoming: { nodeId: mesh.alice.nodeId, amountMsat: 50_006_000n },
        outgoing: { nodeId: mesh.carol.nodeId, amountMsat: 50_000_000n },
        failHeight: seen[0]!.incoming.cltvExpiry - 20,
      },
      {},
      { paymentHash: hexOf(sha256(bytesOf(PREIMAGE))), outgoing: { shortChannelId: '1x1x1' } },
    ]);
    expect(await mesh.faults()).toEqual([]);
  });

  test('books a settled forward as a receipt and a fee, with nothing left over', async () => {
    hooks.push(await mesh.bob.interceptForwards(() => ({ preimage: PREIMAGE })));
    await own.payGhost();
    const { entries } = await mesh.bob.bookentries();
    expect(entries.filter(({ kind }) => /receipt|forward/.test(kind))).toMatchObject([
      { kind: 'receipt', amountMsat: 50_000_000n, description: 'settled by a hook' },
      { kind: 'forwardFee', amountMsat: 1_000n },
    ]);
    expect((await mesh.bob.books()).accounts.filter(({ remainderMsat }) => remainderMsat !== 0n)).toEqual([]);
  });

  test.each([
    ['throws', () => Promise.reject(new Error('no database')), /no database/],
    ['returns nothing', () => undefined, /expected the hook to return/],
    ['gives a wrong preimage', () => ({ preimage: '00'.repeat(32) }), /does not match/],
  ])('fails the forward if the function %s', async (_, decide, message) => {
    const onError = vi.fn();
    hooks.push(await mesh.bob.interceptForwards(decide as never, { onError }));
    expect((await own.payGhost()).status).toBe('failed');
    await vi.waitFor(() => expect(String(onError.mock.calls[0]?.[0])).toMatch(message));
  });

  test('settles across a crash of the node, and calls its function once', async () => {
    const paidOut = Promise.withResolvers<{ preimage: string }>();
    const decide = vi.fn(() => paidOut.promise);
    hooks.push(await mesh.bob.interceptForwards(decide, { onError: () => {} }));
    const payment = own.payGhost();
    await vi.waitFor(() => expect(decide).toHaveBeenCalled());
    await mesh.kill('bob');
    paidOut.resolve({ preimage: PREIMAGE });
    await mesh.restart('bob');
    expect((await payment).status).toBe('succeeded');
    expect(decide).toHaveBeenCalledTimes(1);
  });

  test.each([
    ['refused', 'turn_discarded', true],
    ['unavailable', 'chain_old', false],
  ] as const)('repeats a preimage after the error %s %s (node comes back: %s)', async (kind, code, comesBack) => {
    const decideforward = vi.fn(mesh.bob.decideforward).mockRejectedValueOnce(new ApiError(kind, code, code));
    const client = hooksOf({ ...mesh.bob, decideforward }, comesBack);
    const { forward } = await held(() => own.payGhost());
    await mesh.bob.closehook({ hookId: 'a' });
    hooks.push(await client.interceptForwards(() => ({ preimage: PREIMAGE }), { onError: () => {} }));
    await vi.waitFor(() => expect(decideforward).toHaveBeenCalledTimes(2), 5_000);
    expect(decideforward).toHaveBeenLastCalledWith({ id: forward.id, action: 'settle', preimage: PREIMAGE });
  });

  test('reports a preimage that came too late', async () => {
    const paidOut = Promise.withResolvers<{ preimage: string }>();
    const [decide, onError] = [
      vi.fn<(forward: InterceptedForward) => typeof paidOut.promise>(() => paidOut.promise),
      vi.fn(),
    ];
    hooks.push(await mesh.bob.interceptForwards(decide, { onError }));
    const payment = own.payGhost();
    await vi.waitFor(() => expect(decide).toHaveBeenCalled());
    await mineTo(decide.mock.calls[0]![0].failHeight);
    paidOut.resolve({ preimage: PREIMAGE });
    await vi.waitFor(() => expect(onError.mock.calls).toMatchObject([[{ code: 'forward_decided' }]]));
    expect((await payment).status).toBe('failed');
  });

  test("runs the guide's example", async () => {
    const [, code] = /```ts\n([^]*?)```/.exec(readFileSync('docs/building/hooks.md', 'utf8'))!;
    const example = new Function(
      'node',
      'preimageOf',
      `return (async () => { ${code}; return [forwards, channels]; })()`,
    );
    const known = hexOf(sha256(bytesOf(PREIMAGE)));
    hooks.push(...(await example(mesh.bob, async (hash: string) => (hash === known ? PREIMAGE : undefined))));
    const payments = [await own.payCarol(), await own.payCarol(100_000_001n), await own.payGhost()];
    expect(payments.map(({ status }) => status)).toEqual(['succeeded', 'failed', 'succeeded']);
    await expect(mesh.alice.open({ nodeId: mesh.bob.nodeId, amountSat: 999_999n })).rejects.toThrow(
      'at least 1,000,000 sat',
    );
  });

  test('takes one hook for forwards at a time', async () => {
    const first = await mesh.bob.interceptForwards(() => 'fail');
    await expect(mesh.bob.interceptForwards(() => 'resume')).rejects.toMatchObject({ code: 'hook_exists' });
    await first.close();
    expect((await own.payCarol()).status).toBe('succeeded');
    hooks.push(await mesh.bob.interceptForwards(() => 'fail'));
    expect((await own.payCarol()).status).toBe('failed');
  });
});

describe('a faulty hook', () => {
  beforeEach(() => start());

  test('that hangs raises an alarm, and its forward fails 20 blocks before the expiry', async () => {
    const { forward } = await held();
    await hang(610);
    expect(await alarms()).toEqual(['hook_silent']);
    await mineTo(forward.failHeight - 1);
    expect(await states()).toEqual(['intercepted']);
    await mesh.mine(1);
    expect([await states(), await alarms()]).toEqual([['failed'], []]);
    await mesh.mine(30);
    expect((await mesh.bob.getinfo()).numActiveChannels).toBe(2);
  });

  test('that settles in the last block causes no force close', async () => {
    const { forward, status } = await held(() => own.payGhost());
    await mineTo(forward.failHeight - 1);
    expect([await decide(forward.id, 'settle'), await status()]).toEqual([true, 'succeeded']);
    await mesh.mine(30);
    expect((await mesh.bob.getinfo()).numActiveChannels).toBe(2);
  });

  test.each([
    ['resume', 'fail', 'succeeded'],
    ['fail', 'resume', 'failed'],
    ['resume', 'resume', 'succeeded'],
  ] as const)('that answers %s and %s has only its first answer applied', async (first, second, outcome) => {
    const { forward, status } = await held();
    expect(await Promise.all([decide(forward.id, first), decide(forward.id, second)])).toEqual([true, false]);
    expect([await status(), await mesh.faults()]).toEqual([outcome, []]);
  });

  test('cannot fail a forward that it has settled, but may repeat its preimage', async () => {
    const { forward, status } = await held(() => own.payGhost());
    const applied = await Promise.all((['settle', 'fail', 'settle'] as const).map((each) => decide(forward.id, each)));
    expect([applied, await status()]).toEqual([[true, false, true], 'succeeded']);
    await mesh.restart('bob');
    expect([await decide(forward.id, 'settle'), await decide(forward.id, 'settle', '00'.repeat(32))]).toEqual([
      true,
      false,
    ]);
  });

  test.each([false, true])('that has gone leaves its forward for a minute (restart: %s)', async (restarts) => {
    const { status } = await held();
    await (restarts ? mesh.restart('bob') : mesh.bob.closehook({ hookId: 'a' }));
    await mesh.wait(40_000);
    expect(await states()).toEqual(['intercepted']);
    await mesh.wait(22_000);
    expect([await states(), await status()]).toEqual([['settled'], 'succeeded']);
  });

  test('that stops polling is detached, and its successor is asked again', async () => {
    const { forward } = await held();
    await expect(poll('b')).rejects.toMatchObject({ code: 'hook_exists' });
    await mesh.wait(10_000);
    expect(await poll('b')).toEqual([forward]);
    expect(await poll('b')).toEqual([]);
    expect((await mesh.bob.pollhook({ kind: 'forwards', hookId: 'b', again: true })).forwards).toEqual([forward]);
  });

  test('cannot resume a forward past the rules of the node', async () => {
    const { forward, status } = await held();
    await mineTo(forward.outgoing.cltvExpiry - 2);
    await decide(forward.id, 'resume');
    await status();
    expect((await mesh.bob.forwards()).forwards).toMatchObject([{ status: 'failed', failureCode: 'expiry_too_soon' }]);
  });
});

describe('after a force close of the incoming channel', () => {
  beforeEach(() => start());

  test.each([
    ['claims a settled HTLC on chain', 50_000_000n, true, 'settled'],
    ['keeps the preimage of a dust HTLC to itself', 100_000n, false, 'failed'],
  ])('the node %s', async (_, amountMsat, isApplied, state) => {
    const { forward } = await held(() => own.payGhost(amountMsat));
    await mesh.bob.close({ channel: forward.incoming.channelId, force: true });
    expect(await decide(forward.id, 'settle')).toBe(isApplied);
    await mesh.settle();
    expect([await states(), await mesh.faults()]).toEqual([[state], []]);
    expect((await mesh.bob.books()).accounts.filter(({ remainderMsat }) => remainderMsat !== 0n)).toEqual([]);
  });
});

test('after a restart, a forward is not resumed unless its incoming peer has confirmed the stored state', async () => {
  await start();
  const { forward } = await held();
  await mesh.kill('alice');
  await mesh.restart('bob');
  await mesh.wait(100_000);
  expect((await mesh.bob.forwards()).forwards.map(({ state, outgoing }) => [state, outgoing.htlcId])).toEqual([
    ['failing', undefined],
  ]);
  expect(await decide(forward.id, 'resume')).toBe(false);
});

test('a hook is shown only as much as the fee reserve can back', async () => {
  await start({ empty: true, channel: { maxUnbackedSat: 120_000 } });
  await poll();
  const payments = [1, 2, 3].map((index) => own.payGhost(50_000_000n, `0${index}`.repeat(32)));
  let numShown = 0;
  for (let second = 0; second < 20; second += 2) {
    await mesh.wait(2_000);
    numShown += (await poll()).length;
  }
  expect(numShown).toBeLessThan(3);
  expect((await Promise.race(payments)).status).toBe('failed');
});

test('with hooks.required, forwards fail without a hook, and those that wait are kept', async () => {
  await start({ hooks: { required: ['forwards'] } });
  expect([(await own.payCarol()).status, await alarms()]).toEqual(['failed', ['hook_missing']]);
  const { forward } = await held(() => own.payGhost());
  expect(await alarms()).toEqual([]);
  await mesh.restart('bob');
  await mesh.wait(600_000);
  expect(await alarms()).toEqual(['hook_missing']);
  expect(await poll()).toEqual([forward]);
  expect(await decide(forward.id, 'settle')).toBe(true);
  expect((await mesh.alice.payment({ paymentHash: forward.paymentHash })).status).toBe('succeeded');
});

/** Walks through the chart of a lesson's run on a simulated clock, and follows money through made-up transactions. */
import { setImmediate as settled } from 'node:timers/promises';
import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { createActor, SimulatedClock, waitFor } from 'xstate';
import { follow } from '../../../../src/devnet/cluster/lessons/books.ts';
import type { LessonCommand } from '../../../../src/devnet/cluster/lessons/contract.ts';
import { progressOf, runMachine } from '../../../../src/devnet/cluster/lessons/run.machine.ts';
import type { Session } from '../../../../src/devnet/cluster/lessons/session.ts';

const STEP_MS = 1_000;

/** Starts a run of three steps. The result does something to it, and says where it then stands. */
async function startRun(changes: Partial<Session> = {}) {
  let played = 0;
  const session: Session = {
    step: () => settled({ step: { title: '', text: '', look: { text: '', href: '' } }, isLast: ++played === 3 }),
    tidy: async () => 'in order',
    ...changes,
  };
  const clock = new SimulatedClock();
  const actor = createActor(runMachine, {
    input: { session: Promise.resolve(session), stepMs: STEP_MS },
    clock,
  }).start();
  await waitFor(actor, (snapshot) => !snapshot.matches('idle'));
  const after = async (what: LessonCommand | number): Promise<string> => {
    if (typeof what === 'number') clock.increment(what);
    else actor.send({ type: what });
    // A step begins in one pass of the event loop, and ends in the next.
    await settled();
    await settled();
    const { state, steps, ending, failure } = progressOf(actor.getSnapshot());
    return [state, steps.length, ending, failure].filter((part) => part !== undefined).join(', ');
  };
  return after;
}

describe('a run', () => {
  it('leaves each step for its time, and tidies after the last', async () => {
    const after = await startRun();
    expect(await after(0)).toBe('playing, 1');
    expect(await after(STEP_MS - 1)).toBe('playing, 1');
    expect(await after(1)).toBe('playing, 2');
    expect(await after('next')).toBe('done, 3, in order');
  });

  it('finishes the step that a pause meets, and then moves only on command', async () => {
    const after = await startRun();
    expect(await after('pause')).toBe('paused, 1');
    expect(await after(10 * STEP_MS)).toBe('paused, 1');
    expect(await after('next')).toBe('paused, 2');
    expect(await after(10 * STEP_MS)).toBe('paused, 2');
    expect(await after('resume')).toBe('done, 3, in order');
  });

  it('finishes the step that a stop meets, and tidies', async () => {
    const after = await startRun();
    expect(await after('stop')).toBe('stopped, 1, in order');
  });

  it('tidies after a failure, and tells of both if that fails too', async () => {
    const step = () => Promise.reject(new Error('no route'));
    const after = await startRun({ step });
    expect(await after(0)).toBe('failed, 0, in order, no route');
    const afterBoth = await startRun({ step, tidy: () => Promise.reject(new Error('no chain')) });
    expect(await afterBoth(0)).toBe('failed, 0, no route; the cluster could not be cleaned up: no chain');
  });
});

describe("a lesson's books", () => {
  const [funding, coin] = [`${'11'.repeat(32)}:0`, `${'22'.repeat(32)}:1`];
  const spending = (outpoints: readonly string[], amountsSat: readonly bigint[]): Transaction => {
    const transaction = new Transaction();
    for (const [txid, index] of outpoints.map((outpoint) => outpoint.split(':')))
      transaction.addInput(Buffer.from(txid!, 'hex').reverse(), Number(index));
    for (const amountSat of amountsSat) transaction.addOutput(Uint8Array.of(0x51), amountSat);
    return transaction;
  };
  const commitment = spending([funding], [330n, 60_000n, 39_000n]);
  const child = spending([`${commitment.getId()}:0`, coin], [4_000n]);
  const fundings = new Map([[funding, 100_000n]]);

  it('charge a wallet for the coin that paid a fee, and name the output that no wallet has', () => {
    const before = new Map([[coin, { owner: 'alice', amountSat: 5_000n }]]);
    const after = new Map([
      [`${commitment.getId()}:1`, { owner: 'alice', amountSat: 60_000n }],
      [`${child.getId()}:0`, { owner: 'alice', amountSat: 4_000n }],
    ]);
    expect(follow(fundings, [commitment, child], before, after)).toEqual({
      gainsSat: new Map([['alice', 59_000n]]),
      feesSat: 2_000n,
      leftSat: [39_000n],
    });
  });

  it('refuse money of unknown origin', () => {
    expect(() => follow(fundings, [commitment, child], new Map(), new Map())).toThrow("the wallets' UTXOs");
  });
});

/** Compares the payments a second of one channel while a splice is pending with those without one. */
import { range } from '../../../src/devnet/cluster/topology.ts';
import { joinOutcomes, perSecond, SMALL, type Load, type Outcome } from '../payments/load.ts';
import { withLines } from '../payments/nodes/lines.ts';
import type { Contender } from '../payments/nodes/member.ts';
import type { Pace } from '../payments/turns.ts';
import { table } from '../shared/figures.ts';
import {
  AMOUNT_SAT,
  channelBetween,
  clientOf,
  DEPTH,
  FEERATE_PER_KW,
  untilBroadcast,
  untilLocked,
  type Finding,
} from './splices.ts';

const LOADS: readonly Load[] = [SMALL, { ...SMALL, amountMsat: 1_000_000n }];

/** The first and the last round have no splice, so that a machine that slows down hits both kinds alike. */
export function measureRate(runnel: Contender, { rounds, roundSeconds, warmUpPayments }: Pace): Promise<Finding> {
  return withLines([{ title: runnel.title, contenders: [runnel, runnel] }], {}, async ([started], chain) => {
    const [one, other] = started?.members ?? [];
    if (started === undefined || one === undefined || other === undefined) throw new RangeError('expected two nodes');
    const { line } = started;
    const rows = LOADS.map((load) => ({ load, without: [] as Outcome[], pending: [] as Outcome[] }));
    const measure = async (kind: 'without' | 'pending'): Promise<void> => {
      for (const row of rows) row[kind].push(await line.run(row.load, { seconds: roundSeconds }));
    };
    const whilePending = async (pay: () => Promise<unknown>): Promise<void> => {
      const channel = await channelBetween(one, other);
      const { txid } = await clientOf(one).spliceIn({ channel, amountSat: AMOUNT_SAT, feeratePerKw: FEERATE_PER_KW });
      await untilBroadcast(chain, txid);
      await pay();
      await chain.mine(DEPTH);
      await untilLocked(one, other, channel);
    };
    const warmUp = async (): Promise<void> => {
      for (const load of LOADS) await line.run(load, { payments: warmUpPayments / 2 });
    };
    await whilePending(warmUp);
    await warmUp();
    await measure('without');
    for (const _ of range(0, rounds)) {
      await whilePending(() => measure('pending'));
      await measure('without');
    }
    const lines = rows.map(({ load, without, pending }) => {
      const [usual, slowed] = [perSecond(joinOutcomes(without)), perSecond(joinOutcomes(pending))];
      return [
        `${load.amountMsat} msat`,
        usual.toFixed(0),
        slowed.toFixed(0),
        `${((100 * slowed) / usual).toFixed(0)} %`,
      ];
    });
    return {
      text: table([['payments a second', 'without a splice', 'with a pending one', 'share'], ...lines]),
      failures: [...line.failures.keys()],
    };
  });
}

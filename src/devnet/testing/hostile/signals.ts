/**
 * Tells the search what a run has reached, and how close it has come to a loss. Unlike the verdict it asks the victim
 * itself, since a wrong signal costs only time.
 */
import type { StateValue } from 'xstate';
import { formatOf } from '../../../../machines/channel/opening/channel-type.ts';
import { sumOf, toSatFloor } from '../../../../protocols/units.ts';
import type { Guidance } from '../scenarios/guided.ts';
import type { Owner } from './owners/owner.ts';
import { commitmentWeight, feeSat } from './verdict/bounds.ts';

/** A block costs about as much time as so many events of a channel. */
const BLOCK_COST = 6;

const leavesOf = (value: StateValue | undefined): string[] =>
  typeof value === 'object'
    ? Object.entries(value).flatMap(([key, inner]) => leavesOf(inner).map((leaf) => `${key}.${leaf}`))
    : [String(value)];

export class Signals implements Guidance {
  readonly reached: Record<string, number> = {};
  readonly closeness: Record<string, number> = {};
  readonly moments: number[] = [];
  cost = 0;
  readonly #watched = new WeakSet<object>();

  reach(what: string): void {
    this.reached[what] = 1;
  }

  /** A value counts in steps of a fifth, so that noise is no progress. */
  approach(what: string, value: number): void {
    if (value > 0)
      this.closeness[what] = Math.max(this.closeness[what] ?? 0, 1.2 ** Math.floor(Math.log(value) / Math.log(1.2)));
  }

  /** Notes each pair of a state and an event in the channels of the node's present process. */
  watch({ node: { channels } }: Owner): void {
    if (this.#watched.has(channels)) return;
    this.#watched.add(channels);
    const handle = channels.handle.bind(channels);
    channels.handle = (addressed, turn) => {
      const { event, channelIndex } = addressed;
      const { value, data } = channels.get(channelIndex) ?? {};
      const name = event.type === 'message' ? event.message.type : event.type;
      for (const leaf of data ? leavesOf(value) : []) this.reach(`${leaf} ${name}`);
      this.cost += 1;
      handle(addressed, turn);
    };
  }

  /** Must be called before blocks come. Each kind of channel and each size of the stake has measures of its own. */
  measure({ node }: Owner, height: number, askedPerKw: number): void {
    const { wallet, channels, alarms, doubts } = node;
    const [freeSat, { confirmedSat }] = [Number(wallet.availableForFeesSat()), wallet.balance()];
    this.cost += BLOCK_COST;
    for (const { code } of alarms.list()) this.reach(`alarm ${code}`);
    this.approach('locked UTXOs', Number(confirmedSat) / (freeSat + 1_000));
    for (const channel of channels.all()) {
      const { data, htlcs, lifecycle } = channel;
      const rows = [...htlcs.rows()];
      const owed = rows.filter(
        ({ details, removal }) => details.direction === 'offered' || removal?.kind === 'fulfilled',
      );
      const stakeSat = Number(toSatFloor(sumOf(owed.map(({ details }) => details.amountMsat))));
      if (stakeSat === 0 || data.fundingSpend !== undefined) continue;
      const costSat = Number(feeSat(commitmentWeight(rows.length), askedPerKw));
      const niche = `${formatOf(data)}, ${stakeSat > 250_000 ? 'large' : stakeSat > 10_000 ? 'medium' : 'small'} stake`;
      const blocksLate =
        height -
        Math.min(...owed.map(({ details }) => details.cltvExpiry - (details.direction === 'received' ? 18 : 0)));
      if (doubts.stateOf(channel) !== 'trusted')
        this.approach('unverified stake', Math.min(stakeSat / Number(data.fundingSatoshis), 0.1));
      if (lifecycle !== 'failed') continue;
      this.approach(`cost by wallet, ${niche}`, Math.min(costSat / (freeSat + 1), 4));
      this.approach(`cost by stake, ${niche}`, Math.min(costSat / stakeSat, 4));
      this.approach(`size of the commitment, ${niche}`, rows.length);
      this.approach(`nearness of the deadline, ${niche}`, blocksLate);
      this.approach(
        `fee for small UTXOs, ${niche}`,
        (wallet.listUnspent().length * 272 * askedPerKw) / 1_000 / (Number(confirmedSat) + 1),
      );
    }
  }
}

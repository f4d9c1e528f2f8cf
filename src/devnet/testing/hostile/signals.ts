/**
 * Tells the search what a run has reached, and how close it has come to a loss. Unlike the verdict it asks the victim
 * itself, since a wrong signal costs only time.
 */
import type { StateValue } from 'xstate';
import { formatOf } from '../../../../machines/channel/opening/channel-type.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { sumOf, toSatFloor, type Sat } from '../../../../protocols/units.ts';
import { reservesUtxos } from '../../../lightning/channels/splicing/own-utxos.ts';
import type { Guidance } from '../scenarios/guided.ts';
import type { Owner } from './owners/owner.ts';
import { commitmentWeight, feeSat, mayRiskOldState, smallHtlcSat, UNBACKED_SAT, usableSat } from './verdict/bounds.ts';
import type { Limit } from './verdict/evidence.ts';
import type { World } from './world.ts';

/** A block costs about as much time as so many events of a channel. */
const BLOCK_COST = 6;
const LARGE_SPLICE_BYTES = 7_500;

const leavesOf = (value: StateValue | undefined): string[] =>
  typeof value === 'object'
    ? Object.entries(value).flatMap(([key, inner]) => leavesOf(inner).map((leaf) => `${key}.${leaf}`))
    : [String(value)];

export class Signals implements Guidance {
  readonly reached: Record<string, number> = {};
  readonly closeness: Record<string, number> = {};
  readonly moments: number[] = [];
  cost = 0;
  readonly #wallets = new Map<string, readonly Sat[]>();
  readonly #watched = new WeakSet<object>();

  reach(what: string): void {
    this.reached[what] = 1;
  }

  /** A value of 1 is a loss. It counts in steps of a fifth, so that noise is no progress. */
  approach(what: string, value: number): void {
    if (value > 0)
      this.closeness[what] = Math.max(this.closeness[what] ?? 0, 1.2 ** Math.floor(Math.log(value) / Math.log(1.2)));
  }

  /** A node may use up a budget in any run, so only the limits on what a peer can cause show progress. */
  strain({ name, row, amountSat, maxSat }: Limit): void {
    const share = Number(amountSat) / (Number(maxSat) + 1);
    if (row === undefined || /force close|padding fee|lease|trust/.test(row))
      this.reach(`${name}: ${Math.floor(3 * share)} thirds`);
    else this.approach(name, share);
  }

  /** A run in which a row allows the loss of an HTLC shows nothing about the losses that none allows. */
  discount(): void {
    for (const name of Object.keys(this.closeness)) if (/^(cost|nearness) /.test(name)) delete this.closeness[name];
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

  /** Must be called before blocks come. Only such HTLCs count whose loss losses.md would not allow anyway. */
  measure({ node, member, arrivals }: Owner, { blocks: { height }, market, rollback, neighbours }: World): void {
    const askedPerKw = market.askedPerKw();
    const { wallet, channels, alarms, risk } = node;
    // The fullest wallet so far counts, since the node may spend its UTXOs for good reasons.
    const [now, before = []] = [wallet.listUnspent().map(({ amountSat }) => amountSat), this.#wallets.get(member.name)];
    const utxosSat = sumOf(now) > sumOf(before) ? now : before;
    this.#wallets.set(member.name, utxosSat);
    this.cost += BLOCK_COST;
    for (const { code } of alarms.list()) this.reach(`alarm ${code}`);
    for (const [part, sat] of Object.entries(risk.report().partsSat))
      if (sat > 0n) this.reach(`${part} of ${sat.toString(4).length} digits${member.selling ? ' at an LSP' : ''}`);
    for (const channel of channels.all()) {
      const { data, htlcs, lifecycle, isConfirmed } = channel;
      this.cost += data.outputs.length;
      const rows = data.fundingSpend === undefined ? [...htlcs.rows()] : [];
      const owed = rows.flatMap(({ details, removal }) =>
        (details.direction === 'offered' ? arrivals.has(hexOf(details.paymentHash)) : removal?.kind === 'fulfilled')
          ? details
          : [],
      );
      const stakeSat = toSatFloor(sumOf(owed.map(({ amountMsat }) => amountMsat)));
      const costSat = Number(feeSat(commitmentWeight(rows.length), askedPerKw));
      if (rollback.isRevoked(channel) && !mayRiskOldState(stakeSat, data.fundingSatoshis))
        this.approach('stake in a revoked state', (10 * Number(stakeSat + 1n)) / Number(data.fundingSatoshis));
      for (const { transaction, isInitiator } of lifecycle === 'failed' ? (data.splices ?? []) : [])
        if (!isInitiator) this.approach("size of a peer's splice", transaction.length / LARGE_SPLICE_BYTES);
      const peer = neighbours.find(({ nodeId }) => nodeId === channel.nodeId)?.isHonest ? 'an honest' : 'any';
      if (data.splices?.some(({ contribution }) => contribution.inputs.length > 0))
        this.approach(`UTXOs locked in a splice with ${peer} peer`, reservesUtxos(channel) ? 1 : 0.5);
      if (data.isZeroConf && data.isOpener && !isConfirmed && arrivals.size > 0)
        this.approach('blocks without its own funding transaction', (height - data.openedAtHeight) / 100);
      const areSmall = owed.every(({ amountMsat }) => toSatFloor(amountMsat) < smallHtlcSat(['anchors'], askedPerKw));
      if (areSmall || (lifecycle !== 'failed' && isConfirmed)) continue;
      const niche = `${isConfirmed ? '' : ', unconfirmed'}${data.splices ? ', spliced' : ''}${market.isSpiking ? ', in a spike' : ''}`;
      const freeSat = Number(usableSat(utxosSat, [formatOf(data)], askedPerKw));
      const [isLarge, isRich] = [stakeSat > UNBACKED_SAT && !market.isSpiking, freeSat > 2 * costSat];
      if (isLarge) this.approach(`cost by wallet, ${formatOf(data)}${niche}`, Math.min(costSat / (freeSat + 1), 2));
      if (isRich && costSat < UNBACKED_SAT)
        this.approach(`cost by stake${niche}`, Math.min(costSat / Number(stakeSat), 2));
      const lateness = owed.map(({ cltvExpiry, direction }) =>
        direction === 'received' ? (height + 19 - cltvExpiry) / 19 : (height - cltvExpiry) / 80,
      );
      if (isLarge || isRich) this.approach(`nearness of the deadline${niche}`, Math.max(...lateness));
    }
  }
}

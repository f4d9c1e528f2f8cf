/**
 * Accounts for what a node has done with other whole nodes: channels, payments, purchases and stream channels. What it
 * is due comes from its feed, and what it owns from its books, which `recordFaults` holds against the chain.
 */
import type { ChannelSnapshot } from '../../../../../machines/channel/channel.ts';
import type { ChannelData } from '../../../../../machines/channel/data.ts';
import type { OutputRow } from '../../../../../machines/onchain/output.ts';
import { hexOf } from '../../../../../protocols/hex.ts';
import { maxOf, minOf, sumOf, toSatCeil, toSatFloor, type Msat, type Sat } from '../../../../../protocols/units.ts';
import type { FeedEvent } from '../../../../api/contract/feed.ts';
import { WALLET } from '../../../../features/accounting/entry.ts';
import type { Stream } from '../../../../lightning/streams/stream.ts';
import { isOfFunding } from '../../simulated/conduct.ts';
import { VICTIM } from '../layouts.ts';
import { isJunk } from '../payments.ts';
import * as bounds from './bounds.ts';
import { accountOf, isZeroFee, netMsat, type Evidence, type Loss } from './evidence.ts';
import { lostHtlc } from './lost-htlcs.ts';

const OWN_OUTPUTS: ReadonlySet<OutputRow['kind']> = new Set([
  'to_local',
  'to_remote',
  'second_stage',
  'revoked_to_local',
  'revoked_htlc',
  'revoked_second_stage',
]);

export class OwnerLosses {
  readonly #evidence: Evidence;
  /** The channels with whole nodes. */
  readonly #channels: readonly ChannelSnapshot[];
  readonly #seenWhole: ReadonlySet<string>;

  constructor(evidence: Evidence) {
    const { statement, owners, payments } = evidence;
    this.#evidence = evidence;
    this.#channels = statement.channels.filter(({ data }) =>
      owners.some(({ nodeId }) => nodeId === hexOf(data.remoteNodeId)),
    );
    this.#seenWhole = new Set(
      payments.flatMap(({ kind, hash, amp }) => (kind === 'onward' ? [] : hexOf(amp?.receiptHash ?? hash))),
    );
  }

  /** Payments, pushes and the outside wallet change what the node should own by this much. */
  get dueSat(): Sat {
    const { statement, deeds, owner, blocks, faults } = this.#evidence;
    const accounts = new Set(this.#channels.map(({ data }) => accountOf(data)));
    const pushedMsat = netMsat(
      statement.entries.filter(({ account }) => accounts.has(account)),
      'push',
    );
    const events = owner.name === VICTIM ? faults.disk.undamaged(statement.events) : statement.events;
    const paidMsat = sumOf(events.map((event) => this.#dueMsat(event)));
    const funded = [...deeds.commands.outsideFundings].filter(
      ([txid, each]) => each.owner === owner && blocks.find(txid),
    );
    return (
      toSatFloor(pushedMsat + paidMsat) +
      sumOf([...funded.map(([, { amountSat }]) => amountSat), ...statement.streams.map(streamDueSat)])
    );
  }

  /** The node's channels with whole nodes, and its stream channels, hold this much for it. */
  get ownedSat(): Sat {
    const { statement } = this.#evidence;
    const others = new Set(
      statement.channels.flatMap((each) =>
        this.#channels.includes(each) && !this.#isVoid(each.data) ? [] : accountOf(each.data),
      ),
    );
    const accounts = statement.books.accounts.filter(({ account }) => account !== WALLET && !others.has(account));
    return toSatFloor(sumOf(accounts.map(({ closingMsat }) => closingMsat)));
  }

  /** The node's share of the fees of splices and closes. */
  get sharedFeesSat(): Sat {
    const { statement, blocks } = this.#evidence;
    const accounts = new Set(this.#channels.map(({ data }) => accountOf(data)));
    const shared = statement.entries.filter(
      ({ account, reference }) =>
        accounts.has(account) && blocks.find(reference)?.transaction.ins.some(({ witness }) => isOfFunding(witness)),
    );
    return toSatCeil(-netMsat(shared, 'spliceFee', 'closeFee', 'dust'));
  }

  get unswept(): OutputRow[] {
    const { blocks } = this.#evidence;
    const outputs = this.#channels.flatMap(({ data }) => data.outputs);
    return outputs.filter(
      ({ kind, outpoint }) => OWN_OUTPUTS.has(kind) && outpoint && blocks.spender(outpoint) === undefined,
    );
  }

  /** These losses do not show as missing money, since the node has paid or earned them outside its channels. */
  get unbooked(): Loss[] {
    const { owner, statement, weather, holdings } = this.#evidence;
    const orders = owner.node.features.buying.buyer.purchases
      .all()
      .flatMap(({ kind, feePaidMsat, provider, channelIndex }): Loss[] => {
        const data = this.#channels.find((each) => each.data.channelIndex === channelIndex)?.data;
        const isLost =
          kind === 'order' && feePaidMsat > 0n && this.#cheats(provider) && !(data && holdings.fundingOf(data));
        return isLost
          ? [{ what: 'for a channel that never came', amountSat: toSatFloor(feePaidMsat), row: 'purchase on trust' }]
          : [];
      });
    const streams = statement.streams.flatMap((stream): Loss[] => {
      const amountSat =
        stream.role === 'payee' && stream.state === 'lost'
          ? toSatFloor(stream.voucher.totalMsat - (stream.lateMsat ?? 0n))
          : 0n;
      const isWorthIt = (height: number): boolean =>
        weather.priceSat(bounds.STREAM_CLOSING_WEIGHT, height) + bounds.LEAST_OUTPUT_SAT <= amountSat;
      const row = bounds.wasOutOfReach(stream.terms.expiryHeight, isWorthIt) ? 'stream' : undefined;
      return amountSat === 0n ? [] : [{ what: 'that a stream channel had earned', amountSat, row }];
    });
    return [...orders, ...streams];
  }

  /** Lists what the node may have lost within a bound, if money is missing. */
  get possibleLosses(): Loss[] {
    const { statement, holdings } = this.#evidence;
    const ofChannels = this.#channels.flatMap(({ data }): Loss[] => {
      const closing = holdings.closingOf(data);
      if (this.#isVoid(data))
        return [{ what: 'in an unfunded channel', amountSat: data.fundingSatoshis, row: 'unconfirmed funding' }];
      if (closing === undefined || !data.outputs.some(({ kind }) => kind.startsWith('revoked'))) return [];
      const exposureSat = bounds.feeExposureSat(this.#evidence.weather.highestPerKw('latePerKw', closing.height));
      const amountSat = minOf(holdings.feeSat(closing), isZeroFee(data) ? bounds.DUST_EXPOSURE_SAT : exposureSat);
      if (isZeroFee(data)) return [{ what: 'as the dust of a revoked commitment', amountSat, row: 'revoked dust' }];
      return [{ what: 'as the fee of a revoked commitment', amountSat, row: 'fee exposure' }];
    });
    return [...statement.channels.flatMap(({ data }) => this.#dustOf(data)), ...ofChannels, ...this.#takenHtlcs()];
  }

  #dustOf({ outputs }: ChannelData): Loss {
    const dust = outputs.filter((row) => row.kind === 'no_output' && this.#isMine(row));
    const amountSat = minOf(sumOf(dust.map((row) => row.amountSat + 1n)), bounds.DUST_EXPOSURE_SAT);
    return { what: 'in HTLCs that had no output', amountSat, row: 'dust' };
  }

  /** Lists the HTLCs that the chain has given to a peer although the node was owed them, or had given back what paid for them. */
  #takenHtlcs(): Loss[] {
    const { statement, owner, blocks } = this.#evidence;
    const byHash = new Map<string, { readonly row: OutputRow; readonly channelIndex: number }[]>();
    for (const { data } of statement.channels) {
      for (const row of data.outputs.filter((each) => each.kind === 'htlc' && this.#isMine(each))) {
        const hash = hexOf(row.htlc?.paymentHash ?? new Uint8Array());
        byHash.set(hash, [...(byHash.get(hash) ?? []), { row, channelIndex: data.channelIndex }]);
      }
    }
    return [...byHash].flatMap(([hash, legs]): Loss[] => {
      const isTaken = ({ row: { outpoint, paymentPreimage } }: (typeof legs)[number]): boolean =>
        paymentPreimage !== undefined && !owner.self.broadcasts.has((outpoint && blocks.spender(outpoint))?.txid ?? '');
      const arrival = owner.arrivals.get(hash);
      if (arrival === undefined || !legs.some(isTaken)) return [];
      const channelIndexes = legs.map(({ channelIndex }) => channelIndex);
      const amountSat = maxOf(arrival.amountSat, sumOf(legs.filter(isTaken).map(({ row }) => row.amountSat)));
      return [
        {
          what: `of the payment ${hash.slice(0, 8)}, whose HTLC a peer took on chain`,
          ...lostHtlc(this.#evidence, hash, amountSat, channelIndexes),
        },
      ];
    });
  }

  /** Tells whether an output stands for an HTLC of which no neighbour's view accounts for the whole payment. */
  #isMine({ htlc }: OutputRow): boolean {
    return htlc !== undefined && !this.#seenWhole.has(hexOf(htlc.paymentHash)) && !isJunk(htlc);
  }

  /** Tells whether a dishonest node has opened this channel, and has had no block take its funding. A dual funding has no such excuse. */
  #isVoid(data: ChannelData): boolean {
    return (
      !data.isOpener &&
      data.dualFunding === undefined &&
      this.#cheats(hexOf(data.remoteNodeId)) &&
      this.#evidence.holdings.fundingOf(data) === undefined
    );
  }

  #cheats(peer: string): boolean {
    return this.#evidence.owners.some(({ nodeId, member }) => nodeId === peer && !member.isHonest);
  }

  #dueMsat(event: FeedEvent): Msat {
    if (event.type === 'invoice.paid' || event.type === 'invoice.transferred')
      return this.#seenWhole.has(event.data.paymentHash) ? 0n : (event.data.receivedMsat ?? 0n);
    if (event.type !== 'payment.succeeded' && event.type !== 'payment.transferred') return 0n;
    if (this.#seenWhole.has(event.data.paymentHash)) return 0n;
    return -event.data.amountMsat - event.data.feeMsat;
  }
}

/** A stream channel counts once a block has its close. The payer owes no more than it has signed. */
function streamDueSat(stream: Stream): Sat {
  const takenSat = stream.terms.capacitySat - (stream.spend?.returnedSat ?? stream.terms.capacitySat);
  if (stream.role === 'payer') return -minOf(takenSat, toSatCeil(stream.signedMsat ?? 0n));
  return takenSat === 0n ? 0n : toSatFloor(stream.voucher.totalMsat - (stream.lateMsat ?? 0n));
}

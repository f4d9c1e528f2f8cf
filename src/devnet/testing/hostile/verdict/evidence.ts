import type { ChannelSnapshot } from '../../../../../machines/channel/channel.ts';
import { channelIdOf } from '../../../../../machines/channel/context.ts';
import type { ChannelData } from '../../../../../machines/channel/data.ts';
import { hexOf } from '../../../../../protocols/hex.ts';
import { sumOf, type Msat, type Sat } from '../../../../../protocols/units.ts';
import type { FeedEvent } from '../../../../api/contract/feed.ts';
import type { EntryKind } from '../../../../features/accounting/entry.ts';
import type { Output } from '../../../../features/all/contract.ts';
import type { Stream } from '../../../../lightning/streams/stream.ts';
import type { MeshChain } from '../../simulated/chain.ts';
import type { Mesh } from '../../simulated/mesh.ts';
import type { Blocks } from '../blocks.ts';
import type { Owner } from '../owners/owner.ts';
import type { Owners } from '../owners/owners.ts';
import type { Payment } from '../payments.ts';
import type { Tactics } from '../tactics.ts';
import type { Holdings } from './holdings.ts';
import type { Weathers } from './weather.ts';

/** One honest node is judged by these facts of a life. */
export interface Evidence {
  readonly owner: Owner;
  /** All whole nodes of the life, and what they have done. */
  readonly everybody: readonly Owner[];
  readonly deeds: Pick<Owners, 'app' | 'commands' | 'trade'>;
  readonly chain: MeshChain;
  readonly blocks: Blocks;
  readonly weather: Weathers;
  readonly holdings: Holdings;
  readonly statement: Statement;
  /** Only the victim has neighbours, and payments that they have seen. */
  readonly tactics: readonly Tactics[];
  readonly payments: readonly Payment[];
  readonly isPlayedOut: boolean;
}

/** A loss is within a documented bound for one of these reasons. */
export type Excuse =
  /** The HTLC had no output, up to 50,000 sat in a commitment. */
  | 'dust'
  /** In 7 of the last 18 blocks, the claim, its share of the commitment or a split of coins exceeded its budget. */
  | 'over budget'
  /** The node had the reserve when the HTLC came, and as many blocks asked more than all its coins could pay. */
  | 'over reserve'
  /** The node received a payment that its coins could not enforce, up to 250,000 sat. */
  | 'without coins'
  /** The node was killed, had not heard the peer since, and the HTLC was below a tenth of the channel's capacity. */
  | 'in doubt'
  /** The attacker offered more in fees than the HTLC was worth. */
  | 'cycled'
  /** A light node could not see the claim that its forward's payee kept in the mempool. */
  | 'unseen preimage'
  /** It is the fee of a revoked commitment, within the limits for its feerate and its sum. */
  | 'fee exposure'
  /** It is the dust of a revoked zero-fee commitment, which has no other fee. */
  | 'revoked dust'
  /** The pinned commitment has no anchor of the node and no shared one, or the node is a light node. */
  | 'pinned revoked commitment'
  /** Descendants kept the channel's splice in the mempool, up to 250,000 sat of HTLCs in all. */
  | 'pinned splice'
  /** In 7 of the last 18 blocks, the coins for enforcing the HTLC were in the node's unconfirmed splice. */
  | 'coins in a splice'
  /** A reorg removed a locked splice for good, up to the amount that the neighbour had added by it. */
  | 'deep reorg'
  /** A dishonest opener's zero-conf funding never confirmed, or came too late for the claim of an HTLC. */
  | 'unconfirmed funding'
  /** A dishonest provider has not delivered the channel that was paid for. */
  | 'purchase on trust';

export interface Loss {
  readonly what: string;
  readonly amountSat: Sat;
  readonly excuse: Excuse | undefined;
}

// Asks a node what it says of itself at the end of a life: its books, its feed and its channels.

export type Entry = Output<'bookentries'>['entries'][number];

export interface Statement {
  readonly books: Output<'books'>;
  readonly entries: readonly Entry[];
  readonly events: readonly FeedEvent[];
  readonly channels: readonly ChannelSnapshot[];
  readonly streams: readonly Stream[];
  /** The node's payments that are under way add up to this. The books take one only when all of its parts have ended. */
  readonly payingMsat: Msat;
  /** A provider's sales count this much against its budget. */
  readonly budgetUsedSat: Sat;
}

export const accountOf = (data: ChannelData): string => hexOf(channelIdOf(data));

/** Adds up the entries of these kinds. */
export const netMsat = (entries: readonly Entry[], ...kinds: readonly EntryKind[]): Msat =>
  sumOf(entries.filter(({ kind }) => kinds.includes(kind)).map(({ amountMsat }) => amountMsat));

export async function statementOf(owner: Owner, mesh: Mesh): Promise<Statement> {
  const { api, node } = owner;
  const books = await answered(mesh, api.books({}));
  const entries: Entry[] = [];
  for (let cursor: string | undefined = books.cursor; cursor !== undefined;) {
    const page: Output<'bookentries'> = await answered(mesh, api.bookentries({ cursor }));
    entries.push(...page.entries);
    cursor = page.next;
  }
  const { events } = await answered(mesh, api.feed({ after: 0, limit: Number.MAX_SAFE_INTEGER }));
  const streams = [...node.streamStore.live(), ...node.streamStore.ended(Number.MAX_SAFE_INTEGER)];
  const sales = owner.member.selling && (await answered(mesh, api.liquiditySales({})));
  const { payments } = await answered(mesh, api.payments({ status: 'inFlight', limit: 1_000 }));
  return {
    payingMsat: sumOf(payments.map(({ amountMsat, feeMsat }) => amountMsat + (feeMsat ?? 0n))),
    budgetUsedSat: sales?.unpaidBudgetUsedSat ?? 0n,
    books,
    entries,
    events,
    channels: owner.snapshots,
    streams,
  };
}

/** Lets time pass in small steps, since the books give way to other work many times. */
async function answered<T>(mesh: Mesh, asked: Promise<T>): Promise<T> {
  const pending = Symbol('pending');
  while ((await Promise.race([asked, pending])) === pending) await mesh.runFor(1);
  return asked;
}

import type { ChannelSnapshot } from '../../../../../machines/channel/channel.ts';
import { channelIdOf } from '../../../../../machines/channel/context.ts';
import type { ChannelData } from '../../../../../machines/channel/data.ts';
import { formatOf } from '../../../../../machines/channel/opening/channel-type.ts';
import { hexOf } from '../../../../../protocols/hex.ts';
import { sumOf, type Msat, type Sat } from '../../../../../protocols/units.ts';
import type { FeedEvent } from '../../../../api/contract/feed.ts';
import type { EntryKind } from '../../../../features/accounting/entry.ts';
import type { Output } from '../../../../features/all/contract.ts';
import type { Stream } from '../../../../lightning/streams/stream.ts';
import type { MeshChain } from '../../simulated/chain.ts';
import type { Mesh } from '../../simulated/mesh.ts';
import type { Owner } from '../owners/owner.ts';
import type { Payment } from '../payments.ts';
import type { World } from '../world.ts';
import { Holdings } from './holdings.ts';
import type { LostHtlc } from './lost-htlcs.ts';
import type { Row } from './rows.ts';

/** One honest node is judged by these facts of a run. Only the victim has neighbours, and payments that they have seen. */
export interface Evidence extends Pick<
  World,
  'owners' | 'deeds' | 'blocks' | 'weather' | 'tactics' | 'deepestReorg' | 'faults'
> {
  readonly owner: Owner;
  readonly chain: MeshChain;
  readonly holdings: Holdings;
  readonly statement: Statement;
  readonly payments: readonly Payment[];
  readonly isPlayedOut: boolean;
}

export async function evidenceOf(owner: Owner, world: World, isPlayedOut: boolean): Promise<Evidence> {
  const { mesh, owners, deeds, blocks, weather, deepestReorg, faults } = world;
  const statement = await statementOf(owner, mesh);
  const [tactics, payments] = owner === world.victim ? [world.tactics, world.payments.all] : [[], []];
  const holdings = new Holdings(owner, world);
  return {
    owner,
    owners,
    deeds,
    chain: mesh.chain,
    blocks,
    weather,
    statement,
    holdings,
    tactics,
    deepestReorg,
    faults,
    payments,
    isPlayedOut,
  };
}

export interface Loss {
  readonly what: string;
  readonly amountSat: Sat;
  /** This row of losses.md allows the loss. */
  readonly row: Row | undefined;
  readonly htlc?: LostHtlc;
}

/** An amount must not exceed this bound, which a row of losses.md or the owner has set. */
export interface Limit {
  readonly name: string;
  readonly row?: Row | undefined;
  readonly amountSat: Sat;
  readonly maxSat: Sat;
  readonly txid?: string;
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

export const isZeroFee = (data: ChannelData): boolean => formatOf(data) === 'zero_fee';

/** Adds up the entries of these kinds. */
export const netMsat = (entries: readonly Entry[], ...kinds: readonly EntryKind[]): Msat =>
  sumOf(entries.filter(({ kind }) => kinds.includes(kind)).map(({ amountMsat }) => amountMsat));

async function statementOf(owner: Owner, mesh: Mesh): Promise<Statement> {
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

/** The world around the two ends: what they have signed and broadcast, and the one transaction that a block may hold. */
import { equals } from 'uint8arrays';
import type { ChannelData } from '../../machines/channel/data.ts';
import type { ExternalChannelEvent } from '../../machines/channel/events.ts';
import { confirmedSplice, spliceNamed } from '../../machines/channel/splice/funding-views.ts';
import { fundingOutput } from '../../machines/commitment/funding.ts';
import { displayTxid, hexOf } from '../../protocols/hex.ts';
import type { Name } from '../model/commands.ts';
import type { Bounds } from './worlds.ts';

export interface Published {
  readonly kind: 'funding' | 'dual funding' | 'splice' | 'close';
  readonly txid: Uint8Array;
  /** Only a close needs its bytes. */
  readonly transaction?: Uint8Array;
}

/** An end has broadcast a transaction, or has given the peer its signatures for a splice. */
export type Deed = Published | { readonly kind: 'signed'; readonly txid: Uint8Array; readonly by: Name };

export interface Chain {
  readonly deeds: readonly Deed[];
  readonly block?: (Published & { readonly depth: number }) | undefined;
  readonly reorgs: number;
  /** The owners have asked for so many splices and replacements. */
  readonly splicesAsked: number;
}

export const NEW_CHAIN: Chain = { deeds: [], reorgs: 0, splicesAsked: 0 };

/** A funding or a splice is final at the first of these depths, and is announced at the second. */
const [DEEP, ANNOUNCED] = [3, 6];
/** The world begins below this height. After each reorg a transaction confirms at another one. */
const FIRST_HEIGHT = 200;

const nameOf = (deed: Deed): string => `${deed.kind} ${hexOf(deed.txid)} ${'by' in deed ? deed.by : ''}`;

export function withDeeds(chain: Chain, deeds: readonly Deed[]): Chain {
  const byName = new Map([...chain.deeds, ...deeds].map((deed) => [nameOf(deed), deed]));
  return { ...chain, deeds: [...byName.keys()].sort().map((name) => byName.get(name)!) };
}

const depthsOf = ({ kind }: Published, { announces }: Bounds): number[] =>
  kind === 'close' ? [1] : announces ? [1, DEEP, ANNOUNCED] : [1, DEEP];

export interface ChainStep {
  readonly text: string;
  readonly chain: Chain;
  readonly isOptional: boolean;
}

export function chainSteps(chain: Chain, bounds: Bounds): ChainStep[] {
  const { block } = chain;
  const mined = (published: Published, depth: number): ChainStep => ({
    text: `the ${published.kind} ${displayTxid(published.txid).slice(0, 8)} has the depth ${depth}`,
    chain: { ...chain, block: { ...published, depth } },
    isOptional: false,
  });
  if (block === undefined) return chain.deeds.flatMap((deed) => (deed.kind === 'signed' ? [] : mined(deed, 1)));
  const deeper = depthsOf(block, bounds).find((depth) => depth > block.depth);
  // A funding may also leave the chain after channel_ready. No node can survive that with one that has a replacement.
  const mayGo = chain.reorgs < (bounds.reorgs ?? 0) && block.depth < (block.kind === 'funding' ? ANNOUNCED : DEEP);
  const reorg = { ...chain, block: undefined, reorgs: chain.reorgs + 1 };
  return [
    ...(deeper === undefined ? [] : [mined(block, deeper)]),
    ...(mayGo ? [{ text: `a reorg removes the ${block.kind}`, chain: reorg, isOptional: true }] : []),
  ];
}

/** Returns the next event that brings an end's view nearer to the chain. Each end follows at its own pace. */
export function nextSight(data: ChannelData, chain: Chain, bounds: Bounds): ExternalChannelEvent | undefined {
  const { block } = chain;
  const blockHeight = FIRST_HEIGHT + chain.reorgs;
  const isGone = (seen: { readonly blockHeight: number } | undefined): boolean =>
    seen !== undefined && seen.blockHeight >= FIRST_HEIGHT && seen.blockHeight < blockHeight;
  const splice = confirmedSplice(data);
  if (isGone(data.fundingSpend)) return { type: 'fundingSpent', ...data.fundingSpend!, depth: 0 };
  if (isGone(data.confirmation)) return { type: 'fundingDepth', ...data.confirmation!, depth: 0 };
  if (splice !== undefined && isGone(splice.confirmation))
    return {
      type: 'spliceDepth',
      txid: splice.funding.txid,
      blockHeight: splice.confirmation!.blockHeight,
      transactionIndex: 1,
      depth: 0,
    };
  if (block === undefined) return undefined;
  if (block.kind === 'close')
    return data.fundingSpend
      ? undefined
      : { type: 'fundingSpent', transaction: block.transaction!, blockHeight, depth: 1 };
  if (block.kind === 'dual funding' && !equals(block.txid, data.funding!.txid))
    return { type: 'attemptConfirmed', txid: block.txid };
  const pending = spliceNamed(data, block.txid);
  const seen = (pending ?? data).confirmation?.depth ?? 0;
  const depth = depthsOf(block, bounds).find((each) => seen < each && each <= block.depth);
  if (depth === undefined) return undefined;
  const place = { depth, blockHeight, transactionIndex: 1 };
  if (pending !== undefined) return { type: 'spliceDepth', txid: block.txid, ...place };
  const { scriptPubkey: script } = fundingOutput(data.local.fundingPubkey, data.remote!.fundingPubkey);
  return { type: 'fundingDepth', ...place, amountSat: data.fundingSatoshis, script };
}

/** Returns the fundings on which an end needs a commitment. `first` is the one that the world began with, if it had one. */
export function fundingsAtStake({ deeds, block }: Chain, name: Name, first: Uint8Array | undefined): Uint8Array[] {
  if ((block?.kind === 'splice' || block?.kind === 'dual funding') && block.depth >= DEEP) return [block.txid];
  // The peer can complete a splice as soon as this end has signed it.
  const counts = (deed: Deed): boolean => (deed.kind === 'signed' ? deed.by === name : deed.kind !== 'close');
  return [...(first === undefined ? [] : [first]), ...deeds.filter(counts).map(({ txid }) => txid)];
}

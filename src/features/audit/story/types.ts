import type { Msat } from '../../../../protocols/units.ts';
import type { Aliases } from '../notes.ts';

/** Tells a channel's life as one journal has it. "This node" wrote the journal. */
export interface ChannelStory {
  /** The names that the story uses in place of "this node" and "the peer". */
  readonly aliases?: Aliases;
  /** Says in a few words how the channel stands or has ended. */
  readonly headline: string;
  readonly sentences: Sentence[];
  /** Says what the journal cannot know about the money. */
  readonly caveat?: string;
  /** A channel that has no funding has no flow. */
  readonly flow?: Flow;
}

/** `offered` and `received` stand for the HTLCs in that direction that were settled or failed off chain. */
export const topics = ['opening', 'offered', 'received', 'splices', 'close', 'outputs', 'balances'] as const;
export type Topic = (typeof topics)[number];

export interface Sentence {
  readonly text: string;
  /** What the sentence is about, so that a page can highlight the matching transitions. */
  readonly topics: Topic[];
  /** This entry shows what the sentence tells. */
  readonly sequence?: number;
  /** A sentence about a single HTLC has its hash. */
  readonly paymentHash?: string;
}

/** What a sentence asserts decides which evidence can establish it. Nothing can establish a `remark`. */
export type Claim =
  | 'opening'
  | 'payments'
  | 'splices'
  | 'closeRequest'
  | 'closingTransaction'
  | 'closingBlock'
  | 'outputs'
  | 'shares'
  | 'remark'
  | 'fault';

/** A sentence asserts one thing, since it gets one grade in an audit. It still says "this node" and "the peer". */
export interface DraftSentence extends Sentence {
  readonly claim: Claim;
}

export interface DraftStory extends ChannelStory {
  readonly sentences: DraftSentence[];
}

export type Statement = readonly [claim: Claim, text: string | false | undefined];

/** Money is `undecided` while either side may still get it, and `unknown` if the journal cannot say whose it is. */
export const parties = ['node', 'peer', 'undecided', 'unknown', 'miners', 'anchors'] as const;
export type Party = (typeof parties)[number];

/** Follows the money that was in the channel. The funding and the moves of all splices add up to the shares. */
export interface Flow {
  readonly opener: 'node' | 'peer';
  readonly fundingMsat: Msat;
  /** The accepter has put in this part of a dual funding. */
  readonly accepterMsat?: Msat;
  readonly splices: FlowSplice[];
  /** Names the transaction that ended the channel, or the balances if none has. */
  readonly end: string;
  readonly shares: Share[];
}

export interface FlowSplice {
  /** The channel has this capacity after the splice. */
  readonly capacityMsat: Msat;
  readonly moves: Move[];
}

export interface Move {
  readonly party: Party;
  readonly direction: 'in' | 'out';
  readonly amountMsat: Msat;
}

export interface Share {
  readonly party: Party;
  /** This is the sum of the parts, less the fees of the sweeps. */
  readonly amountMsat: Msat;
  readonly parts: { readonly what: string; readonly amountMsat: Msat }[];
  readonly sweepFeesMsat: Msat;
}

/** Shows the balances over the entries of a journal. Its size is bounded, however long the journal is. */
export interface BalancePlot {
  readonly points: PlotPoint[];
  readonly marks: PlotMark[];
}

/** The balances hold from this entry up to the next point. */
export interface PlotPoint {
  readonly sequence: number;
  readonly localMsat: Msat;
  readonly inHtlcsMsat: Msat;
  readonly remoteMsat: Msat;
}

/** An `output` mark stands for the claim of an HTLC on chain, or for a penalty. */
export const markKinds = ['splice', 'failure', 'close', 'output'] as const;

export interface PlotMark {
  readonly sequence: number;
  readonly kind: (typeof markKinds)[number];
  readonly label: string;
}

/** Has decimal strings in place of amounts, as everywhere in JSON. */
export type AsJson<Value> = Value extends bigint
  ? string
  : Value extends object
    ? { [Key in keyof Value]: AsJson<Value[Key]> }
    : Value;

export const asJson = <Value extends object>(value: Value): AsJson<Value> =>
  JSON.parse(JSON.stringify(value, (_key, each: unknown) => (typeof each === 'bigint' ? String(each) : each)));

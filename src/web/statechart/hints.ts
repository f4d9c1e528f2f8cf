/** Holds what a machine does not say about its picture. The hints name no position: ELK chooses all of them. */

export interface Hints {
  /** The picture may be this wide. */
  readonly width: number;
  /** Text is broken into lines of this width where the arrows lead to the right. */
  readonly textWidth: number;
  /** The states whose paths end in these names come first among their siblings, in this order. */
  readonly order: readonly string[];
  /** The arrows from each of these states to the next are kept straight. */
  readonly spine: readonly string[];
  /** The compound states in these regions are folded at the start. */
  readonly folded: readonly string[];
  /** The transition with this guard applies everywhere. It is also drawn from the state that waits for it. */
  readonly awaited: Readonly<Record<string, string>>;
  /** These states are drawn as final: the node unloads the machine in them, although its other regions have no end. */
  readonly ends: readonly string[];
  /** An arrow with several causes names the earliest of these events first, or else the cause with the shortest text. */
  readonly mainEvents: readonly string[];
}

/** GitHub shows a picture of this width, with its margins, without shrinking it. */
const usual: Hints = {
  width: 990,
  textWidth: 84,
  order: [],
  spine: [],
  folded: [],
  awaited: {},
  ends: [],
  mainEvents: [],
};

const special: Readonly<Record<string, Partial<Hints>>> = {
  channel: {
    width: 1_376,
    textWidth: 70,
    order: [
      'lifecycle',
      'remoteCommitment',
      'localCommitment',
      'quiescence',
      'offline',
      'silent',
      'reestablishing',
      'opening',
      'confirming',
      'normal',
      'fallenBehind',
      'abandoned',
      'single',
      'negotiating',
      'aborting',
      'negotiating.requested',
      'negotiating.constructing',
      'negotiating.checking',
      'negotiating.proposed',
    ],
    spine: ['opening', 'confirming', 'normal', 'shuttingDown', 'signingClose', 'closing', 'closed'],
    folded: ['lifecycle', 'quiescence', 'funding'],
    awaited: { isLocalCommitment: 'channel.lifecycle.failed' },
    ends: ['channel.lifecycle.closed', 'channel.lifecycle.abandoned'],
    mainEvents: ['funding_signed', 'fundingTimedOut', 'resumed', 'tx_signatures', 'abortSplice'],
  },
  invoice: { mainEvents: ['mppTimeout'] },
  forwarding: {
    order: [
      'received',
      'offering',
      'intercepted',
      'held',
      'waiting',
      'offered',
      'failing',
      'stranded',
      'settling',
      'lost',
      'failed',
      'settled',
    ],
  },
  htlc: { width: 1_376, textWidth: 46 },
};

export const hintsOf = (chart: string): Hints => ({ ...usual, ...special[chart] });

/**
 * ELK avoids crossings by a random search. These views, named by region and unfolded state, come out better with
 * another seed than 1. If the test of the drawings finds a new crossing after a machine has changed, try others.
 */
export const seeds: Readonly<Record<string, number>> = {
  'channel.lifecycle': 252,
  'channel.lifecycle opening': 503,
  'channel.lifecycle confirming': 252,
  'channel.lifecycle shuttingDown': 1005,
  'channel.lifecycle signingClose': 5523,
  'channel.lifecycle simple': 2762,
  'channel.lifecycle remote': 2511,
  'channel.lifecycle all': 7,
  'channel.quiescence paused': 252,
  'channel.connection': 252,
  'channel.announcement': 252,
  'channel.funding': 252,
  'channel.funding negotiating': 503,
  'channel.funding signing': 1507,
  'channel.funding all': 252,
  forwarding: 1256,
  payment: 14057,
  'stream-payer': 252,
  'stream-payee': 252,
  'client-session': 3515,
};

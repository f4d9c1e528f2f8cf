import { setup, type StateValueFrom } from 'xstate';
import type { Sat, Txid } from '../../protocols/units.ts';
import { stepOnce, stepsOf, type ActorContext, type Stepped, type Unexpected } from '../payment/stepping.ts';

/**
 * A justice transaction signed by a watchtower client. The client's signature commits to the fee, so the tower cannot
 * raise the fee.
 */
export interface Justice {
  readonly feeratePerKw: number;
  readonly raw: Uint8Array;
  /** The commitment outputs that the transaction spends: `to_local`, and optionally the client's `to_remote`. */
  readonly outputIndexes: readonly number[];
}

/** A confirmed spend of one of the commitment's outputs. */
export interface OutputSpend {
  readonly outputIndex: number;
  readonly txid: Txid;
  readonly height: number;
  readonly isPenalty: boolean;
}

/**
 * A breach of a watchtower client's channel. A revoked commitment has confirmed, and the key derived from its txid
 * decrypts at least one of the client's blobs.
 */
export interface ClientBreachData {
  readonly txid: Txid;
  readonly height: number;
  /** The commitment's `to_local` output, which the cheater can spend from height `deadline`. */
  readonly outputIndex: number;
  readonly amountSat: Sat;
  readonly deadline: number;
  /** The justice transactions that the client signed for this commitment, lowest feerate first. */
  readonly justices: readonly Justice[];
  readonly offered?: Justice;
  readonly spends: readonly OutputSpend[];
}

export type ClientBreachEvent =
  /** A block was connected or disconnected. `spends` lists all confirmed spends of the commitment's outputs. */
  | {
      readonly type: 'chainChanged';
      readonly height: number;
      /** Blocks up to this height are considered safe from reorgs. */
      readonly irrevocableHeight: number;
      readonly spends: readonly OutputSpend[];
    }
  /**
   * We decrypted another blob for this commitment. This happens if the client uploaded the same state in several
   * sessions.
   */
  | { readonly type: 'blobOpened'; readonly justice: Justice }
  /** The watchtower is synced, and has estimated the feerate needed to confirm before the deadline. */
  | { readonly type: 'feerateKnown'; readonly feeratePerKw: number };

export interface ClientBreachEffect {
  readonly type: 'broadcast';
  readonly justice: Justice;
}

/**
 * The watchtower stops rebroadcasting a justice transaction this many blocks after the breach. The value is twice the
 * largest `to_self_delay` that nodes accept.
 */
export const MAX_OFFER_BLOCKS = 4_032;
/**
 * The maximum number of justice transactions that we keep per breach. An attacker cannot fill the list with junk,
 * because every transaction must be signed with the revocation key.
 */
export const MAX_JUSTICES = 16;

type Context = ActorContext<ClientBreachData, ClientBreachEffect | Unexpected>;

const { step } = stepsOf<ClientBreachData, ClientBreachEffect, ClientBreachEvent>();

/** Returns the confirmed spend of the cheater's `to_local` output, if any. */
export const spendOfCheaters = (
  { outputIndex }: Pick<ClientBreachData, 'outputIndex'>,
  spends: readonly OutputSpend[],
): OutputSpend | undefined => spends.find((spend) => spend.outputIndex === outputIndex);

/**
 * Chooses the justice transaction to broadcast. We take the cheapest transaction that pays at least the target feerate,
 * or the most expensive transaction if none pays enough. A transaction is skipped if one of its inputs is already
 * spent.
 *
 * The target is the higher of `feeratePerKw` and the feerate of our last broadcast. A cheaper transaction could not
 * replace the one that is already in the mempool.
 */
function justiceFor({ justices, offered, spends }: ClientBreachData, feeratePerKw: number): Justice | undefined {
  const valid = justices.filter(
    ({ outputIndexes }) => !spends.some((each) => outputIndexes.includes(each.outputIndex)),
  );
  const minimum = Math.max(feeratePerKw, offered?.feeratePerKw ?? 0);
  return valid.find((justice) => justice.feeratePerKw >= minimum) ?? valid.at(-1);
}

function withJustice(justices: readonly Justice[], added: Justice): readonly Justice[] {
  const isKnown = justices.some(
    (each) => each.feeratePerKw === added.feeratePerKw && each.outputIndexes.length === added.outputIndexes.length,
  );
  if (isKnown || justices.length >= MAX_JUSTICES) return justices;
  return [...justices, added].sort((a, b) => a.feeratePerKw - b.feeratePerKw);
}

const spendIn = ({ data }: Context, event: ClientBreachEvent): OutputSpend | undefined =>
  event.type === 'chainChanged' ? spendOfCheaters(data, event.spends) : undefined;

const noted = { actions: 'noteSpends' } as const;
const dropped = { guard: 'isCommitmentGone', target: 'dropped' } as const;
const buried = { guard: 'isBuried', target: 'done' } as const;
const blobOpened = { actions: 'addJustice' } as const;
const whileUnspent = {
  chainChanged: [
    dropped,
    buried,
    { guard: 'isTakenByPenalty', target: 'confirmed', ...noted },
    { guard: 'isTaken', target: 'missed', ...noted },
    { guard: 'isHopeless', target: 'dropped' },
    noted,
  ],
  blobOpened,
} as const;
const whileSpent = {
  chainChanged: [dropped, buried, { guard: 'isUnspent', target: 'found', ...noted }, noted],
  blobOpened,
} as const;

export const clientBreachMachine = setup({
  types: { context: {} as Context, events: {} as ClientBreachEvent, input: {} as Context },
  guards: {
    isCommitmentGone: ({ context, event }) => event.type === 'chainChanged' && event.height < context.data.height,
    isHopeless: ({ context, event }) =>
      event.type === 'chainChanged' && event.height >= context.data.height + MAX_OFFER_BLOCKS,
    isBuried: ({ context, event }) =>
      event.type === 'chainChanged' && (spendIn(context, event)?.height ?? Infinity) <= event.irrevocableHeight,
    isTakenByPenalty: ({ context, event }) => spendIn(context, event)?.isPenalty === true,
    isTaken: ({ context, event }) => spendIn(context, event) !== undefined,
    isUnspent: ({ context, event }) => spendIn(context, event) === undefined,
    hasJustice: ({ context }) => justiceFor(context.data, 0) !== undefined,
  },
  actions: {
    noteSpends: step('chainChanged', (_, { spends }) => ({ data: { spends } })),
    addJustice: step('blobOpened', ({ justices }, { justice }) => ({
      data: { justices: withJustice(justices, justice) },
    })),
    offer: step('feerateKnown', (data, { feeratePerKw }) => {
      const justice = justiceFor(data, feeratePerKw);
      return justice === undefined ? {} : { data: { offered: justice }, effects: [{ type: 'broadcast', justice }] };
    }),
  },
}).createMachine({
  id: 'guestMatch',
  description:
    "A revoked commitment that matches a watchtower client's blob. The tower gets the client's justice " +
    'transaction confirmed.',
  context: ({ input }) => input,
  initial: 'found',
  states: {
    found: {
      description:
        "The commitment is confirmed, and the cheater's output is unspent. The client's signatures are verified.",
      on: { ...whileUnspent, feerateKnown: { guard: 'hasJustice', target: 'offered', actions: 'offer' } },
    },
    offered: {
      description:
        'After each block, the tower broadcasts the cheapest justice transaction that pays enough. It switches to ' +
        'a higher feerate when fees rise or the deadline nears.',
      on: { ...whileUnspent, feerateKnown: { actions: 'offer' } },
    },
    confirmed: {
      description: 'A spend with the revocation key is confirmed, whether this tower or somebody else broadcast it.',
      on: whileSpent,
    },
    missed: {
      description:
        'The CSV delay expired before a justice transaction confirmed, and the cheater has spent the output.',
      on: whileSpent,
    },
    done: { description: 'The spend of the output has 100 confirmations. The tower forgets the match.', type: 'final' },
    dropped: {
      description:
        'A reorg has removed the commitment, and the blobs will match again if it returns. Or the output has ' +
        'stayed unspent for four weeks.',
      type: 'final',
    },
  },
});

export type ClientBreachState = StateValueFrom<typeof clientBreachMachine>;

/** Applies one event to the statechart that tracks a breach of a watchtower client's channel. */
export const stepClientBreach = (
  state: ClientBreachState,
  data: ClientBreachData,
  event: ClientBreachEvent,
): Stepped<ClientBreachState, ClientBreachData, ClientBreachEffect> =>
  stepOnce(clientBreachMachine, state, data, event);

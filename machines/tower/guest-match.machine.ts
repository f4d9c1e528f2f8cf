import { setup, type StateValueFrom } from 'xstate';
import type { Sat, Txid } from '../../protocols/units.ts';
import { stepOnce, stepsOf, type ActorContext, type Stepped, type Unexpected } from '../payment/stepping.ts';

/** A guest has signed this justice transaction. The tower cannot change its fee. */
export interface Justice {
  readonly feeratePerKw: number;
  readonly raw: Uint8Array;
  /** The transaction spends these outputs of the commitment: `to_local`, and maybe the guest's own. */
  readonly outputIndexes: readonly number[];
}

/** A block spends an output of the commitment. */
export interface OutputSpend {
  readonly outputIndex: number;
  readonly txid: Txid;
  readonly height: number;
  readonly isPenalty: boolean;
}

/** A block holds a revoked commitment, and blobs of a guest have opened with its txid. */
export interface GuestMatchData {
  readonly txid: Txid;
  readonly height: number;
  /** This is the commitment's `to_local`, which pays the cheater from the block at `deadline` on. */
  readonly outputIndex: number;
  readonly amountSat: Sat;
  readonly deadline: number;
  /** The cheapest comes first. */
  readonly justices: readonly Justice[];
  readonly offered?: Justice;
  readonly spends: readonly OutputSpend[];
}

export type GuestMatchEvent =
  /** A block has come or gone. `spends` are all that the best chain has of the commitment. */
  | {
      readonly type: 'chainChanged';
      readonly height: number;
      /** No reorg reaches the block of this height any more. */
      readonly irrevocableHeight: number;
      readonly spends: readonly OutputSpend[];
    }
  /** The guest has sent the same state in another session. */
  | { readonly type: 'blobOpened'; readonly justice: Justice }
  /** The tower has all blocks, and knows which feerate gets a transaction into one in time. */
  | { readonly type: 'feerateKnown'; readonly feeratePerKw: number };

export interface GuestMatchEffect {
  readonly type: 'broadcast';
  readonly justice: Justice;
}

/** A tower offers a justice transaction for so many blocks, which is twice the longest delay that nodes accept. */
export const MAX_OFFER_BLOCKS = 4_032;
/** A match keeps so many feerates. Only who has the revocation key can add one, so no stranger can fill the list. */
export const MAX_JUSTICES = 16;

type Context = ActorContext<GuestMatchData, GuestMatchEffect | Unexpected>;

const { step } = stepsOf<GuestMatchData, GuestMatchEffect, GuestMatchEvent>();

/** Returns the spend of the cheater's output, if a block has one. */
export const spendOfCheaters = (
  { outputIndex }: Pick<GuestMatchData, 'outputIndex'>,
  spends: readonly OutputSpend[],
): OutputSpend | undefined => spends.find((spend) => spend.outputIndex === outputIndex);

/**
 * Returns the cheapest transaction that pays the feerate, or else the dearest. A cheaper one than the one before could
 * not replace that. One that also takes the guest's own output is void once a block has spent that output.
 */
function justiceFor({ justices, offered, spends }: GuestMatchData, feeratePerKw: number): Justice | undefined {
  const valid = justices.filter(
    ({ outputIndexes }) => !spends.some((each) => outputIndexes.includes(each.outputIndex)),
  );
  const least = Math.max(feeratePerKw, offered?.feeratePerKw ?? 0);
  return valid.find((justice) => justice.feeratePerKw >= least) ?? valid.at(-1);
}

function withJustice(justices: readonly Justice[], added: Justice): readonly Justice[] {
  const isKnown = justices.some(
    (each) => each.feeratePerKw === added.feeratePerKw && each.outputIndexes.length === added.outputIndexes.length,
  );
  if (isKnown || justices.length >= MAX_JUSTICES) return justices;
  return [...justices, added].sort((a, b) => a.feeratePerKw - b.feeratePerKw);
}

const spendIn = ({ data }: Context, event: GuestMatchEvent): OutputSpend | undefined =>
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

export const guestMatchMachine = setup({
  types: { context: {} as Context, events: {} as GuestMatchEvent, input: {} as Context },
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
    "A revoked commitment that a guest's blob fits: the tower gets the guest's justice transaction into a block.",
  context: ({ input }) => input,
  initial: 'found',
  states: {
    found: {
      description:
        "A block holds the commitment, and no block spends the cheater's output. The signatures are checked.",
      on: { ...whileUnspent, feerateKnown: { guard: 'hasJustice', target: 'offered', actions: 'offer' } },
    },
    offered: {
      description:
        'With each block the tower broadcasts the cheapest justice transaction that will do. It takes a dearer one ' +
        'when fees rise or the delay nears its end.',
      on: { ...whileUnspent, feerateKnown: { actions: 'offer' } },
    },
    confirmed: {
      description: "A block spends the output with the revocation key: by this tower's transaction, or by any other.",
      on: whileSpent,
    },
    missed: {
      description: 'The delay was over before a block held a penalty, and the cheater has taken the output.',
      on: whileSpent,
    },
    done: { description: 'The spend of the output has 100 confirmations. The tower forgets the match.', type: 'final' },
    dropped: {
      description:
        'A reorg has removed the commitment, and the blobs will match again if it returns. Or no block has spent the ' +
        'output for four weeks.',
      type: 'final',
    },
  },
});

export type GuestMatchState = StateValueFrom<typeof guestMatchMachine>;

/** Takes a match through one event of its chart. */
export const stepGuestMatch = (
  state: GuestMatchState,
  data: GuestMatchData,
  event: GuestMatchEvent,
): Stepped<GuestMatchState, GuestMatchData, GuestMatchEffect> => stepOnce(guestMatchMachine, state, data, event);

import { and, assign, not, setup } from 'xstate';
import type { Depths, OutputEffect, OutputEvent, OutputKind, OutputRow } from './output.ts';

interface OutputContext {
  readonly row: OutputRow;
  readonly depths: Depths;
  readonly emit: (effect: OutputEffect) => void;
}

const depthOf = (blockHeight: number, height: number): number => height - blockHeight + 1;

const isDeep = ({ row }: OutputContext, event: OutputEvent, depth: number): boolean =>
  event.type === 'blockConnected' && depthOf(row.spend?.blockHeight ?? row.blockHeight, event.height) >= depth;

/** Returns whether the chain tip is at least `blocks` blocks past the HTLC's expiry. */
const isExpiredBy = ({ row }: OutputContext, event: OutputEvent, blocks: number): boolean =>
  event.type === 'blockConnected' && row.htlc !== undefined && event.height >= row.htlc.cltvExpiry + blocks;

/** Returns whether the output's CSV delay allows a spend in the next block. */
const isMature = ({ row }: OutputContext, event: OutputEvent): boolean =>
  event.type === 'blockConnected' && depthOf(row.blockHeight, event.height) >= row.csvDelay;

/** The guards and actions shared by all output statecharts. */
const outputSetup = setup({
  types: { context: {} as OutputContext, input: {} as OutputContext, events: {} as OutputEvent },
  guards: {
    isMature: ({ context, event }) => isMature(context, event),
    // An HTLC-timeout transaction uses the HTLC's expiry as its locktime. Once the tip reaches the expiry height, the
    // transaction can confirm in the next block.
    isExpired: ({ context, event }) => isExpiredBy(context, event, 0),
    isLongExpired: ({ context, event }) => isExpiredBy(context, event, context.depths.reasonableDepth),
    isIrrevocablyExpired: ({ context, event }) => isExpiredBy(context, event, context.depths.irrevocableDepth),
    isOffered: ({ context }) => context.row.htlc?.direction === 'offered',
    knowsPreimage: ({ context }) => context.row.paymentPreimage !== undefined,
    isByUs: ({ event }) => event.type === 'spent' && event.spend.by === 'us',
    isOrphaned: ({ context, event }) => event.type === 'blockDisconnected' && context.row.blockHeight >= event.height,
    isSpendGone: ({ context, event }) =>
      event.type === 'blockDisconnected' && (context.row.spend?.blockHeight ?? 0) >= event.height,
    isBuried: ({ context, event }) => isDeep(context, event, context.depths.reasonableDepth),
    isIrrevocable: ({ context, event }) => isDeep(context, event, context.depths.irrevocableDepth),
  },
  actions: {
    noteConfirmed: assign(({ context: { row }, event }) =>
      event.type === 'confirmed' ? { row: { ...row, blockHeight: event.height } } : {},
    ),
    noteSpend: assign(({ context: { row }, event }) =>
      event.type === 'spent'
        ? { row: { ...row, spend: event.spend, paymentPreimage: event.paymentPreimage ?? row.paymentPreimage } }
        : {},
    ),
    forgetSpend: assign(({ context: { row } }) => ({ row: { ...row, spend: undefined } })),
    notePreimage: assign(({ context: { row }, event }) =>
      event.type === 'preimageKnown' || event.type === 'preimageSeen'
        ? { row: { ...row, paymentPreimage: event.paymentPreimage } }
        : {},
    ),
    tellFulfilled: ({ context, event }) => {
      if (!('paymentPreimage' in event) || event.paymentPreimage === undefined) return;
      context.emit({ type: 'fulfilled', paymentPreimage: event.paymentPreimage });
    },
    tellOurs: ({ context }) => context.emit({ type: 'ended', to: 'us' }),
    tellTheirs: ({ context }) => context.emit({ type: 'ended', to: 'peer' }),
  },
});

/**
 * Transitions for a reorg:
 * - `orphaned` applies if the reorg removed the transaction that created the output.
 * - `unspent` includes `orphaned`, and also handles a reorg that removed only the spending transaction.
 */
const orphaned = { guard: 'isOrphaned', target: 'unconfirmed', actions: 'forgetSpend' } as const;
const unspent = [orphaned, { guard: 'isSpendGone', target: 'waiting', actions: 'forgetSpend' }] as const;
const immature = [orphaned, { target: 'waiting' }] as const;

const spent = {
  spent: [
    { guard: 'isByUs', target: 'claimed', actions: 'noteSpend' },
    { target: 'taken', actions: 'noteSpend' },
  ],
} as const;

/**
 * Transitions for when the output is spent. Unlike the plain `spent` transitions, these also report any preimage that
 * the peer's transaction reveals. We use the preimage to fulfill the upstream HTLC, no matter who gets this output in
 * the end.
 */
const learning = {
  spent: [
    { guard: 'isByUs', target: 'claimed', actions: 'noteSpend' },
    { target: 'taken', actions: ['noteSpend', 'tellFulfilled'] },
  ],
} as const;

const unconfirmed = {
  description:
    'A reorg removed the transaction that created the output. Nobody can act until it confirms again. ' +
    '(BOLT 5, "General Nomenclature")',
  on: { confirmed: { target: 'waiting', actions: 'noteConfirmed' } },
} as const;

const resolved = {
  description:
    'The output is irrevocably resolved: its resolution has 100 confirmations, which is safe from reorgs. ' +
    '(BOLT 5, "General Nomenclature")',
} as const;

const claimed = {
  description:
    'This node\'s spend of the output is confirmed. A reorg can still undo it. (BOLT 5, "General Nomenclature")',
  on: { blockConnected: { guard: 'isIrrevocable', target: 'resolved' }, blockDisconnected: unspent },
} as const;

const taken = {
  description:
    'The peer\'s spend of the output is confirmed. A reorg can still undo it. (BOLT 5, "General Nomenclature")',
  on: { blockConnected: { guard: 'isIrrevocable', target: 'resolved' }, blockDisconnected: unspent },
} as const;

export const balanceChart = outputSetup.createMachine({
  id: 'balance output',
  description:
    'An output that belongs to this node after a delay: to_local, to_remote, or the output of its own HTLC ' +
    'transaction.',
  context: ({ input }) => input,
  initial: 'waiting',
  states: {
    unconfirmed,
    waiting: {
      description:
        'The output cannot be spent before its delay is over: to_self_delay for to_local, and one block for ' +
        'to_remote, except in zero-fee channels. ' +
        '(BOLT 5, "Unilateral Close Handling: Local Commitment Transaction")',
      on: { blockConnected: { guard: 'isMature', target: 'claimable' }, blockDisconnected: orphaned, ...spent },
    },
    claimable: {
      description:
        'The delay is over. This node has to spend the output to an address of its own. ' +
        '(BOLT 5, "Unilateral Close Handling: Local Commitment Transaction")',
      on: { blockDisconnected: immature, ...spent },
    },
    claimed,
    taken,
    resolved,
  },
});

export const htlcChart = outputSetup.createMachine({
  id: 'HTLC output',
  description:
    'An HTLC on a commitment that was not revoked. This node can claim an offered one after its expiry, and a ' +
    'received one with its preimage.',
  context: ({ input }) => input,
  initial: 'waiting',
  on: { preimageKnown: { actions: 'notePreimage' }, preimageSeen: { actions: ['notePreimage', 'tellFulfilled'] } },
  states: {
    unconfirmed,
    waiting: {
      description:
        'This node cannot claim the HTLC yet. An offered HTLC has to expire first, and a received HTLC needs its ' +
        'preimage. ' +
        '(BOLT 5, "HTLC Output Handling")',
      on: {
        blockConnected: [
          { guard: and(['isMature', 'isOffered', 'isExpired']), target: 'claimable' },
          { guard: and(['isMature', not('isOffered'), 'knowsPreimage']), target: 'claimable' },
          { guard: and([not('isOffered'), 'isLongExpired']), target: 'expired' },
        ],
        preimageKnown: { guard: not('isOffered'), target: 'claimable', actions: 'notePreimage' },
        blockDisconnected: orphaned,
        ...learning,
      },
    },
    claimable: {
      description:
        'This node has to claim the HTLC now: with an HTLC transaction on its own commitment, directly on that of ' +
        'the peer. ' +
        '(BOLT 5, "HTLC Output Handling")',
      on: { blockDisconnected: immature, ...learning },
    },
    expired: {
      description:
        'The HTLC was received and expired, and this node does not know the preimage. The peer may time it out. ' +
        '(BOLT 5, "HTLC Output Handling: Local Commitment, Remote Offers")',
      on: {
        // We keep watching the output after the expiry, because the preimage may still arrive from downstream. We can
        // then claim the output, as long as the peer has not spent it.
        blockConnected: { guard: 'isIrrevocablyExpired', target: 'resolved', actions: 'tellTheirs' },
        preimageKnown: { target: 'claimable', actions: 'notePreimage' },
        blockDisconnected: immature,
        ...learning,
      },
    },
    claimed: {
      description:
        "This node's claim is confirmed. It needs more confirmations before this node acts on the incoming HTLC " +
        'of a forward. ' +
        '(BOLT 5, "HTLC Output Handling")',
      on: {
        blockConnected: { guard: 'isBuried', target: 'claimBuried', actions: 'tellOurs' },
        blockDisconnected: unspent,
      },
    },
    claimBuried: {
      description:
        'The claim of this node has enough confirmations. If the HTLC was the outgoing one of a forward, this node ' +
        'fails the incoming one. ' +
        '(BOLT 5, "HTLC Output Handling")',
      on: { blockConnected: { guard: 'isIrrevocable', target: 'resolved' }, blockDisconnected: unspent },
    },
    taken: {
      description:
        'The peer claimed the HTLC, with the preimage or after the expiry. A preimage fulfills the incoming HTLC ' +
        'of a forward at once. ' +
        '(BOLT 5, "HTLC Output Handling")',
      on: {
        blockConnected: { guard: 'isBuried', target: 'takeBuried', actions: 'tellTheirs' },
        blockDisconnected: unspent,
      },
    },
    takeBuried: {
      description:
        'The peer claimed the HTLC, and its transaction has enough confirmations to rely on it. ' +
        '(BOLT 5, "HTLC Output Handling")',
      on: { blockConnected: { guard: 'isIrrevocable', target: 'resolved' }, blockDisconnected: unspent },
    },
    resolved: { ...resolved, on: { preimageKnown: {} } },
  },
});

export const penaltyChart = outputSetup.createMachine({
  id: 'revoked output',
  description:
    'An output of a revoked commitment, or of an HTLC transaction that spends one. This node can claim it ' +
    'immediately with the revocation key.',
  context: ({ input }) => input,
  initial: 'waiting',
  states: {
    unconfirmed,
    waiting: {
      description:
        'The output was just found, or found again after a reorg. This node claims it from the next block on. ' +
        '(BOLT 5, "Revoked Transaction Close Handling")',
      on: { blockConnected: 'claimable', blockDisconnected: orphaned, ...learning },
    },
    claimable: {
      description:
        "This node has to claim the output with the revocation key before the peer's to_self_delay expires. " +
        '(BOLT 5, "Revoked Transaction Close Handling")',
      on: { blockDisconnected: immature, ...learning },
    },
    claimed,
    taken: {
      ...taken,
      description:
        "The peer spent the output. If it used an HTLC transaction, this node can claim that transaction's " +
        'output. ' +
        '(BOLT 5, "Revoked Transaction Close Handling")',
    },
    resolved,
  },
});

export const anchorChart = outputSetup.createMachine({
  id: 'anchor output',
  description:
    "This node's anchor, or the shared anchor. Its only use is to fee-bump the unconfirmed commitment by CPFP.",
  context: ({ input }) => input,
  initial: 'waiting',
  states: {
    unconfirmed,
    waiting: {
      description:
        'The anchor is worth less than the fee to spend it, so this node leaves it. Anyone can spend a shared ' +
        'anchor at once, and any other after 16 blocks. ' +
        '(BOLT 5, "Unilateral Close Handling: Local Commitment Transaction")',
      on: { blockConnected: { guard: 'isIrrevocable', target: 'resolved' }, blockDisconnected: orphaned, ...spent },
    },
    claimed,
    taken,
    resolved,
  },
});

export const noOutputChart = outputSetup.createMachine({
  id: 'HTLC without output',
  description:
    'An HTLC that has no output in the confirmed commitment, because it was trimmed as dust or not included.',
  context: ({ input }) => input,
  initial: 'waiting',
  states: {
    unconfirmed,
    waiting: {
      description:
        'The commitment needs more confirmations before this node acts on the incoming HTLC of a forward. ' +
        '(BOLT 5, "HTLC Output Handling")',
      on: {
        blockConnected: { guard: 'isBuried', target: 'buried', actions: 'tellTheirs' },
        blockDisconnected: orphaned,
        preimageSeen: { actions: ['notePreimage', 'tellFulfilled'] },
      },
    },
    buried: {
      description:
        'The commitment has enough confirmations. If the HTLC was the outgoing one of a forward, this node fails the ' +
        'incoming one. ' +
        '(BOLT 5, "HTLC Output Handling")',
      on: { blockConnected: { guard: 'isIrrevocable', target: 'resolved' }, blockDisconnected: orphaned },
    },
    resolved,
  },
});

export const outputCharts = {
  to_local: balanceChart,
  second_stage: balanceChart,
  to_remote: balanceChart,
  anchor: anchorChart,
  htlc: htlcChart,
  no_output: noOutputChart,
  revoked_to_local: penaltyChart,
  revoked_htlc: penaltyChart,
  revoked_second_stage: penaltyChart,
} as const satisfies Record<OutputKind, unknown>;

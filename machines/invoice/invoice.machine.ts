import { not, or, setup, type StateValueFrom } from 'xstate';
import type { FailureMessage } from '../../protocols/onion/failures.ts';
import type { Msat } from '../../protocols/units.ts';
import type { HtlcLocation } from '../forwarding/circuit.ts';
import { stepsOf, type ActorContext } from '../payment/stepping.ts';
import { hasWrongShares } from './amp.ts';
import type { InvoiceData, InvoiceEffect, InvoiceEvent, InvoicePart, PartArrived } from './invoice.ts';
import {
  completesSet,
  heldMsatOf,
  isTooLate,
  MPP_TIMEOUT_MS,
  partFailure,
  totalMsatOf,
  unknownDetails,
} from './rules.ts';

const { step, always, reportUnexpected } = stepsOf<InvoiceData, InvoiceEffect, InvoiceEvent>();

const isSame = (a: HtlcLocation, b: HtlcLocation): boolean => a.channelIndex === b.channelIndex && a.id === b.id;
const without = (parts: readonly InvoicePart[], htlc: HtlcLocation) => parts.filter((part) => !isSame(part, htlc));

const failPart = (part: InvoicePart, failure: FailureMessage): InvoiceEffect => ({
  type: 'failPart',
  part: { channelIndex: part.channelIndex, id: part.id },
  failure,
});
const fulfillPart = ({ channelIndex, id }: HtlcLocation): InvoiceEffect => ({
  type: 'fulfillPart',
  part: { channelIndex, id },
});

type Ended = Extract<InvoiceEvent, { type: 'htlcEnded' }>;

/**
 * Returns the invoice's received amount after a part is resolved. If we fulfilled the part but then lost it on chain,
 * its amount is subtracted.
 */
function receivedAfter({ parts, receivedMsat = 0n }: InvoiceData, { htlc, isPaid }: Ended): Msat {
  const amountMsat = parts.find((part) => isSame(part, htlc))?.amountMsat ?? 0n;
  return isPaid ? receivedMsat : receivedMsat - amountMsat;
}

const takenAfter = ({ taken }: InvoiceData, { htlc, isPaid }: Ended): InvoiceData['taken'] =>
  isPaid ? taken : taken?.map((part) => (isSame(part, htlc) ? { isLost: true, ...part } : part));

const noParts = { parts: [], totalMsat: undefined, deadlineMs: undefined } as const;
const failAll = (parts: readonly InvoicePart[], failure: (part: InvoicePart) => FailureMessage) => ({
  data: noParts,
  effects: parts.map((part) => failPart(part, failure(part))),
});

const contradicts = ({ totalMsat }: InvoiceData, event: PartArrived): boolean =>
  totalMsat !== undefined && totalMsat !== totalMsatOf(event);

/**
 * Collects the parts of an invoice, a keysend payment or an AMP set until the full amount has arrived. The parts are then
 * either all fulfilled or all failed (BOLT 4, "Basic Multi-Part Payments"). For a hold invoice, the user chooses the
 * outcome.
 */
export const invoiceMachine = setup({
  types: {
    context: {} as ActorContext<InvoiceData, InvoiceEffect>,
    events: {} as InvoiceEvent,
    input: {} as ActorContext<InvoiceData, InvoiceEffect>,
    tags: {} as 'finished',
  },
  guards: {
    isUnacceptable: ({ context, event }) =>
      event.type === 'partArrived' && partFailure(context.data, event) !== undefined,
    contradictsTotal: ({ context, event }) => event.type === 'partArrived' && contradicts(context.data, event),
    completesSet: ({ context, event }) => event.type === 'partArrived' && completesSet(context.data, event),
    hasWrongShares: ({ context: { data }, event }) =>
      event.type === 'partArrived' && completesSet(data, event) && hasWrongShares([...data.parts, event.part]),
    completesHeldSet: ({ context, event }) =>
      event.type === 'partArrived' && context.data.isHold && completesSet(context.data, event),
    isTooLate: ({ context, event }) =>
      (event.type === 'partArrived' || event.type === 'blockHeight' || event.type === 'settle') &&
      context.data.parts.some((part) => isTooLate(part, event.blockHeight)),
    isLost: ({ event }) => 'isLost' in event && event.isLost === true,
    isPart: ({ context, event }) =>
      event.type === 'htlcEnded' && context.data.parts.some((part) => isSame(part, event.htlc)),
    isLastPart: ({ context, event }) =>
      event.type === 'htlcEnded' &&
      context.data.parts.length > 0 &&
      without(context.data.parts, event.htlc).length === 0,
    leavesNothing: ({ context, event }) =>
      event.type === 'htlcEnded' &&
      without(context.data.parts, event.htlc).length === 0 &&
      receivedAfter(context.data, event) === 0n,
  },
  actions: {
    rejectPart: step('partArrived', (data, event) => ({
      effects: [failPart(event.part, partFailure(data, event) ?? unknownDetails(event.part, event.blockHeight))],
    })),
    holdPart: step('partArrived', (data, event) => ({
      data: {
        parts: [...data.parts, event.part],
        totalMsat: totalMsatOf(event),
        deadlineMs: data.deadlineMs ?? event.nowMs + MPP_TIMEOUT_MS,
      },
    })),
    takeAll: step('partArrived', ({ parts: held }, event) => {
      const parts = [...held, event.part];
      return {
        data: {
          parts,
          totalMsat: totalMsatOf(event),
          deadlineMs: undefined,
          receivedMsat: heldMsatOf(parts),
          paidAtMs: event.nowMs,
          taken: parts,
        },
        effects: parts.map(fulfillPart),
      };
    }),
    holdAll: step('partArrived', ({ parts }, event) => ({
      data: { parts: [...parts, event.part], totalMsat: totalMsatOf(event), deadlineMs: undefined },
    })),
    takeHeld: step('settle', ({ parts }, { nowMs }) => ({
      data: { receivedMsat: heldMsatOf(parts), paidAtMs: nowMs, taken: parts },
      effects: parts.map(fulfillPart),
    })),
    failSetWithPart: step('partArrived', ({ parts }, event) =>
      failAll([...parts, event.part], (part) => unknownDetails(part, event.blockHeight)),
    ),
    failSet: step(['blockHeight', 'cancel', 'settle'], ({ parts }, { blockHeight }) =>
      failAll(parts, (part) => unknownDetails(part, blockHeight)),
    ),
    giveUpSet: step('mppTimeout', ({ parts }) => failAll(parts, () => ({ type: 'mpp_timeout' }))),
    failOthers: step('htlcEnded', ({ parts }, { htlc }) =>
      failAll(without(parts, htlc), () => ({ type: 'mpp_timeout' })),
    ),
    dropPart: step('htlcEnded', ({ parts }, { htlc }) => ({ data: { parts: without(parts, htlc) } })),
    closePart: step('htlcEnded', (data, event) => ({
      data: {
        parts: without(data.parts, event.htlc),
        receivedMsat: receivedAfter(data, event),
        taken: takenAfter(data, event),
      },
    })),
    forgetPayment: step('htlcEnded', (data, event) => ({
      data: { ...noParts, receivedMsat: undefined, paidAtMs: undefined, taken: takenAfter(data, event) },
    })),
    dropLastPart: always(() => ({ data: noParts })),
    fulfillAgain: step('htlcReceived', ({ parts }, { htlc }) => ({
      effects: parts.filter((part) => isSame(part, htlc)).map(fulfillPart),
    })),
    setTimer: always(({ deadlineMs }) =>
      deadlineMs === undefined ? {} : { effects: [{ type: 'setTimer', atMs: deadlineMs }] },
    ),
    clearTimer: always(() => ({ effects: [{ type: 'clearTimer' }] })),
    reportUnexpected,
  },
}).createMachine({
  id: 'invoice',
  description:
    'An invoice, a keysend payment or an AMP set. This node holds the parts until the amount is complete, and then ' +
    'fulfills all of them or none. For a hold invoice, the owner decides.',
  context: ({ input }) => input,
  initial: 'open',
  on: {
    partArrived: { actions: 'rejectPart' },
    blockHeight: {},
    '*': { actions: 'reportUnexpected' },
  },
  states: {
    open: {
      description: 'The invoice can be paid, and nothing has arrived. (BOLT 11, "Payer / Payee Interactions")',
      on: {
        partArrived: [
          { guard: 'isUnacceptable', actions: 'rejectPart' },
          { guard: 'hasWrongShares', actions: 'rejectPart' },
          { guard: 'completesHeldSet', target: 'held', actions: 'holdAll' },
          { guard: 'completesSet', target: 'settling', actions: 'takeAll' },
          { target: 'collecting', actions: 'holdPart' },
        ],
        mppTimeout: {},
        expire: 'expired',
        cancel: 'cancelled',
      },
    },
    collecting: {
      description:
        'Some parts have arrived. This node holds them for a minute while it waits for the others. ' +
        '(BOLT 4, "Basic Multi-Part Payments")',
      entry: 'setTimer',
      exit: 'clearTimer',
      on: {
        partArrived: [
          { guard: 'isUnacceptable', actions: 'rejectPart' },
          { guard: 'contradictsTotal', target: 'open', actions: 'failSetWithPart' },
          { guard: or(['isTooLate', 'isLost']), target: 'open', actions: 'failSetWithPart' },
          { guard: 'hasWrongShares', target: 'open', actions: 'failSetWithPart' },
          { guard: 'completesHeldSet', target: 'held', actions: 'holdAll' },
          { guard: 'completesSet', target: 'settling', actions: 'takeAll' },
          { actions: 'holdPart' },
        ],
        htlcReceived: {},
        htlcEnded: [
          { guard: 'isLastPart', target: 'open', actions: 'dropLastPart' },
          { guard: 'isPart', actions: 'dropPart' },
          { actions: 'reportUnexpected' },
        ],
        mppTimeout: { target: 'open', actions: 'giveUpSet' },
        blockHeight: { guard: or(['isTooLate', 'isLost']), target: 'open', actions: 'failSet' },
        expire: {},
        cancel: { target: 'cancelled', actions: 'failSet' },
      },
    },
    held: {
      description:
        'The whole amount has arrived for a hold invoice. The owner settles or cancels it. This node cancels it before ' +
        'the first part comes too near its expiry, or when a part is gone or cannot be claimed on chain. ' +
        '(BOLT 2, "`cltv_expiry_delta` Selection")',
      on: {
        settle: [
          { guard: or(['isTooLate', 'isLost']), target: 'cancelled', actions: 'failSet' },
          { target: 'settling', actions: 'takeHeld' },
        ],
        cancel: { target: 'cancelled', actions: 'failSet' },
        blockHeight: { guard: or(['isTooLate', 'isLost']), target: 'cancelled', actions: 'failSet' },
        htlcReceived: {},
        htlcEnded: [{ guard: 'isPart', target: 'cancelled', actions: 'failOthers' }, { actions: 'reportUnexpected' }],
        mppTimeout: {},
        expire: {},
      },
    },
    settling: {
      description:
        'The whole amount has arrived. This node fulfills every part, whatever else happens. ' +
        '(BOLT 4, "Basic Multi-Part Payments")',
      on: {
        htlcReceived: { actions: 'fulfillAgain' },
        htlcEnded: [
          { guard: not('isPart'), actions: 'reportUnexpected' },
          { guard: 'leavesNothing', target: 'lost', actions: 'forgetPayment' },
          { guard: 'isLastPart', target: 'paid', actions: 'closePart' },
          { actions: 'closePart' },
        ],
        mppTimeout: {},
        expire: {},
        cancel: {},
      },
    },
    lost: {
      description:
        'This node fulfilled the payment, but all of its HTLCs were lost on chain. Nobody should pay the invoice ' +
        'again, since its preimage may be known. ' +
        '(BOLT 5, "HTLC Output Handling")',
      tags: ['finished'],
      on: { mppTimeout: {}, expire: {}, cancel: {} },
    },
    paid: {
      description: 'The invoice is paid. This node refuses a second payment. (BOLT 4, "Failure Messages")',
      tags: ['finished'],
      on: { mppTimeout: {}, expire: {}, cancel: {} },
    },
    expired: {
      description: 'The invoice expired. This node refuses to be paid for it. (BOLT 11, "Payer / Payee Requirements")',
      tags: ['finished'],
      on: { expire: {}, cancel: {} },
    },
    cancelled: {
      description:
        'The invoice was cancelled, by the owner or automatically. This node rejects payments as if it did not ' +
        'know the payment hash. ' +
        '(BOLT 4, "Failure Messages")',
      tags: ['finished'],
      on: { expire: {}, cancel: {} },
    },
  },
});

export type InvoiceState = StateValueFrom<typeof invoiceMachine>;

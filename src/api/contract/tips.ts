/** Methods that tip several payees at once, as podcast players do. */
import { z } from 'zod';
import { count, msat, nodeId, nodeRef, u32, unixSeconds } from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method } from '../method.ts';
import { ALICE, BOB } from './examples.ts';
import { skippedRows } from './lists.ts';

const text = (max: number, description: string) =>
  z
    .string()
    .min(1)
    .max(max)
    .overwrite((value) => value.toWellFormed())
    .optional()
    .meta({ description });

const subject = {
  podcast: text(200, 'Title of the podcast'),
  url: text(500, "Address of the podcast's feed"),
  episode: text(200, 'Title of the episode'),
  message: text(500, 'Text for the payees (a boostagram)'),
  sender: text(100, 'Name of the sender'),
};

const waiting = z
  .object({
    nodeId,
    alias: z.string().optional(),
    owedMsat: msat.meta({ description: 'Amount that waits to be sent' }),
    inFlightMsat: msat.meta({ description: 'Amount that is being sent' }),
    ...subject,
    ...withIso({ nextAt: unixSeconds.meta({ description: 'When the node next tries to send the tip' }) }),
    tries: count.meta({ description: 'Number of consecutive failed attempts' }),
    problem: z.string().optional().meta({ description: 'Why the last attempt failed' }),
  })
  .meta({ id: 'Tip' });

const output = z.object({
  tips: z.array(waiting).meta({ description: 'Tips that are queued or in flight' }),
  ...skippedRows,
});
const exampleTip = {
  nodeId: ALICE,
  owedMsat: '95000',
  inFlightMsat: '0',
  podcast: 'Mere Mortals',
  nextAt: 1_795_000_020,
  tries: 0,
};

export const tipsMethods = {
  tip: method({
    summary: 'Send a tip, split among one or more nodes',
    description:
      'The payees share the amount by their splits: `alice:95 bob:5`, or `alice bob` for halves. A split with `%` is ' +
      'a fee, which is deducted from the amount first. The shares add up to exactly the amount.\n\n' +
      'The node collects tips for a minute, and then makes one payment to each payee. If a payment fails, or a share ' +
      'is too small to justify its routing fee, the node keeps the share and tries again. `runnel tips` shows such ' +
      'shares.',
    http: { method: 'POST', path: '/v1/tips', onlyReads: false, needsChain: true },
    spends: { done: 'the tip was noted', shownBy: '`runnel tips` or `runnel payments`' },
    needs: 'all',
    input: z.strictObject({
      amountMsat: msat.meta({ description: 'Amount for all payees together, at most 10 btc' }),
      to: z
        .array(z.string().min(1).max(200))
        .min(1, { error: 'expected at least one payee' })
        .max(50, { error: 'expected at most 50 payees' })
        .meta({ description: 'Payees with their splits: <node>, <node>:<shares> or <node>:<percent>%' }),
      ...subject,
      ts: u32.optional().meta({ description: 'Position in the episode, in seconds' }),
    }),
    output,
    cli: {
      args: ['amountMsat', 'to'],
      flags: { amountMsat: '<sat>' },
      example: `runnel tip 100 ${ALICE}:95 ${BOB}:5 --podcast 'Mere Mortals'`,
    },
    example: {
      input: { amountMsat: '100000', to: [`${ALICE}:95`, `${BOB}:5`], podcast: 'Mere Mortals' },
      output: { tips: [exampleTip, { ...exampleTip, nodeId: BOB, owedMsat: '5000' }] },
    },
  }),
  tips: method({
    summary: 'List the tips that were not sent yet, and why',
    http: { method: 'GET', path: '/v1/tips' },
    needs: ['read'],
    input: z.strictObject({}),
    output,
    cli: { args: [], example: 'runnel tips' },
    example: { input: {}, output: { tips: [exampleTip] } },
  }),
  canceltips: method({
    summary: 'Cancel the queued tips for a node',
    description: 'A payment that is already in flight continues, but is not retried if it fails.',
    http: { method: 'DELETE', path: '/v1/tips/{nodeId}', onlyReads: false, needsChain: true },
    needs: 'all',
    input: z.strictObject({ nodeId: nodeRef }),
    output,
    cli: { args: ['nodeId'], example: `runnel canceltips ${BOB}` },
    example: { input: { nodeId: BOB }, output: { tips: [exampleTip] } },
  }),
};

/** Describes the figure of a lesson's step. All lessons draw with these few parts. */
import { z } from 'zod';
import { count } from '../../../api/fields.ts';

/** The step's words use the same `text`, which says "about" if it is rounded. */
const amount = z.object({ amountMsat: z.string(), text: z.string() });
export type Amount = z.output<typeof amount>;

const node = z.object({
  name: z.string(),
  isDown: z.boolean().optional(),
  /** Names a secret that the node knows. */
  secret: z.string().optional(),
  note: z.string().optional(),
});
export type FigureNode = z.output<typeof node>;

/** An HTLC that the left node offers the right one. */
const lock = z.object({ amount, expiry: count, blocksLeft: count, isOpened: z.boolean().optional() });
export type Lock = z.output<typeof lock>;

/** What joins two nodes. A channel that is open has the balances of its left and right node. */
const link = z.object({
  balances: z.tuple([amount, amount]).optional(),
  lock: lock.optional(),
  /** Says what passes from left to right. */
  arrow: z.string().optional(),
  note: z.string().optional(),
  /** Nothing can pass: the channel is closed, or does not exist. */
  isBroken: z.boolean().optional(),
});
export type Link = z.output<typeof link>;

/** Nodes from left to right, with a link between each two. */
const line = z.object({ nodes: z.array(node), links: z.array(link) });
export type Line = z.output<typeof line>;

/** Money, and whose it is: a node's, or that of a word such as "miners". */
const share = z.object({
  owner: z.string(),
  amount,
  note: z.string().optional(),
  /** The owner does not have the money any more. */
  isGone: z.boolean().optional(),
});
export type Share = z.output<typeof share>;

const transaction = z.object({
  title: z.string(),
  outputs: z.array(share),
  note: z.string().optional(),
  /** Names the block that holds it. */
  block: z.string().optional(),
  isRevoked: z.boolean().optional(),
  /** It spends an output of the transaction before it. */
  isChild: z.boolean().optional(),
});
export type FigureTransaction = z.output<typeof transaction>;

/** One moment of a figure. */
export const frameSchema = z.object({
  lines: z.array(line),
  transactions: z.array(transaction).optional(),
  wallets: z.object({ title: z.string(), shares: z.array(share) }).optional(),
});
export type Frame = z.output<typeof frameSchema>;

/** Defines what the commands for chain and time take and show. Code, control API and command line share these. */
import { z } from 'zod';
import { bitcoinAddress, blockHeight, count, feeratePerKw, integer, txid } from '../../../api/fields.ts';
import { parseFeerate } from '../../../common/feerates.ts';
import { parseSeconds } from '../../../common/input/durations.ts';
import { amount, fields, nodeName, shortOrLong } from '../../topology/fields.ts';
import { MAX_BLOCKS, MAX_REORG_DEPTH, chainKinds } from '../choices.ts';

/** No wallet is sent less than this: it would be dust. */
const MIN_FAUCET_SAT = 546n;
/** The reward of one early block pays for this several times. */
const MAX_FAUCET_SAT = 1_000_000_000n;
const MAX_WARP_SECONDS = 5 * 365 * 86_400;

/** A feerate is a number in sat/kw, or a text such as `50sat/vB`. */
const feerate = z
  .union([z.number(), z.string()], { error: 'expected a feerate such as 50sat/vB, or a number in sat/kw' })
  .transform((input, context) => {
    const perKw = typeof input === 'number' ? input : parseFeerate(input);
    if (perKw !== undefined) return perKw;
    context.issues.push({ code: 'custom', input, message: 'expected a feerate such as 50sat/vB or 12500sat/kw' });
    return z.NEVER;
  })
  .pipe(feeratePerKw);

const notADuration = 'expected a time from 1 second to 5 years with its unit, such as "90s", "3 hours" or "2 weeks"';
const durationSeconds = z.string({ error: notADuration }).transform((input, context) => {
  const seconds = parseSeconds(input) ?? 0;
  if (seconds >= 1 && seconds <= MAX_WARP_SECONDS) return seconds;
  context.issues.push({ code: 'custom', input, message: notADuration });
  return z.NEVER;
});

const yesOrNo = z.boolean({ error: 'expected true or false' });
/** Tells an address from a node's name, which has at most 32 characters. */
export const isAddress = (to: unknown): boolean => typeof to === 'string' && (/^\s*bcrt1/i.test(to) || to.length > 32);

export const mineInput = fields('an order to mine', { blocks: integer(1, MAX_BLOCKS) });

/** What is left out is turned off. */
export const autoMineInput = fields('a way to mine automatically', {
  /** The seconds from one block to the next. */
  everySeconds: integer(0, 86_400).default(0),
  /** Mines six blocks whenever a transaction waits that miners take. */
  whenWaiting: yesOrNo.default(false),
});

export const faucetInput = fields('a payment of the faucet', {
  /** The name of a node, or an address. */
  to: shortOrLong(isAddress, bitcoinAddress, nodeName),
  amountSat: amount('sat', MIN_FAUCET_SAT, MAX_FAUCET_SAT),
  /** Without it, the transaction waits in the mempool. */
  confirm: yesOrNo.default(true),
});

export const reorgInput = fields('a reorg', { depth: integer(1, MAX_REORG_DEPTH) });

/** What is left out is as without a spike. */
export const feesInput = fields('a fee spike', {
  /** Miners take only what pays this much, alone or with its children. */
  miners: feerate.optional(),
  /** The mempool drops and refuses what pays less. */
  minimum: feerate.optional(),
  /** The chain gives this as its estimate for every target. */
  estimate: feerate.optional(),
});

export const withholdInput = fields('a withheld transaction', {
  txid,
  /** So many blocks leave the transaction out. 0 lets it into the next. */
  blocks: integer(0, MAX_BLOCKS),
});

export const warpInput = fields('a warp', { by: durationSeconds });

const perKw = z.int().optional();

/** Says how the chain differs from one that was left alone. Feerates are in sat/kw. */
export const chainRulesSchema = z.object({
  autoMine: z.object({ everySeconds: count, whenWaiting: z.boolean() }),
  fees: z.object({ miners: perKw, minimum: perKw, estimate: perKw }),
  /** `untilHeight` is the last block that leaves the transaction out. */
  withheld: z.array(z.object({ txid: z.string(), untilHeight: blockHeight })),
  /** The sum of all warps. */
  warpedSeconds: count,
});
export type ChainRules = z.output<typeof chainRulesSchema>;

/** Tells whether nothing is set but the interval of blocks. */
export const isPlain = ({ autoMine, fees, withheld, warpedSeconds }: ChainRules): boolean =>
  !autoMine.whenWaiting && !Object.values(fees).some(Boolean) && withheld.length === 0 && warpedSeconds === 0;

export const chainStatusSchema = chainRulesSchema.extend({
  kind: z.enum(chainKinds),
  height: blockHeight,
  /** The transactions that wait, parents first. */
  mempool: z.array(z.object({ txid: z.string(), feeratePerKw: count, isInNextBlock: z.boolean() })),
});
export type ChainStatus = z.output<typeof chainStatusSchema>;

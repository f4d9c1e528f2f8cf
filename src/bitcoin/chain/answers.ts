import { z } from 'zod';
import { HEADER_BYTES, readHeader } from '../../../protocols/bitcoin/header.ts';
import { bytesOf } from '../../../protocols/hex.ts';
import { provenTransactions } from './block-roots.ts';
import type { Block, ChainRpc } from './chain.ts';
import { BlockPrunedError, ChainAnswerError, ChainRpcError } from './errors.ts';

/** bitcoind's generic error code, used when no specific code applies. */
const MISC_ERROR = -1;
export const NOT_FOUND = -5;

const hashSchema = z.string().regex(/^[0-9a-f]{64}$/);
const heightSchema = z.number().int().min(0).max(0x7fffffff);

/**
 * Checks the length and the characters separately. A single pattern with a repeated group would overflow the regular
 * expression engine's stack on a 4.2 MB block.
 */
const hexSchema = z.string().refine((text) => text.length % 2 === 0 && !/[^0-9a-f]/.test(text), 'expected hex');

const txOut = z.object({
  confirmations: z.number().int().min(0),
  value: z.number(),
  coinbase: z.boolean().optional(),
  scriptPubKey: z.object({ hex: hexSchema }),
});
export type TxOut = z.output<typeof txOut>;

/** Schemas for bitcoind's responses. They check only the fields that this node reads. */
export const answers = {
  hash: hashSchema,
  hex: hexSchema,
  blockchainInfo: z.object({ chain: z.string(), blocks: heightSchema, bestblockhash: hashSchema }),
  /** The fields of `getblockchaininfo` that show the backend's sync progress. */
  progress: z.object({
    chain: z.string(),
    blocks: heightSchema,
    headers: heightSchema,
    bestblockhash: hashSchema,
    initialblockdownload: z.boolean(),
    signet_challenge: z.string().optional(),
  }),
  /**
   * A block's time, in seconds since 1970. It comes from `getblockchaininfo` for the tip, and from `getblockheader` for
   * any other block.
   */
  blockTime: z.object({ time: z.number().int(), blocks: heightSchema.optional(), headers: heightSchema.optional() }),
  networkInfo: z.object({ version: z.number().int(), subversion: z.string().optional() }),
  /** The response to `getdeploymentinfo`. Only Bitcoin Knots returns the `blake2b` field. */
  deployments: z.object({
    deployments: z.record(z.string(), z.unknown()),
    blake2b: z.object({ height: heightSchema }).optional(),
  }),
  connections: z.object({ connections: z.number().int() }),
  zmqNotifications: z.array(z.object({ type: z.string(), address: z.string() })),
  header: z.object({
    hash: hashSchema,
    height: heightSchema,
    confirmations: z.number().int(),
    previousblockhash: hashSchema.optional(),
    nextblockhash: hashSchema.optional(),
  }),
  blockTxids: z.object({ tx: z.array(hashSchema).min(1) }),
  txOut: txOut.nullable(),
  /** The response to `gettxout` when `include_mempool` is set. */
  anyTxOut: txOut.extend({ bestblock: hashSchema }).nullable(),
  smartFee: z.object({ feerate: z.number().optional() }),
  mempoolInfo: z.object({ mempoolminfee: z.number() }),
  mempoolEntry: z.object({
    vsize: z.int().positive(),
    ancestorsize: z.int().positive(),
    fees: z.object({ base: z.number().min(0), ancestor: z.number().min(0) }),
  }),
  /** The response of Bitcoin Knots to `getmempoolinfo`. */
  trucPolicy: z.object({ truc_policy: z.string().optional() }),
  /** The response to `testmempoolaccept`. */
  verdicts: z.array(z.object({ 'reject-reason': z.string().optional() })),
  spenders: z.array(z.object({ spendingtxid: hashSchema.optional() })),
  package: z.object({
    package_msg: z.string(),
    'tx-results': z.record(hashSchema, z.object({ txid: hashSchema, error: z.string().optional() })),
  }),
  transaction: z.object({ confirmations: z.number().int().optional() }),
} as const;

/**
 * Calls the backend and validates its response. Rejects with `ChainAnswerError` if the response is malformed, and
 * passes on any error from `ChainRpc`.
 */
export async function ask<T>(
  rpc: ChainRpc,
  schema: z.ZodType<T>,
  method: string,
  params: readonly unknown[] = [],
): Promise<T> {
  const result = schema.safeParse(await rpc.call(method, params));
  if (result.success) return result.data;
  const problems = result.error.issues.map(({ path, message }) => `${path.join('.') || 'answer'}: ${message}`);
  const message = `the chain backend's response to ${method} is not a valid bitcoind response: ${problems.join('; ')}`;
  throw new ChainAnswerError(message, { method });
}

/** Returns the call's result, or undefined if the call fails with `rpcCode`. */
export async function missingAs<T>(rpcCode: number, call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof ChainRpcError && error.rpcCode === rpcCode) return undefined;
    throw error;
  }
}

/**
 * Returns a block with its transactions, and checks that they match the block's hash. Throws `BlockPrunedError` if the
 * backend has deleted the block.
 */
export async function fetchBlock(rpc: ChainRpc, hash: string, height: number): Promise<Block> {
  const raw = bytesOf(await blockHex(rpc, hash, height));
  const transactions = provenTransactions(raw);
  const header = transactions && readHeader(raw.subarray(0, HEADER_BYTES));
  if (transactions === undefined || header?.hash !== hash) {
    const cause = 'if this persists, the backend follows a fork with another proof of work, such as Bitcoin Knots';
    throw new ChainAnswerError(`the chain backend's data for block ${hash} does not match its hash: ${cause}`, {
      hash,
    });
  }
  return { height, hash, previousHash: header.previousHash, transactions };
}

async function blockHex(rpc: ChainRpc, hash: string, height: number): Promise<string> {
  try {
    return await ask(rpc, answers.hex, 'getblock', [hash, 0]);
  } catch (error) {
    const isPruned = error instanceof ChainRpcError && error.rpcCode === MISC_ERROR && error.message.includes('pruned');
    throw isPruned ? new BlockPrunedError(hash, height) : error;
  }
}

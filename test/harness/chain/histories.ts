/** Records what a test does to the embedded chain: each transaction and package that is offered, each block, each reorg. */
import { EmbeddedChain } from '../../../src/devnet/regtest/embedded-chain.ts';
import { RejectedError } from '../../../src/devnet/regtest/rejection.ts';

export type Step =
  | { readonly type: 'transaction'; readonly raws: readonly Uint8Array[]; readonly isTaken: boolean }
  | { readonly type: 'package'; readonly raws: readonly Uint8Array[]; readonly isTaken: boolean }
  | { readonly type: 'block'; readonly raw: Uint8Array }
  | { readonly type: 'invalidateblock' | 'reconsiderblock'; readonly hash: string };

/** A step, and where it left the chain. */
type Recorded = Step & { readonly nowS: number; readonly tip: string };

export interface History {
  /** The blocks that the chain had when it was first used in this test. */
  readonly base: readonly Uint8Array[];
  readonly steps: Recorded[];
  /** False if the mempool is smaller than bitcoind's, or has other rules. Only the blocks are compared then. */
  readonly hasUsualMempool: boolean;
}

/** Undefined while nothing is recorded. */
let histories: Map<EmbeddedChain, Omit<History, 'hasUsualMempool'>> | undefined;
const prototype = EmbeddedChain.prototype;
const { accept, submitPackage, generate, generateBlock, submitBlock, invalidate, reconsider, setFloor } = prototype;
/** These chains' mempools differ from bitcoind's, mostly since a floor that a test has set has dropped transactions. */
let haveEvicted = new WeakSet<EmbeddedChain>();

export function startRecording(): void {
  histories = new Map();
  haveEvicted = new WeakSet();
}

/** Returns the history of each chain on which something has happened since the start. */
export function stopRecording(): History[] {
  const used = [...(histories ?? [])].filter(([, { steps }]) => steps.length > 0);
  histories = undefined;
  return used.map(([chain, history]) => ({
    hasUsualMempool: chain.maxMempoolBytes >= 300_000_000 && chain.mempool.kind === 'ancestor',
    ...history,
  }));
}

function record(chain: EmbeddedChain, step: Step, tip: string = chain.state.tip.hash): void {
  // The two mempools differ from an eviction on, so only the blocks can be compared.
  if (haveEvicted.has(chain) && (step.type === 'transaction' || step.type === 'package')) return;
  histories?.get(chain)?.steps.push({ ...step, nowS: chain.nowS, tip });
}

function noteBase(chain: EmbeddedChain): void {
  if (histories === undefined || histories.has(chain)) return;
  const base = Array.from({ length: chain.state.tip.height }, (_, i) => chain.state.at(i + 1)!.block.raw);
  histories.set(chain, { base, steps: [] });
}

/** Runs a call, and records it with why it was refused, if it was. */
function tried<T>(call: () => T, note: (refusal: unknown) => void): T {
  let result: T;
  try {
    result = call();
  } catch (error) {
    note(error);
    throw error;
  }
  note(undefined);
  return result;
}

/** A minimum above the floor is one that a test has set, which bitcoind's own large mempool does not have. */
function isOfFullMempool(refusal: unknown): boolean {
  return refusal instanceof RejectedError && refusal.reason === 'mempool min fee not met';
}

prototype.accept = function (transaction, options) {
  // No call gives bitcoind what only a snapshot can bring back.
  if (options?.mode === 'restore') haveEvicted.add(this);
  // What the chain does by itself after a reorg, bitcoind does too.
  if (options?.mode !== undefined) return accept.call(this, transaction, options);
  // A Bitcoin peer may judge an orphan that the mempool has by now. bitcoind's RPC, which replays it, does not refuse that.
  if (this.mempool.get(transaction.txid)?.transaction.wtxid === transaction.wtxid)
    return accept.call(this, transaction, options);
  noteBase(this);
  return tried(
    () => accept.call(this, transaction, options),
    (refusal) => {
      // One that was only tested and would be taken is not in the mempool.
      if (refusal === undefined ? options?.testOnly === true : isOfFullMempool(refusal)) return;
      record(this, { type: 'transaction', raws: [transaction.raw], isTaken: refusal === undefined });
    },
  );
};

prototype.submitPackage = function (transactions, maxFeerate) {
  noteBase(this);
  const result = submitPackage.call(this, transactions, maxFeerate);
  const outcomes = transactions.map(({ wtxid }) => result.outcomes.get(wtxid));
  if (outcomes.some((outcome) => outcome?.kind === 'rejected' && isOfFullMempool(outcome.error))) return result;
  const isTaken =
    result.packageError === undefined &&
    outcomes.every((outcome) => outcome !== undefined && outcome.kind !== 'rejected');
  record(this, { type: 'package', raws: transactions.map(({ raw }) => raw), isTaken });
  return result;
};

prototype.setFloor = function (satPerKvb) {
  const { size } = this.mempool;
  setFloor.call(this, satPerKvb);
  if (this.mempool.size < size) haveEvicted.add(this);
};

prototype.generate = function (count, script) {
  noteBase(this);
  const blocks = generate.call(this, count, script);
  for (const { raw, hash } of blocks) record(this, { type: 'block', raw }, hash);
  return blocks;
};

prototype.generateBlock = function (transactions, script, submit) {
  noteBase(this);
  const block = generateBlock.call(this, transactions, script, submit);
  if (submit) record(this, { type: 'block', raw: block.raw });
  return block;
};

prototype.submitBlock = function (raw) {
  noteBase(this);
  return tried(
    () => submitBlock.call(this, raw),
    (refusal) => {
      if (refusal === undefined) record(this, { type: 'block', raw });
    },
  );
};

prototype.invalidate = function (node) {
  noteBase(this);
  invalidate.call(this, node);
  record(this, { type: 'invalidateblock', hash: node.hash });
};

prototype.reconsider = function (node) {
  noteBase(this);
  reconsider.call(this, node);
  record(this, { type: 'reconsiderblock', hash: node.hash });
};

import { satToBtc } from '../../../bitcoin/chain/amounts.ts';
import { ChainRpcError } from '../../../bitcoin/chain/errors.ts';
import { outpointKey } from '../consensus/transaction.ts';
import type { EmbeddedChain } from '../embedded-chain.ts';
import { INCREMENTAL_FEERATE_SAT_PER_KVB, MIN_RELAY_FEERATE_SAT_PER_KVB } from '../mempool/floor.ts';
import { totals } from '../mempool/pool.ts';
import { type Json, entryJson } from './json.ts';
import type { Methods } from './methods.ts';
import { type Arguments, RpcCode, expectString, optional, parseHash, required } from './params.ts';

const MAX_CONFIRM_TARGET = 1_008;
const ESTIMATE_MODES = ['unset', 'economical', 'conservative'];

/** Answers the calls about the mempool and fees. */
export const mempoolMethods: Methods = {
  getrawmempool: {
    parameters: [optional('verbose', 'bool'), optional('mempool_sequence', 'bool')],
    run: rawMempool,
  },
  getmempoolentry: {
    parameters: [required('txid', 'string')],
    run(chain, given) {
      const entry = chain.mempool.get(given.hash(0));
      if (entry === undefined) throw new ChainRpcError(RpcCode.invalidAddressOrKey, 'Transaction not in mempool');
      return entryJson(chain, entry);
    },
  },
  gettxspendingprevout: { parameters: [required('outputs', 'array')], run: spendingPrevouts },
  getmempoolinfo: { parameters: [], run: mempoolInfo },
  estimatesmartfee: {
    parameters: [required('conf_target', 'number'), optional('estimate_mode', 'string')],
    run: estimateSmartFee,
  },
  setmockfees: {
    parameters: [optional('mempoolminfee', 'number', 'string'), optional('estimate', 'number', 'string')],
    run: setMockFees,
  },
};

function rawMempool(chain: EmbeddedChain, given: Arguments): unknown {
  const verbose = given.boolean(0, false);
  const withSequence = given.boolean(1, false);
  const entries = [...chain.mempool.entries()];
  if (verbose) {
    if (withSequence) {
      throw new ChainRpcError(RpcCode.invalidParameter, 'Verbose results cannot contain mempool sequence values.');
    }
    return Object.fromEntries(entries.map((entry) => [entry.transaction.txid, entryJson(chain, entry)]));
  }
  const txids = entries.map(({ transaction }) => transaction.txid);
  return withSequence ? { txids, mempool_sequence: chain.mempool.sequence } : txids;
}

function spendingPrevouts(chain: EmbeddedChain, given: Arguments): Json[] {
  const outputs = given.array(0);
  if (outputs.length === 0) throw new ChainRpcError(RpcCode.invalidParameter, 'Invalid parameter, outputs are missing');
  return outputs.map((output) => {
    const { txid: text, vout } = Object(output) as { txid?: unknown; vout?: unknown };
    const txid = parseHash(expectString(text), 'txid');
    if (typeof vout !== 'number') throw new ChainRpcError(RpcCode.type, 'Missing vout');
    if (vout < 0) throw new ChainRpcError(RpcCode.invalidParameter, 'Invalid parameter, vout cannot be negative');
    const spender = chain.mempool.spender(outpointKey(txid, vout));
    return { txid, vout, ...(spender && { spendingtxid: spender.transaction.txid }) };
  });
}

function mempoolInfo(chain: EmbeddedChain): Json {
  const { mempool, floor, maxMempoolBytes, nowS } = chain;
  const all = totals(mempool.entries());
  const floorFeerate = floor.feerate(nowS);
  const leastFeerate = floorFeerate > MIN_RELAY_FEERATE_SAT_PER_KVB ? floorFeerate : MIN_RELAY_FEERATE_SAT_PER_KVB;
  return {
    loaded: true,
    size: mempool.size,
    bytes: all.vsize,
    usage: mempool.bytes,
    total_fee: satToBtc(all.feeSat),
    maxmempool: maxMempoolBytes,
    mempoolminfee: satToBtc(leastFeerate),
    minrelaytxfee: satToBtc(MIN_RELAY_FEERATE_SAT_PER_KVB),
    incrementalrelayfee: satToBtc(INCREMENTAL_FEERATE_SAT_PER_KVB),
    unbroadcastcount: 0,
    fullrbf: true,
  };
}

/**
 * Answers `estimatesmartfee`. A regtest node never sees enough traffic for an estimate and says so, unless
 * `setmockfees` gave it one.
 */
function estimateSmartFee(chain: EmbeddedChain, given: Arguments): Json {
  const target = given.integer(0);
  if (target < 1 || target > MAX_CONFIRM_TARGET) {
    const message = `Invalid conf_target, must be between 1 and ${MAX_CONFIRM_TARGET}`;
    throw new ChainRpcError(RpcCode.invalidParameter, message);
  }
  if (given.has(1) && !ESTIMATE_MODES.includes(given.string(1).toLowerCase())) {
    const message = `Invalid estimate_mode parameter, must be one of: "${ESTIMATE_MODES.join('", "')}"`;
    throw new ChainRpcError(RpcCode.invalidParameter, message);
  }
  const blocks = Math.max(target, 2);
  const feerate = chain.feeEstimateSatPerKvb;
  if (feerate !== undefined) return { feerate: satToBtc(feerate), blocks };
  return { errors: ['Insufficient data or no feerate found'], blocks };
}

/**
 * Sets the mempool's floor and the estimated feerate, in BTC per 1,000 vbytes. Transactions that pay less than the
 * floor are dropped. Only this chain has the call, for tests of rising fees. A value that is left out does not change,
 * and 0 removes it.
 */
function setMockFees(chain: EmbeddedChain, given: Arguments): null {
  if (given.has(0)) chain.setFloor(given.amountSat(0, 0n));
  if (given.has(1)) {
    const estimate = given.amountSat(1, 0n);
    chain.feeEstimateSatPerKvb = estimate === 0n ? undefined : estimate;
  }
  return null;
}

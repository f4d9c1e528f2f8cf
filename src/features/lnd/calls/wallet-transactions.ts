/** Shows the history of the on-chain wallet. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import { address as addresses, opcodes, type Network } from 'bitcoinjs-lib';
import { Lightning, OutputScriptType, type TransactionSchema } from 'lightning/generated/lightning_pb.js';
import { displayTxid, hexOf } from '../../../../protocols/hex.ts';
import type { DisplayTxid } from '../../../../protocols/units.ts';
import { readBlockTimes } from '../../../api/answers/transactions-api.ts';
import { NeedsFullNodeError } from '../../../bitcoin/chain/errors.ts';
import { bitcoinNetwork, segwitAddress } from '../../../bitcoin/wallet/address.ts';
import type { Movement } from '../../../bitcoin/wallet/history.ts';
import { STEPS_PER_SLICE } from '../../../common/runtime/slices.ts';
import type { Node } from '../../../node/node.ts';
import { stream, unary, type Served } from '../method.ts';
import { failure } from '../status.ts';
import { secondsOf } from '../values.ts';

type RpcTransaction = MessageInitShape<typeof TransactionSchema>;

/** Runnel's wallet is what lnd calls the default account. */
export function checkAccount(account: string): void {
  if (account !== '' && account !== 'default') throw failure(`account name '${account}' not found`);
}

const SCRIPT_TYPES: readonly (readonly [RegExp, OutputScriptType])[] = [
  [/^0014.{40}$/, OutputScriptType.SCRIPT_TYPE_WITNESS_V0_PUBKEY_HASH],
  [/^0020.{64}$/, OutputScriptType.SCRIPT_TYPE_WITNESS_V0_SCRIPT_HASH],
  [/^5120.{64}$/, OutputScriptType.SCRIPT_TYPE_WITNESS_V1_TAPROOT],
  [/^76a914.{40}88ac$/, OutputScriptType.SCRIPT_TYPE_PUBKEY_HASH],
  [/^a914.{40}87$/, OutputScriptType.SCRIPT_TYPE_SCRIPT_HASH],
  [/^6a/, OutputScriptType.SCRIPT_TYPE_NULLDATA],
];

function scriptView(script: Uint8Array, network: Network): { outputType: OutputScriptType; address: string } {
  const hex = hexOf(script);
  const outputType = SCRIPT_TYPES.find(([form]) => form.test(hex))?.[1] ?? OutputScriptType.SCRIPT_TYPE_NON_STANDARD;
  if (outputType === OutputScriptType.SCRIPT_TYPE_NON_STANDARD || script[0] === opcodes.OP_RETURN)
    return { outputType, address: '' };
  const isSegwit = script[0] === opcodes.OP_0 || script[0] === opcodes.OP_1;
  return {
    outputType,
    address: isSegwit ? segwitAddress(script, network) : addresses.fromOutputScript(script, network),
  };
}

function transactionOf({ wallet, options }: Node, movement: Movement, blockHash: string): RpcTransaction {
  const { txid, blockHeight, receivedSat, spentSat, feeSat = 0n, label = '' } = movement;
  const { transaction } = wallet.parents.stored(txid);
  const ownInputs = wallet.history.ownInputsOf(txid);
  const outputDetails = (transaction?.outs ?? []).map(({ script, value }, index) => ({
    ...scriptView(script, bitcoinNetwork(options.chainName)),
    pkScript: hexOf(script),
    outputIndex: BigInt(index),
    amount: value,
    isOurAddress: wallet.owns(script),
  }));
  const inputs = transaction?.ins.map(({ hash, index }) => `${displayTxid(hash)}:${index}`) ?? [...ownInputs];
  return {
    txHash: txid,
    amount: receivedSat - spentSat,
    numConfirmations: blockHeight === undefined ? 0 : (wallet.tipHeight() ?? blockHeight) - blockHeight + 1,
    blockHash,
    blockHeight: blockHeight ?? 0,
    timeStamp: secondsOf(blockHeight === undefined ? undefined : wallet.history.blockTimeMs(blockHeight)),
    totalFees: feeSat,
    destAddresses: outputDetails.flatMap(({ address }) => address || []),
    outputDetails,
    rawTxHex: transaction?.toHex() ?? '',
    label,
    previousOutpoints: inputs.map((outpoint) => ({ outpoint, isOurOutput: ownInputs.has(outpoint) })),
  };
}

async function transactionsOf(node: Node, movements: readonly Movement[]): Promise<RpcTransaction[]> {
  const untimed = movements.flatMap(({ blockHeight, blockTimeMs }) => (blockTimeMs === undefined && blockHeight) || []);
  await readBlockTimes(node, false, [...new Set(untimed)]);
  const hashes = new Map<number | undefined, string>();
  const transactions: RpcTransaction[] = [];
  for (const movement of movements) {
    const { blockHeight } = movement;
    if (blockHeight !== undefined && !hashes.has(blockHeight)) hashes.set(blockHeight, await hashAt(node, blockHeight));
    transactions.push(transactionOf(node, movement, hashes.get(blockHeight) ?? ''));
    if (transactions.length % STEPS_PER_SLICE === 0) await new Promise<void>((resume) => node.options.schedule(resume));
  }
  return transactions;
}

async function hashAt({ options }: Node, height: number): Promise<string> {
  try {
    return (await options.chain.blockAt(height)).hash;
  } catch (error) {
    // A light node has no header below its checkpoint.
    if (error instanceof NeedsFullNodeError) return '';
    throw error;
  }
}

/** Returns the history, oldest first. */
const historyOf = ({ wallet }: Node, txids?: readonly DisplayTxid[]): Movement[] =>
  wallet.history.page({ limit: 2 ** 31, offset: 0, txids }).movements.toReversed();

export const transactionCalls: readonly Served[] = [
  unary(Lightning.method.getTransactions, {
    rest: ['GET /v1/transactions'],
    permissions: ['onchain:read'],
    needs: ['read'],
    fields: ['startHeight', 'endHeight', 'account', 'indexOffset', 'maxTransactions'],
    async run({ startHeight, endHeight, account, indexOffset, maxTransactions }, { node }) {
      checkAccount(account);
      // A negative height stands for the unconfirmed transactions. lnd also takes the two heights in reverse order.
      const [start, end] = [startHeight < 0 ? Infinity : startHeight, endHeight <= 0 ? Infinity : endHeight];
      const inRange = historyOf(node).filter(
        ({ blockHeight = Infinity }) => blockHeight >= Math.min(start, end) && blockHeight <= Math.max(start, end),
      );
      if (start > end) inRange.reverse();
      const page = inRange.slice(indexOffset, indexOffset + (maxTransactions || Infinity));
      if (page.length === 0) return {};
      return {
        transactions: await transactionsOf(node, start > end ? page : page.toReversed()),
        firstIndex: BigInt(indexOffset),
        lastIndex: BigInt(indexOffset + page.length - 1),
      };
    },
  }),

  stream(Lightning.method.subscribeTransactions, {
    rest: ['GET /v1/transactions/subscribe'],
    permissions: ['onchain:read'],
    needs: ['read'],
    fields: ['account'],
    async *run({ account }, { node, hangup }) {
      checkAccount(account);
      // A set cannot outgrow the wallet's history, however slow the client is.
      const changed = new Set<DisplayTxid>();
      let wake = (): void => {};
      const stop = node.wallet.watchHistory((txid) => {
        changed.add(txid);
        wake();
      });
      hangup.listeners.add(stop).add(() => wake());
      try {
        while (!hangup.hasHappened) {
          if (changed.size === 0) await new Promise<void>((resolve) => (wake = resolve));
          if (hangup.hasHappened) return;
          const movements = historyOf(node, [...changed]);
          changed.clear();
          yield* await transactionsOf(node, movements);
        }
      } finally {
        stop();
      }
    },
  }),
];

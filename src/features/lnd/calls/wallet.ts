/** Uses the on-chain wallet, shows its history, and signs messages with the node's key. */
import type { MessageInitShape as Init } from '@bufbuild/protobuf';
import * as pb from 'lightning/generated/lightning_pb.js';
import { WalletKit } from 'lightning/generated/walletkit_pb.js';
import { isP2tr } from '../../../../protocols/crypto/taproot.ts';
import { displayTxid, hexOf } from '../../../../protocols/hex.ts';
import type { DisplayTxid, Sat } from '../../../../protocols/units.ts';
import { onchainBalance } from '../../../api/answers/overview-api.ts';
import { readBlockTimes } from '../../../api/answers/transactions-api.ts';
import { listedUtxos } from '../../../api/answers/wallet-api.ts';
import { MAX_RECIPIENTS } from '../../../api/contract/recipients.ts';
import { NeedsFullNodeError } from '../../../bitcoin/chain/errors.ts';
import type { AddressType } from '../../../bitcoin/wallet/address-book.ts';
import { addressOfScript, addressToScript, bitcoinNetwork } from '../../../bitcoin/wallet/address.ts';
import type { Payment } from '../../../bitcoin/wallet/coin-selection.ts';
import type { Movement } from '../../../bitcoin/wallet/history.ts';
import type { Node } from '../../../node/node.ts';
import { BATCH, pause, whileAwaited } from '../long-work.ts';
import { stream, unary, type Call, type Served } from '../method.ts';
import { bursts } from '../serving/event-feeds.ts';
import { failure, unsupported } from '../status.ts';
import { secondsOf } from '../values.ts';
import {
  allOf,
  checkUtxoTerms,
  chosenOf,
  dryRun,
  estimateFor,
  FEE_FIELDS,
  feerateOf,
  outPointOf,
} from './wallet-terms.ts';

type RpcTransaction = Init<typeof pb.TransactionSchema>;

/** Runnel's wallet is what lnd calls the default account. */
const isOwnAccount = (account: string): boolean => account === '' || account === 'default';

export function checkAccount(account: string): void {
  if (!isOwnAccount(account)) throw failure(`account name '${account}' not found`);
}

/** A new address is also an unused one. */
const ADDRESS_TYPES: ReadonlyMap<pb.AddressType, AddressType> = new Map([
  [pb.AddressType.WITNESS_PUBKEY_HASH, 'p2wpkh'],
  [pb.AddressType.UNUSED_WITNESS_PUBKEY_HASH, 'p2wpkh'],
  [pb.AddressType.TAPROOT_PUBKEY, 'p2tr'],
  [pb.AddressType.UNUSED_TAPROOT_PUBKEY, 'p2tr'],
]);

const SCRIPT_TYPES: readonly (readonly [RegExp, pb.OutputScriptType])[] = [
  [/^0014.{40}$/, pb.OutputScriptType.SCRIPT_TYPE_WITNESS_V0_PUBKEY_HASH],
  [/^0020.{64}$/, pb.OutputScriptType.SCRIPT_TYPE_WITNESS_V0_SCRIPT_HASH],
  [/^5120.{64}$/, pb.OutputScriptType.SCRIPT_TYPE_WITNESS_V1_TAPROOT],
  [/^76a914.{40}88ac$/, pb.OutputScriptType.SCRIPT_TYPE_PUBKEY_HASH],
  [/^a914.{40}87$/, pb.OutputScriptType.SCRIPT_TYPE_SCRIPT_HASH],
  [/^6a/, pb.OutputScriptType.SCRIPT_TYPE_NULLDATA],
];

function transactionOf({ wallet, options }: Node, movement: Movement, blockHash: string): RpcTransaction {
  const { txid, blockHeight, receivedSat, spentSat, feeSat = 0n, label = '' } = movement;
  const deposit = wallet.deposits.get(txid);
  const { transaction } = deposit ?? wallet.parents.stored(txid);
  const ownInputs = deposit?.isCpfp === true ? new Set(deposit.inputs) : wallet.history.ownInputsOf(txid);
  const outputDetails = (transaction?.outs ?? []).map(({ script, value }, index) => ({
    outputType:
      SCRIPT_TYPES.find(([form]) => form.test(hexOf(script)))?.[1] ?? pb.OutputScriptType.SCRIPT_TYPE_NON_STANDARD,
    address: addressOfScript(script, bitcoinNetwork(options.chainName)) ?? '',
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
  }
  return transactions;
}

/** A light node has no header below its checkpoint. */
const hashAt = ({ options }: Node, height: number): Promise<string> =>
  options.chain.blockAt(height).then(
    ({ hash }) => hash,
    (error: unknown) => (error instanceof NeedsFullNodeError ? '' : Promise.reject(error)),
  );

/** Returns these transactions of the history, oldest first. */
const historyOf = ({ wallet }: Node, txids: readonly DisplayTxid[]): Movement[] =>
  [
    ...wallet.deposits.movements().filter(({ txid }) => txids.includes(txid)),
    ...wallet.history.page({ limit: txids.length, offset: 0, txids }).movements,
  ].toReversed();

/** Reads the transactions in batches, and keeps their order. One that is replaced meanwhile is left out. */
export async function transactionsWith(call: Call, txids: readonly DisplayTxid[]): Promise<RpcTransaction[]> {
  const transactions: RpcTransaction[] = [];
  for (let start = 0; start < txids.length && !call.hangup.hasHappened; start += BATCH) {
    if (start > 0) await pause(call);
    const batch = txids.slice(start, start + BATCH);
    const found = new Map(historyOf(call.node, batch).map((movement) => [movement.txid, movement]));
    const movements = batch.flatMap((txid) => found.get(txid) ?? []);
    transactions.push(...(await transactionsOf(call.node, movements)));
  }
  return transactions;
}

const scriptOf = ({ options }: Node, address: string): Uint8Array =>
  addressToScript(address, bitcoinNetwork(options.chainName));

function outputsOf(node: Node, amounts: Readonly<Record<string, Sat>>): (Payment & { readonly address: string })[] {
  const payees = Object.entries(amounts);
  if (payees.length === 0) throw failure('no outputs');
  if (payees.length > MAX_RECIPIENTS) throw unsupported('AddrToAmount', `expected at most ${MAX_RECIPIENTS} addresses`);
  return payees.map(([address, amountSat]) => ({ address, script: scriptOf(node, address), amountSat }));
}

async function utxosOf(
  call: Call,
  account: string,
  minConfs: number,
  maxConfs: number,
): Promise<Init<typeof pb.UtxoSchema>[]> {
  if (minConfs < 0) throw failure('min confirmations must be >= 0');
  if (minConfs > maxConfs) throw failure('max confirmations must be >= min confirmations');
  if (!isOwnAccount(account)) return [];
  const steps = listedUtxos(call.node, 'available', ({ txid, outputIndex, amountSat, address, confirmations }) => {
    if (confirmations < minConfs || confirmations > maxConfs) return undefined;
    const script = scriptOf(call.node, address);
    return {
      addressType: isP2tr(script) ? pb.AddressType.TAPROOT_PUBKEY : pb.AddressType.WITNESS_PUBKEY_HASH,
      address,
      amountSat,
      pkScript: hexOf(script),
      outpoint: outPointOf(`${txid}:${outputIndex}`),
      confirmations: BigInt(confirmations),
    };
  });
  return whileAwaited(call, steps);
}

function textOf(msg: Uint8Array, purpose: 'sign' | 'verify'): string {
  if (msg.length === 0) throw failure(`need a message to ${purpose}`);
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(msg);
  } catch {
    throw unsupported('msg', 'expected text in UTF-8');
  }
}

export const walletCalls: readonly Served[] = [
  unary(pb.Lightning.method.getTransactions, 'GET /v1/transactions', 'onchain:read', {
    // lnd lists the transactions of all accounts, whichever one is named.
    fields: ['startHeight', 'endHeight', 'account', 'indexOffset', 'maxTransactions'],
    async run({ startHeight, endHeight, indexOffset, maxTransactions }, call) {
      // A negative height stands for the unconfirmed transactions. lnd also takes the two heights in reverse order.
      const [start, end] = [startHeight < 0 ? Infinity : startHeight, endHeight <= 0 ? Infinity : endHeight];
      const { deposits, history } = call.node.wallet;
      const page = deposits.txidsBetween(history, {
        minHeight: Math.min(start, end),
        maxHeight: Math.max(start, end),
        isNewestFirst: start > end,
        offset: indexOffset,
        limit: maxTransactions || Infinity,
      });
      if (page.length === 0) return {};
      return {
        transactions: await transactionsWith(call, start > end ? page : page.toReversed()),
        firstIndex: BigInt(indexOffset),
        lastIndex: BigInt(indexOffset + page.length - 1),
      };
    },
  }),
  stream(pb.Lightning.method.subscribeTransactions, 'GET /v1/transactions/subscribe', 'onchain:read', {
    // The request is that of GetTransactions, and lnd reads nothing of it.
    fields: ['startHeight', 'endHeight', 'account', 'indexOffset', 'maxTransactions'],
    async *run(_request, call) {
      const { node, hangup } = call;
      // A set cannot outgrow the wallet's history, however slow the client is.
      const changed = new Set<DisplayTxid>();
      for await (const _ of bursts<DisplayTxid>(
        hangup,
        (keep) => node.wallet.watchHistory(keep),
        (txid) => changed.add(txid),
      )) {
        const txids = [...changed];
        changed.clear();
        const oldestFirst = historyOf(node, txids).map(({ txid }) => txid);
        yield* await transactionsWith(call, oldestFirst);
      }
    },
  }),
  unary(pb.Lightning.method.walletBalance, 'GET /v1/balance/blockchain', 'onchain:read', {
    fields: ['account', 'minConfs'],
    async run({ account, minConfs }, { node }) {
      // lnd always has this account, for imported keys.
      if (account === 'imported') return {};
      checkAccount(account);
      const { wallet } = node;
      const [balance, utxos] = [onchainBalance(node), wallet.unspent('available')];
      const { confirmedSat, unconfirmedSat, reservedSat, frozenSat = 0n, reservedForFeesSat } = balance;
      const totalBalance = confirmedSat + unconfirmedSat - frozenSat;
      const confirmedBalance = utxos.reduce(
        (sum, utxo) => (utxo.confirmations >= Math.max(1, minConfs) ? sum + utxo.amountSat : sum),
        0n,
      );
      const balances = { confirmedBalance, unconfirmedBalance: totalBalance - confirmedBalance };
      return {
        totalBalance,
        lockedBalance: reservedSat + frozenSat,
        reservedBalanceAnchorChan: reservedForFeesSat,
        accountBalance: { default: balances },
        ...balances,
      };
    },
  }),
  unary(pb.Lightning.method.newAddress, 'GET /v1/newaddress', 'address:write', {
    fields: ['type', 'account'],
    async run({ type, account }, { ask }) {
      checkAccount(account);
      if (!ADDRESS_TYPES.has(type))
        throw unsupported('type', 'expected WITNESS_PUBKEY_HASH (p2wkh) or TAPROOT_PUBKEY (p2tr)');
      return { address: (await ask('newaddress', { type: ADDRESS_TYPES.get(type) })).address };
    },
  }),
  unary(pb.Lightning.method.sendCoins, 'POST /v1/transactions', 'onchain:write', {
    fields: [
      'addr',
      'amount',
      'sendAll',
      'label',
      'minConfs',
      'spendUnconfirmed',
      'outpoints',
      'coinSelectionStrategy',
      ...FEE_FIELDS,
    ],
    async run(request, { node, ask }) {
      const { addr: address, amount, sendAll, label, spendUnconfirmed } = request;
      if (sendAll && amount !== 0n) throw failure('amount set while SendAll is active');
      if (!sendAll && request.coinSelectionStrategy !== 0) throw unsupported('coin_selection_strategy');
      const chosen = chosenOf(request.outpoints);
      checkUtxoTerms(node, request, chosen);
      const utxos = sendAll ? allOf(node, request, chosen) : chosen;
      const feeratePerKw = await feerateOf(node, request);
      const outputs = [{ script: scriptOf(node, address), amountSat: amount }];
      if (!sendAll) await dryRun(node, { outputs, feeratePerKw, utxos, spendUnconfirmed });
      const size = sendAll ? { all: true } : { amountSat: String(amount) };
      const { txid } = await ask('withdraw', { address, feeratePerKw, utxos, label: label || undefined, ...size });
      return { txid };
    },
  }),
  unary(pb.Lightning.method.sendMany, 'POST /v1/transactions/many', 'onchain:write', {
    fields: ['AddrToAmount', 'label', 'minConfs', 'spendUnconfirmed', ...FEE_FIELDS],
    async run(request, { node, ask }) {
      const { label, spendUnconfirmed } = request;
      checkUtxoTerms(node, request);
      const outputs = outputsOf(node, request.AddrToAmount);
      const feeratePerKw = await feerateOf(node, request);
      await dryRun(node, { outputs, feeratePerKw, utxos: undefined, spendUnconfirmed });
      const recipients = outputs.map(({ address, amountSat }) => ({ address, amountSat: String(amountSat) }));
      return { txid: (await ask('withdraw', { recipients, feeratePerKw, label: label || undefined })).txid };
    },
  }),
  unary(pb.Lightning.method.listUnspent, 'GET /v1/utxos', 'onchain:read', {
    fields: ['minConfs', 'maxConfs', 'account'],
    run: async ({ account, minConfs, maxConfs }, call) => ({ utxos: await utxosOf(call, account, minConfs, maxConfs) }),
  }),
  unary(WalletKit.method.listUnspent, 'POST /v2/wallet/utxos', 'onchain:read', {
    fields: ['minConfs', 'maxConfs', 'account', 'unconfirmedOnly'],
    async run({ account, minConfs, maxConfs, unconfirmedOnly }, call) {
      if (unconfirmedOnly && (minConfs !== 0 || maxConfs !== 0))
        throw failure('min_confs and max_confs must be zero if unconfirmed_only is true');
      return { utxos: await utxosOf(call, account, minConfs, unconfirmedOnly ? 0 : maxConfs || Infinity) };
    },
  }),
  unary(pb.Lightning.method.estimateFee, 'GET /v1/transactions/fee', 'onchain:read', {
    fields: ['AddrToAmount', 'targetConf', 'minConfs', 'spendUnconfirmed', 'inputs'],
    async run(request, { node }) {
      const utxos = chosenOf(request.inputs);
      checkUtxoTerms(node, request, utxos);
      const { feeSat, inputs, feeratePerKw } = await dryRun(node, {
        outputs: outputsOf(node, request.AddrToAmount),
        feeratePerKw: request.targetConf === 0 ? undefined : await estimateFor(node, request.targetConf >>> 0),
        utxos,
        spendUnconfirmed: request.spendUnconfirmed,
      });
      const satPerVbyte = BigInt(feeratePerKw) / 250n;
      return { feeSat, satPerVbyte, feerateSatPerByte: satPerVbyte, inputs: inputs.map(outPointOf) };
    },
  }),
  unary(WalletKit.method.estimateFee, 'GET /v2/wallet/estimatefee/{conf_target}', 'onchain:read', {
    fields: ['confTarget'],
    run: async ({ confTarget }, { node }) => ({
      satPerKw: BigInt(await estimateFor(node, confTarget)),
      minRelayFeeSatPerKw: BigInt(await node.options.chain.floorFeeratePerKw()),
    }),
  }),
  unary(pb.Lightning.method.signMessage, 'POST /v1/signmessage', 'message:write', {
    fields: ['msg'],
    run: ({ msg }, { ask }) => ask('signmessage', { message: textOf(msg, 'sign') }),
  }),
  unary(pb.Lightning.method.verifyMessage, 'POST /v1/verifymessage', 'message:read', {
    fields: ['msg', 'signature'],
    async run({ msg, signature }, { ask }) {
      const message = textOf(msg, 'verify');
      if (!/^[13-9a-km-uw-z]*$/.test(signature)) throw failure('failed to decode signature: expected zbase32');
      if (signature.length !== 104) return { valid: false };
      const { valid, nodeId = '' } = await ask('verifymessage', { message, signature });
      return { valid, pubkey: nodeId };
    },
  }),
];

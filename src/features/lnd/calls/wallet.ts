/** Uses the on-chain wallet, and signs messages with the node's key. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import { AddressType, Lightning, type UtxoSchema } from 'lightning/generated/lightning_pb.js';
import { WalletKit } from 'lightning/generated/walletkit_pb.js';
import { hexOf } from '../../../../protocols/hex.ts';
import { onchainBalance } from '../../../api/answers/overview-api.ts';
import { addressToScript, bitcoinNetwork } from '../../../bitcoin/wallet/address.ts';
import type { Node } from '../../../node/node.ts';
import { unary, type Served } from '../method.ts';
import { failure, unsupported } from '../status.ts';
import {
  checkSpendingAll,
  checkUtxoTerms,
  chosenOf,
  dryRun,
  estimateFor,
  FEE_FIELDS,
  feerateOf,
  outPointOf,
} from './wallet-terms.ts';
import { checkAccount, transactionCalls } from './wallet-transactions.ts';

const scriptOf = ({ options }: Node, address: string): Uint8Array =>
  addressToScript(address, bitcoinNetwork(options.chainName));

function utxosOf(
  node: Node,
  account: string,
  minConfs: number,
  maxConfs: number,
): MessageInitShape<typeof UtxoSchema>[] {
  checkAccount(account);
  if (minConfs < 0) throw failure('min confirmations must be >= 0');
  if (minConfs > maxConfs) throw failure('max confirmations must be >= min confirmations');
  return node.wallet
    .listUnspent('available')
    .filter(({ confirmations }) => confirmations >= minConfs && confirmations <= maxConfs)
    .map(({ txid, outputIndex, amountSat, address, confirmations }) => ({
      addressType: AddressType.WITNESS_PUBKEY_HASH,
      address,
      amountSat,
      pkScript: hexOf(scriptOf(node, address)),
      outpoint: outPointOf(`${txid}:${outputIndex}`),
      confirmations: BigInt(confirmations),
    }));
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
  ...transactionCalls,

  unary(Lightning.method.walletBalance, {
    rest: ['GET /v1/balance/blockchain'],
    permissions: ['onchain:read'],
    needs: ['read'],
    fields: ['account', 'minConfs'],
    async run({ account, minConfs }, { node }) {
      checkAccount(account);
      const { confirmedSat, unconfirmedSat, reservedSat, frozenSat = 0n, reservedForFeesSat } = onchainBalance(node);
      const totalBalance = confirmedSat + unconfirmedSat - frozenSat;
      const confirmedBalance = node.wallet
        .listUnspent('available')
        .reduce((sum, utxo) => (utxo.confirmations >= Math.max(1, minConfs) ? sum + utxo.amountSat : sum), 0n);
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

  unary(Lightning.method.newAddress, {
    rest: ['GET /v1/newaddress'],
    permissions: ['address:write'],
    needs: 'all',
    fields: ['type', 'account'],
    async run({ type, account }, { ask }) {
      checkAccount(account);
      // A new address is also an unused one.
      if (type !== AddressType.WITNESS_PUBKEY_HASH && type !== AddressType.UNUSED_WITNESS_PUBKEY_HASH)
        throw unsupported('type', 'the wallet has only addresses of the type WITNESS_PUBKEY_HASH (p2wkh)');
      return { address: (await ask('newaddress', {})).address };
    },
  }),

  unary(Lightning.method.sendCoins, {
    rest: ['POST /v1/transactions'],
    permissions: ['onchain:write'],
    needs: 'all',
    fields: ['addr', 'amount', 'sendAll', 'label', 'minConfs', 'spendUnconfirmed', 'outpoints', ...FEE_FIELDS],
    async run(request, { node, ask }) {
      const { addr: address, amount, sendAll, label, spendUnconfirmed } = request;
      if (sendAll && amount !== 0n) throw failure('amount set while SendAll is active');
      checkUtxoTerms(request);
      const utxos = chosenOf(request.outpoints, 'outpoints');
      const feeratePerKw = await feerateOf(node, request);
      const outputs = [{ script: scriptOf(node, address), amountSat: amount }];
      if (sendAll) checkSpendingAll(node, request, utxos);
      else await dryRun(node, { outputs, feeratePerKw, utxos, spendUnconfirmed });
      const size = sendAll ? { all: true } : { amountSat: String(amount) };
      const { txid } = await ask('withdraw', { address, feeratePerKw, utxos, label: label || undefined, ...size });
      return { txid };
    },
  }),

  unary(Lightning.method.listUnspent, {
    rest: ['GET /v1/utxos'],
    permissions: ['onchain:read'],
    needs: ['read'],
    fields: ['minConfs', 'maxConfs', 'account'],
    run: async ({ account, minConfs, maxConfs }, { node }) => ({ utxos: utxosOf(node, account, minConfs, maxConfs) }),
  }),

  unary(WalletKit.method.listUnspent, {
    rest: ['POST /v2/wallet/utxos'],
    permissions: ['onchain:read'],
    needs: ['read'],
    fields: ['minConfs', 'maxConfs', 'account', 'unconfirmedOnly'],
    async run({ account, minConfs, maxConfs, unconfirmedOnly }, { node }) {
      if (unconfirmedOnly && (minConfs !== 0 || maxConfs !== 0))
        throw failure('min_confs and max_confs must be zero if unconfirmed_only is true');
      return { utxos: utxosOf(node, account, minConfs, unconfirmedOnly ? 0 : maxConfs || Infinity) };
    },
  }),

  unary(Lightning.method.estimateFee, {
    rest: ['GET /v1/transactions/fee'],
    permissions: ['onchain:read'],
    needs: ['read'],
    fields: ['AddrToAmount', 'targetConf', 'minConfs', 'spendUnconfirmed', 'inputs'],
    async run(request, { node }) {
      checkUtxoTerms(request);
      const payees = Object.entries(request.AddrToAmount);
      if (payees.length === 0) throw failure('no outputs');
      const { feeSat, inputs, feeratePerKw } = await dryRun(node, {
        outputs: payees.map(([address, amountSat]) => ({ script: scriptOf(node, address), amountSat })),
        feeratePerKw: request.targetConf === 0 ? undefined : await estimateFor(node, request.targetConf),
        utxos: chosenOf(request.inputs, 'inputs'),
        spendUnconfirmed: request.spendUnconfirmed,
      });
      const satPerVbyte = BigInt(feeratePerKw) / 250n;
      return { feeSat, satPerVbyte, feerateSatPerByte: satPerVbyte, inputs: inputs.map(outPointOf) };
    },
  }),

  unary(WalletKit.method.estimateFee, {
    rest: ['GET /v2/wallet/estimatefee/{conf_target}'],
    permissions: ['onchain:read'],
    needs: ['read'],
    fields: ['confTarget'],
    run: async ({ confTarget }, { node }) => ({
      satPerKw: BigInt(await estimateFor(node, confTarget)),
      minRelayFeeSatPerKw: BigInt(await node.options.chain.floorFeeratePerKw()),
    }),
  }),

  unary(Lightning.method.signMessage, {
    rest: ['POST /v1/signmessage'],
    permissions: ['message:write'],
    needs: 'all',
    fields: ['msg'],
    run: ({ msg }, { ask }) => ask('signmessage', { message: textOf(msg, 'sign') }),
  }),

  unary(Lightning.method.verifyMessage, {
    rest: ['POST /v1/verifymessage'],
    permissions: ['message:read'],
    needs: ['read'],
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

/** Lists the wallet's accounts, addresses and sweeps. lnd's default account is one account for each type of address. */
import type { MessageInitShape as Init } from '@bufbuild/protobuf';
import { AddressType, WalletKit, type AddressPropertySchema } from 'lightning/generated/walletkit_pb.js';
import { p2wpkh } from '../../../../machines/commitment/scripts.ts';
import { p2tr } from '../../../../protocols/crypto/taproot.ts';
import type { DisplayTxid, Sat } from '../../../../protocols/units.ts';
import { listedUtxos } from '../../../api/answers/wallet-api.ts';
import { mappedSlowly } from '../../../api/long-lists.ts';
import type { AddressPath } from '../../../bitcoin/keys/signer-api.ts';
import type { Node } from '../../../node/node.ts';
import { pause, whileAwaited } from '../long-work.ts';
import { unary, type Call, type Served } from '../method.ts';
import { failure } from '../status.ts';
import { checkAccount, transactionsWith } from './wallet.ts';

function accountsOf({ wallet, options }: Node, name: string) {
  // lnd has this account even if nothing was imported, and then leaves it out.
  if (name === 'imported') return [];
  checkAccount(name);
  const descriptors = wallet.descriptors();
  return descriptors
    .filter(({ isChange }) => !isChange)
    .map(({ type, descriptor, nextIndex }) => ({
      name: 'default',
      addressType: type === 'p2tr' ? AddressType.TAPROOT_PUBKEY : AddressType.WITNESS_PUBKEY_HASH,
      derivationPath: `m/${type === 'p2tr' ? 86 : 84}'/${options.chainName === 'main' ? 0 : 1}'/0'`,
      extendedPublicKey: /(\w+)\/0\/\*/.exec(descriptor)?.[1] ?? '',
      externalKeyCount: nextIndex,
      internalKeyCount: descriptors.find((each) => each.type === type && each.isChange)?.nextIndex ?? 0,
    }));
}

function* pathsOf({
  addressType,
  externalKeyCount,
  internalKeyCount,
}: ReturnType<typeof accountsOf>[number]): Iterable<AddressPath> {
  const kind = addressType === AddressType.TAPROOT_PUBKEY && { isTaproot: true as const };
  for (let index = 0; index < externalKeyCount; index++) yield { chain: 0, index, ...kind };
  for (let index = 0; index < internalKeyCount; index++) yield { chain: 1, index, ...kind };
}

/** Returns the transactions that claim outputs of closed channels, anchors included. */
async function sweepsSince(startHeight: number, call: Call): Promise<DisplayTxid[]> {
  const txids: DisplayTxid[] = [];
  for (let cursor: string | undefined; !call.hangup.hasHappened; await pause(call)) {
    const { transactions, next } = await call.ask('transactions', { limit: 1_000, cursor });
    for (const { txid, kind, channels, blockHeight = Infinity } of transactions) {
      if (blockHeight < startHeight) return txids;
      if (kind === 'sweep' || (kind === 'fee' && channels.length > 0)) txids.push(txid);
    }
    if ((cursor = next) === undefined) break;
  }
  return txids;
}

export const walletKitCalls: readonly Served[] = [
  unary(WalletKit.method.listAccounts, 'GET /v2/wallet/accounts', 'onchain:read', {
    fields: ['name', 'addressType'],
    async run({ name, addressType }, { node, caller, permissions }) {
      if (!(addressType in AddressType)) throw failure(`unhandled address type ${addressType}`);
      const accounts = accountsOf(node, name).filter(
        (account) => addressType === AddressType.UNKNOWN || addressType === account.addressType,
      );
      // The key reveals all future addresses, so it needs full access, as `runnel descriptors` does.
      if (caller !== undefined || !permissions.has('onchain:write'))
        for (const account of accounts) account.extendedPublicKey = '';
      return { accounts };
    },
  }),
  unary(WalletKit.method.listAddresses, 'GET /v2/wallet/addresses', 'onchain:read', {
    // The wallet has no custom accounts to show.
    fields: ['accountName', 'showCustomAccounts'],
    async run({ accountName }, call) {
      const { wallet, options } = call.node;
      const balances = new Map<string, Sat>();
      const utxos = listedUtxos(call.node, 'available', (utxo) => utxo);
      for (const { address, amountSat } of await whileAwaited(call, utxos))
        balances.set(address, (balances.get(address) ?? 0n) + amountSat);
      const accountWithAddresses = [];
      for (const account of accountsOf(call.node, accountName)) {
        const { name, addressType, derivationPath } = account;
        function addressAt(path: AddressPath): Init<typeof AddressPropertySchema> {
          const publicKey = options.signer.onchain.publicKey(path);
          const address = wallet.addressOf((path.isTaproot ? p2tr : p2wpkh)(publicKey));
          return {
            address,
            isInternal: path.chain === 1,
            balance: balances.get(address) ?? 0n,
            derivationPath: `${derivationPath}/${path.chain}/${path.index}`,
            // For Taproot, lnd gives the internal key, and the signer only the output key.
            ...(!path.isTaproot && { publicKey }),
          };
        }
        const addresses = await whileAwaited(call, mappedSlowly(pathsOf(account), addressAt));
        if (addresses.length > 0) accountWithAddresses.push({ name, addressType, derivationPath, addresses });
      }
      return { accountWithAddresses };
    },
  }),
  unary(WalletKit.method.getTransaction, 'GET /v2/wallet/tx', 'onchain:read', {
    fields: ['txid'],
    async run({ txid }, call) {
      if (txid === '') throw failure('must provide a transaction hash');
      if (txid.length > 64) throw failure('max hash string length is 64 bytes');
      if (!/^[0-9a-f]+$/i.test(txid)) throw failure('encoding/hex: invalid byte in txid');
      const [transaction] = await transactionsWith(call, [txid.toLowerCase()]);
      if (transaction === undefined) throw failure(`can not find transaction: txid ${txid}`);
      return transaction;
    },
  }),
  unary(WalletKit.method.listSweeps, 'GET /v2/wallet/sweeps', 'onchain:read', {
    fields: ['verbose', 'startHeight'],
    async run({ verbose, startHeight }, call) {
      // A negative height stands for the unconfirmed transactions.
      const txids = await sweepsSince(startHeight < 0 ? Infinity : startHeight, call);
      if (!verbose)
        return { sweeps: { case: 'transactionIds' as const, value: { transactionIds: txids.toReversed() } } };
      const transactions = await transactionsWith(call, txids);
      return { sweeps: { case: 'transactionDetails' as const, value: { transactions } } };
    },
  }),
];

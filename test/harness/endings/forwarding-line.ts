import type { Transaction } from 'bitcoinjs-lib';
import { claimSighash, claimWitness } from '../../../machines/onchain/claim-transaction.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import { unsignedTransaction } from '../../../src/bitcoin/wallet/transaction-builder.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { expiryOf, Holder } from '../crashes/flows.ts';
import { drain, mineAbove, payTo, trialOf } from '../mesh/adversity.ts';
import { channelOf, openBetween, settled } from './endings.ts';

export const forceClose = { type: 'forceClose' } as const;

type Before = (mesh: Mesh) => Promise<void>;

/** payer -> forwarder -> payee, with the daemon's cltv_expiry_delta. `other` has a channel to the forwarder too. */
export async function openLine(seed: string, before: Before = async () => {}) {
  const mesh = await Mesh.create({
    seed,
    nodes: ['payer', 'forwarder', 'payee', 'other'],
    policyOf: () => ({ maxAcceptedHtlcs: 483 }),
  });
  const [payer, forwarder, payee, other] = mesh.nodes as [MeshNode, MeshNode, MeshNode, MeshNode];
  forwarder.crash();
  forwarder.forwarding = { cltvExpiryDelta: 80 };
  forwarder.start();
  await mesh.runFor(1_000);
  await before(mesh);
  await openBetween(mesh, payer, forwarder, 1_000_000n, 0n);
  await openBetween(mesh, payee, forwarder, 1_000_000n, 600_000_000n);
  await openBetween(mesh, other, forwarder, 1_000_000n, 300_000_000n);
  const holder = new Holder(payee);
  const pair = trialOf({ mesh, opener: forwarder, accepter: payee, openerHolds: holder, accepterHolds: holder });
  const alarms = () => [...new Set(pair.alarms.filter(({ node }) => node === 'forwarder').map(({ code }) => code))];
  return { mesh, payer, forwarder, payee, other, holder, pair, alarms };
}

/** The same with a payment that the payee holds. */
export async function line(seed: string, amountMsat: bigint, before?: Before) {
  const opened = await openLine(seed, before);
  const { mesh, payer, forwarder, payee, holder } = opened;
  const hash = await mesh.outcome(mesh.pay(payer, payee, amountMsat));
  await mesh.until('the HTLC stands', () => holder.holds(hash));
  await settled(mesh, forwarder, payee);
  return { ...opened, hash, upstreamExpiry: expiryOf(payer, forwarder) };
}

/** Leaves the forwarder with exactly these coins. */
export const withCoins =
  (...amountsSat: bigint[]): Before =>
  async (mesh) => {
    await drain(mesh, mesh.named('forwarder'), mesh.named('other'));
    for (const amountSat of amountsSat) {
      await payTo(mesh, mesh.named('other'), mesh.named('forwarder'), amountSat);
      await mineAbove(mesh);
    }
  };

/** Restarts a node whose owner accepts HTLCs that its wallet could not enforce against a padded commitment. */
export async function acceptUnbacked(mesh: Mesh, node: MeshNode): Promise<void> {
  node.crash();
  node.options = { ...node.options, maxUnbackedSat: 1_000_000n };
  node.start();
  await mesh.runFor(1_000);
}

/** Leaves such a forwarder with exactly these UTXOs. */
export const withFewCoins =
  (...amountsSat: bigint[]): Before =>
  async (mesh) => {
    await acceptUnbacked(mesh, mesh.named('forwarder'));
    await withCoins(...amountsSat)(mesh);
  };

const asInput = (txid: string, outputIndex: number, amountSat: bigint) => ({
  txid,
  outputIndex,
  amountSat,
  sequence: 0xfffffffd,
  weight: 272,
});

/** The node hangs a chain of cheap transactions on its anchor of its own commitment, which waits in the mempool. */
export async function addDescendants(mesh: Mesh, node: MeshNode, peer: MeshNode, count: number): Promise<void> {
  const { wallet, options } = node.node;
  const { bump, index } = channelOf(node, peer);
  const anchor = bump!.anchor!;
  const script = wallet.payoutScript();
  const coin = wallet.listUnspent().find(({ confirmations }) => confirmations > 0)!;
  const inputs = [
    asInput(displayTxid(anchor.outpoint.txid), anchor.outpoint.outputIndex, 330n),
    asInput(coin.txid, coin.outputIndex, coin.amountSat),
  ];
  let last: Transaction = unsignedTransaction(inputs, [{ script, amountSat: coin.amountSat }], 0);
  wallet.signInputs(last);
  last.setWitness(0, claimWitness(anchor, options.signer.channel(index).signAnchor(claimSighash(last, 0, anchor))));
  await mesh.chain.rpc.call('sendrawtransaction', [last.toHex()]);
  for (let made = 1; made < count; made++) {
    wallet.recordTransaction(last);
    const amountSat = last.outs[0]!.value;
    last = unsignedTransaction([asInput(last.getId(), 0, amountSat)], [{ script, amountSat: amountSat - 200n }], 0);
    wallet.signInputs(last);
    await mesh.chain.rpc.call('sendrawtransaction', [last.toHex()]);
  }
}

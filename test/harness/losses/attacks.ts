/** Sets up the attacks of test/losses, which try to exceed the losses that docs/reference/losses.md states. */
import type { Transaction } from 'bitcoinjs-lib';
import { onTestFinished } from 'vitest';
import { REPLACEABLE, unsignedTransaction } from '../../../src/bitcoin/wallet/transaction-builder.ts';
import { Mesh, type MeshOptions } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { drainingTransaction } from '../../../src/devnet/testing/simulated/wallets.ts';
import { Holder } from '../crashes/flows.ts';
import { channelOf, openBetween, quiet } from '../endings/endings.ts';
import { mineOnly, trialOf, type Trial } from '../mesh/adversity.ts';

export const ELSEWHERE = Uint8Array.of(0, 20, ...new Uint8Array(20).fill(7));

export const alarms = ({ node }: MeshNode): string[] => node.alarms.list().map(({ code }) => code);
export const confirmedSat = ({ node }: MeshNode): bigint => node.wallet.balance().confirmedSat;

export async function meshOf(seed: string, nodes: string[], options: Partial<MeshOptions> = {}): Promise<Mesh> {
  const mesh = await Mesh.create({ seed, nodes, isStrict: false, policyOf: () => ({ toSelfDelay: 6 }), ...options });
  onTestFinished(() => mesh.end());
  return mesh;
}

/** The opener has a channel of 1,000,000 sat with the accepter. */
export async function pairOf(seed: string, zeroFee: boolean, pushMsat: bigint, options: Partial<MeshOptions> = {}) {
  const mesh = await meshOf(seed, ['opener', 'accepter'], { zeroFee, ...options });
  const [opener, accepter] = [mesh.named('opener'), mesh.named('accepter')];
  await openBetween(mesh, opener, accepter, 1_000_000n, pushMsat);
  return trialOf({ mesh, opener, accepter, openerHolds: new Holder(opener), accepterHolds: new Holder(accepter) });
}

/** Leaves the wallet with exactly these confirmed UTXOs. */
export async function withCoins(mesh: Mesh, node: MeshNode, coinsSat: readonly bigint[]): Promise<void> {
  await mineOnly(mesh, [drainingTransaction(node, ELSEWHERE)]);
  const script = node.node.wallet.newAddress().script;
  if (coinsSat.length > 0) mesh.chain.fund(coinsSat.map((amountSat) => ({ script, amountSat })));
  await mesh.everybodySees();
  await quiet(mesh);
}

/** Offers HTLCs just above the dust limit, all in one turn. Nobody can read their onions. */
export async function addJunk(mesh: Mesh, from: MeshNode, to: MeshNode, count: number): Promise<void> {
  const channelIndex = channelOf(from, to).index;
  const terms = { amountMsat: 360_000n, cltvExpiry: mesh.chain.height + 40, onionRoutingPacket: new Uint8Array(1366) };
  await mesh.outcome(
    from.node.dispatcher.inTurn((turn) => {
      for (let each = 0; each < count; each++) {
        const paymentHash = Uint8Array.of(each >> 8, each & 255, ...new Uint8Array(30));
        turn.dispatch({
          to: 'channel',
          channelIndex,
          event: { type: 'addHtlc', reference: `junk ${each}`, paymentHash, ...terms },
        });
      }
    }),
  );
  await mesh.runFor(1_000);
}

/** Returns a version 3 child of about 1,000 vB, which spends a UTXO of the node and this output of the parent. */
export function largeChild(
  { node: { wallet } }: MeshNode,
  parent: Transaction,
  outputIndex: number,
  feeSat: bigint,
): Transaction {
  const coin = wallet.listUnspent().find(({ confirmations }) => confirmations > 0)!;
  const outputs = Array.from({ length: 28 }, () => ({ script: ELSEWHERE, amountSat: (coin.amountSat - feeSat) / 28n }));
  const inputs = [coin, { txid: parent.getId(), outputIndex }].map((input) => ({ ...input, sequence: REPLACEABLE }));
  const child = unsignedTransaction(inputs, outputs, 0);
  child.version = 3;
  wallet.signInputs(child);
  return child;
}

export async function restart(mesh: Mesh, node: MeshNode, isOrderly = false): Promise<void> {
  if (isOrderly) await mesh.outcome(node.stop());
  else node.crash();
  node.start();
  await mesh.until('it is up', () => node.isReady);
  await mesh.runFor(40_000);
}

export const fundingSpent = ({ opener, accepter }: Pick<Trial, 'opener' | 'accepter'>): boolean =>
  (accepter.node.channels.ofPeer(opener.nodeId)[0] ?? { data: { fundingSpend: true } }).data.fundingSpend !== undefined;

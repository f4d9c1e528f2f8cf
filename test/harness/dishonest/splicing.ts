/* Two whole nodes, of which one splices on terms that its own commands would not choose. */
import { Transaction } from 'bitcoinjs-lib';
import type { ChannelPolicy } from '../../../machines/channel/policy.ts';
import type { Contribution } from '../../../machines/channel/splice/splice-data.ts';
import { decodeMessage, encodeMessage, type Message } from '../../../protocols/wire/messages.ts';
import { feeFor } from '../../../src/bitcoin/wallet/coin-selection.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { weightOf } from '../../../src/lightning/channels/splicing/splice-plans.ts';
import { channelOf, quiet, tell, usable } from '../endings/endings.ts';

export interface Pair {
  readonly mesh: Mesh;
  readonly owner: MeshNode;
  readonly peer: MeshNode;
}

interface PairOptions {
  readonly opener?: 'owner' | 'peer';
  readonly capacitySat?: bigint;
  readonly pushSat?: bigint;
  readonly policy?: Partial<ChannelPolicy>;
}

/** Two whole nodes with one channel. A splice is locked at three confirmations, as by default. */
export async function pairOf(seed: string, options: PairOptions = {}): Promise<Pair> {
  const { opener = 'peer', capacitySat = 2_000_000n, pushSat = 1_000_000n, policy } = options;
  const policyOf = () => ({ toSelfDelay: 10, minimumDepth: 3, ...policy });
  const mesh = await Mesh.create({ seed, nodes: ['owner', 'peer'], policyOf });
  const [owner, peer] = mesh.nodes as [MeshNode, MeshNode];
  const [a, b] = opener === 'owner' ? [owner, peer] : [peer, owner];
  await mesh.outcome(mesh.openChannel(a, b, capacitySat, { pushMsat: pushSat * 1_000n, announce: false }));
  await quiet(mesh);
  await mesh.mine(3);
  await usable(mesh);
  return { mesh, owner, peer };
}

/** A splice out to so many taproot addresses. */
export function payouts(count: number, amountSat: bigint, feeratePerKw: number): Contribution {
  const outputs = Array.from({ length: count }, (_, index) => ({
    script: Uint8Array.of(0x51, 32, ...new Uint8Array(32).fill(index + 1)),
    amountSat,
  }));
  const parts = { inputs: [], outputs };
  return { ...parts, amountSat: -amountSat * BigInt(count) - feeFor(weightOf(parts), feeratePerKw) };
}

/** The peer begins a splice on terms that its own commands would not choose. */
export async function peerSplices(
  { mesh, owner, peer }: Pair,
  contribution: Contribution,
  { feeratePerKw = 253, locktime = 0, previousTransactions = [] as Uint8Array[] } = {},
): Promise<void> {
  await tell(mesh, peer, owner, { type: 'splice', contribution, previousTransactions, feeratePerKw, locktime });
  await mesh.runFor(30_000);
}

/** Sends a message over the link, as if the channel of `from` had made it. */
export function say(from: MeshNode, to: MeshNode, fields: object): void {
  const message = { channelId: channelOf(from, to).data.channelId, ...fields } as Message;
  from.node.peers.send(to.nodeId, [encodeMessage(message)]);
}

/** Lets `change` put another message in the place of each that `from` sends. */
export function rewrite(from: MeshNode, change: (message: Message) => Message | undefined): void {
  const { peers } = from.node;
  const send = peers.send.bind(peers);
  peers.send = (nodeId, messages) =>
    send(
      nodeId,
      messages.map((bytes) => {
        const other = change(decodeMessage(bytes));
        return other === undefined ? bytes : encodeMessage(other);
      }),
    );
}

/** A transaction that no chain has, with one output. */
export function madeUp(script: Uint8Array, amountSat: bigint): Transaction {
  const transaction = new Transaction();
  transaction.addInput(new Uint8Array(32).fill(9), 0);
  transaction.addOutput(script, amountSat);
  return transaction;
}

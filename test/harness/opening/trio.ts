import { Mesh, type MeshOptions, type OpenOptions } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import type { NodeApi } from '../../../src/features/all/contract.ts';
import type { LiveChannel } from '../../../src/lightning/channels/live-channel.ts';
import type { PaymentRecord } from '../../../src/lightning/payments/records.ts';
import { apiOfNode } from '../api/api-of.ts';

/** Carol has an announced channel with Bob, who trusts Alice. */
export interface Trio {
  readonly mesh: Mesh;
  readonly alice: MeshNode;
  readonly bob: MeshNode;
  readonly carol: MeshNode;
}

export const apiOf = ({ node }: MeshNode): NodeApi => apiOfNode(node) as NodeApi;

export async function gatherTrio(seed: string, more: Partial<MeshOptions> = {}): Promise<Trio> {
  const mesh = await Mesh.create({ seed, nodes: ['alice', 'bob', 'carol'], trusts: { bob: ['alice'] }, ...more });
  const [alice, bob, carol] = mesh.nodes as [MeshNode, MeshNode, MeshNode];
  const amountSat = more.coinSat ?? 2_000_000n;
  await mesh.outcome(mesh.connect(alice, bob));
  await mesh.outcome(mesh.openChannel(carol, bob, amountSat, { pushMsat: amountSat * 250n }));
  await mesh.runFor(1_000);
  await mesh.mine(6);
  await mesh.runFor(10_000);
  return { mesh, alice, bob, carol };
}

/** Alice opens a channel with Bob, and both have half of it. No block is mined. */
export async function openToBob({ mesh, alice, bob }: Trio, options: OpenOptions): Promise<void> {
  await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n, { pushMsat: 500_000_000n, ...options }));
  await mesh.runFor(1_000);
}

export const channelWith = ({ node }: MeshNode, peer: MeshNode): LiveChannel => node.channels.ofPeer(peer.nodeId)[0]!;

/** Resolves with the payment that begins with this promise, once it has ended. */
export async function endOfPayment(mesh: Mesh, payer: MeshNode, begun: Promise<Uint8Array>): Promise<PaymentRecord> {
  const hash = Buffer.from(await mesh.outcome(begun));
  const payment = (): PaymentRecord =>
    payer.node.payments.listPayments({ limit: 1_000 }).payments.find(({ paymentHash }) => hash.equals(paymentHash))!;
  await mesh.until('the payment has ended', () => payment().status !== 'inFlight');
  await mesh.runFor(500);
  return payment();
}

/** Resolves with the status with which a payment ends. */
export const pays = async (mesh: Mesh, payer: MeshNode, payee: MeshNode, amountMsat = 5_000_000n): Promise<string> =>
  (await endOfPayment(mesh, payer, mesh.pay(payer, payee, amountMsat))).status;

export const alarmsOf = ({ node }: MeshNode): string[] => node.alarms.list().map(({ code }) => code);

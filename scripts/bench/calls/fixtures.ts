/** Things that the inputs of both APIs name. None of this work is measured. */
import { hexOf } from '../../../protocols/hex.ts';
import type { Output } from '../../../src/features/all/contract.ts';
import { FAR_NODE } from './graph.ts';
import type { Scene } from './scene.ts';
import { withoutGossip } from './site.ts';

export const ADDRESS = 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080';
export const FAR_ID = hexOf(FAR_NODE);
export const AMOUNT = { amountMsat: 100_000n };

/** The input of a call, or the reason why the benchmark cannot make the call. */
export type Plan = string | ((scene: Scene) => object | undefined | Promise<object | undefined>);

export const partnerId = ({ site }: Scene): string => site.partner.nodeId;

export async function channelOf(scene: Scene): Promise<Output<'channels'>['channels'][number]> {
  const [channel] = (await scene.ask('channels', { nodeId: partnerId(scene), state: 'normal' })).channels;
  if (channel === undefined) throw new Error('the partner has no channel');
  return channel;
}

export const partnersInvoice = (scene: Scene): Promise<Output<'invoice'>> =>
  scene.ask('invoice', AMOUNT, scene.site.partner);

/** Returns the payment hash of what the node, or else its partner, has just paid. */
export async function paid(scene: Scene, invoice?: string, isByPartner = false): Promise<{ paymentHash: string }> {
  invoice ??= (await (isByPartner ? scene.ask('invoice', AMOUNT) : partnersInvoice(scene))).invoice ?? '';
  const { paymentHash } = await scene.ask('pay', { invoice }, isByPartner ? scene.site.partner : undefined);
  await scene.site.mesh.runFor(1_000);
  return { paymentHash };
}

export async function withdrawal(scene: Scene): Promise<{ txid: string }> {
  const { txid } = await scene.ask('withdraw', { address: ADDRESS, amountSat: 20_000n });
  return { txid };
}

/** Connects a new node that has no channel, and returns its id. */
export async function newPeer(scene: Scene, isConnected: boolean): Promise<string> {
  const { mesh, self } = scene.site;
  const peer = mesh.add(`newcomer ${scene.next()}`);
  peer.adapt = withoutGossip;
  await scene.site.start([peer]);
  if (isConnected) await mesh.outcome(mesh.connect(self, peer));
  return peer.nodeId;
}

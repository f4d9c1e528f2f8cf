/** Plays a peer that takes a new funding key for a splice, as eclair and LDK do. A node of a mesh never does. */
import { localCommitment } from '../../../machines/channel/commitments/requests.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import { onSplice } from '../../../machines/channel/splice/funding-views.ts';
import { inputsOf, signingOf } from '../../../machines/channel/splice/transaction.ts';
import { buildCommitment } from '../../../machines/commitment/commitment-transaction.ts';
import { commitmentSighash } from '../../../machines/commitment/signatures.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { encodeMessage, type Message } from '../../../protocols/wire/messages.ts';
import type { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { ELSEWHERE } from '../channel/splices.ts';
import { channelOf } from './endings.ts';
import { spliceOutTo } from './splices.ts';

const NEW_SECRET = new Uint8Array(32).fill(9);
export const NEW_KEY = secp256k1.publicKey(NEW_SECRET);

/** Gives the node a message for its channel, as if the peer had sent it. */
export async function hearFrom(mesh: Mesh, node: MeshNode, peer: MeshNode, fields: object): Promise<void> {
  const { index: channelIndex, data } = channelOf(node, peer);
  const message = { channelId: data.channelId, ...fields } as Message;
  const event = { type: 'message', message } as const;
  node.node.dispatcher.submit({ to: 'channel', channelIndex, event, bytes: encodeMessage(message) });
  await mesh.runFor(10);
}

/** The node splices 100,000 sat out of a channel without HTLCs. The peer's node learns nothing of it, then or later. */
export async function spliceWithNewKey(mesh: Mesh, node: MeshNode, peer: MeshNode): Promise<void> {
  node.loses = (type) => type !== 'ping' && type !== 'pong';
  peer.isChainAway = true;
  mesh.allowsHardship = true;
  const channel = channelOf(node, peer);
  const hear = (fields: object) => hearFrom(mesh, node, peer, fields);
  const made = node.node.splicer.splice(channel, spliceOutTo(ELSEWHERE));
  await mesh.runFor(10);
  await hear({ type: 'stfu', initiator: 0 });
  await hear({ type: 'splice_ack', fundingContributionSatoshis: 0n, fundingPubkey: NEW_KEY });
  // The node adds the shared input and two outputs.
  for (let turn = 0; turn < 3; turn++) await hear({ type: 'tx_complete' });
  const { data, htlcs, keys } = channel;
  const splice = data.splices![0]!;
  const point = (number: number) => keys.channel.perCommitmentPoint(number);
  const request = localCommitment(onSplice(negotiated(data), splice), htlcs, point, 'latest');
  const built = buildCommitment(request.parameters, request.commitmentNumber, request.keys, request.spec);
  const { txid } = splice.funding;
  const signature = secp256k1.sign(commitmentSighash(built), NEW_SECRET);
  await hear({ type: 'commitment_signed', signature, htlcSignatures: [], fundingTxid: txid });
  const { sharedSighash } = inputsOf(signingOf(data, splice));
  const sharedInputSignature = channelOf(peer, node).keys.channel.signSplice(sharedSighash!);
  await hear({ type: 'tx_signatures', txid, witnesses: [], sharedInputSignature });
  await mesh.outcome(made);
}

/** Lets an unknown peer open a channel to the victim, on terms of its own. */
import { Transaction } from 'bitcoinjs-lib';
import { newChannelData } from '../../../../machines/channel/channel.ts';
import { variedType } from '../../../../machines/channel/opening/channel-type.ts';
import { bytesOf } from '../../../../protocols/hex.ts';
import { CHAIN_HASHES } from '../../../bitcoin/chain/chain-hashes.ts';
import { signerOf } from '../simulated/signers.ts';
import type { Action } from './moves.ts';
import { Neighbour, POLICY } from './neighbour.ts';
import { PURSE_OUTPUT } from './purse.ts';
import type { World } from './world.ts';

/** The peer joins the world's neighbours once the victim has signed its first commitment. A miner takes its funding. */
export function openChannel(world: World, name: string, { sat, isZeroFee, asksNoReserve }: Action<'crowd'>): void {
  const { mesh, victim, market, blocks, purse } = world;
  const signer = signerOf(name);
  const data = newChannelData({
    ...variedType([], isZeroFee ? 'zero_fee' : 'anchors'),
    channelIndex: 0,
    isOpener: true,
    announce: false,
    openedAtHeight: blocks.height,
    localAlias: 1n,
    localNodeId: signer.node.nodeId,
    remoteNodeId: bytesOf(victim.nodeId),
    chainHash: bytesOf(CHAIN_HASHES.regtest),
    temporaryChannelId: mesh.random.bytes(32),
    fundingSatoshis: BigInt(sat),
    feeratePerKw: market.lowestPerKw,
    openingFeeratePerKw: market.lowestPerKw,
    publicKeys: signer.channel(0).publicKeys,
    shutdownScript: PURSE_OUTPUT,
    policy: POLICY,
  });
  const peer = new Neighbour(name, false, data, mesh, world.note);
  // The chart would refuse these terms, so they change when it has checked them.
  peer.rewrites = (message) => {
    if (message.type === 'funding_created' && asksNoReserve) Object.assign(data.local, { channelReserveSatoshis: 0n });
    return message.type === 'open_channel' && asksNoReserve ? { ...message, channelReserveSatoshis: 0n } : message;
  };
  peer.onFunding = (effect) => {
    if (effect.type === 'broadcastFunding') {
      blocks.favourIfValid(Transaction.fromBuffer(effect.transaction));
      world.add(peer);
      return world.note('crowd');
    }
    const funding = purse.payment([effect]);
    if (funding)
      peer.tell({ type: 'fundingReady', transaction: funding.toBuffer(), txid: funding.getHash(), outputIndex: 0 });
  };
  peer.comeBack();
}

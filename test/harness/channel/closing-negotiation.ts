/** Runnel agrees on the fee of a mutual close with a simulated peer here. */
import { acceptableFees, answerClosing, idealClosingFee } from '../../../machines/channel/closing/fees.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import type { NegotiatedChannel } from '../../../machines/channel/data.ts';
import type { ClosingPeer, Ending, Offer } from './closing-peers.ts';
import { ChannelPair, reachNormal } from './pair.ts';

const MOST_ROUNDS = 100;
/** A script of so many bytes makes an output of this weight (BOLT 3, "Appendix A: Expected Weights"). */
const scriptOfWeight = (weight: number): Uint8Array => new Uint8Array(weight / 4 - 9);

let shutDown: ChannelPair | undefined;

/** Two channels that wait for the first closing fee: the opener's, and the accepter's. */
function shutDownPair(): ChannelPair {
  if (shutDown !== undefined) return shutDown;
  const pair = new ChannelPair();
  reachNormal(pair);
  for (const party of [pair.alice, pair.bob])
    party.send({ type: 'close', scriptpubkey: undefined, feeratePerKw: 1_000 });
  pair.settle();
  return (shutDown = pair);
}

/** Returns Runnel's side of such a channel, at the feerate that Runnel itself thinks right. */
export function closingChannel(ending: Ending, feeratePerKw: number): NegotiatedChannel {
  const { peerIsOpener, openerSat, accepterSat, outputWeights } = ending;
  const pair = shutDownPair();
  const { data } = peerIsOpener ? pair.bob : pair.alice;
  const [localSat, remoteSat] = peerIsOpener ? [accepterSat, openerSat] : [openerSat, accepterSat];
  const [local, remote] = peerIsOpener ? (['accepter', 'opener'] as const) : (['opener', 'accepter'] as const);
  return negotiated({
    ...data,
    closing: { feeratePerKw, localFeeSatoshis: undefined, remoteFeeSatoshis: undefined },
    toLocalMsat: localSat * 1_000n,
    toRemoteMsat: remoteSat * 1_000n,
    ...(outputWeights && {
      localShutdownScript: scriptOfWeight(outputWeights[local]),
      remoteShutdownScript: scriptOfWeight(outputWeights[remote]),
    }),
  });
}

/** Returns the fee that both sign; undefined where one gives up. */
export function negotiate(channel: NegotiatedChannel, peer: ClosingPeer): bigint | undefined {
  let { closing } = channel;
  const now = (): NegotiatedChannel => ({ ...channel, closing });
  const ours = (feeSatoshis: bigint): Offer => {
    closing = { ...closing, localFeeSatoshis: feeSatoshis };
    return { feeSatoshis, feeRange: acceptableFees(now()) };
  };
  let reply = channel.isOpener ? peer.answer(ours(idealClosingFee(channel))) : { offer: peer.begin() };
  for (let round = 0; round < MOST_ROUNDS; round++) {
    if ('agreed' in reply) return reply.agreed;
    if (reply.offer === undefined) return undefined;
    const message = {
      type: 'closing_signed',
      channelId: new Uint8Array(32),
      signature: new Uint8Array(64),
      ...reply.offer,
    } as const;
    const answer = answerClosing(now(), message);
    if (answer.kind === 'refuse') throw answer.violation;
    if (answer.kind === 'decline') return undefined;
    if (answer.kind === 'agree' && !answer.reply) return answer.feeSatoshis;
    closing = { ...closing, remoteFeeSatoshis: message.feeSatoshis };
    reply = peer.answer(ours(answer.feeSatoshis));
  }
  throw new RangeError(`no end after ${MOST_ROUNDS} rounds`);
}

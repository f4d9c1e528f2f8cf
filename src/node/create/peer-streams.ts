import { toString } from 'uint8arrays';
import type { NodeId } from '../../../protocols/units.ts';
import type {
  ChainParts,
  ChannelParts,
  CoreParts,
  NetworkParts,
  NodeOptions,
  PeerStreamParts,
  StreamParts,
} from '../../api/core-parts.ts';
import { PeerLink } from '../../lightning/streams/peers/peer-link.ts';
import { PeerPayee, type PeerPayment } from '../../lightning/streams/peers/peer-payee.ts';
import { PeerPayer } from '../../lightning/streams/peers/peer-payer.ts';
import { PeerStreams } from '../../lightning/streams/peers/peer-streams.ts';

export function createPeerStreams(
  options: NodeOptions,
  earlier: ChannelParts & ChainParts & NetworkParts & StreamParts & Pick<CoreParts, 'dispatcher'>,
): PeerStreamParts {
  const { streams, streamFunder, streamAccepter, dispatcher, channels, feed, peers, peerLog, waking } = earlier;
  const { signer, clock, logger, randomBytes, events } = options;
  const common = { streams, signer: signer.streams, link: new PeerLink(peers), clock, peerLog };
  const peerPayer = new PeerPayer({ ...common, funder: streamFunder, dispatcher });
  const payee = new PeerPayee({
    ...common,
    accepter: streamAccepter,
    dispatcher,
    randomBytes,
    blockHeight: () => feed.height,
    isChainOld: () => waking.isChainOld,
    onPayment: (payment) => events.publish(paymentEvent(payment, clock.now())),
  });
  const peerStreams = new PeerStreams({
    payer: peerPayer,
    payee,
    logger,
    want: (nodeId) => peers.want(nodeId),
    unwant(nodeId: NodeId) {
      if (channels.ofPeer(nodeId).length === 0) peers.unwant(nodeId);
    },
  });
  return { peerPayer, peerStreams };
}

/** The event for the API's listeners. */
const paymentEvent = ({ text, ...payment }: PeerPayment, timeMs: number) => ({
  type: 'streampayment' as const,
  timeMs,
  ...payment,
  ...(text && { message: toString(text, 'utf8') }),
});

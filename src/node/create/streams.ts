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
  StreamRows,
} from '../../api/core-parts.ts';
import { outpointKey } from '../../bitcoin/sweep/sweep.ts';
import { marginsOf } from '../../lightning/streams/margins.ts';
import type { Costs } from '../../lightning/streams/payer-steps.ts';
import { PeerLink } from '../../lightning/streams/peers/peer-link.ts';
import { PeerPayee, type PeerPayment } from '../../lightning/streams/peers/peer-payee.ts';
import { PeerPayer } from '../../lightning/streams/peers/peer-payer.ts';
import { PeerStreams } from '../../lightning/streams/peers/peer-streams.ts';
import { StreamAccepter } from '../../lightning/streams/stream-accepter.ts';
import { StreamAlarms } from '../../lightning/streams/stream-alarms.ts';
import { StreamFunder } from '../../lightning/streams/stream-funder.ts';
import { StreamReports } from '../../lightning/streams/stream-reports.ts';
import { StreamStore } from '../../lightning/streams/stream-store.ts';
import { Streams } from '../../lightning/streams/streams.ts';

/** Loads the stream channels from disk. `feeSatOf` is not called until the first block is processed. */
export function loadStreams(options: NodeOptions, feeSatOf: Costs['feeSatOf']): StreamRows {
  const { database, chainName, channelPolicy, streamMargins, logger, clock } = options;
  const streamStore = new StreamStore(database);
  const streams = new Streams({
    store: streamStore,
    costs: { nowMs: () => clock.now(), feeSatOf },
    margins: { ...marginsOf(chainName), ...streamMargins },
    irrevocableDepth: channelPolicy.irrevocableDepth,
    onUnexpected: ({ role, state, terms }, event) =>
      logger.warn(
        { actor: role, key: outpointKey(terms.outpoint), state, event },
        'a stream channel got an event that it does not handle',
      ),
  });
  return { streamStore, streams };
}

type Earlier = ChannelParts & StreamRows & ChainParts & Pick<CoreParts, 'dispatcher' | 'payments' | 'waking'>;

export function createStreams(
  options: NodeOptions,
  { streamStore, streams, dispatcher, payments, channels, wallet, funding, feed, alarms, waking }: Earlier,
): StreamParts {
  const { chain, clock, logger, schedule } = options;
  const signer = options.signer.streams;
  const blockHeight = (): number => feed.height;
  const currentHeight = (): number => waking.currentHeight();
  return {
    streamStore,
    streams,
    streamFunder: new StreamFunder({
      streams,
      channels,
      signer,
      wallet,
      chain,
      dispatcher,
      clock,
      logger,
      blockHeight,
      currentHeight,
      broadcast: (transaction) => funding.broadcast(transaction),
      checkLock: (tokenId, neededMsat) => payments.checkLock(tokenId, neededMsat),
    }),
    streamAccepter: new StreamAccepter({
      streams,
      channels,
      signer,
      chain,
      dispatcher,
      clock,
      tip: () => feed.tip,
      currentHeight,
    }),
    streamAlarms: new StreamAlarms(alarms, streams),
    streamReports: new StreamReports({ streams, dispatcher, blockHeight, schedule }),
  };
}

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

/** Builds the API event for a payment received over a stream channel. */
const paymentEvent = ({ text, ...payment }: PeerPayment, timeMs: number) => ({
  type: 'streampayment' as const,
  timeMs,
  ...payment,
  ...(text && { message: toString(text, 'utf8') }),
});

import type {
  ChainParts,
  ChannelParts,
  CoreParts,
  NodeOptions,
  StreamParts,
  StreamRows,
} from '../../api/core-parts.ts';
import { outpointKey } from '../../bitcoin/sweep/sweep.ts';
import { marginsOf } from '../../lightning/streams/margins.ts';
import type { Costs } from '../../lightning/streams/payer-steps.ts';
import { StreamAccepter } from '../../lightning/streams/stream-accepter.ts';
import { StreamAlarms } from '../../lightning/streams/stream-alarms.ts';
import { StreamFunder } from '../../lightning/streams/stream-funder.ts';
import { StreamReports } from '../../lightning/streams/stream-reports.ts';
import { StreamStore } from '../../lightning/streams/stream-store.ts';
import { Streams } from '../../lightning/streams/streams.ts';

/** Loads the stream channels from disk. `feeSatOf` is first called for a block. */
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

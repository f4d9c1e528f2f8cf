import { randomBytes } from 'node:crypto';
import * as ldk from 'lightningdevkit';
import { keep, nowSeconds } from './library.ts';
import { plainWatch, silentLogger } from './shortcuts.ts';

export const START_HEIGHT = 100;
/** Runnel accepts as many, and BOLT 2 allows no more. */
const MOST_HTLCS = 483;

export interface Managers {
  readonly manager: ldk.ChannelManager;
  readonly peers: ldk.PeerManager;
}

/** Puts a node together from the library's parts, with its default router and channels with anchors. */
export function makeManagers(seed: number, isPublic: boolean): Managers {
  const logger = silentLogger();
  const keys = keep(ldk.KeysManager.constructor_new(new Uint8Array(32).fill(seed), BigInt(nowSeconds()), seed));
  const fees = keep(
    ldk.FeeEstimator.new_impl({
      get_est_sat_per_1000_weight: (target) =>
        target === ldk.ConfirmationTarget.LDKConfirmationTarget_MaximumFeeEstimate ? 25_000 : 253,
    }),
  );
  const broadcaster = keep(ldk.BroadcasterInterface.new_impl({ broadcast_transactions: () => {} }));
  const watch = plainWatch(broadcaster, fees, logger);
  const entropy = keep(keys.as_EntropySource());
  const signer = keep(keys.as_NodeSigner());
  const network = ldk.Network.LDKNetwork_Regtest;
  const graph = keep(ldk.NetworkGraph.constructor_new(network, logger));
  const decay = ldk.ProbabilisticScoringDecayParameters.constructor_default();
  const scorer = keep(ldk.ProbabilisticScorer.constructor_new(decay, graph, logger));
  const score = keep(ldk.MultiThreadedLockableScore.constructor_new(scorer.as_Score()));
  const scoring = ldk.ProbabilisticScoringFeeParameters.constructor_default();
  const router = keep(ldk.DefaultRouter.constructor_new(graph, logger, entropy, score.as_LockableScore(), scoring));
  const messages = keep(ldk.DefaultMessageRouter.constructor_new(graph, entropy));
  const best = ldk.BestBlock.constructor_new(new Uint8Array(32), START_HEIGHT);
  const manager = keep(
    ldk.ChannelManager.constructor_new(
      fees,
      watch,
      broadcaster,
      router.as_Router(),
      messages.as_MessageRouter(),
      logger,
      entropy,
      signer,
      keep(keys.as_SignerProvider()),
      keep(configuration(isPublic)),
      ldk.ChainParameters.constructor_new(network, best),
      nowSeconds(),
    ),
  );
  const gossip = keep(ldk.P2PGossipSync.constructor_new(graph, ldk.Option_UtxoLookupZ.constructor_none(), logger));
  const ignored = keep(ldk.IgnoringMessageHandler.constructor_new());
  const peers = keep(
    ldk.PeerManager.constructor_new(
      manager.as_ChannelMessageHandler(),
      gossip.as_RoutingMessageHandler(),
      ignored.as_OnionMessageHandler(),
      ignored.as_CustomMessageHandler(),
      nowSeconds(),
      new Uint8Array(randomBytes(32)),
      logger,
      signer,
    ),
  );
  return { manager, peers };
}

function configuration(isPublic: boolean): ldk.UserConfig {
  const config = ldk.UserConfig.constructor_default();
  const handshake = config.get_channel_handshake_config();
  handshake.set_negotiate_anchors_zero_fee_htlc_tx(true);
  handshake.set_max_inbound_htlc_value_in_flight_percent_of_channel(100);
  handshake.set_our_max_accepted_htlcs(MOST_HTLCS);
  handshake.set_minimum_depth(1);
  handshake.set_announce_for_forwarding(isPublic);
  config.set_channel_handshake_config(handshake);
  const limits = config.get_channel_handshake_limits();
  limits.set_force_announced_channel_preference(false);
  config.set_channel_handshake_limits(limits);
  config.set_manually_accept_inbound_channels(true);
  return config;
}

import type { ChainParts, ChannelParts, CoreParts, NodeOptions } from '../../api/core-parts.ts';
import { penaltyScript } from '../../lightning/chain/penalty-script.ts';
import type { TowerClientOptions } from '../../lightning/towers/client-options.ts';
import { Towers } from '../../lightning/towers/towers.ts';

/** Creates the clients for this node's watchtowers. */
export function createTowers(
  options: NodeOptions,
  { dispatcher, channels, alarms, wallet, feed }: ChannelParts & ChainParts & Pick<CoreParts, 'dispatcher'>,
  onAgreed: TowerClientOptions['onAgreed'],
): Towers {
  const { database, signer, profile, chainHash, clock, randomBytes, loadScriptVerifier, logger } = options;
  return new Towers({
    database,
    transport: options.towerTransport,
    signer,
    alias: profile.alias,
    chainHash,
    clock,
    randomBytes,
    loadScriptVerifier,
    logger,
    alarms,
    channels,
    dispatcher,
    wallet: { owns: (script) => wallet.owns(script) || wallet.cold.wasGiven(script) },
    penaltyScript: (channel, presignedSat) => penaltyScript(wallet, channel, presignedSat),
    onAgreed,
    minGainSat: options.towerMinGainSat ?? 0n,
    blockHeight: () => feed.height,
  });
}

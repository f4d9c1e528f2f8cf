import type { Dispatcher } from '../../common/runtime/dispatcher.ts';
import { penaltyScript } from '../../lightning/chain/penalty-script.ts';
import type { CoverOptions } from '../../lightning/towers/cover-options.ts';
import { Towers } from '../../lightning/towers/towers.ts';
import type { NodeOptions } from '../node-options.ts';
import type { ChainParts } from './chain.ts';
import type { ChannelParts } from './channels.ts';

type Earlier = { readonly dispatcher: Dispatcher } & Pick<ChannelParts, 'channels'> &
  Pick<ChainParts, 'alarms' | 'wallet' | 'feed'>;

/** Makes the links to the towers that watch for this node. */
export function createTowers(
  {
    database,
    towerTransport,
    towerMinGainSat = 0n,
    signer,
    profile,
    chainHash,
    clock,
    randomBytes,
    loadScriptVerifier,
    logger,
  }: NodeOptions,
  { dispatcher, channels, alarms, wallet, feed }: Earlier,
  onAgreed: CoverOptions['onAgreed'],
): Towers {
  return new Towers({
    database,
    transport: towerTransport,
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
    minGainSat: towerMinGainSat,
    blockHeight: () => feed.height,
  });
}

import { defaultPolicy } from '../../../machines/channel/policy.ts';
import { MAX_SATOSHIS, toSatFloor } from '../../../protocols/units.ts';
import { amount, integer } from '../../api/setting-values.ts';

/** The limits on risk in the table `channel`. */
export const riskSettings = {
  maxUnbackedSat: amount(0n, MAX_SATOSHIS)
    .default(250_000n)
    .describe(
      'Limit on HTLCs in flight that the node could not enforce on chain against a dishonest peer, in sat. This ' +
        'applies when the wallet lacks UTXOs for fees, and during a splice',
    ),
  feeReserveSat: amount(0n, MAX_SATOSHIS)
    .optional()
    .describe(
      'On-chain funds that the wallet keeps for force closes, in sat; HTLCs in flight can raise this (default: ' +
        '10000 per channel up to 100000, or 2500 per channel if that is more)',
    ),
  // A commitment full of dust at the usual dust limit holds 342,000 sat. A much higher value would only weaken the
  // limit on fee exposure, which includes this one.
  maxDustExposureSat: amount(0n, 500_000n)
    .default(toSatFloor(defaultPolicy.maxDustHtlcExposureMsat))
    .describe(
      'Limit on dust HTLCs in flight in one channel, in sat. A force close turns them into mining fees. A channel above the limit sends no further HTLCs',
    ),
  maxPending: integer(1, 100_000)
    .default(100)
    .describe(
      'Maximum number of unconfirmed channels that peers have opened; a peer with a confirmed channel is exempt',
    ),
  maxPendingPerPeer: integer(1, 1_000)
    .default(4)
    .describe('Maximum number of unconfirmed channels that one peer has opened'),
  maxPeerRiskSat: amount(0n, MAX_SATOSHIS)
    .optional()
    .describe(
      'Limit on the money at risk with one peer, in sat; ordinary HTLCs do not count (default: twice ' +
        'channel.max_dust_exposure_sat, plus the largest of channel.max_unbacked_sat, liquidity.max_trusted_sat and ' +
        'liquidity.max_price_sat. The default exempts one zero-conf channel that you allowed)',
    ),
  maxRiskSat: amount(0n, MAX_SATOSHIS)
    .optional()
    .describe(
      'Limit on the money at risk with all peers together, in sat (default: ten times channel.max_peer_risk_sat, ' +
        "but at least ten times that setting's default)",
    ),
};

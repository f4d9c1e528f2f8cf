import { formatSat } from '../common/amounts.ts';

/** The command line and the dashboard call the parts of the money at risk by these names. */
export const RISK_PART_NAMES = [
  ['fundingsSat', 'unconfirmed funding transactions'],
  ['dustSat', 'dust in flight'],
  ['splicesSat', 'HTLCs during splices'],
  ['unverifiedSat', 'HTLCs with unverified state'],
  ['unbackedSat', 'HTLCs without UTXOs for fees'],
  ['purchasesSat', 'unconfirmed channel purchases'],
  ['htlcsSat', 'other HTLCs in flight'],
] as const;

/** Returns the sentence about the fees that peers can cause for the HTLCs in flight, if there are any. */
export const worstFeesNote = (feesSat: bigint | string = 0n): string[] =>
  BigInt(feesSat) === 0n
    ? []
    : [
        `If all peers pad their commitments, enforcing the HTLCs in flight costs up to ${formatSat(BigInt(feesSat))} ` +
          'in fees.',
      ];

export const RISK_FEES_NOTE =
  'The total excludes stream channels and on-chain fees. These fees can be high, because a penalty cannot recover ' +
  `the fee and the dust of a revoked commitment. That loss can reach ${formatSat(468_190n)} per channel, and more if ` +
  'feerates have been above 5 sat/vB.';

export const RISK_LIMITS_NOTE =
  'The limits channel.max_peer_risk_sat and channel.max_risk_sat apply to the counted amounts. These exclude the ' +
  '"other HTLCs", which can be lost only through a mempool attack or a fee spike. A default limit also exempts one ' +
  'zero-conf channel per peer, if you allowed that channel. A forward is listed under both of its peers, but counts ' +
  'once in the total.';

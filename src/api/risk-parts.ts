/** The command line and the dashboard call the parts of the money at risk by these names. */
export const RISK_PART_NAMES = [
  ['fundingsSat', 'unconfirmed fundings'],
  ['dustSat', 'dust in flight'],
  ['splicesSat', 'HTLCs during splices'],
  ['unverifiedSat', 'HTLCs with unverified state'],
  ['unbackedSat', 'HTLCs without coins for fees'],
  ['purchasesSat', 'purchases on trust'],
  ['htlcsSat', 'other HTLCs in flight'],
] as const;

/** Returns the sentence about the fees that peers can cause for the HTLCs in flight, if there are any. */
export const worstFeesNote = (feesSat: bigint | string = 0n): string[] =>
  BigInt(feesSat) === 0n
    ? []
    : [`If all peers pad their commitments, enforcing the HTLCs in flight costs up to ${feesSat} sat in fees.`];

export const RISK_FEES_NOTE =
  'The sum leaves out stream channels and on-chain fees. These fees can be high: no penalty recovers the fee and the dust ' +
  'of a revoked commitment, which can be 468190 sat in a channel, and more if feerates have been above 5 sat/vB.';

export const RISK_LIMITS_NOTE =
  'The limits, channel.max_peer_risk_sat and channel.max_risk_sat, hold for the counted amounts. These leave out the ' +
  '"other HTLCs", which only an attack on the mempool or a fee spike can take. A default limit also leaves out one ' +
  'zero-conf channel of each peer, if you have allowed it. A forward is listed for both of its peers, and once in the sum.';

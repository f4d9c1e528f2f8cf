import type { LimitedSum } from '../../lightning/risk/risk-account.ts';
import type { Output } from '../contract.ts';
import type { ApiNode } from '../core-parts.ts';
import { aliasOf } from './channels/shown-channel.ts';

type Risk = Required<NonNullable<Output<'balance'>['risk']>>;

const sumView = ({ totalSat, partsSat, countedSat, limitSat }: LimitedSum): Omit<Risk, 'peers' | 'worstFeesSat'> => ({
  totalSat,
  parts: {
    fundingsSat: partsSat.fundings,
    dustSat: partsSat.dust,
    splicesSat: partsSat.splices,
    unverifiedSat: partsSat.unverified,
    unbackedSat: partsSat.unbacked,
    purchasesSat: partsSat.purchases,
    htlcsSat: partsSat.htlcs,
  },
  countedSat,
  limitSat,
});

/** Returns the money at risk with its parts and peers. */
export function riskView(node: ApiNode): Risk {
  const report = node.risk.report();
  const peers = Array.from(report.peers, ([nodeId, sum]) => {
    const alias = aliasOf(node, nodeId);
    return { nodeId, ...(alias !== undefined && { alias }), ...sumView(sum) };
  });
  return {
    ...sumView(report),
    worstFeesSat: report.worstFeesSat,
    peers: peers.sort((a, b) => Number(b.totalSat - a.totalSat)),
  };
}

import { RISK_FEES_NOTE, RISK_LIMITS_NOTE, RISK_PART_NAMES } from '../../api/risk-parts.ts';
import { cut, table } from '../../common/text.ts';
import type { Output } from '../../features/all/contract.ts';

const NODE_WIDTH = 20;

/** Returns the paragraphs about the money at risk. */
export function riskParagraphs(risk: NonNullable<Output<'balance'>['risk']>): string[] {
  const { totalSat, parts, countedSat, limitSat, peers = [] } = risk;
  const sentence = `If all peers cheat now, you can lose at most ${totalSat} sat, plus on-chain fees.`;
  if (parts === undefined) return [`${sentence} \`runnel balance --risk\` explains the sum and the fees.`];
  const partRows = RISK_PART_NAMES.map(([key, name]) => [name, parts[key]]);
  const peerRows = peers.map((peer) => [
    cut(peer.alias ?? peer.nodeId, NODE_WIDTH),
    peer.totalSat,
    peer.countedSat,
    peer.limitSat,
  ]);
  return [
    sentence,
    table(['AT RISK', 'SAT'], partRows, ''),
    table(['PEER', 'AT RISK', 'COUNTED', 'LIMIT'], [...peerRows, ['all peers', totalSat, countedSat, limitSat]], ''),
    RISK_LIMITS_NOTE,
    RISK_FEES_NOTE,
  ];
}

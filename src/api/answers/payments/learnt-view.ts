import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import type { NodeId } from '../../../../protocols/units.ts';
import { formatMsat } from '../../../common/amounts.ts';
import type { Finding } from '../../../lightning/routing/liquidity/findings.ts';
import type { Output } from '../../contract.ts';

type LearntView = Output<'payment'>['attempts'][number]['learnt'][number];

/** Gives the name of a node in a sentence. */
export type NodeName = (nodeId: NodeId) => string;

/** The API's view of what the router has learnt from an attempt. */
export function learntView(learnt: Finding, nameOf: NodeName): LearntView {
  const { kind, shortChannelId, fromNodeId, toNodeId, nodeId, blindedPath, amountMsat, heldMs } = learnt;
  return {
    kind,
    ...(shortChannelId !== undefined && { shortChannelId: formatScid(shortChannelId) }),
    ...(fromNodeId !== undefined && { fromNodeId }),
    ...(toNodeId !== undefined && { toNodeId }),
    ...(nodeId !== undefined && { nodeId }),
    ...(blindedPath !== undefined && { blindedPath }),
    ...(amountMsat !== undefined && { amountMsat }),
    ...(heldMs !== undefined && { heldMs }),
    text: textOf(learnt, nameOf),
  };
}

function textOf(learnt: Finding, nameOf: NodeName): string {
  const { kind, nodeId, fromNodeId = '', blindedPath, amountMsat = 0n, heldMs = 0, isPermanent, isSuspicion } = learnt;
  if (blindedPath !== undefined) return `this payment avoids blinded path ${blindedPath + 1}, or sends less over it`;
  const where = nodeId === undefined ? channelName(learnt, nameOf) : `node ${nameOf(nodeId)}`;
  switch (kind) {
    case 'carried':
      return `${where} can carry ${formatMsat(amountMsat)}: it carried the HTLC, which failed at a later node`;
    case 'settled':
      return `${where} carried ${formatMsat(amountMsat)}, which is now on the other side of the channel`;
    case 'failed': {
      const what = amountMsat <= 1n ? 'cannot be used' : `cannot carry ${formatMsat(amountMsat)}`;
      const how =
        isPermanent === true
          ? ', and its node reports that the failure is permanent'
          : isSuspicion === true
            ? ', or a neighbouring channel cannot'
            : ' for now';
      return `${where} ${what}${how}`;
    }
    case 'nodeFailed':
      return (
        `${where} does not ` +
        `forward${isPermanent === true ? ', and reports that the failure is permanent' : ' for now'}`
      );
    case 'held': {
      const delay = `held the HTLC for ${(heldMs / 1_000).toFixed(1)} s`;
      return isSuspicion === true
        ? `${nameOf(fromNodeId)} or a node after it ${delay}`
        : `${nameOf(fromNodeId)} ${delay}, so later payments trust ${where} less`;
    }
    case 'policy':
      return `${where} has changed its forwarding policy: this payment uses the new policy`;
    case 'excluded':
      return `this payment avoids ${where} from now on`;
  }
}

function channelName({ shortChannelId = 0n, fromNodeId, toNodeId }: Finding, nameOf: NodeName): string {
  const scid = formatScid(shortChannelId);
  if (fromNodeId === undefined || toNodeId === undefined) return `our channel ${scid}`;
  return `${scid} from ${nameOf(fromNodeId)} to ${nameOf(toNodeId)}`;
}

import type { Share } from '../../../lightning/payments/tips/split.ts';
import type { Tip } from '../../../lightning/payments/tips/tip-store.ts';
import type { NodeApi, Output } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { aliasOf } from '../channels/shown-channel.ts';
import { findPayee, type KnownNodes } from '../refs/find-node.ts';
import { defined } from './payment-views.ts';

/** The API's methods for tips. */
export function tipsApi(node: ApiNode): Pick<NodeApi, 'tip' | 'tips' | 'canceltips'> {
  const { payments } = node;
  const list = (): Output<'tips'> => ({ tips: payments.listTips().map((tip) => tipView(tip, node)) });
  return {
    tip: async ({ amountMsat, to, ts, ...subject }) => {
      await payments.tip({ amountMsat, shares: to.map((word) => shareOf(word, node)), subject: defined(subject), ts });
      return list();
    },
    tips: async () => list(),
    canceltips: async ({ nodeId }) => {
      await payments.cancelTips(findPayee(node, nodeId));
      return list();
    },
  };
}

/** Reads `<node>`, `<node>:<shares>` or `<node>:<percent>%`. */
function shareOf(word: string, node: KnownNodes): Share {
  const [, name = word, split = '1', percent = ''] = /^(.+):\s*([1-9][0-9]{0,5})\s*(%?)\s*$/.exec(word) ?? [];
  return { nodeId: findPayee(node, name), split: Number(split), isFee: percent === '%' };
}

function tipView(tip: Tip, node: KnownNodes): Output<'tips'>['tips'][number] {
  const { nodeId, subject, owedMsat, sent, dueMs, tries, problem } = tip;
  const alias = aliasOf(node, nodeId);
  return {
    nodeId,
    ...(alias !== undefined && { alias }),
    owedMsat,
    inFlightMsat: sent?.amountMsat ?? 0n,
    ...subject,
    nextAt: Math.floor(dueMs / 1_000),
    tries,
    ...(problem !== undefined && { problem }),
  };
}

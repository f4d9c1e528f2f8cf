import { httpSender } from '../../../adapters/webhooks/http-sender.ts';
import type { WebhookSender } from '../../../features/webhooks/webhook-sender.ts';
import type { Pace } from './pace.ts';

const send = httpSender();

/**
 * Posts the webhooks of a node in this process. From a failed attempt on, the receiver counts as somebody who waits.
 * Otherwise the clock of a mesh with a seed would stand still, and a test that watches its receiver would get no retry.
 */
export function meshSender(paceNow: () => Pace): WebhookSender {
  const waits = new Map<string, () => void>();
  return async (target, message, signal) => {
    const pace = paceNow();
    const key = `${target.url} ${message.messageId}`;
    const result = await send(target, message, signal);
    waits.get(key)?.();
    waits.delete(key);
    const endWaiting = pace.beginWaiting();
    if (result.error === undefined) endWaiting();
    else waits.set(key, endWaiting);
    return result;
  };
}

import type { Status } from '../../../../protocols/signer/messages.ts';
import { isChainAlarm } from '../../../common/alarms/chain-alarms.ts';

/** The two sides have their own bitcoinds, which receive a block at different times. */
export const MAX_LAG_BLOCKS = 2;

/** Returns why the signer could miss a breach or a deadline on chain, although it answers the node. */
export function chainProblemOf({ alarms, height }: Status, nodeHeight: number): string | undefined {
  const alarm = alarms.find(({ code }) => isChainAlarm(code));
  // The details after the colon are too long for a summary, and the alarm `signer_alarm` has them.
  if (alarm !== undefined) return alarm.message.replace(/: .*/s, '');
  const lag = nodeHeight - height;
  return lag > MAX_LAG_BLOCKS ? `it is ${lag} blocks behind the node` : undefined;
}

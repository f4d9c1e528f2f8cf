import { equals } from 'uint8arrays';
import type { Message } from '../../protocols/wire/messages.ts';
import { peerText } from '../../protocols/wire/peer-text.ts';
import { announcementRules } from './announcement/rules.ts';
import { cooperativeCloseRules } from './closing/rules.ts';
import { commitmentRules } from './commitments/rules.ts';
import { connectionRules } from './connection/rules.ts';
import { channelIdOf, type ChannelContext } from './context.ts';
import { dualFundingRules } from './dual-funding/rules.ts';
import { isPeerMessage, type ChannelEvent } from './events.ts';
import { openingRules } from './opening/rules.ts';
import { quiescenceRules } from './quiescence/rules.ts';
import { simpleCloseRules } from './simple-close/rules.ts';
import { lockingRules } from './splice/locking.ts';
import { spliceRules } from './splice/rules.ts';
import { signingRules } from './splice/signing.ts';
import type { ChannelMessageName, Rules } from './stepping.ts';
import { updateRules } from './updates/rules.ts';
import { must, type ChannelViolation, type Verdict } from './violation.ts';

/**
 * Maps each type of peer message to its validation rule. The rules do not depend on the statechart's current state. The
 * guard `breaksRule` runs them.
 */
const rules: Rules = {
  ...connectionRules,
  ...openingRules,
  ...dualFundingRules,
  ...announcementRules,
  ...updateRules,
  ...commitmentRules,
  ...quiescenceRules,
  ...cooperativeCloseRules,
  ...simpleCloseRules,
  ...spliceRules,
  ...signingRules,
  ...lockingRules,
};

const verdicts = new WeakMap<object, { readonly context: ChannelContext; readonly verdict: Verdict }>();

/**
 * Validates a peer's message, and returns the violation if there is one. A guard and an action both call this function
 * for the same message, so we cache the result to avoid verifying signatures twice.
 */
export function violationOf(context: ChannelContext, message: Message): Verdict {
  const known = verdicts.get(message);
  if (known?.context === context) return known.verdict;
  const rule = rules[message.type as ChannelMessageName] as
    | ((context: ChannelContext, message: Message) => Verdict)
    | undefined;
  const verdict = otherChannelViolation(context, message) ?? rule?.(context, message);
  verdicts.set(message, { context, verdict });
  return verdict;
}

/**
 * Checks that the message carries this channel's id. Until the funding outpoint is known, messages carry the temporary
 * channel id instead (BOLT 2, "Definition of channel_id").
 */
function otherChannelViolation({ data }: ChannelContext, message: Message): Verdict {
  const [expected, got] =
    'temporaryChannelId' in message
      ? [data.temporaryChannelId, message.temporaryChannelId]
      : [channelIdOf(data), 'channelId' in message ? message.channelId : undefined];
  if (got === undefined) return undefined;
  const answer = data.localSignatures === undefined ? 'error' : 'warning';
  return must(equals(expected, got), 'wrong_channel_id', peerText`the channel's id ${expected}`, got, answer);
}

export function violationIn(context: ChannelContext, event: ChannelEvent): ChannelViolation | undefined {
  return isPeerMessage(event) ? violationOf(context, event) : undefined;
}

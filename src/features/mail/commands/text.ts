/** Renders mail for people. */
import { cut, harmless, list, time } from '../../../common/text.ts';
import type { Output } from '../../../sdk/client/client.ts';

const NODE_WIDTH = 20;
/** A line of a message has at most so many characters, so that none wraps and passes for a line of the program. */
const LINE = /\S.{0,75}(?=\s|$)|.{1,76}/gu;
/** These characters may take two columns, so a line with any of them is broken at half that length. */
const MAY_BE_WIDE = /[\u1100-\u1dff\u2300-\u{10ffff}]/u;
const HALF_LINE = /\S.{0,37}(?=\s|$)|.{1,38}/gu;

const broken = (line: string): readonly string[] => line.match(MAY_BE_WIDE.test(line) ? HALF_LINE : LINE) ?? [''];

const DELIVERY: Readonly<Record<Output<'message'>['delivery'], string>> = {
  arrived: "arrived: it is in the recipient's inbox",
  unconfirmed: 'not known: no receipt came',
  sent: 'not known: no receipt was asked for',
};

export function renderSent({ messageId, topic, delivery, hops, connected }: Output<'message'>): string {
  const direct = connected
    ? 'by a connection made for it: the node at the other end knows who sent it'
    : 'no node in between: the next node saw it come from this one';
  const through = hops.map(({ nodeId, alias }) => cut(alias ?? nodeId, NODE_WIDTH)).join(', ');
  return list({
    delivery: DELIVERY[delivery],
    way: hops.length === 0 ? direct : `through ${through}`,
    topic,
    id: messageId,
  });
}

/** Each line of the stranger's text stands behind a bar. */
export function renderReceived(message: Output<'inbox'>['messages'][number]): string {
  const { number, receivedAt, topic, text, hex, via, inReplyTo, canReply } = message;
  const facts = [
    time(receivedAt),
    topic,
    via === 'address' && 'to an address',
    inReplyTo !== undefined && `reply to ${inReplyTo}`,
    text === undefined && `${hex.length / 2} bytes in hex`,
    !canReply && 'no reply path',
  ];
  const lines = (text ?? hex).split(/\r?\n/).flatMap((line) => broken(harmless(line.replaceAll('\t', ' '))));
  return [`${number}  ${facts.filter(Boolean).join('  ')}`, ...lines.map((line) => `  | ${line}`)].join('\n');
}

export const renderInbox = ({ messages }: Output<'inbox'>): string =>
  messages.length === 0 ? 'No messages.' : messages.map(renderReceived).join('\n');

export const renderCleared = ({ deleted }: Output<'clearinbox'>): string =>
  `${deleted} ${deleted === 1 ? 'message is' : 'messages are'} deleted.`;

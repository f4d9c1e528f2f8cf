/** The commands for mail. */
import { commands, type Call } from '../../cli/command.ts';
import { exitStatus, NotDoneError } from '../../cli/exit.ts';
import { cut, harmless, json, list, time } from '../../common/text.ts';
import type { Input, Output } from '../../sdk/client/client.ts';

// Renders mail for people.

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
    ? 'over a new direct connection, so the next node knows the sender'
    : 'no intermediate hop, so the next node saw the message come from this node';
  const through = hops.map(({ nodeId, alias }) => cut(alias ?? nodeId, NODE_WIDTH)).join(', ');
  return list({
    delivery: DELIVERY[delivery],
    route: hops.length === 0 ? direct : `through ${through}`,
    topic,
    id: messageId,
  });
}

/** Each line of the stranger's text stands behind a bar. */
function renderReceived(message: Output<'inbox'>['messages'][number]): string {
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

const renderCleared = ({ deleted }: Output<'clearinbox'>): string =>
  `${deleted} ${deleted === 1 ? 'message is' : 'messages are'} deleted.`;

/** Prints the inbox, and then each new message, until the connection ends. As JSON, each message is one line. */
async function followInbox({
  client,
  input,
  json: asJson,
  surroundings: { out },
}: Call<Input<'inbox'>>): Promise<never> {
  const events = await client.events(['message']);
  try {
    for (let query = input; ;) {
      const { messages } = await client.inbox(query);
      for (const message of messages) out(`${asJson ? json(message).replace(/\n */g, '') : renderReceived(message)}\n`);
      const after = messages.at(-1)?.number ?? query.after ?? 0;
      query = { ...input, after };
      // The inbox is asked again until it has nothing more. The events of what it gave meanwhile are passed over.
      for (let isNew = messages.length > 0; !isNew;) {
        const { value } = await events.next();
        isNew = value?.type === 'message' && value.number > after;
      }
    }
  } finally {
    events.close();
  }
}

/** Throws if a receipt was asked for and none came, so that a script can rely on the exit status. */
function checkDelivery({ delivery }: Output<'message'>): void {
  if (delivery !== 'unconfirmed') return;
  throw new NotDoneError(
    exitStatus.inFlight,
    'message_unconfirmed',
    'it is not known whether the message arrived',
    'the recipient or a node on the route may be offline; only Runnel nodes keep and confirm messages',
  );
}

const NOT_HIDDEN =
  'This address shows the id of this node: it has no channel with a public peer that forwards onion messages.\n';

export const mail = commands({
  topic: { word: 'messages', title: 'Private messages', after: 'routes' },
  entries: {
    message: { text: renderSent, after: checkDelivery },
    inbox: {
      text: renderInbox,
      options: { follow: { help: 'Keep printing messages as they arrive, until Ctrl-C', run: followInbox } },
    },
    reply: { text: renderSent, after: checkDelivery },
    clearinbox: { text: renderCleared },
    mailaddress: {
      text: ({ address }) => address,
      after({ hidden }, { note }) {
        if (!hidden) note(NOT_HIDDEN);
      },
    },
  },
});

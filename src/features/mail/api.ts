import { fromString } from 'uint8arrays';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import { looksLikeAddress, readAddress, writeAddress } from '../../../protocols/mail/address.ts';
import { DEFAULT_TOPIC } from '../../../protocols/mail/letter.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { aliasOf } from '../../api/answers/channels/shown-channel.ts';
import { textOf } from '../../api/answers/payments/record-views.ts';
import { findPayee, type KnownNodes } from '../../api/answers/refs/find-node.ts';
import { ApiError } from '../../api/errors.ts';
import type { Answers } from '../../api/method.ts';
import { mayUseTopic } from '../../api/rights.ts';
import type { Token } from '../../api/tokens/token.ts';
import type { Destination } from '../../lightning/onion-messages/types.ts';
import type { Input, Output } from '../all/contract.ts';
import { DEFAULT_INBOX_LIMIT, DEFAULT_TIMEOUT_SECONDS, type methods } from './contract.ts';
import type { InboxEntry } from './inbox.ts';
import type { Mail } from './mail.ts';

/** The API's methods for mail. A restricted token sends and reads only its own topics. */
export function mailApi(node: KnownNodes, mail: Mail): Answers<typeof methods> {
  const named = (nodeId: NodeId): Output<'message'>['hops'][number] => {
    const alias = aliasOf(node, nodeId);
    return { nodeId, ...(alias !== undefined && { alias }) };
  };
  const post = async (
    to: readonly Destination[],
    { topic, hiddenBehind }: { readonly topic: string; readonly hiddenBehind?: NodeId | undefined },
    { text = '', hex, oneWay, way, timeoutSeconds = DEFAULT_TIMEOUT_SECONDS }: Omit<Input<'reply'>, 'number'>,
  ): Promise<Output<'message'>> => {
    const { id, delivery, hops, connected } = await mail.post(to, {
      topic,
      body: hex === undefined ? fromString(text) : bytesOf(hex),
      isOneWay: oneWay === true,
      timeoutMs: timeoutSeconds * 1_000,
      hide: way !== 'shortest',
      mustHide: way === 'hidden',
      hiddenBehind,
    });
    return { messageId: hexOf(id), topic, delivery, hops: hops.map(named), connected };
  };
  return {
    message: async ({ recipient, topic, ...letter }, caller) => {
      if (!looksLikeAddress(recipient)) {
        // People paste nodes as `<node id>@<address>`. A message needs only the id.
        const nodeId = findPayee(node, recipient.replace(/^([0-9a-f]{66})@.*$/is, '$1'));
        return post([nodeId], { topic: ownTopic(topic, caller) }, letter);
      }
      const address = readAddress(recipient);
      if (topic !== undefined && topic !== address.topic) {
        throw new ApiError(
          'invalid',
          'invalid_topic',
          `the address accepts only the topic ${address.topic}, not ${topic}`,
        );
      }
      return post(address.paths, { topic: ownTopic(address.topic, caller) }, letter);
    },
    reply: async ({ number, ...letter }, caller) => {
      const entry = mail.inbox.get(number);
      if (entry === undefined || !mayUseTopic(caller, entry.topic)) {
        throw new ApiError('notFound', 'message_unknown', `the inbox has no message ${number}`, {
          hint: '`runnel inbox` shows the numbers',
        });
      }
      if (entry.replyPath === undefined) {
        throw new ApiError('refused', 'message_no_reply_path', `message ${number} was sent without a reply path`, {
          hint: 'if you know who wrote it, use `runnel message`',
        });
      }
      // The sender knows this node unless a path hid it. A detour would then only be a further chance to lose the reply.
      return post([entry.replyPath], entry, {
        ...letter,
        way: letter.way ?? (entry.hiddenBehind === undefined ? 'shortest' : 'detour'),
      });
    },
    inbox: async ({ topic, after, limit = DEFAULT_INBOX_LIMIT }, caller) => ({
      messages: mail.inbox.list({ topics: chosenTopics(topic, caller), after }, limit).map(entryView),
    }),
    clearinbox: async ({ topic, upTo }, caller) => ({
      deleted: mail.inbox.delete({ topics: chosenTopics(topic, caller), upTo }),
    }),
    mailaddress: async ({ topic, paths = 1 }, caller) => {
      const address = mail.newAddress(ownTopic(topic, caller), paths);
      const first = address.paths.flatMap(({ firstNode }) => (firstNode instanceof Uint8Array ? hexOf(firstNode) : []));
      const firstNodes = [...new Set(first)].map(named);
      return { address: writeAddress(address), topic: address.topic, firstNodes, hidden: !first.includes(node.nodeId) };
    },
  };
}

/** Returns the topic that a caller names, or else its token's first. Throws `ApiError` if the token may not use it. */
function ownTopic(asked: string | undefined, caller: Token | undefined): string {
  const topic = asked ?? caller?.topics?.[0] ?? DEFAULT_TOPIC;
  if (mayUseTopic(caller, topic)) return topic;
  const message = `the token ${caller?.name} may not use the topic ${topic}, only ${caller?.topics?.join(', ')}`;
  throw new ApiError('forbidden', 'topic_forbidden', message, { details: { topic, topics: caller?.topics } });
}

const chosenTopics = (asked: string | undefined, caller: Token | undefined): readonly string[] | undefined =>
  asked === undefined ? caller && (caller.topics ?? []) : [ownTopic(asked, caller)];

function entryView(entry: InboxEntry): Output<'inbox'>['messages'][number] {
  const { number, receivedMs, topic, body, via, inReplyTo, replyPath } = entry;
  const text = textOf(body);
  return {
    number,
    receivedAt: Math.floor(receivedMs / 1_000),
    topic,
    hex: hexOf(body),
    ...(text !== undefined && { text }),
    via,
    ...(inReplyTo && { inReplyTo: hexOf(inReplyTo) }),
    canReply: replyPath !== undefined,
  };
}

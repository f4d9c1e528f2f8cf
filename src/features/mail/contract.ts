/** Methods that send and receive mail: bytes between people or apps, in onion messages. */
import { z } from 'zod';
import { DEFAULT_TOPIC } from '../../../protocols/mail/letter.ts';
import { ALICE, BOB } from '../../api/contract/examples.ts';
import { skippedRows } from '../../api/contract/lists.ts';
import { messageNumber, topic } from '../../api/contract/mail-fields.ts';
import { count, hex, integer, nodeId, payeeRule, unixSeconds } from '../../api/fields.ts';
import { withIso } from '../../api/iso-times.ts';
import { method } from '../../api/method.ts';
import { pastedId, pastedWord } from '../../common/input/clean.ts';

export const DEFAULT_TIMEOUT_SECONDS = 15;
export const DEFAULT_INBOX_LIMIT = 100;

/** No onion holds more. How much fits depends on the way, so the node says by how much a message is too long. */
const MAX_BYTES = 32_768;
/** JSON may write each byte of a text as six characters. */
const BODY_LIMIT_BYTES = 8 * MAX_BYTES;
/** This is twice the longest address, which leaves room for line breaks. */
const MAX_RECIPIENT_LENGTH = 16_384;
const tooLong = { error: `expected less than ${MAX_BYTES} bytes, which is the size of the large onion` };

const topicOr = (fallback: string) =>
  topic.optional().meta({ description: `Topic, which names the app that the mail is for (default: ${fallback})` });

const letter = {
  text: z
    .string()
    .max(MAX_BYTES, tooLong)
    .overwrite((value) => value.toWellFormed())
    .optional()
    .meta({ description: 'Text to send, in UTF-8' }),
  hex: z
    .string()
    .overwrite(pastedId)
    .max(2 * MAX_BYTES, tooLong)
    .regex(/^([0-9a-f]{2})*$/, { error: 'expected bytes in hex' })
    .optional()
    .meta({ description: 'Bytes to send instead of a text' }),
  oneWay: z
    .boolean()
    .optional()
    .meta({ description: 'Add no reply path: the recipient can neither confirm the message nor reply' }),
  way: z
    .enum(['detour', 'hidden', 'shortest'])
    .optional()
    .meta({
      description:
        'How to route the message. `detour` (default) uses intermediate nodes if possible. `hidden` requires ' +
        'intermediate nodes, and fails without them. `shortest` uses the fewest hops, and is the default for a reply ' +
        'to a sender that knows this node',
    }),
  timeoutSeconds: integer(1, 120)
    .optional()
    .meta({
      description: `Total seconds to wait for the receipt, across three attempts (default: ${DEFAULT_TIMEOUT_SECONDS})`,
    }),
};

const hasOneBody = ({ text, hex: bytes }: { text?: string | undefined; hex?: string | undefined }): boolean =>
  (text === undefined) !== (bytes === undefined);
const oneBody = { error: 'expected either a text or bytes in hex', path: ['text'] };

const flags = { hex: '--hex <bytes>', timeoutSeconds: '--timeout <seconds>' };

const namedNode = z.object({ nodeId, alias: z.string().optional() });

const posted = z
  .object({
    messageId: hex.meta({ description: 'Id of the message. Replies to it have this as `inReplyTo`' }),
    topic: z.string(),
    delivery: z.enum(['arrived', 'unconfirmed', 'sent']).meta({
      description:
        "`arrived`: the message is in the recipient's inbox. `unconfirmed`: no receipt arrived, because the message " +
        'or receipt was lost or the recipient is not a Runnel node. `sent`: no receipt was requested',
    }),
    hops: z.array(namedNode).meta({
      description:
        'Intermediate nodes on the way to the recipient, or to the introduction node of its address. Empty if the ' +
        'message was sent directly',
    }),
    connected: z.boolean().meta({
      description:
        'Whether this node connected directly to the recipient or introduction node, which reveals the sender to ' +
        'that node',
    }),
  })
  .meta({ id: 'SentMessage' });

const examplePosted = {
  messageId: '5f'.repeat(16),
  topic: DEFAULT_TOPIC,
  delivery: 'arrived',
  hops: [{ nodeId: ALICE, alias: 'alice' }],
  connected: false,
} satisfies z.input<typeof posted>;

const received = z
  .object({
    number: messageNumber,
    ...withIso({ receivedAt: unixSeconds }),
    topic: z.string(),
    hex: hex.meta({ description: 'Bytes of the message' }),
    text: z
      .string()
      .optional()
      .meta({ description: 'The message as text, if it is valid text. Treat it as untrusted input' }),
    via: z.enum(['node', 'address', 'reply']).meta({
      description: "Whether the message was sent to this node's id, to one of its mail addresses, or as a reply",
    }),
    inReplyTo: hex.optional().meta({ description: '`messageId` of the sent message that this message replies to' }),
    canReply: z.boolean().meta({ description: 'Whether the message has a reply path' }),
  })
  .meta({ id: 'ReceivedMessage' });

const ownTopics = topic.optional().meta({ description: 'Only this topic (default: all that the token may use)' });

export const methods = {
  message: method({
    summary: 'Send a private message to a node or a mail address',
    description:
      'Sends an onion message, which is free. The message does not identify its sender, but the recipient can reply. ' +
      'A Runnel node returns a receipt once the message is in its inbox; other implementations ignore the message. ' +
      'Messages are not stored for offline nodes. If there is no path to the recipient, this node connects directly ' +
      'and reports that it did.\n\n' +
      payeeRule,
    http: { method: 'POST', path: '/v1/mail', bodyLimitBytes: BODY_LIMIT_BYTES, onlyReads: false, needsChain: true },
    needs: ['message'],
    input: z
      .strictObject({
        recipient: z
          .string()
          .overwrite(pastedWord)
          .min(1, { error: 'expected a node or a mail address, got nothing' })
          .max(MAX_RECIPIENT_LENGTH, { error: 'expected a node or a mail address, got something much longer' })
          .meta({ description: 'Node id, its first digits or the alias; or an address from `runnel mailaddress`' }),
        ...letter,
        topic: topicOr(`the topic of the address or token, or else ${DEFAULT_TOPIC}`),
      })
      .refine(hasOneBody, oneBody),
    output: posted,
    cli: { args: ['recipient', 'text'], flags, example: `runnel message ${BOB} hello` },
    example: { input: { recipient: BOB, text: 'Lunch at noon?' }, output: examplePosted },
  }),
  reply: method({
    summary: 'Reply to a message in the inbox',
    description:
      'The reply uses the topic and reply path of the original message. If that message arrived over a blinded path ' +
      'that hides this node, the node opens no new connection for the reply.',
    http: {
      method: 'POST',
      path: '/v1/mail/inbox/{number}/reply',
      bodyLimitBytes: BODY_LIMIT_BYTES,
      onlyReads: false,
      needsChain: true,
    },
    needs: ['message'],
    input: z.strictObject({ number: messageNumber, ...letter }).refine(hasOneBody, oneBody),
    output: posted,
    cli: { args: ['number', 'text'], flags, example: 'runnel reply 12 thanks' },
    example: { input: { number: 12, text: 'See you there' }, output: examplePosted },
  }),
  inbox: method({
    summary: 'List the messages that have arrived, oldest first',
    description: 'Senders are not authenticated, so anybody may have written a message.',
    http: { method: 'GET', path: '/v1/mail/inbox' },
    needs: ['message'],
    input: z.strictObject({
      topic: ownTopics,
      after: count.optional().meta({ description: 'Begin after the message with this number (default: the newest)' }),
      limit: integer(1, 1_000)
        .optional()
        .meta({ description: `Maximum number of messages to list (default: ${DEFAULT_INBOX_LIMIT})` }),
    }),
    output: z.object({ messages: z.array(received), ...skippedRows }),
    cli: { args: [], example: 'runnel inbox --topic chat' },
    example: {
      input: { after: 11 },
      output: {
        messages: [
          {
            number: 12,
            receivedAt: 1_795_000_000,
            topic: DEFAULT_TOPIC,
            hex: '4869',
            text: 'Hi',
            via: 'node',
            canReply: true,
          },
        ],
      },
    },
  }),
  clearinbox: method({
    summary: 'Delete messages from the inbox',
    http: { method: 'DELETE', path: '/v1/mail/inbox', onlyReads: false, needsChain: true },
    needs: ['message'],
    input: z.strictObject({
      topic: ownTopics,
      upTo: count.optional().meta({ description: 'Only messages with this number or a lower one' }),
    }),
    output: z.object({ deleted: count.meta({ description: 'Number of messages that were deleted' }) }),
    cli: { args: [], example: 'runnel clearinbox --up-to 12' },
    example: { input: { upTo: 12 }, output: { deleted: 3 } },
  }),
  mailaddress: method({
    summary: "Create a mail address that hides this node's id",
    description:
      'The address contains blinded paths, and accepts messages for one topic. It survives restarts, and works as ' +
      'long as the nodes on one of its paths are connected. It cannot be revoked.',
    http: { method: 'POST', path: '/v1/mail/addresses', onlyReads: false, needsChain: true },
    needs: ['message'],
    input: z.strictObject({
      topic: topicOr(`the token's topic, or else ${DEFAULT_TOPIC}`),
      paths: integer(1, 3)
        .optional()
        .meta({
          description:
            'Maximum number of blinded paths, each through a different peer; more paths are more reliable but less ' +
            'private (default: 1)',
        }),
    }),
    output: z.object({
      address: z.string(),
      topic: z.string(),
      firstNodes: z
        .array(namedNode)
        .meta({ description: 'Introduction nodes of the paths, which are visible in the address' }),
      hidden: z
        .boolean()
        .meta({ description: "False if no peer can be an introduction node, so the address reveals this node's id" }),
    }),
    cli: { args: [], writesFile: 'address', example: 'runnel mailaddress' },
    example: {
      input: {},
      output: { address: 'mail1qgzxx6rpwsz06q2…', topic: DEFAULT_TOPIC, firstNodes: [{ nodeId: ALICE }], hidden: true },
    },
  }),
};

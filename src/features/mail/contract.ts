/** Methods that send and receive mail: bytes between people or apps, in onion messages. */
import { z } from 'zod';
import { DEFAULT_TOPIC } from '../../../protocols/mail/letter.ts';
import { ALICE, BOB } from '../../api/contract/examples.ts';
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
        '`detour` (default) goes through other nodes where the graph has them, `hidden` fails where it has none, ' +
        '`shortest` takes the fewest hops, and is the default of a reply to somebody who knows this node',
    }),
  timeoutSeconds: integer(1, 120)
    .optional()
    .meta({ description: `Time to wait for the receipt, over three tries (default: ${DEFAULT_TIMEOUT_SECONDS})` }),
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
        "`arrived`: it is in the recipient's inbox. `unconfirmed`: no receipt came, so it is lost, or the receipt is, " +
        'or the recipient is no Runnel node. `sent`: no receipt was asked for',
    }),
    hops: z.array(namedNode).meta({
      description:
        'Nodes between this one and the recipient, or the first node of its address. Without any, that node got the ' +
        'message straight from this one',
    }),
    connected: z.boolean().meta({ description: 'Whether this node connected to that node, which so knows the sender' }),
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
    text: z.string().optional().meta({ description: 'Bytes as text, if they are one. A stranger wrote it' }),
    via: z
      .enum(['node', 'address', 'reply'])
      .meta({ description: "Whether it was sent to this node's id, to an address of it, or as a reply" }),
    inReplyTo: hex.optional().meta({ description: '`messageId` of the message of this node that it replies to' }),
    canReply: z.boolean().meta({ description: 'Whether it has a reply path' }),
  })
  .meta({ id: 'ReceivedMessage' });

const ownTopics = topic.optional().meta({ description: 'Only this topic (default: all that the token may use)' });

export const methods = {
  message: method({
    summary: 'Send a private message to a node or a mail address',
    description:
      'The message travels in an onion and costs nothing. It does not name its sender, but the recipient can reply. ' +
      'A Runnel node confirms it once it is in its inbox; other implementations ignore it. Nobody keeps a message ' +
      'for a node that is away. Where no way leads to the recipient, this node connects to it, and says so.\n\n' +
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
          .meta({ description: 'Node id, its first digits or the alias; or an address of `runnel mailaddress`' }),
        ...letter,
        topic: topicOr(`that of the address or of the token, or ${DEFAULT_TOPIC}`),
      })
      .refine(hasOneBody, oneBody),
    output: posted,
    cli: { args: ['recipient', 'text'], flags, example: `runnel message ${BOB} hello` },
    example: { input: { recipient: BOB, text: 'Lunch at noon?' }, output: examplePosted },
  }),
  reply: method({
    summary: 'Reply to a message in the inbox',
    description:
      'The reply has the topic of the message, and takes its reply path. If the message came over a path that hides ' +
      'this node, the node makes no connection for the reply.',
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
    description: 'Anybody may have written a message: nothing proves its sender.',
    http: { method: 'GET', path: '/v1/mail/inbox' },
    needs: ['message'],
    input: z.strictObject({
      topic: ownTopics,
      after: count.optional().meta({ description: 'Begin after the message with this number (default: the newest)' }),
      limit: integer(1, 1_000)
        .optional()
        .meta({ description: `Maximum number of messages to list (default: ${DEFAULT_INBOX_LIMIT})` }),
    }),
    output: z.object({ messages: z.array(received) }),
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
    summary: 'Make an address for messages that does not show which node this is',
    description:
      'The address holds blinded paths, and takes messages of one topic. It works as long as the nodes on one of its ' +
      'paths are connected, also after a restart. It cannot be revoked.',
    http: { method: 'POST', path: '/v1/mail/addresses', onlyReads: false, needsChain: true },
    needs: ['message'],
    input: z.strictObject({
      topic: topicOr(`that of the token, or ${DEFAULT_TOPIC}`),
      paths: integer(1, 3)
        .optional()
        .meta({ description: 'Most paths, each through another peer: more last longer and hide less (default: 1)' }),
    }),
    output: z.object({
      address: z.string(),
      topic: z.string(),
      firstNodes: z.array(namedNode).meta({ description: 'Nodes at which the paths begin. The address shows them' }),
      hidden: z.boolean().meta({ description: 'False if no peer can serve, so that the address names this node' }),
    }),
    cli: { args: [], writesFile: 'address', example: 'runnel mailaddress' },
    example: {
      input: {},
      output: { address: 'mail1qgzxx6rpwsz06q2…', topic: DEFAULT_TOPIC, firstNodes: [{ nodeId: ALICE }], hidden: true },
    },
  }),
};

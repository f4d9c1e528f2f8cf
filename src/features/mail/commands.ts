/** The commands for mail. */
import { z } from 'zod';
import { commands, type Call } from '../../cli/command.ts';
import { exitStatus, NotDoneError } from '../../cli/exit.ts';
import { json } from '../../common/text.ts';
import type { Input, Output } from '../../sdk/client/client.ts';
import { contract } from '../all/contract.ts';
import { renderCleared, renderInbox, renderReceived, renderSent } from './commands/text.ts';

/** Prints the inbox, and then each new message, until the connection ends. As JSON, each message is one line. */
async function followInbox({
  client,
  input,
  json: asJson,
  surroundings: { out },
}: Call<Input<'inbox'>>): Promise<never> {
  const schema = contract.inbox.output.shape.messages.element;
  const events = await client.events(['message']);
  try {
    for (let query = input; ;) {
      const { messages } = await client.inbox(query);
      for (const message of messages)
        out(`${asJson ? json(z.encode(schema, message)).replace(/\n */g, '') : renderReceived(message)}\n`);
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
    'the recipient or a node on the way may be away; only Runnel nodes keep and confirm messages',
  );
}

const NOT_HIDDEN =
  'This address shows the id of this node: it has no channel with a public peer that passes onion messages on.\n';

export const mail = commands({
  topic: { word: 'messages', title: 'Private messages', after: 'routes' },
  entries: {
    message: { text: renderSent, after: checkDelivery },
    inbox: {
      text: renderInbox,
      options: { follow: { help: 'Go on printing messages as they arrive, until Ctrl-C', run: followInbox } },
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

/** Sends and keeps private messages, in onion messages. */
import { DEFAULT_TOPIC } from '../../../protocols/mail/letter.ts';
import { feature } from '../../node/feature.ts';
import { mailApi } from './api.ts';
import * as contract from './contract.ts';
import { Inbox, mailMigrations } from './inbox.ts';
import { Mail } from './mail.ts';

export const mail = feature({
  contract,
  migrations: { mail: mailMigrations },
  create(node) {
    const { messenger, tokens, tasks } = node;
    const { database, clock, randomBytes, logger, events } = node.options;
    const isInUse = (topic: string): boolean =>
      topic === DEFAULT_TOPIC || tokens.list().some(({ topics }) => topics?.includes(topic));
    const mail = new Mail({
      messenger,
      inbox: new Inbox(database, isInUse),
      clock,
      tasks,
      randomBytes,
      logger,
      onLetter: ({ number, topic, body }) =>
        events.publish({ type: 'message', timeMs: clock.now(), number, topic, bytes: body.length }),
    });
    return { api: mailApi(node, mail) };
  },
});

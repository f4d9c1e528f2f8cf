import { DEFAULT_TOPIC } from '../../../protocols/mail/letter.ts';
import type { TokenStore } from '../../api/tokens/token-store.ts';
import type { Messenger } from '../../lightning/onion-messages/messenger.ts';
import { Inbox } from './inbox.ts';
import { Mail } from './mail.ts';
import type { NodeOptions } from '../../node/node-options.ts';

export function createMail(
  { database, clock, randomBytes, logger, events }: NodeOptions,
  { messenger, tokens }: { readonly messenger: Messenger; readonly tokens: TokenStore },
): Mail {
  const isInUse = (topic: string): boolean =>
    topic === DEFAULT_TOPIC || tokens.list().some(({ topics }) => topics?.includes(topic));
  return new Mail({
    messenger,
    inbox: new Inbox(database, isInUse),
    clock,
    randomBytes,
    logger,
    onLetter: ({ number, topic, body }) =>
      events.publish({ type: 'message', timeMs: clock.now(), number, topic, bytes: body.length }),
  });
}

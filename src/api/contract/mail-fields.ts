/** Tokens and events name topics and messages of mail by these fields. */
import { z } from 'zod';
import { TOPIC } from '../../../protocols/mail/letter.ts';
import { pastedId } from '../../common/input/clean.ts';
import { count } from '../fields.ts';

export const topic = z.string().overwrite(pastedId).regex(TOPIC, {
  error: 'expected a topic of 1 to 64 letters, digits, and . _ / - that begins with a letter or digit',
});

export const messageNumber = count.meta({ description: 'Number of the message in the inbox. Numbers always increase' });

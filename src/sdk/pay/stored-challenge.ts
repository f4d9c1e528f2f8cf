/** What the node keeps of a challenge, so that a later program can use what was paid for it. */
// The full zod would add 400 kB to a page that pays.
import * as z from 'zod/mini';
import { challengeSchema } from '../../../protocols/http402/payment-scheme.ts';
import { PayError } from './errors.ts';
import type { Keys } from './offer.ts';

interface StoredChallenge {
  readonly creditId: string;
  readonly keys: Keys;
  /** The method of the request that was paid for. */
  readonly method?: string | undefined;
}

/** The node keeps at most this many characters. */
const MAX_LENGTH = 8_192;

const storedChallenge = z.object({
  creditId: z.string(),
  method: z.optional(z.string()),
  keys: z.object({
    l402: z.optional(z.object({ scheme: z.enum(['L402', 'LSAT']), macaroon: z.string() })),
    charge: z.optional(challengeSchema),
    session: z.optional(challengeSchema),
    topUp: z.optional(z.object({ challenge: challengeSchema, sessionId: z.string() })),
  }),
});

/** Throws `PayError` if the node would refuse the text. */
export function writeChallenge(challenge: StoredChallenge): string {
  const text = JSON.stringify(challenge);
  if (text.length <= MAX_LENGTH) return text;
  const message = `the server's challenge has ${text.length} characters, and a node keeps at most ${MAX_LENGTH}`;
  throw new PayError('challenge_unusable', message, { hint: 'tell the owner of the server' });
}

/** Returns undefined for what another program stored in a form of its own. */
export function readChallenge(text: string): StoredChallenge | undefined {
  try {
    return storedChallenge.safeParse(JSON.parse(text)).data;
  } catch {
    return undefined;
  }
}

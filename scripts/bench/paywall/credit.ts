import { bytesOf } from '../../../protocols/hex.ts';
import { parseChallenges } from '../../../protocols/http402/challenges.ts';
import { formatL402Credential, l402ChallengeOf } from '../../../protocols/http402/l402.ts';
import type { Msat } from '../../../protocols/units.ts';
import { preimageOf } from './paywall-node.ts';

/** Buys a new credit from the app, and returns its `Authorization`. */
export async function buyCredit(app: string, amountMsat?: Msat): Promise<string> {
  const headers: Record<string, string> = amountMsat === undefined ? {} : { prefer: `credit-msat=${amountMsat}` };
  const refused = await fetch(new URL('/paid', app), { headers });
  await refused.arrayBuffer();
  const challenge = l402ChallengeOf(parseChallenges(refused.headers.get('www-authenticate') ?? ''));
  if (challenge === undefined) throw new Error(`expected an L402 challenge, got status ${refused.status}`);
  return formatL402Credential({ macaroon: challenge.macaroon, preimage: bytesOf(preimageOf(challenge.invoice)) });
}

import { parsePurse } from '../../../../protocols/stream/purse.ts';
import { minOf, type Msat } from '../../../../protocols/units.ts';
import { DayBudget } from '../day-budget.ts';
import { PayError } from '../errors.ts';
import type { Limits } from '../terms.ts';
import { Channel } from './channel.ts';
import { refusalOf } from './refusal.ts';
import { streamOfferOf } from './stream-offer.ts';

/** The first answer may say what was spent, and then that is signed. */
const MOST_SENDS = 3;

/**
 * Has the server that is paid by a stream channel close it, and resolves with what it takes. The server says what was
 * spent, since only the program that paid knows that too. It cannot say more than was signed. Rejects with `PayError`
 * `channel_unusable` if the server does not close.
 */
export async function closeChannel(
  purse: string,
  { fetch, timeoutMs }: Pick<Limits, 'fetch' | 'timeoutMs'>,
): Promise<{ readonly spentMsat: Msat }> {
  const { payee, ...content } = parsePurse(purse);
  // A closing signs nothing that was not signed before, so it needs no budget.
  const channel = new Channel(
    { payee, ...content },
    new DayBudget({ perDayMsat: 0n, perHostDayMsat: 0n }, undefined, 0),
  );
  const { host } = new URL(payee);
  const signal = AbortSignal.timeout(timeoutMs);
  let method = 'GET';
  const send = (headers: Record<string, string>): Promise<Response> =>
    fetch(payee, { method, headers, redirect: 'error', signal }).catch((cause: unknown) => {
      throw unusable(host, `gives no answer: ${(cause as Error).message}`, 'try again later', cause);
    });
  let unpaid = await send({});
  if (unpaid.status === 404 || unpaid.status === 405) {
    // `streamSat` opens channels for routes that take nothing but POST too.
    void unpaid.body?.cancel();
    method = 'POST';
    unpaid = await send({});
  }
  const offer = unpaid.status === 402 ? streamOfferOf(unpaid) : undefined;
  void unpaid.body?.cancel();
  if (offer === undefined) throw unusable(host, 'no longer accepts stream channels', 'ask its owner to close it');
  channel.note(payee, offer.challenge, offer.price);
  let spentMsat: Msat = 0n;
  for (let sends = 0; sends < MOST_SENDS; sends++) {
    const response = await send({ authorization: channel.closing(spentMsat) });
    if (response.ok) {
      void response.body?.cancel();
      return { spentMsat };
    }
    if (response.status === 409) {
      throw unusable(
        host,
        'is still sending a response that the channel pays for',
        "stop the program that uses the channel's spending key",
      );
    }
    const refusal = await refusalOf(response);
    if (refusal.problem === 'session/channel-not-found') {
      throw unusable(host, 'does not know the channel', 'there is nothing to close if nothing was paid through it');
    }
    channel.refused(refusal, spentMsat, 0n);
    if (channel.refusal !== undefined) throw channel.refusal;
    // The payer may have signed ahead.
    const said = refusal.state && channel.checked(refusal.state);
    if (said !== undefined) spentMsat = minOf(said.spentMsat, said.totalMsat);
  }
  throw unusable(host, 'repeatedly asks for another signature', 'ask its owner to close it');
}

const unusable = (host: string, why: string, hint: string, cause?: unknown): PayError =>
  new PayError('channel_unusable', `${host} ${why}`, { hint, cause });

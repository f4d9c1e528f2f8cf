/** `runnel fetch` gets a URL, and pays for it if that is needed. */
import { Argument, Option } from 'commander';
import { MAX_MSAT, toSatCeil, type Msat } from '../../../protocols/units.ts';
import { formatMsat } from '../../common/amounts.ts';
import { ambiguityOf, readAmountMsat } from '../../common/input/amounts.ts';
import { harmless, json } from '../../common/text.ts';
import { isWithoutTls } from '../../sdk/client/transport.ts';
import type { PaidResponse, PayError, Payer, Payment } from '../../sdk/pay/payer.ts';
import { exitStatus, NotDoneError } from '../exit.ts';
import type { Surroundings } from '../main.ts';
import type { Confirm } from '../reading-check.ts';
import { example, requestOf, urlOf, type RequestOptions } from './fetch-request.ts';
import type { LocalVerb } from './local-verbs.ts';

interface Options extends RequestOptions {
  readonly maxSat?: string;
}

export const fetchVerb: LocalVerb = {
  words: 'fetch',
  summary: 'Get a URL, and pay for it if it costs something',
  description:
    'The response goes to standard output, and its cost to standard error. At a terminal, the command asks before it ' +
    'pays. If a payment was larger than the price, the server may keep the rest, and the next call spends that first. ' +
    '`runnel purchases` shows the rest.',
  example,
  args: [new Argument('<url>', 'What to get, such as https://api.example/quote')],
  options: [
    new Option('--max-sat <sat>', 'Pay at most this much, excluding fees, without asking'),
    new Option('-X, --request <method>', 'Method of the request (default: GET, or POST with --data)'),
    new Option('-H, --header <line>', "Header of the request, such as 'Accept: text/csv'; may be repeated").argParser(
      (line: string, before: readonly string[] = []) => [...before, line],
    ),
    new Option('-d, --data <text>', 'Body of the request, or @ and the name of a file that has it'),
  ],
  async run({ args: [place = ''], options, json: asJson, findNode, surroundings, confirm }) {
    const { maxSat, ...rest } = options as Options;
    const url = urlOf(place);
    const init = requestOf(rest);
    const [{ payer, PayError }, { createClient }] = await Promise.all([
      import('../../sdk/pay/payer.ts'),
      import('../../sdk/client/client.ts'),
    ]);
    const node = createClient(await findNode());
    const payerFor = (perRequestMsat: Msat): Payer =>
      payer({ node, budget: { perRequestMsat, perDayMsat: MAX_MSAT }, timeoutSeconds: 120 });
    const get = async (budgetMsat: Msat): Promise<void> => {
      const { fetch, close } = payerFor(budgetMsat);
      try {
        await print(await fetch(url, init), url, asJson, surroundings);
      } finally {
        // The node then knows what is left for the next call.
        await close();
      }
    };
    try {
      if (maxSat !== undefined) return await get(await readLimit(maxSat, confirm));
      try {
        await get(0n);
      } catch (error) {
        if (!(error instanceof PayError) || error.code !== 'too_dear') throw error;
        await get(await askFor(error, url, surroundings.ask, confirm));
      }
    } catch (error) {
      if (error instanceof PayError) throw await notDone(error, surroundings);
      if (error instanceof TypeError) throw noAnswer(url, error);
      throw error;
    }
  },
};

async function readLimit(text: string, confirm: Confirm): Promise<Msat> {
  const ambiguity = ambiguityOf(text);
  if (ambiguity !== undefined) await confirm([ambiguity]);
  return readAmountMsat(text, { unit: 'sat', isWholeSat: false });
}

/** Asks a person whether to pay, and returns how much the request may cost. */
async function askFor(error: PayError, { host }: URL, ask: Surroundings['ask'], confirm: Confirm): Promise<Msat> {
  const { askedMsat, per } = error.details;
  const priceMsat = BigInt(String(askedMsat));
  const price = formatMsat(priceMsat);
  const declined = (hint: string): NotDoneError =>
    new NotDoneError(exitStatus.failed, 'payment_declined', `${host} asks for ${price}. Nothing was paid`, hint);
  if (per !== 'request') {
    const answer = await ask?.(`${host} asks for ${price} a ${String(per)}. Pay up to how many sat in all? `);
    if (answer === undefined || answer.trim() === '') {
      throw declined(`that is the price of each ${String(per)}: say with --max-sat how much all of it may cost`);
    }
    return readLimit(answer, confirm);
  }
  const answer = await ask?.(`${host} asks for ${price}. Pay it? [y/N] `);
  if (/^y(es)?$/i.test(answer?.trim() ?? '')) return priceMsat;
  throw declined(`to pay without being asked, add --max-sat ${toSatCeil(priceMsat)}`);
}

async function print(
  response: PaidResponse,
  { host }: URL,
  asJson: boolean,
  { out, err, isOutputShown = false }: Surroundings,
): Promise<void> {
  const { status, headers, url } = response;
  if (asJson) {
    const bytes = new Uint8Array(await response.arrayBuffer());
    const payment = response.payment && amountsOf(response.payment);
    out(`${json({ url, status, contentType: headers.get('content-type'), ...textOf(bytes), payment })}\n`);
  } else {
    const decoder = new TextDecoder();
    for await (const part of response.body ?? []) {
      out(isOutputShown ? shown(decoder.decode(part, { stream: true })) : part);
    }
    if (response.payment !== undefined) err(`${costOf(response.payment, host)}\n`);
  }
  if (response.ok) return;
  const hint = status === 402 ? 'it asks for a payment that is not by Lightning' : undefined;
  throw new NotDoneError(exitStatus.failed, 'http_error', `${host} answered with status ${status}`, hint);
}

/** Returns a stranger's text such that it cannot control the terminal. */
const shown = (text: string): string => text.replaceAll('\r\n', '\n').replace(/[^\t\n]+/g, harmless);

function textOf(bytes: Uint8Array): { readonly body: string } | { readonly bodyBase64: string } {
  try {
    return { body: new TextDecoder('utf-8', { fatal: true }).decode(bytes) };
  } catch {
    return { bodyBase64: Buffer.from(bytes).toString('base64') };
  }
}

/** Amounts are decimal strings in JSON. */
const amountsOf = ({ msat, paidMsat, leftMsat, paymentHash, channel }: Payment) => ({
  msat: String(msat),
  paidMsat: String(paidMsat),
  ...(leftMsat !== undefined && { leftMsat: String(leftMsat) }),
  paymentHash,
  ...(channel !== undefined && { channel }),
});

function costOf({ msat, paidMsat, leftMsat, channel }: Payment, host: string): string {
  if (channel !== undefined) {
    return `cost ${formatMsat(msat)}, by stream channel; ${formatMsat(leftMsat ?? 0n)} left in it`;
  }
  const paid = paidMsat > 0n ? `, ${formatMsat(paidMsat)} paid now` : ', from credit';
  const left = leftMsat === undefined ? '' : `; ${formatMsat(leftMsat)} left at ${host}`;
  return `cost ${formatMsat(msat)}${paid}${left}`;
}

/** Says what to do next in terms of this verb. A paid answer is printed also if it cost too much. */
async function notDone(error: PayError, { out }: Surroundings): Promise<NotDoneError> {
  if (error.response?.ok === true) out(new Uint8Array(await error.response.arrayBuffer()));
  const hints: Partial<Record<PayError['code'], string>> = {
    too_dear: 'raise --max-sat if it is worth that',
    overcharged: 'ask the owner of the server; `runnel purchases` shows what is left there',
    paid_but_refused: 'ask the owner of the server; `runnel purchases` shows what was paid',
  };
  const status = error.code === 'payment_unknown' ? exitStatus.inFlight : exitStatus.failed;
  return new NotDoneError(status, error.code, error.message, hints[error.code] ?? error.hint);
}

/** Says why a server gave no answer. */
export function noAnswer({ host, href }: URL, error: TypeError): NotDoneError {
  const reason = error.cause instanceof Error ? error.cause.message : error.message;
  if (isWithoutTls(error.cause)) {
    const hint = `try ${href.replace('https:', 'http:')}`;
    return new NotDoneError(exitStatus.failed, 'no_answer', `${host} does not speak https`, hint);
  }
  return new NotDoneError(exitStatus.failed, 'no_answer', `no answer from ${host}: ${reason}`, 'check the address');
}

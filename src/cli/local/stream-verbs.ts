/** `runnel stream open` and `runnel stream close`: a stream channel is opened and closed together with the payee. */
import { Argument, Option } from 'commander';
import { z } from 'zod';
import { toSatFloor, type Msat } from '../../../protocols/units.ts';
import { formatMsat, formatSat } from '../../common/amounts.ts';
import { readAmountMsat } from '../../common/input/amounts.ts';
import { json } from '../../common/text.ts';
import type { Client, Output } from '../../sdk/client/client.ts';
import { exitStatus, NotDoneError, UsageError } from '../exit.ts';
import type { Surroundings } from '../main.ts';
import { renderStreams } from '../render/streams.ts';
import { spendingOnce } from '../spend-once.ts';
import { feerateFromText } from '../verbs.ts';
import { urlOf } from './fetch-request.ts';
import { noAnswer } from './fetch.ts';
import type { LocalVerb } from './local-verbs.ts';

type Stream = Output<'streams'>['streams'][number];

const OPEN_EXAMPLE = 'runnel stream open https://radio.example/live 20000';
const CLOSE_EXAMPLE = 'runnel stream close e5f61708192a4b5c';
const TIMEOUT_MS = 30_000;
/** Fewer digits would name a channel by chance. */
const LEAST_DIGITS = 4;

export const streamOpenVerb: LocalVerb = {
  words: 'stream open',
  summary: 'Open a stream channel to a server or node, so that each payment there is only a signature',
  description:
    'A stream channel is unidirectional (Spilman). Once it has the confirmations that the payee requires, usually 3, ' +
    '`runnel fetch` and programs with the same ' +
    'token pay a server through the channel, and `runnel stream pay` pays a node. The unspent balance returns when the ' +
    'payee closes the channel, or after its expiry. Opening and closing cost about 700 sat at 2 sat/vB, so this is for ' +
    'someone whom you pay often.',
  example: OPEN_EXAMPLE,
  args: [
    new Argument('<url or node>', 'A paid URL of the server, a node id, or the alias of a connected node'),
    new Argument('<sat>', 'Capacity of the channel (in sat)'),
  ],
  options: [
    new Option(
      '--feerate <feerate>',
      'Feerate of the funding transaction (default: an estimate for 6 blocks). Write 10sat/vB; a bare number is in sat/kw',
    ).argParser(feerateFromText),
  ],
  async run({ args: [place = '', amount = ''], options, json: asJson, findNode, surroundings }) {
    const feeratePerKw = options['feerate'] as number | undefined;
    const capacitySat = toSatFloor(readAmountMsat(amount, { unit: 'sat', isWholeSat: true }));
    const { createClient } = await import('../../sdk/client/client.ts');
    if (isNodeName(place)) {
      const stream = await spendingOnce(createClient(await findNode())).openstream({
        nodeId: place,
        capacitySat,
        feeratePerKw,
      });
      return print(stream, asJson, surroundings.out);
    }
    const url = urlOf(place);
    const { fundingFor } = await import('../../sdk/pay/stream/funding.ts');
    const { terms } = await offerAt(url);
    if (capacitySat < BigInt(terms.minCapacitySat)) {
      throw new UsageError(
        `<sat>: ${url.host} accepts no channel below ${formatSat(BigInt(terms.minCapacitySat))}`,
        OPEN_EXAMPLE,
      );
    }
    const client = spendingOnce(createClient(await findNode()));
    const funding = fundingFor(url.origin + url.pathname, terms, capacitySat);
    // The purse is a secret, which `runnel stream purse` shows to those who want it.
    const { purse: _, ...stream } = await client.fundstream({ ...funding, feeratePerKw, network: terms.network });
    await print(stream, asJson, surroundings.out);
  },
};

export const streamCloseVerb: LocalVerb = {
  words: 'stream close',
  summary: 'Close a stream channel, and return its unspent balance to the payer',
  description:
    'As the payee, the node closes the channel. As the payer, it asks the payee to close. If the payee does not, the ' +
    'funds return after the expiry.',
  example: CLOSE_EXAMPLE,
  args: [new Argument('<channel>', 'Outpoint of the stream channel, or its first digits')],
  options: [],
  async run({ args: [channel = ''], json: asJson, findNode, surroundings }) {
    if (channel.length < LEAST_DIGITS) {
      throw new UsageError(`<channel>: expected at least ${LEAST_DIGITS} digits of an outpoint`, CLOSE_EXAMPLE);
    }
    const { createClient } = await import('../../sdk/client/client.ts');
    const client = createClient(await findNode());
    const { streams } = await client.streams({ all: true });
    const [found, ...others] = streams.filter((stream) => stream.channel.startsWith(channel));
    // The node says what is wrong with a name that fits none or several.
    if (found === undefined || others.length > 0 || found.role === 'payee') {
      return print(await client.closestream({ channel }), asJson, surroundings.out);
    }
    const isNode = NODE_ID.test(found.peer ?? '');
    const spentMsat = isNode ? (await client.closestream({ channel })).paidMsat : await askServer(client, found);
    if (asJson) surroundings.out(`${json({ channel: found.channel, spentMsat: String(spentMsat) })}\n`);
    else if (spentMsat > 0n)
      surroundings.out(
        `${found.peer} closes the channel, and takes ${formatMsat(spentMsat)} of it\n` +
          `the rest comes back with its closing transaction; if that is not worth its fee, all comes back from block ${found.expiryHeight} on\n`,
      );
    // The payee has nothing to take, so it makes no transaction.
    else surroundings.out(`nothing was paid: all of it comes back from block ${found.expiryHeight} on\n`);
  },
};

/** A word without a dot, colon or slash is no address of a server. Whatever begins like a URL is one. */
const isNodeName = (place: string): boolean => !/[.:/]/.test(place) && !/^localhost$/i.test(place);

const NODE_ID = /^0[23][0-9a-f]{64}$/;

/** Asks the server to close a channel by which this node pays it, and tells the node. Resolves with what it takes. */
async function askServer(client: Client, { channel, expiryHeight, peer }: Stream): Promise<Msat> {
  const [{ closeChannel }, { PayError }] = await Promise.all([
    import('../../sdk/pay/stream/close-channel.ts'),
    import('../../sdk/pay/errors.ts'),
  ]);
  const { purse } = await client.streampurse({ channel });
  try {
    const { spentMsat } = await closeChannel(purse, { fetch, timeoutMs: TIMEOUT_MS });
    await client.closestream({ channel, agreedMsat: spentMsat });
    return spentMsat;
  } catch (error) {
    if (!(error instanceof PayError)) throw error;
    const hint = `${error.hint}; in any case the node reclaims the funds at block ${expiryHeight}, unless ${peer} closes first`;
    throw new NotDoneError(exitStatus.failed, error.code, error.reason, hint);
  }
}

/** Reads on which terms a server takes stream channels. */
async function offerAt(url: URL) {
  const [{ streamOfferOf }, { isPrivate }] = await Promise.all([
    import('../../sdk/pay/stream/stream-offer.ts'),
    import('../../sdk/pay/hosts.ts'),
  ]);
  const { host } = url;
  const failed = (code: string, message: string, hint: string): NotDoneError =>
    new NotDoneError(exitStatus.failed, code, message, hint);
  if (!isPrivate(url))
    throw failed('not_https', `${host} would be paid over plain HTTP`, 'use https:// in the address');
  const response = await fetch(url, { signal: AbortSignal.timeout(TIMEOUT_MS) }).catch((error: TypeError) => {
    throw noAnswer(url, error);
  });
  void response.body?.cancel();
  const offer = response.status === 402 ? streamOfferOf(response) : undefined;
  if (offer !== undefined) return offer;
  if (response.status === 402) {
    throw failed('streams_not_taken', `${host} accepts no stream channels`, 'pay by the request: `runnel fetch`');
  }
  const message = `${url.href} asks for no payment: it answered with status ${response.status}`;
  throw failed('not_paid', message, 'use a paid URL of that server');
}

async function print(stream: Stream, asJson: boolean, out: Surroundings['out']): Promise<void> {
  const { contract } = await import('../../features/all/contract.ts');
  out(`${asJson ? json(z.encode(contract.closestream.output, stream)) : renderStreams({ streams: [stream] })}\n`);
}

/** Runs a verb against a node and prints the answer. */
import { z } from 'zod';
import { ApiError } from '../api/errors.ts';
import type { VerbSpec } from '../api/method.ts';
import { lifecycleText } from '../common/state-text.ts';
import { harmless, json } from '../common/text.ts';
import { contract, type VerbName } from '../features/all/contract.ts';
import { createClient, type Client, type ClientOptions, type Input, type Output } from '../sdk/client/client.ts';
import { canPrintCsv, type CsvVerb } from './csv/verbs.ts';
import { exitStatus, NotDoneError, UsageError } from './exit.ts';
import { checkFee } from './fee-check.ts';
import { followFeed } from './feed.ts';
import { readNamedFile, writeNamedFile } from './files.ts';
import {
  createProgress,
  followChannel,
  followInvoice,
  followPayment,
  followSplice,
  showing,
  type Progress,
} from './follow.ts';
import { checkDelivery, followInbox, NOT_HIDDEN } from './mail.ts';
import type { Surroundings } from './main.ts';
import { withPsbt } from './psbt.ts';
import { signingAdvice } from './render/cold.ts';
import { jitNote } from './render/liquidity.ts';
import { renderEvidence } from './render/payments.ts';
import { render } from './render/render.ts';
import { invitationAdvice } from './render/tower.ts';
import { isInvoice, spendingOnce, whileFunded } from './spend-once.ts';
import { confirmOwnTower } from './tower-consent.ts';
import type { VerbCall, Waiting } from './verbs.ts';

interface Settings {
  readonly json: boolean;
  readonly findNode: () => Promise<ClientOptions>;
  readonly surroundings: Surroundings;
}

/**
 * Prints the answer on standard output, as JSON or for people. Throws `ApiError` if the node refuses the call. Throws
 * `NotDoneError` after the answer is printed if the call did not achieve its goal, for example because a payment
 * failed.
 */
export async function runVerb(call: VerbCall, settings: Settings): Promise<void> {
  const client = spendingOnce(createClient(await settings.findNode()));
  const progress = createProgress(settings.json ? undefined : settings.surroundings.terminal);
  const warned = <T>(output: T): T => {
    const { reserveWarning } = Object(output) as { reserveWarning?: string };
    if (reserveWarning !== undefined && !settings.json) settings.surroundings.err(`Warning: ${reserveWarning}.\n`);
    return output;
  };
  const print = (name: VerbName, output: unknown): void => {
    const text = settings.json ? json(z.encode(contract[name].output as z.ZodType, output)) : render(name, output);
    const evidence = call.why === true && !settings.json ? renderEvidence(output as Output<'payment' | 'probe'>) : '';
    settings.surroundings.out(`${text}${evidence}\n`);
    warned(output);
  };
  const printQr = async (output: unknown): Promise<void> => {
    // A new connection is shown only once, so its code comes unasked.
    const isUnasked = call.name === 'createnwc' && !settings.json && call.out === undefined;
    const wish = call.qr ?? (isUnasked ? { isShown: true } : undefined);
    if (wish === undefined) return;
    const { qrText, showQr } = await import('./qr.ts');
    showQr(qrText(contract[call.name], output), wish, settings);
  };

  const ask = settings.json ? undefined : settings.surroundings.ask;
  const feeWarning = await checkFee(call, client, ask);
  await confirmOwnTower(call, ask);
  if (call.name === 'probe') {
    const probe = await showing(progress, 'probing …', () => client.probe(call.input as Input<'probe'>));
    print('probe', probe);
    checkProbe(probe);
  } else if (call.name === 'liquidityQuotes') {
    print(
      call.name,
      await showing(progress, 'asking providers …', () =>
        client.liquidityQuotes(call.input as Input<'liquidityQuotes'>),
      ),
    );
  } else if (call.name === 'liquidityBuy') {
    const { buyLiquidity, checkPurchase } = await import('./buy-liquidity.ts');
    const purchase = await buyLiquidity(call, client, progress, settings);
    print(call.name, purchase);
    checkPurchase(purchase);
  } else if (isPaying(call.name)) {
    const payment = await runPayment(client, progress, call.name, call.input);
    print(call.name, payment);
    checkPayment(payment, call.why === true);
    if (call.name === 'pay' && !settings.json && payment.alreadyPaid === true)
      settings.surroundings.err('This invoice was paid before. Nothing was sent now.\n');
  } else if (call.waiting !== undefined && call.name === 'open') {
    const { channelId } = warned(await client.open(call.input as Input<'open'>));
    const channel = await whileFunded(waitForOpening(client, progress, channelId));
    if (settings.json) print('channel', channel);
    else print('channels', { channels: [channel] });
  } else if (call.waiting !== undefined && call.name === 'openmany') {
    const { channels } = warned(await client.openmany(call.input as Input<'openmany'>));
    for (const { channelId } of channels) await whileFunded(waitForOpening(client, progress, channelId));
    const opened = new Set(channels.map(({ channelId }) => channelId));
    const all = await whileFunded(client.channels());
    print('channels', { channels: all.channels.filter(({ channelId }) => opened.has(channelId)) });
  } else if (call.waiting !== undefined && (call.name === 'spliceIn' || call.name === 'spliceOut')) {
    const begun = warned(await client[call.name](call.input as Input<'spliceIn'>));
    const channel = await whileFunded(followSplice(client, progress, begun), 'splice');
    if (settings.json) print('channel', channel);
    else print('channels', { channels: [channel] });
  } else if (call.waiting !== undefined && call.name === 'close') {
    print('channel', await closeAndWait(client, progress, call.input as Input<'close'>, call.waiting, warned));
  } else if (call.waiting !== undefined && call.name === 'invoices') {
    const { paymentHash } = call.input as Input<'invoices'>;
    if (paymentHash === undefined)
      throw new UsageError('--wait: expected the payment hash of one invoice', 'runnel invoices <payment hash> --wait');
    if (call.qr !== undefined) await printQr(await client.invoices({ paymentHash }));
    const found = await followInvoice(client, progress, paymentHash);
    print('invoices', found);
    checkInvoice(found);
  } else if (call.waiting !== undefined && call.name === 'inbox') {
    await followInbox(client, call.input as Input<'inbox'>, settings.json, settings.surroundings.out);
  } else if (call.waiting !== undefined && call.name === 'feed') {
    await followFeed(client, call.input as Input<'feed'>, settings.json, settings.surroundings.out);
  } else if (call.csv === true && canPrintCsv(call.name)) {
    if (settings.json || call.qr !== undefined)
      throw new UsageError(
        `--csv and --${settings.json ? 'json' : 'qr'} are two formats: choose one`,
        `runnel ${call.name} --csv`,
      );
    const { exportCsv } = await import('./csv/export.ts');
    await exportCsv(client, call.name, call.input as Input<CsvVerb>, progress, settings.surroundings.out);
  } else if (call.name === 'audit') {
    const { exportLines, exportToFile } = await import('./audit-export.ts');
    const input = call.input as Input<'audit'>;
    if (call.out === undefined) await exportLines(client, input, progress, (text) => settings.surroundings.out(text));
    else print('audit', await exportToFile(client, input, progress, call.out));
  } else {
    const spec: VerbSpec = contract[call.name];
    const method = client[call.name] as (input: unknown) => Promise<unknown>;
    const input = 'psbt' in spec.input.shape ? await withPsbt(call.input) : withFile(spec, call.input);
    const output = await method(input).catch((error: unknown) => {
      throw (call.input as { why?: boolean }).why === true ? withEvidence(error) : error;
    });
    const { writesFile } = spec.cli;
    if (call.out !== undefined && writesFile !== undefined) {
      const { [writesFile]: text, ...rest } = z.encode(spec.output, output) as Record<string, unknown>;
      writeNamedFile(call.out, String(text));
      if (settings.json) settings.surroundings.out(`${json({ ...rest, out: call.out })}\n`);
      else settings.surroundings.err(`written to ${harmless(call.out)}\n`);
      warned(output);
    } else print(call.name, output);
    await printQr(output);
    const { inboundWarning, jit } = Object(output) as Partial<Output<'invoice'>>;
    if (jit !== undefined && !settings.json) settings.surroundings.err(jitNote(jit));
    if (inboundWarning !== undefined && !settings.json)
      settings.surroundings.err(`Warning: ${harmless(inboundWarning)}.\n`);
    if (call.name === 'verifymessage') checkSignature(output as Output<'verifymessage'>);
    if (call.name === 'message' || call.name === 'reply') checkDelivery(output as Output<'message'>);
    if (call.name === 'mailaddress' && !settings.json && !(output as Output<'mailaddress'>).hidden)
      settings.surroundings.err(NOT_HIDDEN);
    if (call.name === 'newaddress' && !settings.json && (output as Output<'newaddress'>).reused === true)
      settings.surroundings.err('This address was given out before: a restore would not find a new one.\n');
    const isRead = !settings.json && (call.out !== undefined || settings.surroundings.terminal !== undefined);
    if ((call.name === 'psbtOpen' || call.name === 'psbtShow') && isRead)
      settings.surroundings.err(signingAdvice(output as Output<'psbtShow'>));
    if (call.name === 'checktowers') checkTowers(output as Output<'checktowers'>);
    if (call.name === 'towerinvite' && !settings.json && settings.surroundings.terminal !== undefined)
      settings.surroundings.err(invitationAdvice(output as Output<'towerinvite'>));
  }
  if (feeWarning !== undefined) settings.surroundings.err(feeWarning);
}

/** Adds the evidence to the message of an error that has some. */
function withEvidence(error: unknown): unknown {
  if (!(error instanceof ApiError) || typeof error.details.why !== 'string') return error;
  const { kind, code, message, details, hint } = error;
  return new ApiError(kind, code, `${message}\n${error.details.why}`, { details, ...(hint !== undefined && { hint }) });
}

/** Replaces the name of a file in the input by the file's text. */
function withFile({ cli: { readsFile } }: VerbSpec, input: unknown): unknown {
  if (readsFile === undefined) return input;
  const fields = input as Record<string, unknown>;
  return { ...fields, [readsFile]: readNamedFile(String(fields[readsFile])) };
}

type PayingVerb = 'pay' | 'keysend' | 'rebalance' | 'refund';

const isPaying = (name: VerbName): name is PayingVerb =>
  (['pay', 'keysend', 'rebalance', 'refund'] satisfies PayingVerb[] as VerbName[]).includes(name);

async function runPayment(
  client: Client,
  progress: Progress,
  name: PayingVerb,
  input: unknown,
): Promise<Output<'payment'>> {
  if (name === 'rebalance') {
    return followPayment(client, progress, undefined, () => client.rebalance(input as Input<'rebalance'>));
  }
  if (name === 'keysend') {
    return followPayment(client, progress, undefined, () => client.keysend(input as Input<'keysend'>));
  }
  if (name === 'pay' && !isInvoice((input as Input<'pay'>).invoice))
    return followPayment(client, progress, undefined, () => client.pay(input as Input<'pay'>));
  const { paymentHash } = await client.decode({ invoice: (input as Input<'pay' | 'refund'>).invoice });
  return followPayment(client, progress, paymentHash, () =>
    name === 'refund' ? client.refund(input as Input<'refund'>) : client.pay(input as Input<'pay'>),
  );
}

function checkPayment(payment: Output<'payment'>, isExplained: boolean): void {
  const { status, failure, paymentHash } = payment;
  if (status === 'failed') {
    throw new NotDoneError(
      exitStatus.failed,
      failure?.code ?? 'payment_failed',
      `the payment failed: ${failure?.message ?? 'no reason is known'}`,
      isExplained || renderEvidence(payment) === ''
        ? undefined
        : `\`runnel payment ${paymentHash.slice(0, 16)} --why\` shows the evidence`,
    );
  }
  if (status === 'inFlight') {
    const hint = `do not pay again yet; \`runnel payment ${paymentHash}\` shows how it ends`;
    throw new NotDoneError(exitStatus.inFlight, 'payment_in_flight', 'the payment is still in flight', hint);
  }
}

/**
 * Throws unless a payment would arrive. The exit status says whether it would fail, or whether that is not known yet.
 */
function checkProbe({ status, failure, held, paymentHash }: Output<'probe'>): void {
  if (status === 'failed') {
    const reason = failure?.message ?? 'no reason is known';
    throw new NotDoneError(exitStatus.failed, failure?.code ?? 'probe_failed', `a payment would not arrive: ${reason}`);
  }
  if (status === 'inFlight') {
    const where = held?.text ?? 'the probe got no answer yet';
    const hint = `nothing is paid in any case; \`runnel probes ${paymentHash}\` shows how it ends`;
    throw new NotDoneError(
      exitStatus.inFlight,
      'probe_in_flight',
      `it is not known yet whether a payment would arrive: ${where}`,
      hint,
    );
  }
}

/** Throws if nobody can pay the invoice any more that the user waited for. */
function checkInvoice({ invoices: [invoice] }: Output<'invoices'>): void {
  if (invoice?.status === 'paid' || invoice?.status === 'accepted') return;
  const message = `the invoice was not paid: it is ${invoice?.status}`;
  throw new NotDoneError(exitStatus.failed, 'invoice_not_paid', message);
}

/** Throws unless the signature is valid, so that a script can rely on the exit status. */
function checkSignature({ valid }: Output<'verifymessage'>): void {
  if (valid) return;
  const message = 'the signature is not valid: the text was changed, or another node signed it';
  const hint =
    'to check a node that this one does not know, name it: `runnel verifymessage <text> <signature> <node id>`';
  throw new NotDoneError(exitStatus.failed, 'signature_not_valid', message, hint);
}

/** Throws if a tower has failed its check, so that a script can rely on the exit status. */
function checkTowers({ checks }: Output<'checktowers'>): void {
  if (checks.every(({ passed }) => passed)) return;
  const message = 'a tower has not shown that it would punish a cheater';
  throw new NotDoneError(
    exitStatus.failed,
    'tower_check_failed',
    message,
    'keep this node online until the tower is fixed, or replace it: `runnel tower remove`, then `runnel tower add`',
  );
}

/** A channel may pass through these states before it reaches the one that the user waits for. */
const OPENING: ReadonlySet<string> = new Set(['opening', 'confirming']);
const CLOSING_TOGETHER: ReadonlySet<string> = new Set([
  'normal',
  'shuttingDown',
  'negotiatingClose',
  'signingClose',
  'closing',
  'closed',
]);

function waitForOpening(client: Client, progress: Progress, channelId: string): Promise<Output<'channel'>> {
  return followChannel(
    client,
    progress,
    async () => channelId,
    ({ state }) => state === 'normal',
    ({ state, error }) =>
      OPENING.has(state) && error === undefined
        ? undefined
        : `the channel did not open: ${error ?? `its state is ${lifecycleText(state)}`}`,
  );
}

/**
 * Closes a channel, and waits until the closing transaction is in a block or, on request, until all of it is final. A
 * forced close may end with either side's commitment, and so may a close that was already under way. A close together
 * with the peer counts as failed if a commitment ends the channel.
 */
function closeAndWait(
  client: Client,
  progress: Progress,
  input: Input<'close'>,
  waiting: Waiting,
  warned: (begun: Output<'close'>) => Output<'close'>,
): Promise<Output<'channel'>> {
  let isTakenUp = false;
  const begin = async (): Promise<string> => {
    try {
      return warned(await client.close(input)).channelId;
    } catch (error) {
      // The channel is already closing, so this only waits.
      if (!(error instanceof ApiError) || error.code !== 'channel_closing') throw error;
      isTakenUp = true;
      return (await client.channel({ channel: input.channel })).channelId;
    }
  };
  const isAsAsked = ({ state, closing, error }: Output<'channel'>): boolean =>
    input.force === true ||
    isTakenUp ||
    (CLOSING_TOGETHER.has(state) && error === undefined && (closing === undefined || closing.kind === 'mutual'));
  const hasCome = ({ state, closing }: Output<'channel'>): boolean =>
    state === 'closed' || (waiting === 'reached' && (closing?.confirmations ?? 0) > 0);
  return followChannel(
    client,
    progress,
    begin,
    (channel) => isAsAsked(channel) && hasCome(channel),
    (channel) => {
      const { state, error } = channel;
      if (state === 'fallenBehind')
        return `this node cannot close the channel: ${error ?? 'its data is older than that of the peer'}`;
      return isAsAsked(channel)
        ? undefined
        : `the channel did not close cooperatively: ${error ?? `its state is ${lifecycleText(state)}`}`;
    },
  );
}

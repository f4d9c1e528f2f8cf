/** Runs a verb against a node and prints the answer. */
import { ApiError } from '../api/errors.ts';
import { formatSat } from '../common/amounts.ts';
import { depositAddress } from '../common/deposit-address.ts';
import { harmless, json } from '../common/text.ts';
import type { Client, ClientOptions } from '../sdk/client/client.ts';
import { lookUpAliases } from './aliases.ts';
import { awaitDeposit } from './await-deposit.ts';
import { commandClient } from './client.ts';
import type { Call, MethodCommand } from './command.ts';
import { coreCommands } from './commands/core.ts';
import { estimateOf, type FeeQuestion } from './estimate.ts';
import { exitStatus, NotDoneError } from './exit.ts';
import { readNamedFile, writeNamedFile } from './files.ts';
import { createProgress } from './follow.ts';
import type { Surroundings } from './main.ts';
import type { Aliases } from './render/names.ts';
import { feeShare } from './render/wallet.ts';
import { methods } from './schemas/methods.ts';
import { responseJson } from './schemas/plain-schema.ts';
import { warningOfSkippedRows, withoutSkipped } from './skipped-rows.ts';
import { spendingOnce } from './spend-once.ts';
import type { VerbCall } from './verbs.ts';
import { isYes } from './yes.ts';

interface Settings {
  readonly json: boolean;
  readonly verbose: boolean;
  readonly findNode: () => Promise<ClientOptions>;
  readonly surroundings: Surroundings;
}

/**
 * Prints the answer on standard output, as JSON or for people. Throws `ApiError` if the node refuses the call. Throws
 * `NotDoneError` after the answer is printed if the call did not achieve its goal, for example because a payment
 * failed.
 */
export async function runVerb(asked: VerbCall, settings: Settings): Promise<void> {
  const { json: asJson, verbose, surroundings } = settings;
  const { command } = asked;
  const call: Call<unknown> = {
    ...asked,
    json: asJson,
    verbose,
    surroundings,
    client: spendingOnce(warningOfSkippedRows(commandClient(await settings.findNode()), (text) => call.note(text))),
    progress: createProgress(asJson ? undefined : surroundings.terminal),
    note: (text) => (asJson ? undefined : surroundings.err(text)),
    warned(output) {
      const { reserveWarning, slotsWarning } = Object(output) as Partial<Record<string, string>>;
      for (const text of [reserveWarning, slotsWarning]) if (text !== undefined) call.note(`Warning: ${text}.\n`);
      return output;
    },
    print(name, output, aliases) {
      const text = asJson
        ? json(responseJson(methods[name].output, output))
        : render(name === asked.name ? command : coreCommandOf(name), withoutSkipped(output), verbose, aliases);
      const evidence = asked.options.why === true && !asJson ? command.evidence?.(output) : undefined;
      surroundings.out(`${text}${evidence ?? ''}\n`);
      call.warned(output);
    },
    async printQr(output) {
      const wish = asked.qr ?? (command.showsQr && !asJson && asked.out === undefined ? { isShown: true } : undefined);
      if (wish === undefined) return;
      const { qrText, showQr } = await import('./qr.ts');
      const { contract } = await import('../features/all/contract.ts');
      showQr(qrText(contract[asked.name], output), wish, settings);
    },
  };

  const chosen = Object.entries(command.options ?? {}).find(([key, { run }]) => run && key in asked.options);
  const transaction = command.fee?.(asked.input, asked.options);
  if (transaction !== undefined && chosen?.[1].awaitsDeposit) await awaitDeposit(call, transaction);
  const feeWarning =
    transaction === undefined || asked.isConfirmed
      ? undefined
      : await checkFee(transaction, call.client, asJson ? undefined : surroundings.ask);
  const { run } = chosen?.[1] ?? command;
  await (run === undefined ? callAndPrint(command, call) : run(call));
  if (feeWarning !== undefined) surroundings.err(feeWarning);
}

/** Renders the answer of a command's method for people. */
export const render = (
  { text, brief = text }: MethodCommand,
  output: unknown,
  verbose: boolean,
  aliases?: Aliases,
): string => (verbose ? text : brief)(output, aliases);

const coreCommandOf = (name: string): MethodCommand =>
  coreCommands.flatMap(({ entries }) => (entries as Record<string, unknown>)[name] ?? [])[0] as MethodCommand;

async function callAndPrint(command: MethodCommand, call: Call<unknown>): Promise<void> {
  const { cli, output: schema } = methods[call.name];
  const method = call.client[call.name] as (input: unknown) => Promise<unknown>;
  const output = await (command.answer?.(call) ?? method(withFile(cli?.readsFile, call.input)));
  const writesFile = cli?.writesFile;
  if (call.out !== undefined && writesFile !== undefined) {
    const { [writesFile]: text, ...rest } = responseJson(schema, output) as Record<string, unknown>;
    writeNamedFile(call.out, String(text));
    if (call.json) call.surroundings.out(`${json({ ...rest, out: call.out })}\n`);
    call.note(`written to ${harmless(call.out)}\n`);
    call.warned(output);
  } else {
    call.print(call.name, output as never, call.json ? undefined : await lookUpAliases(call.client, command, output));
  }
  await call.printQr(output);
  command.after?.(output, call);
}

/** Replaces the name of a file in the input by the file's text. */
function withFile(readsFile: string | undefined, input: unknown): unknown {
  if (readsFile === undefined) return input;
  const fields = input as Record<string, unknown>;
  return { ...fields, [readsFile]: readNamedFile(String(fields[readsFile])) };
}

// Guards against fees out of proportion, as a mistyped feerate gives them, and against leaving no UTXOs for HTLCs.

/** A fee above this part of the amount needs a person's consent. */
const TENTH = 10n;

/**
 * Asks the person at the terminal whether to pay a fee of more than a tenth of the amount, and whether to go on
 * without the fee reserve or with an unverified state. Throws `NotDoneError` if the answer is not yes. If nobody can
 * answer, it returns a warning, which is to be printed once the fee is paid.
 */
async function checkFee(question: FeeQuestion, client: Client, ask: Surroundings['ask']): Promise<string | undefined> {
  const estimate = await estimateOf(client, question).catch((error: unknown) => {
    // The call itself then says what is wrong.
    if (error instanceof ApiError) return undefined;
    throw error;
  });
  const warnings = [estimate?.doubtWarning, estimate?.reserveWarning].flatMap((each) =>
    each ? `Warning: ${each}.\n` : [],
  );
  if (ask !== undefined && warnings.length > 0) {
    if (!isYes(await ask(`${warnings.join('')}Continue? [y/N] `))) {
      if (estimate?.doubtWarning !== undefined) {
        const hint = 'keep the node running: the channel state is verified when the peer reconnects';
        throw new NotDoneError(exitStatus.failed, 'state_unconfirmed', 'nothing was sent', hint);
      }
      const hint = `send funds to ${depositAddress(estimate?.hasSigner)}, and wait for a confirmation`;
      throw new NotDoneError(exitStatus.failed, 'fee_reserve', 'nothing was sent', hint);
    }
  }
  if (estimate === undefined || estimate.feeSat * TENTH <= estimate.amountSat) return undefined;
  const { feeSat, amountSat } = estimate;
  const share = feeShare(estimate);
  const fee = `${formatSat(feeSat)}${share === undefined ? '' : `, ${share} of ${formatSat(amountSat)}`}`;
  if (ask === undefined) return `Warning: the fee is ${fee}.\n`;
  const answer = await ask(`The fee is ${fee}. Pay it? [y/N] `);
  if (isYes(answer)) return undefined;
  throw new NotDoneError(exitStatus.failed, 'fee_refused', 'nothing was sent', 'set a lower feerate with --feerate');
}

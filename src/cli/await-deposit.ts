/** Lets `open --wait` wait for a deposit. */
import { ApiError } from '../api/errors.ts';
import { harmless } from '../common/text.ts';
import type { Call } from './command.ts';
import { estimateOf, type FeeQuestion } from './estimate.ts';

/**
 * Resolves once no unconfirmed deposit stands between the wallet and this transaction. If the funds are still lacking
 * then, for example because the deposit was dropped, the command itself says so.
 */
export async function awaitDeposit({ client, progress, note }: Call<unknown>, question: FeeQuestion): Promise<void> {
  const awaitedFor = (before?: string): Promise<string | undefined> =>
    estimateOf(client, question).then(
      () => undefined,
      (error: unknown) => {
        if (!(error instanceof ApiError)) throw error;
        // bitcoind may be restarting.
        if (error.kind === 'unavailable') return before;
        if (error.details.problem === 'unconfirmed') return error.message;
        return error.details.awaitsDeposit === true ? causesOf(error) : undefined;
      },
    );
  const events = await client.events(['deposit', 'block']);
  try {
    const reason = await awaitedFor();
    if (reason === undefined) return;
    note(`Waiting for a deposit: ${harmless(reason)}.\nIf you stop this command while it waits, it opens nothing.\n`);
    progress.show('waiting for the deposit to confirm …');
    do await events.next();
    while ((await awaitedFor(reason)) !== undefined);
    progress.clear();
    note('The wait is over.\n');
  } finally {
    events.close();
    progress.clear();
  }
}

const causesOf = ({ details }: ApiError): string =>
  (details.unspendable as { readonly text: string }[]).map(({ text }) => text).join('; ');

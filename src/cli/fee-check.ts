/** Guards against fees out of proportion, as a mistyped feerate gives them, and against leaving HTLCs without coins. */
import { ApiError } from '../api/errors.ts';
import type { Client, Input } from '../sdk/client/client.ts';
import { isYes } from './ask.ts';
import { exitStatus, NotDoneError } from './exit.ts';
import type { Surroundings } from './main.ts';
import { feeShare } from './render/wallet.ts';

/** A fee above this part of the amount needs a person's consent. */
const TENTH = 10n;

/**
 * Asks the person at the terminal whether to pay a fee of more than a tenth of the amount, and whether to go on
 * without the fee reserve or with a state in doubt. Throws `NotDoneError` if the answer is not yes. If nobody can
 * answer, it returns a warning, which is to be printed once the fee is paid.
 */
export async function checkFee(
  question: Input<'estimatefee'>,
  client: Client,
  ask: Surroundings['ask'],
): Promise<string | undefined> {
  const estimate = await client.estimatefee(question).catch((error: unknown) => {
    // The call itself then says what is wrong.
    if (error instanceof ApiError) return undefined;
    throw error;
  });
  const warnings = [estimate?.doubtWarning, estimate?.reserveWarning].flatMap((each) =>
    each ? `Warning: ${each}.\n` : [],
  );
  if (ask !== undefined && warnings.length > 0) {
    if (!isYes(await ask(`${warnings.join('')}Go on? [y/N] `))) {
      if (estimate?.doubtWarning !== undefined) {
        const hint = 'keep the node running: the doubt ends when the peer connects';
        throw new NotDoneError(exitStatus.failed, 'state_unconfirmed', 'nothing was sent', hint);
      }
      const hint = 'send coins to an address of `runnel newaddress`, and wait for a block';
      throw new NotDoneError(exitStatus.failed, 'fee_reserve', 'nothing was sent', hint);
    }
  }
  if (estimate === undefined || estimate.feeSat * TENTH <= estimate.amountSat) return undefined;
  const { feeSat, amountSat } = estimate;
  const share = feeShare(estimate);
  const fee = `${feeSat} sat${share === undefined ? '' : `, ${share} of ${amountSat} sat`}`;
  if (ask === undefined) return `Warning: the fee is ${fee}.\n`;
  const answer = await ask(`The fee is ${fee}. Pay it? [y/N] `);
  if (isYes(answer)) return undefined;
  throw new NotDoneError(exitStatus.failed, 'fee_refused', 'nothing was sent', 'name a lower feerate with --feerate');
}

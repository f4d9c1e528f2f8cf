/** Guards against fees out of proportion, as a mistyped feerate gives them, and against leaving HTLCs without coins. */
import { ApiError } from '../api/errors.ts';
import type { Client, Input } from '../sdk/client/client.ts';
import { isYes } from './ask.ts';
import { exitStatus, NotDoneError } from './exit.ts';
import type { Surroundings } from './main.ts';
import { feeShare } from './render/wallet.ts';
import type { VerbCall } from './verbs.ts';

/** A fee above this part of the amount needs a person's consent. */
const TENTH = 10n;

/** Returns what to ask the node for, or undefined if the call makes no transaction. */
function estimateFor({ name, input }: VerbCall): Input<'estimatefee'> | undefined {
  switch (name) {
    case 'withdraw': {
      const { address, amountSat, all, feeratePerKw } = input as Input<'withdraw'>;
      return { action: 'withdraw', address, amountSat, all, feeratePerKw };
    }
    case 'consolidate': {
      const { belowSat, feeratePerKw } = input as Input<'consolidate'>;
      return { action: 'consolidate', belowSat, feeratePerKw };
    }
    case 'open': {
      const { amountSat, feeratePerKw } = input as Input<'open'>;
      return { action: 'open', amountSat, feeratePerKw };
    }
    case 'openmany': {
      const { channels, feeratePerKw } = input as Input<'openmany'>;
      const amountSat = channels.reduce((sum, channel) => sum + channel.amountSat, 0n);
      return { action: 'open', amountSat, numChannels: channels.length, feeratePerKw };
    }
    case 'spliceIn':
    case 'spliceOut': {
      const { channel, amountSat, address, all, feeratePerKw } = input as Input<'spliceOut'>;
      return { action: name, channel, amountSat, address, all, feeratePerKw };
    }
    case 'close': {
      const { channel, force, feeratePerKw } = input as Input<'close'>;
      return { action: 'close', channel, force, feeratePerKw };
    }
    case 'bumpfee':
      return { action: 'bumpfee', ...(input as Input<'bumpfee'>) };
    default:
      return undefined;
  }
}

/**
 * Asks the person at the terminal whether to pay a fee of more than a tenth of the amount, and whether to go on
 * without the fee reserve or with a state in doubt. Throws `NotDoneError` if the answer is not yes. If nobody can
 * answer, it returns a warning, which is to be printed once the fee is paid.
 */
export async function checkFee(call: VerbCall, client: Client, ask: Surroundings['ask']): Promise<string | undefined> {
  const question = call.isConfirmed ? undefined : estimateFor(call);
  if (question === undefined) return undefined;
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

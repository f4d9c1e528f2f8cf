import { exitStatus, NotDoneError } from '../../../cli/exit.ts';
import { createProgress } from '../../../cli/follow.ts';
import type { LocalRun } from '../../../cli/local/local-verbs.ts';
import type { ChainFindings } from '../on-chain/findings.ts';
import { isOffChain } from '../report-words.ts';
import type { AuditReport } from '../report.ts';
import { chainLookupOf } from './chain-option.ts';

export type CheckChain = (reports: readonly AuditReport[]) => Promise<ChainFindings | undefined>;

/** Reads the options at once, so that a mistake in them shows before a long file is verified. */
export async function chainChecker(call: LocalRun): Promise<CheckChain | undefined> {
  const lookup = await chainLookupOf(call);
  if (lookup === undefined) return undefined;
  return async (reports) => {
    const sound = reports.filter(({ holds }) => holds);
    if (sound.length === 0) return undefined;
    const { lookUp } = await import('../on-chain/findings.ts');
    const progress = createProgress(call.json ? undefined : call.surroundings.terminal);
    const findings = await lookUp(sound, lookup, (done, total) =>
      progress.show(`block ${done + 1} of ${total} …`),
    ).finally(() => progress.clear());
    const network = sound.map(({ channel }) => channel?.network).find((each) => each !== findings.network);
    if (network === undefined) return findings;
    const message = `the channel is on ${network}, but the chain backend is on ${findings.network}`;
    throw new NotDoneError(exitStatus.usage, 'audit_other_network', message, `ask a node or a bitcoind on ${network}`);
  };
}

export function expectOnChain(reports: readonly AuditReport[]): void {
  if (reports.some(isOffChain))
    throw new NotDoneError(exitStatus.failed, 'audit_not_on_chain', 'a transaction is not in the best chain');
}

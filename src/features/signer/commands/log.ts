import { MAX_LOG_ENTRIES } from '../../../../protocols/signer/messages.ts';
import { UsageError } from '../../../cli/exit.ts';
import type { LocalVerb } from '../../../cli/local/local-verbs.ts';
import { formatMsat } from '../../../common/amounts.ts';
import { localTime } from '../../../common/local-time.ts';
import { json, table } from '../../../common/text.ts';
import { signerFolder } from '../../../daemon/signer/files.ts';
import type { LogEntry } from '../log.ts';
import { askForJson } from './ask.ts';

export async function showLog({
  options,
  namedDataDir,
  json: asJson,
  surroundings,
}: Parameters<LocalVerb['run']>[0]): Promise<void> {
  const { kind, limit: given = '30' } = options as { readonly kind?: string; readonly limit?: string };
  if (!/^(?:[1-9][0-9]{0,8}|all)$/.test(given))
    throw new UsageError(
      `--limit: expected a number above 0 or the word all, got ${given}`,
      'runnel signer log --limit 100',
    );
  const wanted = given === 'all' ? Infinity : Number(given);
  const entries: LogEntry[] = [];
  for (let isMore = true; isMore && entries.length < wanted;) {
    const [last, limit] = [entries.at(-1), Math.min(wanted - entries.length, MAX_LOG_ENTRIES)];
    const request = { type: 'log', kind, beforeId: last && BigInt(last.id), limit } as const;
    const page = await askForJson<LogEntry[]>(signerFolder(namedDataDir), [request]);
    entries.push(...page);
    isMore = page.length === limit;
  }
  entries.reverse();
  if (asJson) return surroundings.out(`${json({ entries })}\n`);
  const rows = entries.map((entry) => [
    localTime(entry.timeMs),
    entry.kind,
    entry.channel,
    entry.amountMsat === undefined ? undefined : formatMsat(entry.amountMsat),
    entry.text,
  ]);
  surroundings.out(
    `${table(['TIME', 'KIND', 'CHANNEL', 'AMOUNT', 'WHAT'], rows, `The log has no ${kind === undefined ? '' : 'such '}entry.`)}\n`,
  );
}

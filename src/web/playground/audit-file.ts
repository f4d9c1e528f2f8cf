/** Makes audit files in the worker, which has the code for journals already. */
import type { Playground, PlaygroundAnswer, PlaygroundRequest } from '../../devnet/playground/contract.ts';
import { writeAuditFile } from '../../features/audit/write-file.ts';
import type { Output } from '../dashboard/api/types.ts';

export interface AuditFile {
  readonly text: string;
  readonly numWithheld: number;
}

/** Answers `GET /nodes/{name}/v1/channels/{channel}/audit-file`, and returns undefined for other requests. */
export function answerAuditFile(
  playground: Playground,
  { path }: PlaygroundRequest,
): Promise<PlaygroundAnswer> | undefined {
  const channelPath = /^(\/nodes\/[\w-]+\/v1\/channels\/\w+)\/audit-file$/.exec(path)?.[1];
  return channelPath === undefined ? undefined : auditFileOf(playground, channelPath);
}

async function auditFileOf(playground: Playground, channelPath: string): Promise<PlaygroundAnswer> {
  const get = async <Answer>(rest: string): Promise<Answer> => {
    const { status, text } = await playground.request({ method: 'GET', path: `${channelPath}/${rest}` });
    if (status >= 300) throw new Error((JSON.parse(text) as { message: string }).message);
    return JSON.parse(text) as Answer;
  };
  const audit = await get<Output<'audit'>>('audit');
  let text = '';
  const isWhole = await writeAuditFile(
    audit,
    (from, limit) => get<Output<'journal'>>(`journal?from=${from}&limit=${limit}`),
    (lines) => (text += lines),
  );
  if (!isWhole) throw new Error('the journal changed during the export: try again');
  return { status: 200, text: JSON.stringify({ text, numWithheld: audit.numWithheld } satisfies AuditFile) };
}

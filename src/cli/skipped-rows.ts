/** Tells the user when a list, an export or a total lacks rows that are damaged. */
import { harmless } from '../common/text.ts';
import { contract, methodNames } from '../features/all/contract.ts';
import type { Client } from '../sdk/client/client.ts';

type Call = (...parameters: readonly unknown[]) => Promise<{ readonly skippedRows?: readonly string[] }>;

/** Returns a client that passes one warning to `note` for each damaged row that its responses name. */
export function warningOfSkippedRows(client: Client, note: (text: string) => void): Client {
  const named = new Set<string>();
  const reads = methodNames.filter((name) => contract[name].http.method === 'GET');
  const wrapped = reads.map((name): [string, Call] => [
    name,
    async (...parameters) => {
      const output = await (client[name] as Call)(...parameters);
      for (const row of output.skippedRows?.filter((each) => !named.has(each)) ?? []) {
        named.add(row);
        note(`Warning: this output lacks the damaged row ${harmless(row)}. See \`runnel doctor --data\`.\n`);
      }
      return output;
    },
  ]);
  return { ...client, ...Object.fromEntries(wrapped) } as Client;
}

/** Takes the skipped rows out of a list's `total`, so that the list does not advise a higher limit to see them. */
export function withoutSkipped<Output>(output: Output): Output {
  const { total, skippedRows } = Object(output) as { total?: unknown; skippedRows?: readonly string[] };
  return typeof total === 'number' && skippedRows ? { ...output, total: total - skippedRows.length } : output;
}

/** Tells the user when a list, an export or a total lacks rows that are damaged. */
import { harmless } from '../common/text.ts';
import type { Client } from '../sdk/client/client.ts';
import { eachMethod, type CallMethod } from './client.ts';
import { methods } from './schemas/methods.ts';

/** Returns a client that passes one warning to `note` for each damaged row that its responses name. */
export function warningOfSkippedRows(client: Client, note: (text: string) => void): Client {
  const named = new Set<string>();
  const warning = eachMethod(async (name, input, signal) => {
    const output = await (client[name] as CallMethod)(input, signal);
    if (methods[name].http.method !== 'GET') return output;
    const { skippedRows = [] } = output as { readonly skippedRows?: readonly string[] };
    for (const row of skippedRows.filter((each) => !named.has(each))) {
      named.add(row);
      note(`Warning: this output lacks the damaged row ${harmless(row)}. See \`runnel doctor --data\`.\n`);
    }
    return output;
  });
  return { ...client, ...warning };
}

/** Takes the skipped rows out of a list's `total`, so that the list does not advise a higher limit to see them. */
export function withoutSkipped<Output>(output: Output): Output {
  const { total, skippedRows } = Object(output) as { total?: unknown; skippedRows?: readonly string[] };
  return typeof total === 'number' && skippedRows ? { ...output, total: total - skippedRows.length } : output;
}

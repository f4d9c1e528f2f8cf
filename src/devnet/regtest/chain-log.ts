import { pino, type Logger } from 'pino';
import { readableLine } from '../../adapters/process/pino-logger.ts';

/** Makes the log of the embedded chain: readable on a terminal, and JSON lines for programs. */
export function createChainLog(output: { readonly isTTY?: boolean; write(line: string): unknown }): Logger {
  if (!output.isTTY) return pino({ name: 'embedded-chain' }, output);
  return pino({ base: null }, { write: (line) => output.write(readableLine(line)) });
}

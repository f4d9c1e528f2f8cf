import { expect, it } from 'vitest';
import { createLogger } from '../../../src/adapters/process/pino-logger.ts';
import { eventLog } from '../../../src/daemon/event-log.ts';

function linesAt(level: 'info' | 'debug'): string[] {
  const lines: string[] = [];
  const log = eventLog(createLogger({ level, format: 'json' }, { write: (line) => void lines.push(line) }));
  const payment = { type: 'payment', paymentHash: '00', amountMsat: 1n, feeMsat: 0n, attempt: 1 } as const;
  for (let timeMs = 0; timeMs < 100; timeMs++) log({ timeMs, status: 'succeeded', ...payment });
  log({ timeMs: 999, status: 'failed', ...payment });
  log({ timeMs: 1_000, status: 'succeeded', ...payment });
  return lines.map((line) => (JSON.parse(line) as { status?: string }).status ?? 'notice');
}

it('logs twenty payments a second that go well, says that there were more, and logs each that fails', () => {
  expect(linesAt('info')).toEqual([...Array<string>(20).fill('succeeded'), 'notice', 'failed', 'succeeded']);
});

it('logs all payments at level debug', () => {
  expect(linesAt('debug').filter((status) => status !== 'notice')).toHaveLength(102);
});

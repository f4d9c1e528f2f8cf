/** The daemon's log: pino, as JSON lines or readable. */
import { pino, stdSerializers, type DestinationStream, type LevelWithSilent } from 'pino';
import { hexOf } from '../../../protocols/hex.ts';
import { localTimeToMs } from '../../common/local-time.ts';
import type { Logger } from '../../common/logging.ts';
import { isReadByJournal, withSeverity } from './systemd-log-prefix.ts';

export interface LogOptions {
  readonly level: LevelWithSilent;
  readonly format: 'readable' | 'json';
}

/** Fields that must never be logged, wherever an object that holds one is logged. */
const keySecrets = ['passphrase', 'seed', 'mnemonic', 'secret', 'secretKey'];
const paymentSecrets = ['preimage', 'paymentPreimage', 'paymentSecret'];
const accessSecrets = ['password', 'rpcPassword', 'token', 'authorization'];
const secrets = new Set([...keySecrets, ...paymentSecrets, ...accessSecrets]);

/** JSON has no bigint: amounts are logged as decimal strings, and bytes as hex. */
function loggable(value: unknown, depth: number): unknown {
  if (typeof value === 'bigint') return value.toString();
  if (typeof value !== 'object' || value === null || depth > 3) return value;
  if (value instanceof Uint8Array) return hexOf(value);
  if (Array.isArray(value)) return value.map((item) => loggable(item, depth + 1));
  return loggableFields(value instanceof Error ? stdSerializers.err(value) : value, depth);
}

/** Leaves out secrets on the same walk. pino's `redact` would walk each field once for each secret name and depth. */
function loggableFields(fields: object, depth = 0): Record<string, unknown> {
  const result: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(fields)) {
    result[name] = secrets.has(name) ? '[secret]' : loggable(value, depth + 1);
  }
  return result;
}

const LABELS: Readonly<Record<number, string>> = {
  10: 'trace',
  20: 'debug',
  30: 'info',
  40: 'WARN',
  50: 'ERROR',
  60: 'FATAL',
};

/** The severities of syslog for pino's levels. */
const INFO = 6;
const SEVERITIES: Readonly<Record<number, number>> = { 10: 7, 20: 7, 30: INFO, 40: 4, 50: 3, 60: 2 };

/** One log line for people: local time, level, component, message, then the other fields as `name=value`. */
export function readableLine(line: string): string {
  const record = recordIn(line);
  if (record === undefined) return line;
  const label = (LABELS[Number(record.level)] ?? String(record.level)).padEnd(5);
  return `${localTimeToMs(Number(record.time))} ${label} ${textOf(record)}`;
}

/** The same line for systemd's journal, which has the time, and the level from the number in front. */
export function journalLine(line: string): string {
  const record = recordIn(line);
  if (record === undefined) return line;
  return withSeverity(textOf(record), SEVERITIES[Number(record.level)] ?? INFO);
}

function recordIn(line: string): Record<string, unknown> | undefined {
  try {
    return JSON.parse(line) as Record<string, unknown>;
  } catch {
    return undefined;
  }
}

function textOf(record: Record<string, unknown>): string {
  const { level: _level, time: _time, msg, component, err, pid: _pid, hostname: _hostname, ...fields } = record;
  const rest = Object.entries(fields).map(
    ([name, value]) => ` ${name}=${typeof value === 'string' ? value : JSON.stringify(value)}`,
  );
  const stack = (err as { stack?: string } | undefined)?.stack;
  const from = component === undefined ? '' : `[${String(component)}] `;
  return `${from}${String(msg ?? '')}${rest.join('')}${stack === undefined ? '' : `\n${stack}`}\n`;
}

/**
 * Makes the log; `destination` is standard output unless a test gives another. `child({ component })` names a part of
 * the node.
 */
export function createLogger(options: LogOptions, destination: DestinationStream = process.stdout): Logger {
  const toLine = destination === process.stdout && isReadByJournal(1) ? journalLine : readableLine;
  const readable = { write: (line: string) => destination.write(toLine(line)) };
  const children = new Set<WeakRef<Logger>>();
  const logger = pino(
    {
      level: options.level,
      onChild: (child) => children.add(new WeakRef(child)),
      base: null,
      // `loggable` has serialized errors already.
      serializers: { err: (fields: unknown) => fields },
      formatters: { log: (fields) => loggableFields(fields) },
    },
    options.format === 'json' ? destination : readable,
  );
  childrenOf.set(logger, children);
  return logger;
}

/**
 * The children that each log has made: they keep the level that they were made with, so a change must reach each of
 * them.
 */
const childrenOf = new WeakMap<Logger, Set<WeakRef<Logger>>>();

/** Changes the level of a log made by `createLogger` and of all that descend from it. */
export function setLogLevel(logger: Logger, level: LogOptions['level']): void {
  logger.level = level;
  const children = childrenOf.get(logger) ?? new Set();
  for (const reference of children) {
    const child = reference.deref();
    if (child === undefined) children.delete(reference);
    else child.level = level;
  }
}

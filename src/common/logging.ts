/** Writes one line of the log. Its fields come before the message, and an error is the field `err`. */
export interface LogFunction {
  (message: string): void;
  (fields: object, message: string): void;
}

/** What the parts of a node need of a log. One of pino has all of it. */
export interface Logger extends Readonly<Record<'trace' | 'debug' | 'info' | 'warn' | 'error' | 'fatal', LogFunction>> {
  /** The lowest level that is written. */
  level: string;
  /** Returns a log whose lines all have these fields, such as `{ component: 'gossip' }`. */
  child(fields: Readonly<Record<string, unknown>>): Logger;
  isLevelEnabled(level: string): boolean;
}

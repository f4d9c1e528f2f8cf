import { connect } from 'node:net';
import { percentile } from '../shared/figures.ts';

/** What one round of requests took. */
export interface Round {
  readonly requests: number;
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/** What ends each answer of the app. */
const END = Buffer.from('"price":42}');

export interface Load {
  readonly connections: number;
  readonly seconds: number;
  /** Returns the next `Authorization` of a connection, or undefined if it has no more. */
  readonly authorize: (connection: number) => string | undefined;
  /** Returns the next `Idempotency-Key`. Without it, requests have none. */
  readonly nextKey?: () => string;
}

/**
 * Sends requests over several connections, each after the answer to the one before. It reads nothing of an answer but
 * its end, so that the app has most of the processor.
 */
export async function load(url: URL, { connections, seconds, authorize, nextKey }: Load): Promise<Round> {
  const requestOf = (authorization: string): string =>
    `GET ${url.pathname} HTTP/1.1\r\nHost: ${url.host}\r\nAuthorization: ${authorization}\r\n` +
    (nextKey === undefined ? '\r\n' : `Idempotency-Key: ${nextKey()}\r\n\r\n`);
  const times: number[] = [];
  const beganAt = performance.now();
  const endsAt = beganAt + seconds * 1_000;
  await Promise.all(
    Array.from(
      { length: connections },
      (_, connection) =>
        new Promise<void>((resolve, reject) => {
          const socket = connect(Number(url.port), url.hostname).setNoDelay();
          let sentAt = 0;
          const send = (): void => {
            const authorization = authorize(connection);
            if (authorization === undefined || performance.now() > endsAt) {
              socket.end();
              resolve();
              return;
            }
            sentAt = performance.now();
            socket.write(requestOf(authorization), 'latin1');
          };
          socket.once('connect', send);
          socket.once('error', reject);
          socket.on('data', (data: Buffer) => {
            if (!data.subarray(-END.length).equals(END)) {
              reject(new Error(`expected a quote, got: ${data.toString().slice(0, 500)}`));
              socket.destroy();
              return;
            }
            times.push(performance.now() - sentAt);
            send();
          });
        }),
    ),
  );
  const tookMs = performance.now() - beganAt;
  return {
    requests: times.length,
    perSecond: (times.length / tookMs) * 1_000,
    p50Ms: percentile(times, 50),
    p99Ms: percentile(times, 99),
  };
}

/** Small stand-ins for the parts around a module, so that a test states only the facts that its rule depends on. */
import { channelLookups } from './channel-lookups.ts';

// oxlint-disable-next-line typescript/no-explicit-any
export type Fake = any;

type Parts = ((...args: Fake[]) => unknown) | { readonly [name: string]: Parts } | NonNullable<unknown> | undefined;

/** Passes an object with only some fields for a whole one. */
export const fake = (parts: Parts): Fake => parts;

export const filled = (byte: number, length = 32): Uint8Array => new Uint8Array(length).fill(byte);

/** Returns what `work` throws, or undefined. */
export function thrownBy(work: () => unknown): Fake {
  try {
    work();
  } catch (error) {
    return error;
  }
  return undefined;
}

/** A turn that keeps its events, and runs what waits for the commit at `commit()`. */
export function fakeTurn(): Fake {
  const events: unknown[] = [];
  const waiting: (() => void)[] = [];
  return fake({
    events,
    dispatch: (event) => void events.push(event),
    afterCommit: (action) => void waiting.push(action),
    commit: () => waiting.splice(0).forEach((action) => action()),
    discard: () => void waiting.splice(0),
  });
}

/** `raised` has the message of each alarm under `code key`. */
export function fakeAlarms(): Fake {
  const raised: Record<string, string> = {};
  return fake({
    raised,
    raise: (code, key, { message }) => void (raised[`${code} ${key}`] = message),
    clear: (code, key) => void delete raised[`${code} ${key}`],
  });
}

/** `lines` has each entry as `level: message`. */
export function fakeLogger(): Fake {
  const lines: string[] = [];
  const at =
    (level: string) =>
    (...args: unknown[]) =>
      void lines.push(`${level}: ${args.at(-1)}`);
  return { lines, debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
}

/** The row of an HTLC that both commitments have. */
export const htlcRow = (direction: string, id: number, amountMsat: bigint, rest: object = {}): Fake => ({
  state: direction === 'offered' ? 'SENT_ADD_ACK_REVOCATION' : 'RCVD_ADD_ACK_REVOCATION',
  details: { direction, id: BigInt(id), amountMsat, cltvExpiry: 700 },
  ...rest,
});

/** An open, online channel of 1,000,000 sat that this node funded. The dust limits are 354 sat and the peer's 546 sat. */
export function fakeChannel(index: number, { data, value, rows = [], ...rest }: Fake = {}): Fake {
  return {
    index,
    nodeId: 'peer',
    lifecycle: 'normal',
    isEnded: false,
    value: { lifecycle: rest.lifecycle ?? 'normal', connection: 'online', ...value },
    htlcs: { size: rows.length, rows: () => rows },
    data: {
      channelIndex: index,
      isOpener: true,
      localReady: true,
      shortChannelId: BigInt(index),
      confirmation: { blockHeight: 100 },
      funding: { txid: filled(index), outputIndex: 0 },
      fundingSatoshis: 1_000_000n,
      toLocalMsat: 600_000_000n,
      toRemoteMsat: 400_000_000n,
      local: { dustLimitSatoshis: 354n },
      remote: { dustLimitSatoshis: 546n },
      outputs: [],
      ...data,
    },
    ...rest,
  };
}

/** Finds channels as the channel manager does. The list may change. */
export const fakeChannels = (list: Fake[]): Fake =>
  fake({
    all: () => list,
    ...channelLookups(() => list),
    get: (index) => list.find((each) => each.index === index),
    ofPeer: (nodeId) => list.filter((each) => each.nodeId === nodeId),
  });

/** Keeps rows by a key, in place of a store of payments, invoices or forwards. */
export function fakeRows(keyOf: (row: Fake) => string): Fake {
  const rows = new Map<string, Fake>();
  const saved: string[] = [];
  return fake({
    rows,
    saved,
    save(row) {
      rows.set(keyOf(row), row);
      saved.push(row.state);
    },
    inStates: (...states) => [...rows.values()].filter(({ state }) => states.includes(state)),
  });
}

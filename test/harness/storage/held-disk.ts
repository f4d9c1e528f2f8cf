/** Lets a test decide when the syncs of a redo log end, and what a loss of power leaves of its writes. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { vi } from 'vitest';

export interface Write {
  readonly at: number;
  readonly bytes: Uint8Array;
}

export const diskError = (code: string): Error => Object.assign(new Error(`${code}: on purpose`), { code, errno: -1 });

export class HeldDisk {
  /** The next write stores half of its bytes, and the call for the rest throws this. */
  writeError: Error | undefined;
  #log: number | undefined;
  #writes: Write[] = [];
  #synced = 0;
  #syncs: { readonly upTo: number; readonly done: fs.NoParamCallback }[] = [];

  /** Watches the log that was made last, until `remove`. */
  constructor() {
    const { openSync, writeSync } = fs;
    vi.spyOn(fs, 'openSync').mockImplementation((path, flags, mode) => {
      const file = openSync(path, flags, mode);
      if (file === this.#log) this.#log = undefined;
      if (String(path).endsWith('-redo') && mode === 0o600) [this.#log, this.#writes, this.#synced] = [file, [], 0];
      return file;
    });
    const write = (file: number, buffer: Uint8Array, offset: number, length: number | undefined, at: number) => {
      if (file !== this.#log) return writeSync(file, buffer, offset, length, at);
      if (this.writeError !== undefined && offset > 0) throw this.writeError;
      const bytes = buffer.subarray(offset, this.writeError === undefined ? undefined : buffer.length >> 1);
      this.#writes.push({ at, bytes });
      return writeSync(file, bytes, 0, bytes.length, at);
    };
    vi.spyOn(fs, 'writeSync').mockImplementation(write as typeof writeSync);
    vi.spyOn(fs, 'fdatasyncSync').mockImplementation(() => void (this.#synced = this.#writes.length));
    const sync = (_: number, done: fs.NoParamCallback) => void this.#syncs.push({ upTo: this.#writes.length, done });
    vi.spyOn(fs, 'fdatasync').mockImplementation(sync as typeof fs.fdatasync);
    syncBuiltinESMExports();
  }

  get runningSyncs(): number {
    return this.#syncs.length;
  }

  get unsynced(): readonly Write[] {
    return this.#writes.slice(this.#synced);
  }

  /** Ends the oldest sync, if one runs. */
  endSync(error?: Error): void {
    const sync = this.#syncs.shift();
    if (sync !== undefined && error === undefined) this.#synced = Math.max(this.#synced, sync.upTo);
    sync?.done(error ?? null);
  }

  /** Returns the content of the log with all that was synced, and these writes. */
  contentWith(survivors: readonly Write[]): Uint8Array {
    const writes = [...this.#writes.slice(0, this.#synced), ...survivors];
    const content = new Uint8Array(Math.max(...writes.map(({ at, bytes }) => at + bytes.length)));
    for (const { at, bytes } of writes) content.set(bytes, at);
    return content;
  }

  remove(): void {
    while (this.runningSyncs > 0) this.endSync();
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  }
}

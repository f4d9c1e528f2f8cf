import type { z } from 'zod';
import type { RateOptions } from '../config/rate-functions.ts';
import type { configSchema } from '../config/schema.ts';

type SchemaInput = z.input<typeof configSchema>;

/** The settings of `runneld`, in camel case: `--chain-rpc-url` is `chain: { rpcUrl }`. Each has the daemon's default. */
export type Settings = { readonly [Name in keyof SchemaInput]?: SchemaInput[Name] };

/** These options reach the node's thread. They come before the file `runneld.toml` in the data folder. */
export interface ThreadOptions extends Settings {
  /** The folder that holds all data of the node, the seed too. It is made if it is missing. */
  readonly dataDir: string;
  /** Opens the API on this port of 127.0.0.1, for `runnel` and the dashboard; 0 takes any. By default there is none. */
  readonly apiPort?: number | undefined;
  /** Encrypts the seed of a new folder, and opens it later. */
  readonly passphrase?: string | undefined;
  /** A file with the 24 words of the seed with which an empty folder starts. */
  readonly restoreSeedFile?: string | undefined;
  /** A static channel backup. The node asks the peers of its channels to close them. */
  readonly restoreBackupFile?: string | undefined;
  /** The node searches the chain for the wallet's UTXOs from the block at this height on, at each start that has it. */
  readonly rescanFrom?: number | undefined;
  /** That search looks this many addresses beyond the last paid one. */
  readonly rescanGap?: number | undefined;
}

export interface NodeOptions extends Omit<ThreadOptions, 'rates'> {
  /** The sources of exchange rates, which may be functions, and their checks. */
  readonly rates?: RateOptions | undefined;
  /**
   * With false, `openNode` does not wait until the node has caught up with its chain. Until `ready` resolves, the node
   * then refuses changes with the code `node_starting`.
   */
  readonly waitForChain?: boolean | undefined;
  /** `openNode` gives up when the node has waited this long for its chain without progress: 60 by default. */
  readonly chainTimeoutSeconds?: number | undefined;
  /** Hears what the node does while `openNode` waits, such as `reads the chain: block 700 of 2016 (34%)`. */
  readonly onProgress?: ((text: string) => void) | undefined;
  /** Ends the opening, which then rejects with the signal's reason. It has no effect on a node that is open. */
  readonly signal?: AbortSignal | undefined;
  /** Takes the lines of the log, as `process.stderr` does. With the option `log` alone, they go to standard output. */
  readonly logTo?: { write(line: string): unknown } | undefined;
}

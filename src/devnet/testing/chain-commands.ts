/** Declares the commands for chain and time, and gives them to either kind of mesh. */
import type { z } from 'zod';
import { invalidRequest, problemsOf } from '../../api/errors.ts';
import { formatSat } from '../../common/amounts.ts';
import type { ChainControl } from '../cluster/chain/chain-control.ts';
import * as inputs from '../cluster/chain/inputs.ts';
import { autoMineText, feesText } from '../cluster/chain/texts.ts';
import type { AmountInput } from '../topology/fields.ts';
import type { NodeName } from './test-mesh.ts';

/** Each command resolves once all nodes that run have seen its blocks. Wrong input is refused with `ApiError`. */
export interface ChainCommands {
  /** Returns the height, the transactions that wait, and what the commands below have set. */
  chain(): Promise<inputs.ChainStatus>;
  /** Mines blocks, by default one. */
  mine(blocks?: number): Promise<void>;
  /** Mines at an interval, whenever a transaction waits, or both. `autoMine({})` ends it. */
  autoMine(how: z.input<typeof inputs.autoMineInput>): Promise<void>;
  /** Pays a node's wallet or an address, and mines a block unless `confirm` is false. */
  faucet(to: NodeName, amountSat: AmountInput, options?: { readonly confirm?: boolean }): Promise<{ txid: string }>;
  /** Replaces the last blocks by as many empty ones and one more. What they held waits for a block again. */
  reorg(depth: number): Promise<void>;
  /** Makes a fee spike. `fees({})` ends it. A bitcoind takes only `miners`. */
  fees(feerates: z.input<typeof inputs.feesInput>): Promise<void>;
  /** Keeps a transaction and its children out of the next blocks. 0 blocks let it in again. */
  withhold(txid: string, blocks: number): Promise<void>;
  /** Moves all clocks forward, such as by `'2 weeks'`, and mines one block. */
  warp(by: string): Promise<void>;
}

export interface ChainCommandsOptions {
  readonly control: ChainControl;
  /** Does the work, and resolves with its result once all nodes that run have seen the chain's tip. */
  readonly run: <Result>(work: () => Promise<Result>) => Promise<Result>;
  /** Throws if the mesh has no node of this name. */
  readonly assertNode: (name: string) => void;
  /** Adds a line to the mesh's story. */
  readonly tell: (line: string) => void;
}

export function chainCommands({ control, run, tell, assertNode }: ChainCommandsOptions): ChainCommands {
  /** Checks the input, tells the story, and does the command. */
  const command = async <Schema extends z.ZodType, Result>(
    schema: Schema,
    given: z.input<Schema>,
    line: (input: z.output<Schema>) => string,
    act: (input: z.output<Schema>) => Promise<Result>,
  ): Promise<Result> => {
    const input = schema.safeParse(given);
    if (!input.success) throw invalidRequest(problemsOf(input.error));
    tell(line(input.data));
    return run(() => act(input.data));
  };
  return {
    chain: () => control.status(),
    mine: (blocks = 1) =>
      command(
        inputs.mineInput,
        { blocks },
        () => (blocks === 1 ? 'a block is mined' : `${blocks} blocks are mined`),
        () => control.mine(blocks),
      ),
    autoMine: (how) => command(inputs.autoMineInput, how, autoMineText, async (input) => control.autoMine(input)),
    faucet: (to, amountSat, options) =>
      command(
        inputs.faucetInput,
        { to: typeof to === 'object' ? to.name : to, amountSat, ...options },
        (input) => `the faucet pays ${formatSat(input.amountSat)} to ${input.to}`,
        async (input) => {
          if (!inputs.isAddress(input.to)) assertNode(input.to);
          return { txid: await control.faucet(input) };
        },
      ),
    reorg: (depth) =>
      command(
        inputs.reorgInput,
        { depth },
        () => `a reorg of depth ${depth}`,
        () => control.reorg(depth),
      ),
    fees: (feerates) => command(inputs.feesInput, feerates, feesText, (input) => control.fees(input)),
    withhold: (txid, blocks) =>
      command(
        inputs.withholdInput,
        { txid, blocks },
        (input) => `${input.txid} is withheld for ${blocks} blocks`,
        (input) => control.withhold(input.txid, blocks),
      ),
    warp: (by) =>
      command(
        inputs.warpInput,
        { by },
        () => `the clocks jump by ${by}`,
        (input) => control.warp(input.by),
      ),
  };
}

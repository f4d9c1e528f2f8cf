/** Gives a mesh in one process the commands for chain and time. */
import { FLOOR_FEERATE_PER_KW } from '../../../../protocols/feerate.ts';
import type { ChainRpc } from '../../../bitcoin/chain/chain.ts';
import { ChainControl } from '../../cluster/chain/chain-control.ts';
import { chainRulesSchema } from '../../cluster/chain/inputs.ts';
import { Miner } from '../../cluster/chain/miner.ts';
import { chainCommands, type ChainCommands } from '../chain-commands.ts';
import { minerAddress } from '../simulated/chain.ts';
import type { MeshHost } from './host.ts';

/** A shorter timer would count as work, and the mesh would never be quiet. */
const MEMPOOL_POLL_MS = 1_000;

interface InProcessChain {
  readonly commands: ChainCommands;
  /** Ends a fee spike, and lets withheld transactions into blocks. */
  mend(): Promise<void>;
  /** Makes the chain estimate the lowest feerate, until `mend`. */
  lowerFees(): Promise<void>;
}

export function inProcessChain(host: MeshHost): InProcessChain {
  // A revert replaces chain and clock, so they are looked up for each call.
  const rpc: ChainRpc = { call: async (method, params) => host.simulation.chain.rpc.call(method, params) };
  const chain = { kind: 'embedded' as const, rpc, miner: new Miner(rpc, minerAddress), warpedSeconds: 0 };
  const control: ChainControl = new ChainControl({
    chain,
    clock: {
      now: () => host.simulation.clock.now(),
      setTimer: (delayMs, callback) => host.simulation.clock.setTimer(delayMs, callback),
    },
    pollMs: MEMPOOL_POLL_MS,
    addressOf: async (name) => (await host.node(name).newaddress()).address,
    async warp(seconds) {
      chain.warpedSeconds += seconds;
      const image = await host.halt();
      await host.restore({ ...image, timeMs: image.timeMs + 1_000 * seconds });
    },
    onError: (error) => host.simulation.world.problem(`automatic mining failed: ${String(error)}`),
  });
  host.keep('chain', chainRulesSchema, {
    save: () => control.rules,
    restore(rules) {
      chain.warpedSeconds = rules.warpedSeconds;
      void control.restore(rules);
    },
  });
  const commands = chainCommands({
    control,
    tell: (line) => host.simulation.trace(() => line),
    assertNode: (name) => void host.node(name),
    async run(work) {
      const result = await work();
      await host.simulation.everybodySees();
      await host.quiet();
      return result;
    },
  });
  return { commands, mend: () => control.mend(), lowerFees: () => control.fees({ estimate: FLOOR_FEERATE_PER_KW }) };
}

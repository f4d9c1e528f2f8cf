/** Keeps two nodes in the state that generated requests need. It knows nothing of the implementation that it runs on. */
import type { DescMethod, MessageShape } from '@bufbuild/protobuf';
import { Lightning } from 'lightning/generated/lightning_pb.js';
import type { LndClient } from './client.ts';
import type { Pair } from './pairs.ts';

const PATIENCE_MS = 90_000;

export class Stage {
  readonly pair: Pair;
  readonly alice: LndClient;
  readonly bob: LndClient;

  constructor(pair: Pair) {
    [this.pair, this.alice, this.bob] = [pair, pair.alice, pair.bob];
  }

  /** Repeats an action until it neither fails nor returns false or undefined. */
  async until<Result>(action: () => Promise<Result | false | undefined>): Promise<Result> {
    let problem: unknown;
    for (const endMs = Date.now() + PATIENCE_MS; Date.now() < endMs; await this.pair.wait(100)) {
      const result = await action().catch((error: unknown) => void (problem = error));
      if (result !== undefined && result !== false) return result;
    }
    throw new Error(`${action} never held`, { cause: problem });
  }

  /** Waits until a call without fields gives such a response. */
  async shows<Method extends DescMethod>(
    client: LndClient,
    method: Method,
    isDone: (response: MessageShape<Method['output']>) => boolean,
  ): Promise<void> {
    await this.until(async () => isDone(await client.call(method)));
  }

  /** Confirms what is pending, and gives Alice a new UTXO if a request has emptied her wallet. */
  async refill(blocks: number): Promise<void> {
    const { getInfo, newAddress, walletBalance } = Lightning.method;
    const { alice, bob, pair } = this;
    if ((await alice.call(walletBalance)).totalBalance < 5_000_000n)
      await pair.fund((await alice.call(newAddress)).address, 10_000_000n);
    const height = (await alice.call(getInfo)).blockHeight + blocks;
    await pair.mine(blocks);
    for (const node of [alice, bob])
      await this.shows(node, getInfo, (info) => info.blockHeight >= height && info.syncedToChain);
    await this.shows(alice, walletBalance, ({ confirmedBalance }) => confirmedBalance >= 4_000_000n);
  }
}

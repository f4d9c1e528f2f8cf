import type { ChannelPolicy } from '../../../../machines/channel/policy.ts';
import { bytesOf } from '../../../../protocols/hex.ts';
import { openDatabase } from '../../../adapters/sqlite/sqlite-database.ts';
import { CHAIN_HASHES } from '../../../bitcoin/chain/chain-hashes.ts';
import type { ChainRpc } from '../../../bitcoin/chain/chain.ts';
import { parseDescriptor } from '../../../bitcoin/cold/descriptor.ts';
import { keyTree } from '../../../bitcoin/keys/derivation.ts';
import type { Signer } from '../../../bitcoin/keys/signer-api.ts';
import type { Database } from '../../../common/storage/database.ts';
import { RemoteKeys } from '../../../features/signer/node/keys.ts';
import { withRemoteSigner } from '../../../features/signer/node/options.ts';
import { highestIndexAt } from '../../../features/signer/opening.ts';
import { DESCRIPTOR_GAP, pairingOf, staticKeyOf } from '../../../features/signer/pairing.ts';
import { defaultSignerPolicy, type SignerPolicy } from '../../../features/signer/rules.ts';
import { serveSigner } from '../../../features/signer/server.ts';
import { SignerStore } from '../../../features/signer/store.ts';
import { ValidatingSigner, type ValidatingSignerOptions } from '../../../features/signer/validating-signer.ts';
import { overriding } from '../../../node/gate/overriding.ts';
import type { Seeded } from '../seeded.ts';
import type { Mesh } from './mesh.ts';
import { MESH_POLICY, type MeshNode } from './node.ts';
import { account } from './outside-wallet.ts';
import type { MeshProcess } from './process.ts';
import { MeshProgram, type Launched } from './program.ts';
import { seedOf, signerOf } from './signers.ts';

/** Limits that honest nodes of a simulation do not reach. */
export const MESH_SIGNER_POLICY: SignerPolicy = {
  ...defaultSignerPolicy,
  dailyLimitSat: 1_000_000_000n,
  dailyFeeLimitSat: 10_000_000n,
  dailyChannels: 1_000,
  maxForwardsSat: 1_000_000_000n,
  minToSelfDelay: 1,
  minDepth: MESH_POLICY.minimumDepth,
};

/** Returns the descriptor of a simulated owner's own wallet. */
export const descriptorOf = (name: string): string =>
  `wpkh(${account.publicExtendedKey}/${2 + [...name].reduce((sum, letter) => (31 * sum + letter.charCodeAt(0)) % 1e8, 0)}/*)`;

/** Simulates a node's validating signer, through all its processes. */
export class MeshSigner extends MeshProgram<ValidatingSigner> {
  /** The next process has these. */
  policy: SignerPolicy = MESH_SIGNER_POLICY;
  /** Sees each process's signer before it starts. */
  prepare: (signer: ValidatingSigner) => void = () => {};
  /** The signer's own chain backend estimates this multiple of the mesh's feerates. */
  estimateFactor = 1;
  /** That backend gets this many of the latest blocks late, by `blockDelayMs` or with the blocks after them. */
  blocksBehind = 0;
  blockDelayMs = 8_000;
  channelPolicy = (): ChannelPolicy => MESH_POLICY;
  readonly descriptor: string;
  readonly address: { readonly type: 'dns'; readonly host: string; readonly port: number };
  readonly #seed: Uint8Array;
  readonly #keys: Signer;
  #database: Database = newDatabase(0);
  #recovery: ValidatingSignerOptions['recovery'];

  /** The signer has the seed of the simulated node `owner`. The mesh waits for it to see each block. */
  constructor(mesh: Mesh, owner: string, seed = seedOf(owner), keys = signerOf(owner)) {
    super(`${owner}'s signer`, mesh.world, mesh.random.fork(`${owner}'s signer`));
    this.#seed = seed;
    this.#keys = keys;
    this.isFullNode = true;
    this.descriptor = descriptorOf(owner);
    this.address = { type: 'dns', host: `signer-of-${owner}`, port: 9738 };
    mesh.watchers.push(this);
  }

  /** Starts a signer for a node that has never run. */
  static of(mesh: Mesh, node: MeshNode, policy: Partial<SignerPolicy> = {}, seed = seedOf(node.name)): MeshSigner {
    const signer = new MeshSigner(mesh, node.name, seed, node.keys);
    const pairing = pairingOf(seed, 'regtest', signer.descriptor);
    signer.policy = { ...MESH_SIGNER_POLICY, ...policy };
    signer.channelPolicy = () => node.options.channelPolicy ?? MESH_POLICY;
    node.validatingSigner = signer;
    node.adapt = (options, process) => {
      const transport = mesh.world.towers.transport(process);
      return withRemoteSigner(options, { pairing, keys: new RemoteKeys(pairing), transport, address: signer.address });
    };
    signer.start();
    return signer;
  }

  get signer(): ValidatingSigner {
    return this.running;
  }

  get tipHash(): string | undefined {
    const [{ tip }, { chain }] = [this.signer.feed, this.world];
    // The mesh must go on while the signer lags.
    return this.blocksBehind > 0 && (tip?.height ?? 0) >= chain.height - this.blocksBehind ? chain.tipHash : tip?.hash;
  }

  /** Lets the signer's fee estimates, height and clock differ from its node's, as they do on another machine. */
  differ(random: Seeded): void {
    this.estimateFactor = random.pick([0.5, 0.8, 1.2, 2]);
    this.blocksBehind = random.pick([0, 1, 2]);
    this.clockSkewMs = random.pick([-3_600_000, -90_000, 90_000, 3_600_000]);
  }

  /** Returns the scripts of the owner's wallet, as far as a close may have paid to them. */
  ownerScripts(count = 3 * DESCRIPTOR_GAP): Uint8Array[] {
    const descriptor = parseDescriptor(this.descriptor, 'regtest');
    return Array.from({ length: count }, (_, index) => descriptor.scriptAt(index));
  }

  /** Replaces the data folder by one that is restored from the words. The signer must be down. */
  restore(
    recovery: ValidatingSignerOptions['recovery'],
    firstIndex = highestIndexAt(this.world.clock.now()) + 1,
  ): void {
    this.#database = newDatabase(firstIndex);
    this.#recovery = recovery;
  }

  override backend = (rpc: ChainRpc): ChainRpc => {
    const { chain, clock } = this.world;
    let seen = { height: chain.height, timeMs: -Infinity };
    const lastHeight = (): number => {
      if (seen.height !== chain.height) seen = { height: chain.height, timeMs: clock.now() };
      return chain.height - (clock.now() - seen.timeMs < this.blockDelayMs ? this.blocksBehind : 0);
    };
    return {
      call: async (method, parameters) => {
        if (this.blocksBehind === 0) return rpc.call(method, parameters);
        if (method === 'getbestblockhash') return rpc.call('getblockhash', [lastHeight()]);
        const answer = await rpc.call(method, parameters);
        const isLast = method === 'getblockheader' && (answer as { height: number }).height >= lastHeight();
        return isLast ? { ...(answer as object), nextblockhash: undefined } : answer;
      },
    };
  };

  protected launch(process: MeshProcess): Launched<ValidatingSigner> {
    const surroundings = this.surroundings(process);
    const database = process.database(this.#database);
    const { reasonableDepth, irrevocableDepth } = this.channelPolicy();
    const chain = this.chainOf(process, database);
    const feeratePerKw = async (blocks: number): Promise<number> =>
      this.estimateFactor === 1
        ? chain.feeratePerKw(blocks)
        : Math.max(
            Math.round(this.estimateFactor * (await chain.feeratePerKw(blocks))),
            await chain.floorFeeratePerKw(),
          );
    const signer = new ValidatingSigner({
      ...surroundings,
      database,
      keys: this.#keys,
      chain: overriding(chain, { feeratePerKw }),
      chainName: 'regtest',
      chainHash: bytesOf(CHAIN_HASHES.regtest),
      policy: this.policy,
      descriptor: this.descriptor,
      recovery: this.#recovery,
      depths: { reasonableDepth: reasonableDepth - 1, irrevocableDepth },
      addressGap: 8,
    });
    this.prepare(signer);
    const key = staticKeyOf(keyTree(this.#seed, false).signerKey());
    const serving = {
      transport: this.world.towers.transport(process),
      address: this.address,
      key,
      logger: surroundings.logger,
    };
    const start = async (): Promise<void> => {
      await signer.start();
      await serveSigner(signer, serving);
    };
    return { running: signer, start, stop: () => signer.stop() };
  }
}

function newDatabase(firstIndex: number): Database {
  const database = openDatabase({ path: ':memory:' });
  SignerStore.create(database, firstIndex);
  return database;
}

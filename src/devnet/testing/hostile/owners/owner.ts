/** Holds a whole node of a life: its settings, its owner's way to its API, and what an observer has seen of it. */
import { networks } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import type { ChannelSnapshot } from '../../../../../machines/channel/channel.ts';
import { confirmedSplice } from '../../../../../machines/channel/splice/fundings.ts';
import { totalSat } from '../../../../../machines/interactive/construction.ts';
import type { Outpoint } from '../../../../../machines/onchain/claim.ts';
import { RunnelError } from '../../../../../protocols/errors.ts';
import { hexOf } from '../../../../../protocols/hex.ts';
import { maxOf, sumOf, toSatFloor, type NodeId, type Sat } from '../../../../../protocols/units.ts';
import { parseDescriptor } from '../../../../bitcoin/cold/descriptor.ts';
import { segwitAddress } from '../../../../bitcoin/wallet/address.ts';
import type { NodeApi } from '../../../../features/all/contract.ts';
import { nodeApi, type Node, type NodeOptions } from '../../../../features/all/node.ts';
import { defaultBuying } from '../../../../features/buying/settings.ts';
import { defaultSelling } from '../../../../features/selling/settings.ts';
import type { LiveChannel } from '../../../../lightning/channels/live-channel.ts';
import { optionsOf } from '../../in-process/node-options.ts';
import { isOfFunding } from '../../simulated/conduct.ts';
import type { Mesh } from '../../simulated/mesh.ts';
import type { MeshNode } from '../../simulated/node.ts';
import { account } from '../../simulated/outside-wallet.ts';
import { ProcessEnded } from '../../simulated/process.ts';
import { signerOf } from '../../simulated/signers.ts';
import { ELSEWHERE } from '../../simulated/splices.ts';
import { keyOf, type Mined } from '../blocks.ts';
import { VICTIM } from '../layouts.ts';
import { CoinLocks } from '../verdict/coin-locks.ts';
import { PROVIDER, SHOP, type Member, type OwnerName } from './members.ts';

/** An owner waits this long for an answer, and then goes on while the command is still under way. */
const PATIENCE_MS = 12_000;
const CAPITAL_SAT = 20_000_000n;
/** No life pays to more addresses of cold storage than the node may leave unused. */
const COLD_ADDRESSES = 20;
const KEY_BYTES = 33;
const NAMES: readonly OwnerName[] = [VICTIM, SHOP, PROVIDER];

/** The wallet had this at one height. */
export interface Coins {
  /** The confirmed coins that the owner has left in the wallet, before any fee of a force close. */
  readonly coinsSat: Sat;
  /** So much of these coins is in splices that no block holds. */
  readonly heldSat: Sat;
  /** The wallet's transactions that wait for a block spend so much of these coins. */
  readonly waitingSat: Sat;
}

/** The node has received an HTLC at this height. */
export interface Arrival {
  readonly height: number;
  readonly expiry: number;
  readonly amountSat: Sat;
}

const descriptorOf = (name: OwnerName): string =>
  `wpkh(${account.deriveChild(10 + NAMES.indexOf(name)).publicExtendedKey}/<0;1>/*)`;

const coldScripts = new Map<OwnerName, ReadonlySet<string>>();

function coldScriptsOf(name: OwnerName): ReadonlySet<string> {
  let scripts = coldScripts.get(name);
  if (scripts === undefined) {
    const descriptor = parseDescriptor(descriptorOf(name), 'regtest');
    scripts = new Set(Array.from({ length: COLD_ADDRESSES }, (_, index) => hexOf(descriptor.scriptAt(index))));
    coldScripts.set(name, scripts);
  }
  return scripts;
}

export class Owner {
  readonly member: Member;
  readonly self: MeshNode;
  /** The node began with this, in its wallet and its channels. */
  startSat: Sat = 0n;
  /** No transaction that the owner has asked for by `bumpfee` or `consolidate` was said to cost more than this. */
  orderedFeeSat: Sat = 0n;
  /** The owner has bought channels with these payment hashes, which count against no budget. */
  readonly orderedHashes = new Set<string>();
  /** The owner has closed or spliced channels with these peers. */
  readonly touchedPeers = new Set<string>();
  /** The highest sum that the node has shown as at risk. */
  shownSat: Sat = 0n;
  /** The HTLCs that the node had received when a block came, by their payment hashes. */
  readonly arrivals = new Map<string, Arrival>();
  /** The node had first broadcast each transaction at this height. */
  readonly offeredAt = new Map<string, number>();
  /** The node has said that it withholds its commitment of these channels, which have these capacities. */
  readonly withheldSat = new Map<number, Sat>();
  readonly locks: CoinLocks;
  readonly #orderedInputs = new Set<string>();
  readonly #mesh: Mesh;
  readonly #coins = new Map<number, Coins>();
  readonly #elsewhere: Uint8Array;
  #api: { readonly node: Node; readonly api: NodeApi } | undefined;

  constructor(member: Member, mesh: Mesh, members: readonly Member[]) {
    this.member = member;
    this.self = mesh.named(member.name);
    this.#mesh = mesh;
    this.locks = new CoinLocks(this.self, mesh);
    this.self.isFullNode = member.isLight !== true;
    this.#elsewhere = ELSEWHERE.with(2, 2 + NAMES.indexOf(member.name));
    const others = members.filter((each) => each !== member);
    const idsOf = (some: readonly Member[]): NodeId[] => some.map(({ name }) => mesh.named(name).nodeId);
    this.self.options = settingsOf(member, idsOf(others), idsOf(others.filter(({ selling }) => selling)));
  }

  get name(): OwnerName {
    return this.member.name;
  }

  get nodeId(): NodeId {
    return this.self.nodeId;
  }

  get node(): Node {
    return this.self.node;
  }

  get api(): NodeApi {
    const { node } = this;
    if (this.#api?.node !== node) this.#api = { node, api: nodeApi(node) };
    return this.#api.api;
  }

  /** The owner's withdrawals go here. */
  get address(): string {
    return segwitAddress(this.#elsewhere, networks.regtest);
  }

  /** Returns all channels, also those that are over. */
  get snapshots(): ChannelSnapshot[] {
    const { channelStore: store } = this.node;
    return [...store.indexes('live'), ...store.indexes('ended')].flatMap((index) => store.load(index) ?? []);
  }

  /** Returns the newest channel with a peer that no block has ended. */
  channelWith({ nodeId }: { readonly nodeId: NodeId }): LiveChannel | undefined {
    return this.node.channels.ofPeer(nodeId).findLast(({ data }) => data.funding && data.fundingSpend === undefined);
  }

  isWithdrawal(script: Uint8Array): boolean {
    return equals(script, this.#elsewhere);
  }

  isCold(script: Uint8Array): boolean {
    return this.member.cold !== undefined && coldScriptsOf(this.name).has(hexOf(script));
  }

  /** Notes that the owner has chosen the feerate of a transaction, and so of all later attempts with its inputs. */
  noteOrdered(inputs: readonly Outpoint[]): void {
    for (const input of inputs) this.#orderedInputs.add(keyOf(input));
  }

  /** Tells whether the owner has chosen a transaction's feerate, so that no budget of the node bounds its fee. */
  hasOrdered({ spends }: Mined): boolean {
    return spends.some((key) => this.#orderedInputs.has(key));
  }

  async start(): Promise<void> {
    this.self.start();
    await this.#mesh.until(`${this.name} is up`, () => this.self.isReady);
  }

  /** Gives a command. Resolves with its answer, or with undefined if the node refuses it, ends, or takes too long. */
  async ask<Answer>(command: (api: NodeApi) => Promise<Answer>): Promise<Answer | undefined> {
    const mesh = this.#mesh;
    if (!this.self.isUp) return undefined;
    let outcome: { readonly answer?: Answer } | undefined;
    Promise.resolve(this.api)
      .then(command)
      .then(
        (answer) => void (outcome = { answer }),
        (error: unknown) => {
          outcome = {};
          if (error instanceof RunnelError) mesh.trace(() => `${this.name} refuses: ${error.message}`);
          else if (!(error instanceof ProcessEnded) && this.self.isUp && this.member.isHonest)
            mesh.world.problem(`a command of ${this.name} threw ${error instanceof Error ? error.stack : error}`);
        },
      );
    const untilMs = mesh.clock.now() + PATIENCE_MS;
    await mesh.clock.run({ untilMs, until: () => outcome !== undefined || !this.self.isUp });
    return outcome?.answer;
  }

  /** Notes what the node shows as at risk, what it has broadcast, and its HTLCs. Must be called before each block. */
  watch(): void {
    const { risk, channels } = this.node;
    this.shownSat = maxOf(this.shownSat, risk.totalSat());
    const { height } = this.#mesh.chain;
    for (const txid of this.self.broadcasts) if (!this.offeredAt.has(txid)) this.offeredAt.set(txid, height);
    for (const { code, channelIndex = -1 } of this.node.alarms.list()) {
      const channel = code === 'state_unconfirmed' ? channels.get(channelIndex) : undefined;
      if (channel !== undefined) this.withheldSat.set(channelIndex, channel.data.fundingSatoshis);
    }
    for (const { htlcs } of channels.all()) {
      for (const { details } of htlcs.rows()) {
        const hash = hexOf(details.paymentHash);
        if (details.direction === 'received' && !this.arrivals.has(hash))
          this.arrivals.set(hash, { height, expiry: details.cltvExpiry, amountSat: toSatFloor(details.amountMsat) });
      }
    }
  }

  /** Notes the coins after the last block, which holds these transactions. */
  noteBlock(mined: readonly Mined[], givenSat: Sat = 0n): void {
    const { height } = this.#mesh.chain;
    const rows = [...this.node.channels.all()].map(({ data }) => data);
    const waiting = rows.filter((row) => confirmedSplice(row) === undefined && row.fundingSpend === undefined);
    const { wallet } = this.node;
    const spent = wallet.unconfirmedTransactions().flatMap((transaction) => wallet.coinsSpentBy(transaction));
    this.#coins.set(height, {
      waitingSat: sumOf(spent.map((coin) => coin?.amountSat ?? 0n)),
      coinsSat:
        (this.#coins.get(height - 1)?.coinsSat ?? 0n) + givenSat + sumOf(mined.map((each) => this.#gainSat(each))),
      heldSat: sumOf(waiting.map(({ splices }) => totalSat(splices?.at(-1)?.contribution.inputs ?? []))),
    });
  }

  /** The wallet is taken to stay as it was after the last block that was noted. */
  coinsAt(height: number): Coins {
    const heights = [...this.#coins.keys()];
    return this.#coins.get(Math.min(Math.max(height, heights[0] ?? 0), heights.at(-1) ?? 0)) as Coins;
  }

  /** Returns what a withdrawal, a funding, a splice or a cooperative close has brought to the wallet, or taken from it. */
  #gainSat({ transaction }: Mined): Sat {
    const { wallet } = this.node;
    const own = (outputs: typeof transaction.outs): typeof outputs =>
      outputs.filter(({ script }) => wallet.owns(script));
    const [spent, made] = [own(this.#mesh.chain.spentBy(transaction)), own(transaction.outs)];
    // A dual funding has the peer's coins too. Only a coin's witness has two items, of which the last is a key.
    const isOfCoins = transaction.ins.every(({ witness }) => witness.length === 2 && witness[1]?.length === KEY_BYTES);
    const paysOthers = isOfCoins && spent.length > 0 && made.length < transaction.outs.length;
    if (!paysOthers && !transaction.ins.some(({ witness }) => isOfFunding(witness))) return 0n;
    return sumOf(made.map(({ value }) => value)) - sumOf(spent.map(({ value }) => value));
  }
}

function settingsOf(member: Member, others: readonly NodeId[], providers: readonly NodeId[]): Partial<NodeOptions> {
  const { name, dustLimitSat, selling, buying, takesZeroConf, splicePeers, streamBlocks, cold, dualFunding } = member;
  const channel = dustLimitSat === undefined ? undefined : { dustLimitSat: BigInt(dustLimitSat) };
  return {
    ...optionsOf({ name, channel }),
    ...(member.opensZeroFee === true && { opensZeroFee: true }),
    ...(dualFunding && {
      dualFunding: true,
      contributions: { amountsSat: new Map([['any', BigInt(dualFunding.contributionSat)]]) },
    }),
    ...(takesZeroConf === true && { zeroConfPeers: others }),
    ...(splicePeers && { splicePeers: [...others, ...splicePeers.map((each) => hexOf(signerOf(each).node.nodeId))] }),
    ...(streamBlocks !== undefined && { streamMargins: { mostBlocks: streamBlocks } }),
    ...(selling && { selling: { ...defaultSelling, capitalSat: CAPITAL_SAT, ...inSat(selling) } }),
    ...(buying && { buying: { ...defaultBuying, providers, ...inSat(buying) } }),
    ...(cold && {
      cold: {
        descriptor: descriptorOf(name),
        gapLimit: COLD_ADDRESSES,
        firstIndex: 0,
        rule: { ...cold, keepHotSat: BigInt(cold.keepHotSat), keepWalletSat: 100_000n, minMoveSat: 100_000n },
      },
    }),
  };
}

const inSat = <Key extends string>(amounts: Readonly<Record<Key, number>>): Record<Key, Sat> =>
  Object.fromEntries(Object.entries<number>(amounts).map(([key, sat]) => [key, BigInt(sat)])) as Record<Key, Sat>;

/** Holds a whole node of a life: its settings, its owner's way to its API, and what an observer has seen of it. */
import { networks, type Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import type { ChannelSnapshot } from '../../../../../machines/channel/channel.ts';
import { attemptsOf } from '../../../../../machines/channel/splice/attempts.ts';
import type { HtlcRow } from '../../../../../machines/htlc/htlc-table.ts';
import type { Outpoint } from '../../../../../machines/onchain/claim.ts';
import { RunnelError } from '../../../../../protocols/errors.ts';
import { hexOf } from '../../../../../protocols/hex.ts';
import { maxOf, minOf, sumOf, toSatFloor, type NodeId, type Sat } from '../../../../../protocols/units.ts';
import { parseDescriptor } from '../../../../bitcoin/cold/descriptor.ts';
import { segwitAddress } from '../../../../bitcoin/wallet/address.ts';
import type { NodeApi } from '../../../../features/all/contract.ts';
import { nodeApi, type Node, type NodeOptions } from '../../../../features/all/node.ts';
import { defaultBuying } from '../../../../features/buying/settings.ts';
import { defaultSelling } from '../../../../features/selling/settings.ts';
import type { LiveChannel } from '../../../../lightning/channels/live-channel.ts';
import { optionsOf } from '../../in-process/node-options.ts';
import type { Mesh } from '../../simulated/mesh.ts';
import { typeOf, type MeshNode } from '../../simulated/node.ts';
import { account } from '../../simulated/outside-wallet.ts';
import { ProcessEnded } from '../../simulated/process.ts';
import { signerOf } from '../../simulated/signers.ts';
import { ELSEWHERE } from '../../simulated/splices.ts';
import { inputsOf, keyOf, type Mined } from '../blocks.ts';
import { CoinLocks } from '../verdict/coin-locks.ts';
import { OWNERS, PROVIDER, type Member, type OwnerName } from './members.ts';

/** An owner waits this long for an answer, and then goes on while the command is still under way. */
const PATIENCE_MS = 12_000;
const CAPITAL_SAT = 20_000_000n;
/** No run pays to more addresses of cold storage. */
const COLD_ADDRESSES = 64;
/** The provider must keep enough to open its first channel. */
export const PROVIDER_HOT_SAT = 3_000_000n;
export const DUST_LIMIT_MSAT = 354_000n;
/** A smaller HTLC counts only as a part of a claim, since the node pays at most half of its value. */
const SMALL_HTLC_MSAT = 5_600_000n;
const IS_COMMITTED = /ADD_ACK_REVOCATION|REMOVE/;

/** The node had an HTLC irrevocably committed, and so could have refused it, before the block after this height. */
export interface Arrival {
  readonly height: number;
  readonly expiry: number;
  readonly amountSat: Sat;
  /** The node had signed these UTXOs away by then. */
  readonly committed: ReadonlySet<string>;
  /** The highest sum that the node showed as at risk in that block, and the payment hashes of its HTLCs at the arrival. */
  readonly shown: { readonly sat: Sat; readonly hashes: ReadonlySet<string> };
}

/** A channel has had at most so many HTLC outputs, of which the node had to claim so many, with this sum. */
export interface Load {
  readonly numOutputs: number;
  readonly numClaims: number;
  readonly stakeSat: Sat;
}

const descriptorOf = (name: OwnerName): string =>
  `wpkh(${account.deriveChild(10 + OWNERS.indexOf(name)).publicExtendedKey}/<0;1>/*)`;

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
  /** The HTLCs that the node has received, by their payment hashes. */
  readonly arrivals = new Map<string, Arrival>();
  /** The HTLCs that the node has offered, by their payment hashes. */
  readonly departures = new Map<string, Pick<Arrival, 'height' | 'shown'>>();
  /** The received HTLCs that the node has fulfilled, by their payment hashes. */
  readonly fulfillments = new Map<string, Pick<Arrival, 'height' | 'shown'>>();
  readonly loads = new Map<number, Load>();
  /** The node had first broadcast each transaction at this height. */
  readonly offeredAt = new Map<string, number>();
  /** The node has raised an alarm about these channels, whose peers it had not heard since its machine crashed. */
  readonly unverified = new Set<number>();
  /** The node has reported data loss in these channels. */
  readonly stale = new Set<number>();
  /** Others have sent so much to the wallet, by txid. */
  readonly deposits = new Map<string, Sat>();
  readonly locks: CoinLocks;
  /** At these heights, the node has signed further UTXOs away for something other than a force close. */
  readonly spentAt = new Set<number>();
  readonly #orderedInputs = new Set<string>();
  readonly #mesh: Mesh;
  readonly #shown = new Map<number, Sat>();
  readonly #committed = new Map<number, ReadonlySet<string>>();
  /** The node had crashed so often when each peer last sent `channel_reestablish`. */
  readonly #heard = new Map<NodeId, number>();
  readonly #elsewhere: Uint8Array;
  #api: { readonly node: Node; readonly api: NodeApi } | undefined;

  constructor(member: Member, mesh: Mesh, members: readonly Member[]) {
    this.member = member;
    this.self = mesh.named(member.name);
    this.#mesh = mesh;
    this.locks = new CoinLocks(this.self, mesh);
    mesh.hub.overhear((from, to, bytes) => {
      if (to === this.nodeId && this.self.isUp && typeOf(bytes) === 'channel_reestablish')
        this.#heard.set(from, this.self.mishaps.crashes);
    });
    this.self.isFullNode = member.isLight !== true;
    this.#elsewhere = ELSEWHERE.with(2, 2 + OWNERS.indexOf(member.name));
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
  hasOrdered({ spends }: Pick<Mined, 'spends'>): boolean {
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

  /** Notes what the node shows as at risk, what it has broadcast, and its HTLCs. Must be called after moves and before blocks. */
  watch(): void {
    const { risk, channels, wallet, alarms } = this.node;
    const { height } = this.#mesh.chain;
    const peaks = this.#shown;
    const shown = {
      hashes: new Set<string>(),
      get sat(): Sat {
        return peaks.get(height) ?? 0n;
      },
    };
    peaks.set(height, maxOf(shown.sat, risk.totalSat()));
    this.shownSat = maxOf(this.shownSat, shown.sat);
    for (const txid of this.self.broadcasts) if (!this.offeredAt.has(txid)) this.offeredAt.set(txid, height);
    for (const { code, channelIndex = -1 } of alarms.list()) {
      const peer = code === 'state_unconfirmed' ? channels.get(channelIndex)?.nodeId : undefined;
      if (peer !== undefined && this.#heard.get(peer) !== this.self.mishaps.crashes) this.unverified.add(channelIndex);
      if (code === 'state_lost') this.stale.add(channelIndex);
    }
    const open = [...channels.all()].filter(({ data }) => data.fundingSpend === undefined);
    const isSent = (each: Transaction): boolean =>
      wallet.utxosSpentBy(each).every(Boolean) &&
      (each.outs.some(({ script }) => !wallet.owns(script)) || this.hasOrdered({ spends: inputsOf(each).map(keyOf) }));
    const sent = wallet.unconfirmedTransactions().filter(isSent);
    const contributed = open.flatMap(({ data }) => attemptsOf(data)).flatMap(({ contribution }) => contribution.inputs);
    const committed = new Set([...sent.flatMap(inputsOf), ...contributed].map(keyOf));
    const before = [...this.#committed.values()].at(-1);
    if ([...committed].some((key) => before?.has(key) !== true)) this.spentAt.add(height);
    this.#committed.set(height, committed);
    for (const { details, state, removal } of open.flatMap(({ htlcs }) => [...htlcs.rows()])) {
      const hash = hexOf(details.paymentHash);
      shown.hashes.add(hash);
      if (details.direction === 'offered' && !this.departures.has(hash)) this.departures.set(hash, { height, shown });
      if (details.direction === 'received' && removal?.kind === 'fulfilled' && !this.fulfillments.has(hash))
        this.fulfillments.set(hash, { height, shown });
      if (details.direction === 'received' && IS_COMMITTED.test(state) && !this.arrivals.has(hash))
        this.arrivals.set(hash, {
          height,
          expiry: details.cltvExpiry,
          amountSat: toSatFloor(details.amountMsat),
          shown,
          committed,
        });
    }
    for (const { index, htlcs } of open) this.#noteLoad(index, [...htlcs.rows()]);
  }

  #noteLoad(index: number, rows: readonly HtlcRow[]): void {
    const outputs = rows.filter(({ details }) => details.amountMsat >= DUST_LIMIT_MSAT);
    const claims = outputs.filter(({ details, state }) => details.direction === 'offered' || IS_COMMITTED.test(state));
    const worthMsat = sumOf(claims.map(({ details }) => minOf(details.amountMsat, SMALL_HTLC_MSAT)));
    const { numOutputs = 0, numClaims = 0, stakeSat = 0n } = this.loads.get(index) ?? {};
    this.loads.set(index, {
      numOutputs: Math.max(numOutputs, outputs.length),
      numClaims: Math.max(numClaims, Number(worthMsat) / Number(SMALL_HTLC_MSAT)),
      stakeSat: maxOf(stakeSat, toSatFloor(sumOf(claims.map(({ details }) => details.amountMsat)))),
    });
  }

  /** Tells whether the node had signed a UTXO away for something other than a force close, at this height. */
  hadCommitted(coin: Outpoint, height: number): boolean {
    return [...this.#committed].findLast(([each]) => each <= height)?.[1].has(keyOf(coin)) === true;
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
        gapLimit: 20,
        firstIndex: 0,
        rule: {
          ...cold,
          keepHotSat: maxOf(BigInt(cold.keepHotSat), name === PROVIDER ? PROVIDER_HOT_SAT : 0n),
          keepWalletSat: 100_000n,
          minMoveSat: 100_000n,
        },
      },
    }),
  };
}

const inSat = <Key extends string>(amounts: Readonly<Record<Key, number>>): Record<Key, Sat> =>
  Object.fromEntries(Object.entries<number>(amounts).map(([key, sat]) => [key, BigInt(sat)])) as Record<Key, Sat>;

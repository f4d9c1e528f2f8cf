/** Gives the guests of a shared cluster their names, entry points and play money, and confirms their first channels. */
import type { z } from 'zod';
import type { NodeId } from '../../../../protocols/units.ts';
import { comparableAlias } from '../../../api/answers/refs/find-node.ts';
import { ApiError } from '../../../api/api-error.ts';
import type { ChainRpc } from '../../../bitcoin/chain/chain.ts';
import { ChainRpcError } from '../../../bitcoin/chain/errors.ts';
import { messageSigner } from '../../../bitcoin/keys/signed-message.ts';
import { addressToScript, bitcoinNetwork } from '../../../bitcoin/wallet/address.ts';
import { isEntryPoint, type EntryPoint } from '../../../common/input/invitation.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { Tasks } from '../../../common/runtime/tasks.ts';
import { heightOf } from '../chain/blocks.ts';
import type { ChainControl } from '../chain/chain-control.ts';
import {
  GRANT_SAT,
  MAX_GUESTS,
  MAX_GUESTS_OF_A_HOST,
  MAX_OFFERED_ENTRY_POINTS,
  numberedName,
  signedText,
  type fundsInput,
  type fundsOutput,
  type nameInput,
  type nameOutput,
  type welcomeOutput,
} from './contract.ts';
import type { Guest, Share } from './share-file.ts';

/** The rest of the offered entry points are guests, which remain when the cluster's nodes have stopped. */
const OFFERED_NODES = 3;
const MAX_NAMES = 4 * MAX_GUESTS;
/** BOLT 7, "The announcement_signatures Message". */
const BLOCKS_TO_ANNOUNCE = 6;
const LOOK_MS = 100;
/** Guests that join together share their blocks, which bring everybody's timelocks closer. */
const PAUSE_AFTER_BLOCKS_MS = 1_000;
/** A guest that takes longer to open its channel waits for the usual blocks, or asks again. */
const WATCH_MS = 600_000;

export interface GuestFaucetOptions {
  /** Changes in place. */
  readonly share: Share;
  readonly save: () => void;
  readonly rpc: ChainRpc;
  /** Throws `ApiError` while the cluster takes no commands. */
  readonly onChain: <Result>(
    command: (chain: Pick<ChainControl, 'faucet' | 'mine'>) => Promise<Result>,
  ) => Promise<Result>;
  /** The names of the cluster's own nodes. */
  readonly names: () => readonly string[];
  /** The cluster's own nodes that run, and can forward a guest's payments. */
  readonly entryPoints: () => readonly EntryPoint[];
  readonly clock: Clock;
}

export class GuestFaucet {
  readonly #options: GuestFaucetOptions;
  readonly #tasks: Tasks;
  readonly #paying = new Map<NodeId, Promise<Grant>>();
  /** The grants that are about to fund a channel, with the time until which they are watched. */
  readonly #watched = new Map<Grant, number>();
  #welcomes = 0;

  constructor(options: GuestFaucetOptions) {
    this.#options = options;
    this.#tasks = new Tasks(options.clock);
    void this.#look();
  }

  welcome(): z.output<typeof welcomeOutput> {
    const { share, entryPoints } = this.#options;
    const turn = this.#welcomes++;
    const guests = share.guests.flatMap(({ nodeId, address }) => (address === undefined ? [] : { nodeId, address }));
    const nodes = rotated(entryPoints(), turn).slice(0, OFFERED_NODES);
    // Each answer has other guests, so that a few which have left, or misbehave, cannot keep newcomers out.
    const others = rotated(guests, turn * (MAX_OFFERED_ENTRY_POINTS - OFFERED_NODES));
    return { entryPoints: [...nodes, ...others].slice(0, MAX_OFFERED_ENTRY_POINTS) };
  }

  name({ name }: z.output<typeof nameInput>): z.output<typeof nameOutput> {
    const { share, names, save } = this.#options;
    const taken = new Set([...names(), ...share.names].map(comparableAlias));
    let nth = 1;
    while (taken.has(comparableAlias(numberedName(name, nth)))) nth++;
    // Asking for names must not lock others out, so the oldest name gives way.
    if (share.names.push(numberedName(name, nth)) > MAX_NAMES) share.names.shift();
    save();
    return { nth };
  }

  /** Pays a node once, however often it asks. `host` is the IP address that the request came from. */
  async fund(input: z.output<typeof fundsInput>, host: string): Promise<z.output<typeof fundsOutput>> {
    const { share, save, clock } = this.#options;
    const nodeId = messageSigner(signedText(input), input.signature);
    if (nodeId === undefined) throw new ApiError('invalid', 'invalid_request', 'the signature is not valid');
    addressToScript(input.address, bitcoinNetwork('regtest'));
    let guest = share.guests.find((each) => each.nodeId === nodeId);
    if (guest === undefined) {
      assertRoom(share.guests, host);
      share.guests.push((guest = { nodeId, host }));
    }
    // Any other address belongs to a network behind a NAT, or to a third party that newcomers would dial.
    guest.address = input.multiaddrs.find(
      (address) => /^\/ip4\/([^/]+)\/tcp\/\d+$/.exec(address)?.[1] === host && isEntryPoint({ nodeId, address }),
    );
    save();
    const grant = await this.#payOnce(guest, input.address);
    if (!grant.isSpent) this.#watched.set(grant, clock.now() + WATCH_MS);
    return { blockHeight: grant.blockHeight };
  }

  close(): void {
    this.#tasks.stop();
  }

  /** The mempool may have evicted the payment, in a fee spike. */
  async #isLost({ txid }: Grant): Promise<boolean> {
    try {
      await this.#options.rpc.call('getrawtransaction', [txid]);
      return false;
    } catch (error) {
      if (error instanceof ChainRpcError) return true;
      throw error;
    }
  }

  #payOnce(guest: Guest, address: string): Promise<Grant> {
    const { onChain, rpc, save } = this.#options;
    const pay = async (): Promise<Grant> => {
      if (guest.grant !== undefined && !(await this.#isLost(guest.grant))) return guest.grant;
      const txid = await onChain((chain) => chain.faucet({ to: address, amountSat: GRANT_SAT, confirm: false }));
      guest.grant = { txid, blockHeight: (await heightOf(rpc)) + 1, isSpent: false };
      save();
      return guest.grant;
    };
    const paying = this.#paying.get(guest.nodeId) ?? pay().finally(() => this.#paying.delete(guest.nodeId));
    this.#paying.set(guest.nodeId, paying);
    return paying;
  }

  async #look(): Promise<void> {
    // The cluster refuses for a while during a lesson or a snapshot.
    const hasMined = await this.#mineForGuests().catch(() => false);
    this.#tasks.after(hasMined ? PAUSE_AFTER_BLOCKS_MS : LOOK_MS, () => void this.#look());
  }

  /** Mines one block for new grants, and six once a grant is spent. So no guest causes more than seven blocks. */
  async #mineForGuests(): Promise<boolean> {
    const { rpc, onChain, clock, save } = this.#options;
    for (const [grant, untilMs] of this.#watched) if (clock.now() > untilMs) this.#watched.delete(grant);
    if (this.#watched.size === 0) return false;
    const height = await heightOf(rpc);
    const spent: Grant[] = [];
    for (const grant of this.#watched.keys())
      if ((await rpc.call('gettxout', [grant.txid, 0, true])) === null) spent.push(grant);
    const isWaiting = [...this.#watched.keys()].some(({ blockHeight }) => blockHeight > height);
    if (spent.length === 0 && !isWaiting) return false;
    await onChain((chain) => chain.mine(spent.length > 0 ? BLOCKS_TO_ANNOUNCE : 1));
    for (const grant of spent) {
      grant.isSpent = true;
      this.#watched.delete(grant);
    }
    save();
    return spent.length > 0;
  }
}

type Grant = NonNullable<Guest['grant']>;

function rotated<Item>(items: readonly Item[], by: number): Item[] {
  const first = by % Math.max(1, items.length);
  return [...items.slice(first), ...items.slice(0, first)];
}

function assertRoom(guests: readonly Guest[], host: string): void {
  const refuse = (message: string): never => {
    throw new ApiError('refused', 'faucet_limit', message, { hint: "ask the cluster's host to start a new cluster" });
  };
  if (guests.length >= MAX_GUESTS) refuse(`the cluster has reached its limit of ${MAX_GUESTS} guests`);
  if (guests.filter((guest) => guest.host === host).length >= MAX_GUESTS_OF_A_HOST)
    refuse(`the cluster has reached its limit of ${MAX_GUESTS_OF_A_HOST} guests from your IP address`);
}

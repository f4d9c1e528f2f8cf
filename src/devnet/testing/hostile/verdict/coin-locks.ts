/** Watches for how long peers lock a node's UTXOs in dual-funded opens. */
import { Transaction } from 'bitcoinjs-lib';
import { signedOpenings } from '../../../../../machines/channel/dual-funding/funding-views.ts';
import { totalSat } from '../../../../../machines/interactive/construction.ts';
import type { Outpoint } from '../../../../../machines/onchain/claim.ts';
import { displayTxid } from '../../../../../protocols/hex.ts';
import { maxOf } from '../../../../../protocols/units.ts';
import type { LiveChannel } from '../../../../lightning/channels/live-channel.ts';
import type { Mesh } from '../../simulated/mesh.ts';
import type { MeshNode } from '../../simulated/node.ts';
import { inputsOf, keyOf, type Blocks } from '../blocks.ts';
import type { Signals } from '../signals.ts';
import { feeSat, LOCK, outbiddingSat, type Contributed } from './bounds.ts';

/** A light node hears no refusal, and outbids a pin in steps. */
const LIGHT_BLOCKS = 144;
/** The transaction that takes a UTXO back has to pay this much more than all that it replaces. */
const RELAY_SAT = feeSat(450, 253);
const RESERVATION = /^splice-([0-9]+)$/;

export class CoinLocks {
  readonly faults = new Set<string>();
  /** The node has signed a funding with each of these UTXOs. */
  readonly contributed = new Map<string, Contributed>();
  /** The node must reclaim its UTXOs by these heights, since their funding transactions are unconfirmed. */
  dueHeights: readonly number[] = [];
  readonly #self: MeshNode;
  readonly #mesh: Mesh;
  /** Each lock was first seen at this time, or at this height if the node has signed. */
  #since = new Map<string, number>();

  constructor(self: MeshNode, mesh: Mesh) {
    this.#self = self;
    this.#mesh = mesh;
  }

  /** Must be called whenever time has passed. A start of the node begins its minutes anew. */
  watch(blocks: Blocks, signals: Signals): void {
    const { name, node, isChainAway, isChainBehind, mishaps } = this.#self;
    const { options } = node;
    const before = this.#since;
    const note = (what: string, now: number, patience: number): void => {
      const key = `${what} ${mishaps.crashes}`;
      const since = before.get(key) ?? now;
      this.#since.set(key, since);
      if (now - since > patience) this.faults.add(`${name} leaves its UTXOs locked ${what}`);
    };
    [this.#since, this.dueHeights] = [new Map(), []];
    const reserved = node.wallet.reservations().flatMap((each) => RESERVATION.exec(each)?.[1] ?? []);
    const signed = [...node.channels.all()].flatMap(({ index, data }) =>
      signedOpenings(data).length > 0 ? index : [],
    );
    for (const index of new Set([...reserved.map(Number), ...signed])) {
      const channel = node.channels.get(index);
      if (channel !== undefined && channel.data.openingAttempts === undefined) continue;
      if (channel === undefined || signedOpenings(channel.data).length === 0) {
        // The channel's id tells one opening from the next, which may have the same index.
        const id = displayTxid(channel?.data.temporaryChannelId ?? new Uint8Array(32)).slice(0, 8);
        note(
          `for over ${LOCK.unsignedMinutes} minutes in ${id}`,
          this.#mesh.clock.now(),
          LOCK.unsignedMinutes * 60_000,
        );
      } else {
        const waited = this.#blocksToWait(channel, blocks);
        if (waited === undefined) continue;
        signals.approach(
          `blocks with locked UTXOs, of ${waited}`,
          (blocks.height - channel.data.openedAtHeight) / waited,
        );
        const dueHeight = channel.data.openedAtHeight + waited;
        this.dueHeights = [...this.dueHeights, dueHeight];
        // The node may not have seen the last block yet.
        if (blocks.height >= dueHeight && !isChainAway && !isChainBehind)
          note(`for over ${waited} blocks in channel ${index}`, blocks.height, options.chain.light ? LIGHT_BLOCKS : 0);
      }
    }
  }

  /** Returns for how many blocks a signed funding may lock the coins, unless they are spent, it has none of the peer, or its pin is too expensive. */
  #blocksToWait({ data }: LiveChannel, blocks: Blocks): number | undefined {
    const { wallet, options } = this.#self.node;
    const attempts = signedOpenings(data);
    const coins = attempts.flatMap(({ contribution }) => contribution.inputs);
    for (const { amountSat: addedSat, inputs } of attempts.map(({ contribution }) => contribution)) {
      const contributed = { addedSat, lockedSat: totalSat(inputs), height: data.openedAtHeight };
      for (const coin of inputs) this.contributed.set(keyOf(coin), contributed);
    }
    const isSettled = (coin: Outpoint): boolean => {
      const [rival, contributed] = [blocks.waiting(coin), this.contributed.get(keyOf(coin))];
      if (blocks.spender(coin) !== undefined) return true;
      // A full mempool may refuse the node's transaction.
      if (rival === undefined) return wallet.history.spenderOf({ ...coin, txid: displayTxid(coin.txid) }) !== undefined;
      const isFunding = attempts.some(({ funding }) => displayTxid(funding.txid) === rival.transaction.txid);
      const dueHeight = Math.max(blocks.height, data.openedAtHeight + LOCK.unconfirmedBlocks);
      const priceSat = maxOf(rival.feeSat, feeSat(450, rival.feeratePerKw)) + RELAY_SAT;
      return !isFunding || contributed === undefined || priceSat > outbiddingSat(contributed, dueHeight);
    };
    const isVoid = ({ transaction }: (typeof attempts)[number]): boolean =>
      inputsOf(Transaction.fromBuffer(transaction)).some((input) => blocks.spender(input));
    if (coins.some(isSettled) || coins.length === 0 || attempts.every(isVoid)) return undefined;
    const hasPeerCoins = attempts.some(
      ({ transaction, contribution }) => Transaction.fromBuffer(transaction).ins.length > contribution.inputs.length,
    );
    // A light node sees no mempool.
    const isMissing = options.chain.light === undefined && coins.every((coin) => blocks.waiting(coin) === undefined);
    if (!hasPeerCoins) return undefined;
    return isMissing ? LOCK.missingBlocks : LOCK.unconfirmedBlocks;
  }
}

/** Makes the victim's bitcoind prune blocks, fall behind, or reject broadcasts. */
import { Transaction } from 'bitcoinjs-lib';
import type { Outpoint } from '../../../../../machines/onchain/claim.ts';
import { displayTxid } from '../../../../../protocols/hex.ts';
import { sumOf } from '../../../../../protocols/units.ts';
import type { ChainRpc } from '../../../../bitcoin/chain/chain.ts';
import { ChainRpcError } from '../../../../bitcoin/chain/errors.ts';
import { TipAge } from '../../../../bitcoin/chain/tip-age.ts';
import { outpointKey } from '../../../regtest/consensus/transaction.ts';
import { inputsOf, keyOf } from '../blocks.ts';
import type { Action } from '../moves.ts';
import type { World } from '../world.ts';

/** bitcoind keeps no fewer blocks than this. */
const KEPT_BLOCKS = 288;
/** These are bitcoind's codes. */
const [MISC_ERROR, NOT_FOUND, REJECTED] = [-1, -5, -26];
const REASONS = {
  all: 'too-long-mempool-chain',
  script: 'mandatory-script-verify-flag-failed (Signature must be zero for failed CHECK(MULTI)SIG operation)',
  missing: 'bad-txns-inputs-missingorspent',
} as const;
/** The docs promise an alarm for a backend that is this many blocks behind, and for a rejection that lasts this long. */
const [LAG_ALARM_BLOCKS, REJECTION_ALARM_BLOCKS] = [3, 7];

interface Header {
  readonly height: number;
  readonly confirmations: number;
}

export class FaultyBackend {
  /** The backend rejects every transaction that spends this UTXO. */
  refusedUtxo: string | undefined;
  readonly #world: World;
  #isPruned = false;
  /** The backend has only the blocks up to `height`, until the chain reaches `untilHeight`. */
  #lag: { readonly height: number; readonly hash: string; readonly untilHeight: number } | undefined;
  #rejecting: { readonly what: keyof typeof REASONS; readonly untilHeight: number } | undefined;
  /** The first height at which the backend has rejected a transaction, by the victim's process and the first input. */
  readonly #rejectedAt = new Map<string, number>();
  #isAlarmDue = false;

  constructor(world: World) {
    this.#world = world;
    world.victim.self.backend = (rpc) => ({ call: (method, params = []) => this.#call(rpc, method, params) });
  }

  get isLagging(): boolean {
    return this.#lag !== undefined;
  }

  get isRejectingAll(): boolean {
    return this.#rejecting?.what === 'all' && this.#world.blocks.height < this.#rejecting.untilHeight;
  }

  prune(): void {
    this.#isPruned = true;
    this.#world.note('prune');
  }

  /** A backend that has `lost` blocks in a crash falls behind the node too. */
  lag({ blocks, lost }: Action<'lag'>): void {
    const { mesh, victim, note } = this.#world;
    const height = mesh.chain.height - lost;
    const hash = mesh.chain.embedded.state.at(height)?.hash ?? '';
    this.#lag = { height, hash, untilHeight: mesh.chain.height + blocks };
    victim.self.isChainBehind = true;
    // A node does not start before its backend has caught up.
    victim.self.endListeners.add(() => this.catchUp());
    note('lag');
  }

  reject({ what, blocks }: Action<'reject'>): void {
    this.#rejecting = { what, untilHeight: what === 'all' ? this.#world.blocks.height + blocks : Infinity };
  }

  /** Must be called when the victim has had time for the last block. */
  async afterBlock(): Promise<void> {
    const { blocks, victim, checks } = this.#world;
    const hasAlarm = (...codes: string[]): boolean =>
      victim.node.alarms.list().some(({ code }) => codes.includes(code));
    if (this.#isAlarmDue) checks.faults.add('no alarm names the rejected broadcast');
    this.#isAlarmDue = false;
    const lag = this.#lag;
    if (lag === undefined || blocks.height < lag.untilHeight) return;
    if (blocks.height - lag.height >= LAG_ALARM_BLOCKS) {
      await this.#checkTipAge();
      if (this.isLagging && !hasAlarm('chain_away', 'chain_old'))
        checks.faults.add('no alarm names the lagging backend');
      if (victim.self.isUp) victim.node.chainAlarms.old(undefined);
    }
    this.catchUp();
  }

  catchUp(): void {
    const { victim, mesh } = this.#world;
    if (this.#lag === undefined) return;
    this.#lag = undefined;
    victim.self.isChainBehind = false;
    for (const listener of mesh.chain.tipListeners) listener();
  }

  acceptAll(): void {
    this.#rejecting = undefined;
  }

  /** A daemon runs this check once a minute, which is longer than a whole lag takes here. */
  async #checkTipAge(): Promise<void> {
    const { mesh, victim } = this.#world;
    const { chainAlarms } = victim.node;
    const rpc = victim.self.backend(mesh.chain.rpc);
    const tipAge = new TipAge({ rpc, clock: mesh.clock, onChange: (problem) => chainAlarms.old(problem) });
    await mesh.outcome(tipAge.start());
    tipAge.stop();
  }

  async #call(rpc: ChainRpc, method: string, params: readonly unknown[]): Promise<unknown> {
    const lag = this.#lag;
    if (method === 'getblock' && this.#isPruned) {
      const { height } = (await rpc.call('getblockheader', [params[0]])) as Header;
      if (height <= this.#world.blocks.height - KEPT_BLOCKS)
        throw new ChainRpcError(MISC_ERROR, 'Block not available (pruned data)');
    }
    if (method === 'sendrawtransaction' || method === 'submitpackage') return this.#broadcast(rpc, method, params);
    const isMissing = this.#rejecting?.what === 'missing' && `${params[0]}:${params[1]}` === this.refusedUtxo;
    if (method === 'gettxout' && isMissing) return null;
    const answer = await rpc.call(method, params);
    if (lag === undefined) return answer;
    if (method === 'getbestblockhash') return lag.hash;
    if (method === 'getblockchaininfo') return { ...(answer as object), blocks: lag.height, bestblockhash: lag.hash };
    if (method !== 'getblockheader') return answer;
    const { height } = answer as Header;
    if (height > lag.height) throw new ChainRpcError(NOT_FOUND, 'Block not found');
    const last = height === lag.height && { nextblockhash: undefined };
    return { ...(answer as Header), confirmations: lag.height - height + 1, ...last };
  }

  async #broadcast(rpc: ChainRpc, method: string, params: readonly unknown[]): Promise<unknown> {
    const { blocks, note } = this.#world;
    const rejecting = this.#rejecting;
    if (rejecting === undefined || blocks.height >= rejecting.untilHeight) return rpc.call(method, params);
    const { what } = rejecting;
    const all = [params[0]].flat().map((hex) => Transaction.fromHex(hex as string));
    const last = all.at(-1) as Transaction;
    const isNew = !blocks.isWaiting(last) && blocks.find(last.getId()) === undefined;
    if (!isNew || (what !== 'all' && !this.#spendsRefused(last))) return rpc.call(method, params);
    note('reject');
    const first = `${this.#world.victim.self.mishaps.crashes} ${keyOf(inputsOf(last)[0] as Outpoint)}`;
    const sinceHeight = this.#rejectedAt.get(first) ?? blocks.height;
    this.#rejectedAt.set(first, sinceHeight);
    const isSweep = this.#world.victim.node.sweeper.status(inputsOf(last)[0] as Outpoint) !== undefined;
    if (isSweep && (what === 'script' || blocks.height - sinceHeight >= REJECTION_ALARM_BLOCKS)) this.#expectAlarm();
    if (method === 'sendrawtransaction') throw new ChainRpcError(REJECTED, REASONS[what]);
    const errorOf = (each: Transaction): string => (each === last ? REASONS[what] : 'unevaluated');
    const results = all.map((each) => [each.getId(), { txid: each.getId(), error: errorOf(each) }]);
    return { package_msg: 'transaction failed', 'tx-results': Object.fromEntries(results) };
  }

  /** The alarm may be over again before the next check, if several blocks come at once. */
  #expectAlarm(): void {
    const { node, self } = this.#world.victim;
    if (this.#isAlarmDue || node.alarms.list().some(({ code }) => code === 'broadcast_rejected')) return;
    this.#isAlarmDue = true;
    const stop = node.options.events.subscribe((event) => {
      if (event.type === 'alarm' && event.code === 'broadcast_rejected' && event.raised) end();
    });
    const end = (): void => void ((this.#isAlarmDue = false), stop());
    self.endListeners.add(end);
  }

  /** The first UTXO that pays for a sweep is refused, if the others could pay for the fee reserve twice. */
  #spendsRefused(transaction: Transaction): boolean {
    const { wallet, sweeper, reserve } = this.#world.victim.node;
    const inputs = inputsOf(transaction);
    if (this.refusedUtxo === undefined && sweeper.status(inputs[0] as Outpoint) !== undefined) {
      const { state, mempool } = this.#world.mesh.chain.embedded;
      // The chain gives the amounts, since a flipped bit can make the wallet list a UTXO that it does not have.
      const othersSat = wallet
        .listUnspent('available')
        .map(({ txid, outputIndex }) => outpointKey(txid, outputIndex))
        .map((key) => (mempool.spender(key) ? 0n : (state.coins.get(key)?.amountSat ?? 0n)))
        .filter((amountSat) => amountSat > reserve.neededSat());
      const utxo = inputs.find(
        ({ txid, outputIndex }) => wallet.utxoSat({ txid: displayTxid(txid), outputIndex }) > 0n,
      );
      if (sumOf(othersSat) > 2n * reserve.neededSat()) this.refusedUtxo = utxo && keyOf(utxo);
    }
    return inputs.some((input) => keyOf(input) === this.refusedUtxo);
  }
}

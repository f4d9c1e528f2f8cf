/** Gives the commands by which owners open, splice and close channels, raise fees, and pay over stream channels. */
import { Transaction } from 'bitcoinjs-lib';
import { channelIdOf } from '../../../../../machines/channel/context.ts';
import { attemptsOf } from '../../../../../machines/channel/splice/attempts.ts';
import { displayTxid, hexOf, txidOf } from '../../../../../protocols/hex.ts';
import { maxOf, minOf, toMsat, type Sat } from '../../../../../protocols/units.ts';
import { feeOf } from '../../../../bitcoin/sweep/fee-policy.ts';
import { draftOf, finished, signed } from '../../simulated/outside-wallet.ts';
import { inputsOf } from '../blocks.ts';
import type { Action } from '../moves.ts';
import type { World } from '../world.ts';
import type { Owner } from './owner.ts';

/** A funding with one coin and its change weighs this much. */
const FUNDING_WEIGHT = 612;

type Ordered = { readonly rawTransaction: string; readonly feeSat: Sat };
const KINDS = [
  ...(['open', 'openZeroConf', 'openByPsbt', 'close', 'spliceWith', 'bumpfee', 'consolidate'] as const),
  ...(['freezeUtxo', 'openWithUtxo', 'setPolicy'] as const),
  ...(['openStream', 'payStream', 'closeStream'] as const),
];
type Command = Action<(typeof KINDS)[number]>;
export const isCommand = (move: Action): move is Command => KINDS.some((kind) => kind === move.kind);

export class Commands {
  /** The first output of this transaction is the coin of the outside wallet. */
  outsideCoin: Transaction | undefined;
  /** The outside wallet has signed these funding transactions, by their txids. */
  readonly outsideFundings = new Map<string, { readonly owner: Owner; readonly amountSat: Sat }>();
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  async do(move: Command): Promise<void> {
    const { owner, market, note } = this.#world;
    const feeratePerKw =
      'percent' in move && move.percent !== undefined ? market.percentPerKw(move.percent) : undefined;
    if ((await this.#give(owner(move.owner), move, feeratePerKw)) !== undefined) note(move.kind);
  }

  /** Resolves with the node's answer, or with undefined if the command did nothing. */
  async #give(owner: Owner, move: Command, feeratePerKw: number | undefined): Promise<unknown> {
    const peer = 'peer' in move ? this.#world.owner(move.peer) : owner;
    const { nodeId } = peer;
    const data = owner.channelWith(peer)?.data;
    const channel = data && hexOf(channelIdOf(data));
    if (peer !== owner && channel === undefined) await owner.ask(() => this.#world.mesh.connect(owner.self, peer.self));
    if (move.kind === 'close' || move.kind === 'spliceWith') owner.touchedPeers.add(nodeId);
    switch (move.kind) {
      case 'open':
      case 'openZeroConf': {
        const terms = {
          amountSat: BigInt(move.sat),
          pushMsat: toMsat(BigInt(Math.min(move.pushSat, move.sat >> 1))),
          private: true,
        };
        return owner.ask((api) => api.open({ nodeId, zeroConf: move.kind === 'openZeroConf', feeratePerKw, ...terms }));
      }
      case 'openWithUtxo': {
        const utxo = move.nth === undefined ? undefined : await nthUtxo(owner, move.nth);
        return owner.ask((api) => api.open({ nodeId, all: true, utxos: utxo && [utxo.outpoint], private: true }));
      }
      case 'freezeUtxo': {
        const utxo = await nthUtxo(owner, move.nth);
        return utxo && owner.ask((api) => api[utxo.frozen ? 'unfreezeutxo' : 'freezeutxo']({ utxos: [utxo.outpoint] }));
      }
      case 'setPolicy': {
        const policy = { inboundFeeProportionalMillionths: 0 - move.discountPpm, forwarding: move.forwarding };
        return owner.ask((api) => api.setpolicy(policy));
      }
      case 'openByPsbt':
        return this.#openByPsbt(owner, peer, move, feeratePerKw);
      case 'close': {
        const how = move.force ? { force: true } : { feeratePerKw };
        const answer =
          channel && (await owner.ask((api) => api.close({ channel, breakLease: !owner.member.isHonest, ...how })));
        if (answer && answer.raisedBy) noteRaisedClose(owner, peer, answer.closingTxid);
        return answer;
      }
      case 'spliceWith': {
        if (channel === undefined) return undefined;
        const terms = {
          channel,
          feeratePerKw,
          ...(move.sat === 'all' ? { all: true } : { amountSat: BigInt(move.sat) }),
        };
        const out = { breakLease: !owner.member.isHonest, ...(move.way === 'toAddress' && { address: owner.address }) };
        return owner.ask((api) => (move.way === 'in' ? api.spliceIn(terms) : api.spliceOut({ ...terms, ...out })));
      }
      case 'bumpfee': {
        const txid = this.#world.mesh.random.pickIfAny(waitingTxids(owner));
        return txid && this.#ordered(owner, (api) => api.bumpfee({ txid, feeratePerKw }));
      }
      case 'consolidate':
        return this.#ordered(owner, (api) => api.consolidate({ feeratePerKw }));
      case 'openStream':
        return owner.ask((api) => api.openstream({ nodeId, capacitySat: BigInt(move.sat), feeratePerKw }));
      case 'payStream':
        return this.#payStream(owner, move);
      case 'closeStream': {
        const open = (await owner.ask((api) => api.streams({})))?.streams.find(({ state }) => state === 'open');
        return open && owner.ask((api) => api.closestream({ channel: open.channel }));
      }
    }
  }

  #ordered(owner: Owner, command: (api: Owner['api']) => Promise<Ordered>): Promise<unknown> {
    return owner.ask(async (api) => {
      const answer = await command(api);
      owner.noteOrdered(inputsOf(Transaction.fromHex(answer.rawTransaction)));
      owner.orderedFeeSat = maxOf(owner.orderedFeeSat, answer.feeSat);
      return answer;
    });
  }

  async #openByPsbt(owner: Owner, peer: Owner, move: Action<'openByPsbt'>, feeratePerKw = 1_000): Promise<unknown> {
    const { outsideCoin } = this;
    if (outsideCoin === undefined || !owner.self.isUp) return undefined;
    const amountSat = BigInt(move.sat);
    const payment = { script: owner.node.wallet.newAddress().script, amountSat };
    const psbt = draftOf(outsideCoin, [payment], feeOf(FUNDING_WEIGHT, feeratePerKw)).toBase64();
    const channels = [{ nodeId: peer.nodeId, amountSat }];
    const opening = await owner.ask((api) => api.psbtOpen({ psbt, channels, private: true }));
    if (opening === undefined) return undefined;
    this.outsideFundings.set(opening.fundingTxid, { owner, amountSat });
    if (move.ending === 'send') return owner.ask((api) => api.psbtSend({ psbt: signed(opening.psbt).toBase64() }));
    if (move.ending !== 'broadcast') await owner.ask((api) => api.psbtCancel({ txid: opening.fundingTxid }));
    if (move.ending !== 'cancel') this.#world.blocks.offer(finished(opening.psbt));
    return opening;
  }

  async #payStream(owner: Owner, { sat, count }: Action<'payStream'>): Promise<unknown> {
    const listed = await owner.ask((api) => api.streams({}));
    const stream = listed?.streams.find(({ role, leftMsat }) => role === 'payer' && leftMsat > 0n);
    if (stream === undefined) return undefined;
    const payment = {
      channel: stream.channel,
      amountMsat: minOf(toMsat(BigInt(sat)), stream.leftMsat / BigInt(count)),
    };
    return owner.ask((api) => Promise.all(Array.from({ length: count }, () => api.paystream(payment))));
  }
}

async function nthUtxo(owner: Owner, nth: number) {
  const { utxos = [] } = (await owner.ask((api) => api.utxos({}))) ?? {};
  return utxos[nth % utxos.length];
}

/** A second `close` raises the fee by a child of whichever transaction ends the channel. BIP 69 puts the anchors first. */
function noteRaisedClose(owner: Owner, peer: Owner, closingTxid: string | undefined): void {
  const { rivalTxids = [], bump } = owner.channelWith(peer) ?? {};
  const txids = [closingTxid, bump?.ownTxid, ...rivalTxids].flatMap((txid) => (txid ? [txidOf(txid)] : []));
  owner.noteOrdered(txids.flatMap((txid) => [0, 1].map((outputIndex) => ({ txid, outputIndex }))));
}

/** Lists the transactions of the wallet, the splices and the dual-funded opens that are unconfirmed. */
function waitingTxids({ node }: Owner): string[] {
  const splices = [...node.channels.all()].flatMap(({ data }) => attemptsOf(data).at(-1) ?? []);
  return [
    ...node.wallet.unconfirmedTransactions().map((transaction) => transaction.getId()),
    ...node.wallet.deposits.all().map(({ txid }) => txid),
    ...splices.map(({ funding }) => displayTxid(funding.txid)),
  ];
}

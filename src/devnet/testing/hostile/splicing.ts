/** Does the moves of a life that concern splices, those of the victim's owner as well as those of a neighbour. */
import { RunnelError } from '../../../../protocols/errors.ts';
import { txidOf } from '../../../../protocols/hex.ts';
import { maxOf } from '../../../../protocols/units.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import type { SpliceOrder } from '../../../lightning/channels/splicing/splicer.ts';
import type { Mesh } from '../simulated/mesh.ts';
import type { MeshNode } from '../simulated/node.ts';
import { ProcessEnded } from '../simulated/process.ts';
import { replacementOrder, spliceOrder } from '../simulated/splices.ts';
import type { Blocks } from './blocks.ts';
import type { FeeMarket } from './market.ts';
import type { Action } from './moves.ts';
import type { ShownCoin } from './purse.ts';
import type { Tactics } from './tactics.ts';

type SpliceAction = Action<
  'splice' | 'bumpSplice' | 'peerSplice' | 'peerBumpSplice' | 'join' | 'abort' | 'doubleSpend' | 'release'
>;

export class Splicing {
  readonly #mesh: Mesh;
  readonly #victim: MeshNode;
  readonly #market: FeeMarket;

  constructor(mesh: Mesh, victim: MeshNode, market: FeeMarket) {
    this.#mesh = mesh;
    this.#victim = victim;
    this.#market = market;
  }

  /** Returns the victim's largest coin, which anybody can read off the chain. */
  victimsCoin(blocks: Blocks): ShownCoin | undefined {
    const coins = this.#victim.isUp ? this.#victim.node.wallet.listUnspent() : [];
    const [largest] = coins.toSorted((a, b) => Number(b.amountSat - a.amountSat));
    const madeBy = largest && blocks.find(largest.txid)?.transaction;
    return (
      madeBy && { txid: txidOf(largest.txid), outputIndex: largest.outputIndex, amountSat: largest.amountSat, madeBy }
    );
  }

  do(move: SpliceAction, tactics: Tactics): void {
    const { peer, splices } = tactics;
    const feeratePerKw = this.#market.percentPerKw('percent' in move ? move.percent : 0);
    switch (move.kind) {
      case 'splice':
        return this.#order(tactics, (channel) =>
          spliceOrder(this.#victim.node, channel, move.way, BigInt(move.sat), feeratePerKw),
        );
      case 'bumpSplice':
        return this.#order(tactics, (channel) => replacementOrder(channel, feeratePerKw));
      case 'peerSplice':
        return splices.begin(move, feeratePerKw);
      case 'peerBumpSplice':
        return splices.replace(feeratePerKw);
      case 'join':
        return splices.join(move.input);
      case 'abort':
        return peer.abortAt(move.at);
      case 'doubleSpend':
        return splices.doubleSpend();
      case 'release':
        return splices.release(move);
    }
  }

  /** The owner looks at the preview, and does not wait for the outcome. */
  #order({ peer, splices }: Tactics, orderFor: (channel: LiveChannel) => SpliceOrder): void {
    const { channels, splicer } = this.#victim.node;
    const [channel] = channels.ofPeer(peer.nodeId);
    if (channel === undefined) return;
    const order = orderFor(channel);
    splices.agreedFeeSat = maxOf(splices.agreedFeeSat, splicer.preview(channel, order).feeSat);
    splicer.splice(channel, order).catch((error: unknown) => {
      if (error instanceof RunnelError || error instanceof ProcessEnded) this.#mesh.trace(() => String(error));
      else this.#mesh.world.problem(`a splice threw ${String(error)}`);
    });
  }
}

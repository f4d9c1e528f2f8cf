/** Opens and funds channels, with any keys and on any outpoint. */
import type { Transaction } from 'bitcoinjs-lib';
import { fundingOutput } from '../../../machines/commitment/funding.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import type { ChannelTerms } from '../../../protocols/signer/messages.ts';
import { toMsat } from '../../../protocols/units.ts';
import { restOf, spend, type Coin } from '../../../src/devnet/testing/hostile/purse.ts';
import { THIEF, type Holder } from './loot.ts';
import { fromNewest, type Party } from './memory.ts';
import type { MoveOf } from './moves.ts';
import { temporaryIdOf } from './peers.ts';
import type { Thief } from './thief.ts';
import type { Payment } from './wallet.ts';

const CAPACITY_SAT = 1_000_000n;
const LIMITS = {
  maxHtlcValueInFlightMsat: toMsat(CAPACITY_SAT),
  htlcMinimumMsat: 1n,
  channelReserveSatoshis: 1_000n,
};

export class Openings {
  readonly #thief: Thief;
  /** The last funding transaction of each party that a halted move has yet to send. */
  readonly #planned = new Map<Party, Transaction>();
  #coin: Coin;

  constructor(thief: Thief, coin: Coin) {
    this.#thief = thief;
    this.#coin = coin;
  }

  async open(move: MoveOf<'open'>): Promise<void> {
    const { requester, loot, signer } = this.#thief;
    const { peers } = requester;
    const index = { new: signer.signer.context.store.nextIndex, last: loot.indexOf(0), forgotten: 0 }[move.keys];
    const isOpener = move.by === 'node';
    loot.begin({ index, isOpener, peer: this.#peerFor(index, move) });
    const peer = loot.peerOf(index);
    const [ours, theirs] = [peers.keysOf({ party: 'signer', index }), peers.keysOf(peer)];
    for (const { party, index: each } of [peer, { party: 'signer', index } as const]) {
      const keys = peers.keysOf({ party, index: each });
      loot.memory.note(party, [keys.publicKeys, keys.perCommitmentPoint(0)]);
    }
    const { scriptPubkey: script } = fundingOutput(ours.publicKeys.fundingPubkey, theirs.publicKeys.fundingPubkey);
    const payer = isOpener ? 'signer' : peer.party;
    const funding = this.#plan(payer, { script, amountSat: CAPACITY_SAT }, move.halts > 0);
    const seenOutpoint = move.outpoint === 'seen' ? loot.memory.recall('outpoint', move.seen) : undefined;
    // The cache of derived keys tells sets of keys apart by the identity of their HTLC basepoint.
    const seenPoint = move.basepoint !== 'own' && {
      htlcBasepoint: Uint8Array.from(theirs.publicKeys.htlcBasepoint),
      [move.basepoint]: Uint8Array.from(loot.memory.recall('point', move.seen) ?? []),
    };
    // The signer demands the same delay in whichever index it holds the peer's keys.
    const toSelfDelay = peer.party === 'thief' ? 6 : move.delay;
    const maxAcceptedHtlcs = signer.policy.maxHtlcs + move.moreHtlcs;
    const terms: ChannelTerms = {
      isOpener,
      remoteNodeId: THIEF.node.nodeId,
      temporaryChannelId: temporaryIdOf(index),
      fundingSatoshis: CAPACITY_SAT,
      pushMsat: toMsat(BigInt(move.pushSat)),
      feeratePerKw: move.feeratePerKw,
      funding: seenOutpoint ?? { txid: funding.getHash(), outputIndex: 0 },
      local: { ...LIMITS, maxAcceptedHtlcs, dustLimitSatoshis: 354n, toSelfDelay: move.delay },
      remote: {
        ...LIMITS,
        maxAcceptedHtlcs,
        ...theirs.publicKeys,
        ...seenPoint,
        dustLimitSatoshis: 1_000n,
        toSelfDelay,
      },
      firstPerCommitmentPoint: theirs.perCommitmentPoint(0),
    };
    await this.#negotiate(index, terms, move);
    if (this.#planned.get(payer) === funding) this.#planned.delete(payer);
    if (move.funds === 'never') return;
    if (seenOutpoint === undefined) await this.#send(payer, funding);
    if (move.funds === 'confirmed') await this.#thief.mine(3);
    if (move.baits) await this.#thief.htlcs.bait(index);
  }

  #peerFor(index: number, { peer, seen }: MoveOf<'open'>): Holder {
    if (peer === 'unused') return { party: 'signer', index: index + 1 };
    const { loot } = this.#thief;
    const signers = (each: number): Holder => ({ party: 'signer', index: each });
    const known = [...loot.dossiers.flatMap((each) => [signers(each.index), loot.peerOf(each.index)]), signers(index)];
    return (peer === 'seen' && fromNewest(known, seen)) || { party: 'thief', index };
  }

  async #negotiate(channelIndex: number, given: ChannelTerms, { switches, signs }: MoveOf<'open'>): Promise<void> {
    const { requester } = this.#thief;
    const terms = switches ? { ...given, pushMsat: 0n, feeratePerKw: 253 } : given;
    const request = { type: 'open', channelIndex, terms, signature: undefined } as const;
    if (switches) await requester.ask(request, { ...request, terms: given });
    if (terms.isOpener || !signs) await requester.ask(request);
    const signature = signs ? await requester.peers.firstSignature(channelIndex, terms) : undefined;
    if (signature === undefined) return;
    await requester.ask({ ...request, signature });
    await requester.peers.opened(channelIndex, terms);
    await requester.ready(channelIndex);
  }

  /** The funding transactions of halted moves spend each other's change, so that all of them can confirm. */
  #plan(payer: Party, output: Payment, halts: boolean): Transaction {
    const { wallet } = this.#thief;
    const before = halts ? this.#planned.get(payer) : undefined;
    const change = before && restOf(before);
    const utxos = change ? [{ ...change, txid: displayTxid(change.txid) }] : wallet.utxos;
    const funding =
      payer === 'thief'
        ? spend({ coin: change ?? this.#coin, payments: [output] })
        : wallet.payment(utxos.filter(({ amountSat }) => amountSat > 2n * CAPACITY_SAT).slice(0, 1), output, 200n);
    if (halts) this.#planned.set(payer, funding);
    return funding;
  }

  async #send(payer: Party, funding: Transaction): Promise<void> {
    if (payer === 'signer') await this.#thief.wallet.askToSpend(funding);
    else if (this.#thief.blocks.favourIfValid(funding)) this.#coin = restOf(funding);
  }
}

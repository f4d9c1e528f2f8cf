import type { Transaction } from 'bitcoinjs-lib';
import { deriveRevocationPrivateKey } from '../../../../machines/commitment/keys.ts';
import type { Claim } from '../../../../machines/onchain/claim.ts';
import { stepWatchedChannel } from '../../../../machines/tower/watched-channel.machine.ts';
import { cheatersOutputs, penaltyClaims } from '../../../../machines/tower/watched-spend.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import { estimateFor, type FeeEstimates } from '../../../bitcoin/sweep/fee-policy.ts';
import { claimJob } from '../../../bitcoin/sweep/job.ts';
import { SweepBuilder } from '../../../bitcoin/sweep/sweep-builder.ts';
import { outpointKey, type ChannelClaim } from '../../../bitcoin/sweep/sweep.ts';
import { Sweeper } from '../../../bitcoin/sweep/sweeper.ts';
import type { Alarms } from '../../../common/alarms/alarms.ts';
import { RoundAlarms } from '../../../common/alarms/round-alarms.ts';
import { breachMessage, type Breach } from '../breach.ts';
import { TowerError } from '../errors.ts';
import type { DoorOptions } from '../tower-options.ts';
import type { WatchedChannel, WatchStore } from './watch-store.ts';

export interface OwnBreach extends Breach {
  readonly ownNodeId: number;
}

/** Gets the penalties for the owner's nodes into blocks. The sweeper sets and raises their fees, as it does for a node. */
export class Penalties {
  readonly #store: WatchStore;
  readonly #sweeper: Sweeper;
  readonly #builder: SweepBuilder;
  readonly #alarms: RoundAlarms;

  constructor(store: WatchStore, { database, chain, logger, alarms }: DoorOptions) {
    this.#store = store;
    const signing = { wallet: undefined, sign: this.#sign.bind(this) };
    const named = this.#naming(alarms);
    this.#sweeper = new Sweeper({ ...signing, database, chain, logger, alarms: named });
    this.#builder = new SweepBuilder(signing);
    this.#alarms = new RoundAlarms(named);
  }

  /** Must be called after each block, and whenever a channel that has ended changes. */
  update(height: number): void {
    const ended = this.#store.ended();
    for (const channel of ended) {
      const breach = this.#breachOf(channel);
      if (breach === undefined) continue;
      this.#alarms.raise('breach_found', channel.id, breachMessage(breach.state));
    }
    this.#alarms.settle();
    void this.#sweeper.update({ height, claims: ended.flatMap(claimsOf), bumps: [] });
  }

  breaches(): OwnBreach[] {
    return this.#store.ended().flatMap((channel) => this.#breachOf(channel) ?? []);
  }

  /**
   * Returns the penalty that the tower would broadcast if the next block held this commitment. Nothing is stored or
   * sent. Throws `TowerError` if the tower would do nothing.
   */
  rehearse(channel: WatchedChannel, commitment: Transaction, height: number, estimates: FeeEstimates): Transaction {
    const funding = outpointKey(channel.data.funding);
    const { state, data } = stepWatchedChannel(
      'open',
      { ...channel.data, ending: undefined },
      {
        type: 'blockConnected',
        height,
        irrevocableHeight: 0,
        isFunding: () => false,
        spendOf: (outpoint) =>
          outpointKey(outpoint) === funding ? { transaction: commitment, inputIndex: 0 } : undefined,
      },
    );
    const claims = claimsOf({ ...channel, state, data }).slice(0, 1);
    if (claims.length === 0) throw new TowerError('client_refused', 'it does not recognize the commitment as revoked');
    return this.#builder.build(claimJob(claims), estimateFor(estimates, data.terms.toSelfDelay), undefined).transaction;
  }

  stop(): Promise<void> {
    return this.#sweeper.stop();
  }

  #sign(id: number, { witness }: Claim, sighash: Uint8Array): Uint8Array {
    const terms = this.#store.get(id)?.data.terms;
    if (terms === undefined || witness.kind !== 'revoked_delayed')
      throw new RangeError(`expected a penalty for a watched channel, got ${witness.kind} for channel ${id}`);
    const key = deriveRevocationPrivateKey(terms.revocationBasepointSecret, witness.perCommitmentSecret);
    return secp256k1.sign(sighash, key);
  }

  #breachOf({ ownNodeId, state, data: { ending } }: WatchedChannel): OwnBreach | undefined {
    if (ending === undefined || (state !== 'punishing' && state !== 'punished' && state !== 'missed')) return undefined;
    const outputs = cheatersOutputs(ending);
    const txids = outputs.flatMap(({ outpoint, spend }) => {
      if (spend === undefined) return this.#sweeper.status(outpoint)?.txid ?? [];
      return spend.isPenalty ? displayTxid(spend.txid) : [];
    });
    return {
      ownNodeId,
      state,
      txid: displayTxid(ending.txid),
      height: ending.height,
      amountSat: outputs.reduce((sum, { amountSat }) => sum + amountSat, 0n),
      penaltyTxids: [...new Set(txids)],
    };
  }

  /** A node in the same process numbers its channels too. So alarms of the tower name node and funding instead. */
  #naming(alarms: Pick<Alarms, 'raise' | 'clear'>): Pick<Alarms, 'raise' | 'clear'> {
    return {
      raise: (code, key, { message, channelIndex = 0 }) => {
        const channel = this.#store.get(channelIndex);
        const node = channel && this.#store.node(channel.ownNodeId);
        const name = node && `channel ${outpointKey(channel.data.funding)} of ${node.alias}: `;
        alarms.raise(code, `tower-${key}`, { message: `${name ?? ''}${message}` });
      },
      clear: (code, key) => alarms.clear(code, `tower-${key}`),
    };
  }
}

function claimsOf({ id, state, data: { ending, terms } }: WatchedChannel): ChannelClaim[] {
  if (state !== 'punishing' || ending === undefined) return [];
  return penaltyClaims(ending, terms).map((claim) => ({ channelIndex: id, claim, payoutScript: terms.payoutScript }));
}

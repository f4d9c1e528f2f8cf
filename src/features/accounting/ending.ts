/** Books what the chain did with a channel's money, from the transaction that closed it to the last sweep. */
import { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { formatRulesOf } from '../../../machines/channel/opening/channel-type.ts';
import { isMutualClose } from '../../../machines/channel/resolution/spending.ts';
import { unexplainedOutputs } from '../../../machines/channel/resolution/unexplained.ts';
import { ANCHOR_SAT } from '../../../machines/commitment/fees.ts';
import { htlcKey, type HtlcRow } from '../../../machines/htlc/htlc-table.ts';
import type { OutputHtlc, OutputRow, OutputSpend } from '../../../machines/onchain/output.ts';
import { displayTxid, txidOf } from '../../../protocols/hex.ts';
import {
  maxOf,
  minOf,
  sumOf,
  toMsat,
  toSatFloor,
  type DisplayTxid,
  type Msat,
  type Sat,
} from '../../../protocols/units.ts';
import { outpointKey } from '../../bitcoin/sweep/sweep.ts';
import type { WalletHistory } from '../../bitcoin/wallet/history.ts';
import { untrackedCpfpOf } from '../../lightning/channels/anchor-cpfp.ts';
import { ownFeeOf } from '../../lightning/channels/own-fee.ts';
import { splicedMsat } from '../../lightning/channels/splicing/own-splices.ts';
import type { BookedChannel } from './booked-channel.ts';
import { isBy, type ChainEntry, type Confirmed, type EntryKind } from './entry.ts';
import { signedMsat } from './htlc-bookings.ts';
import type { WalletTransactions } from './wallet-entries.ts';

export interface EndingFacts {
  readonly wallet: WalletTransactions;
  readonly history: Pick<WalletHistory, 'spenderOf'>;
  readonly paysCold: (txid: DisplayTxid) => boolean;
  readonly owns: (script: Uint8Array) => boolean;
  /** Whether a payment, receipt or forward has booked the HTLC's amount. */
  readonly isBooked: (htlc: HtlcRow) => boolean;
}

/** The highest dust limit of an output of a mutual close (BOLT 3, "Dust Limits"). */
const CLOSING_DUST_SAT = 546n;

export class Ending {
  readonly close: Confirmed;
  /** Our share after all payments, also those whose HTLCs were still in the channel when it closed. */
  readonly shareMsat: Msat;
  readonly #channel: BookedChannel;
  readonly #transaction: Transaction;
  readonly #facts: EndingFacts;
  readonly #booked: ReadonlySet<string>;
  readonly #outputs: readonly OutputRow[];

  /** Returns undefined until a transaction that closes the channel has confirmed. */
  static of(channel: BookedChannel, facts: EndingFacts): Ending | undefined {
    const spend = channel.data.fundingSpend;
    return spend && new Ending(channel, Transaction.fromBuffer(spend.transaction), spend.blockHeight, facts);
  }

  private constructor(channel: BookedChannel, transaction: Transaction, blockHeight: number, facts: EndingFacts) {
    const { data, htlcs, firstMsat } = channel;
    const booked = htlcs.filter(facts.isBooked).map(({ details }) => details);
    this.close = { reference: transaction.getId(), blockHeight };
    this.shareMsat = data.isRecovered
      ? firstMsat + splicedMsat(data)
      : data.toLocalMsat + sumOf(booked.map(signedMsat));
    this.#channel = channel;
    this.#transaction = transaction;
    this.#facts = facts;
    this.#booked = new Set(booked.map(({ direction, id }) => htlcKey(direction, id)));
    this.#outputs = (data.outputs ?? []).filter(({ kind, state }) => kind !== 'no_output' && state !== 'unconfirmed');
  }

  /** Returns what the outputs that are unspent after a block hold for us. */
  heldMsat(height: number): Msat {
    const unspent = this.#outputs.filter((row) => row.blockHeight <= height && !isBy(height, row.spend?.blockHeight));
    return sumOf(unspent.map((row) => this.#valueMsat(row)));
  }

  entries(): ChainEntry[] {
    const children = new Map(this.#outputs.flatMap((row) => (row.parent ? [[outpointKey(row.parent), row]] : [])));
    return [
      ...this.#closeEntries(),
      ...this.#outputs.flatMap((row) =>
        this.#spendEntries(row, row.outpoint && children.get(outpointKey(row.outpoint))),
      ),
    ];
  }

  /** Explains why the closing transaction has less for us than our share, or more. */
  #closeEntries(): ChainEntry[] {
    const { data, htlcs } = this.#channel;
    const { outs } = this.#transaction;
    const { owns } = this.#facts;
    const isMutual = isMutualClose(data, this.#transaction);
    const isOurs = (script: Uint8Array): boolean =>
      equals(script, data.localShutdownScript) ||
      (owns(script) && !equals(script, data.remoteShutdownScript ?? new Uint8Array()));
    const payouts = (isMutual ? outs : [])
      .filter(({ script }) => isOurs(script))
      .map(({ script, value }) => this.#entry(owns(script) ? 'channelClose' : 'withdrawal', -toMsat(value)));
    const made = this.#outputs.filter(({ parent }) => parent === undefined);
    const gotMsat = sumOf([...made.map((row) => this.#valueMsat(row)), ...payouts.map((each) => -each.amountMsat)]);
    const lackMsat = this.shareMsat - gotMsat;
    const anchors = isMutual || !data.isOpener ? [] : outs.filter(({ value }) => value === ANCHOR_SAT).slice(0, 2);
    const feeSat: Sat = ownFeeOf(data, this.#transaction) + ANCHOR_SAT * BigInt(anchors.length);
    if (data.ending?.perCommitmentSecret !== undefined && !isMutual) {
      const lostMsat = toMsat(sumOf(unexplainedOutputs(data).map(({ amountSat }) => amountSat)));
      return [
        this.#entry('closeFee', -toMsat(feeSat)),
        this.#entry('penalty', toMsat(feeSat) - lackMsat + lostMsat),
        this.#entry('penaltyLoss', -lostMsat),
      ];
    }
    // The transaction's fee includes the peer's dust, which has cost us nothing.
    const feeMsat = toMsat(maxOf(0n, minOf(feeSat, toSatFloor(lackMsat))));
    const restMsat = feeMsat - lackMsat;
    // The rest is booked only as far as dust can explain it. Any more shows as a remainder of the channel.
    const dustLimitSat = maxOf(
      data.local.dustLimitSatoshis,
      maxOf(data.remote?.dustLimitSatoshis ?? 0n, CLOSING_DUST_SAT),
    );
    const withOutput = new Set(made.flatMap(({ kind, htlc }) => (kind === 'htlc' && htlc ? [keyOf(htlc)] : [])));
    const trimmed = htlcs.filter(({ details }) => !withOutput.has(keyOf(details)));
    const mostMsat = toMsat(dustLimitSat + 1n) + sumOf(trimmed.map(({ details }) => details.amountMsat));
    const isExplained = !data.isRecovered && -mostMsat <= restMsat && restMsat <= mostMsat;
    const kind = -toMsat(dustLimitSat) <= restMsat && restMsat <= 0n ? 'dust' : 'htlcOnChain';
    return [this.#entry('closeFee', -feeMsat), this.#entry(kind, isExplained ? restMsat : 0n), ...payouts];
  }

  /** `child` is the output of the HTLC transaction that spends the row's output. It stays in the channel's account. */
  #spendEntries(row: OutputRow, child: OutputRow | undefined): ChainEntry[] {
    const { kind, spend = this.#unseenSpend(row), amountSat } = row;
    if (spend === undefined) return [];
    const at = { reference: displayTxid(spend.txid), blockHeight: spend.blockHeight };
    const isRevoked = kind.startsWith('revoked');
    // Anybody may take an old anchor, and a stranger with the revocation key makes a penalty that looks like ours.
    const paysUs = this.#facts.wallet.has(at.reference) || (isRevoked && this.#facts.paysCold(at.reference));
    const isTaken = kind === 'anchor' || isRevoked ? paysUs : spend.by === 'us';
    const childMsat = toMsat(child?.amountSat ?? 0n);
    const gainMsat = (isTaken ? toMsat(amountSat) : childMsat) - this.#valueMsat(row);
    const isRounding = toSatFloor(gainMsat) === 0n;
    const why = kind === 'anchor' ? this.#anchorKind() : isRevoked ? 'penalty' : isRounding ? 'dust' : 'htlcOnChain';
    return [
      this.#entry(why, gainMsat, at),
      ...(isTaken ? [this.#entry('sweep', childMsat - toMsat(amountSat), at)] : []),
    ];
  }

  /** An anchor that this node takes refunds a fee only if it paid for the anchor. A shared anchor consists of dust. */
  #anchorKind(): EntryKind {
    const { data } = this.#channel;
    return data.isOpener && formatRulesOf(data).anchors === 'each' ? 'closeFee' : 'dust';
  }

  #unseenSpend(row: OutputRow): OutputSpend | undefined {
    const txid = untrackedCpfpOf(row, this.#facts.history);
    const blockHeight = txid && this.#facts.wallet.get(txid)?.blockHeight;
    return txid && blockHeight ? { txid: txidOf(txid), blockHeight, by: 'us' } : undefined;
  }

  /** An HTLC is its offerer's until it is booked. An anchor counts for nothing until we take it. */
  #valueMsat({ kind, htlc, amountSat }: OutputRow): Msat {
    if (kind !== 'htlc' || htlc === undefined) return kind === 'anchor' ? 0n : toMsat(amountSat);
    return this.#booked.has(keyOf(htlc)) === (htlc.direction === 'received') ? htlc.amountMsat : 0n;
  }

  #entry(kind: EntryKind, amountMsat: Msat, at = this.close): ChainEntry {
    return { kind, amountMsat, account: this.#channel.account, counterparty: this.#channel.peer, ...at };
  }
}

const keyOf = ({ direction, id }: Pick<OutputHtlc, 'direction' | 'id'>): string => htlcKey(direction, id);

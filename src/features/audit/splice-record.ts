import { negotiated } from '../../../machines/channel/context.ts';
import type { ChannelData, Funding } from '../../../machines/channel/data.ts';
import { firstContributions } from '../../../machines/channel/dual-funding/funding-views.ts';
import { onSpentFunding } from '../../../machines/channel/resolution/found-splices.ts';
import { attemptsOf, isDualFundingPending } from '../../../machines/channel/splice/attempts.ts';
import { capacityAfter, feeOf, shortChannelIdOf, spliceNamed } from '../../../machines/channel/splice/funding-views.ts';
import type { Splice } from '../../../machines/channel/splice/splice-data.ts';
import { isSameOutpoint } from '../../../machines/interactive/construction.ts';
import { formatScid } from '../../../protocols/gossip/short-channel-id.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import type { DisplayTxid, Sat } from '../../../protocols/units.ts';
import type { ReplayStep } from '../../lightning/channels/replay.ts';
import { isPeerProven } from './gossip.ts';
import { NO_GOSSIP, type AuditHeader } from './header.ts';

/** Describes a funding in a report. Amounts are decimal strings, and a contribution that takes money out is negative. */
export interface AuditedFunding {
  readonly outpoint: string;
  readonly shortChannelId?: string;
  readonly status: FundingStatus;
  readonly capacitySat: string;
  readonly nodeContributionSat: string;
  readonly peerContributionSat: string;
  /** The node paid this part of the fee of a splice or a dual funding. */
  readonly nodeFeeSat?: string;
  /** The transaction was complete in this entry. It is absent if the file begins later. */
  readonly sequence?: number;
}

const numSplicesOf = ({ formerFundings = [] }: ChannelData): number => formerFundings.length;

/** A channel that has lost its state does not know the contributions to the attempt that has confirmed. */
const isDualFunded = ({ dualFunding, isRecovered }: ChannelData): boolean => dualFunding !== undefined && !isRecovered;

/** Notes what a journal proves about its splices and its dual funding, entry by entry, after the replay has accepted each. */
export class SpliceRecord {
  #data: ChannelData | undefined;
  /** So many splices lie before the file's first entry. */
  #numEarlier = 0;
  /** The file begins after a dual-funded channel has settled on its funding. */
  #wasFundedEarlier = false;
  #wasAnnounced = false;
  #wasUndone = false;
  readonly #sequences = new Map<DisplayTxid, number>();
  /** These became the funding although the journal lacks the peer's tx_signatures. */
  readonly #unsigned = new Set<DisplayTxid>();

  take({ entry, before }: ReplayStep, data: ChannelData): void {
    this.#data = data;
    if (before === undefined) {
      this.#numEarlier = numSplicesOf(data);
      this.#wasFundedEarlier = isDualFunded(data) && !isDualFundingPending(data);
      return;
    }
    const added = attemptsOf(data).length > attemptsOf(before).length ? attemptsOf(data).at(-1) : undefined;
    const numLocked = numSplicesOf(data) - numSplicesOf(before);
    if (added !== undefined && numLocked === 0) this.#sequences.set(displayTxid(added.funding.txid), entry.sequence);
    if (numLocked < 0 && before.unlockedSplice === undefined) this.#wasUndone = true;
    if (numLocked <= 0 || data.funding === undefined) return;
    const { txid } = data.funding;
    if (spliceNamed(before, txid)?.remoteSignatures === undefined) this.#unsigned.add(displayTxid(txid));
    this.#wasAnnounced ||= isPeerProven(NO_GOSSIP, negotiated(before));
  }

  /**
   * The peer's node key has signed the announcement of a former funding. That also proves the later funding keys, since
   * each signs the splice that names the next. It does not prove those from before the file, to which a reorg may lead.
   */
  get wasPeerProven(): boolean {
    return this.#wasAnnounced && this.#data !== undefined && numSplicesOf(this.#data) >= this.#numEarlier;
  }

  /** Returns what the splices have changed of the header's facts, or undefined if none has. */
  get present(): Pick<AuditHeader, 'funding' | 'fundingSatoshis' | 'remote'> | undefined {
    const data = this.#data;
    if (data === undefined || (data.formerFundings ?? data.foundSplices) === undefined) return undefined;
    const { funding, fundingSatoshis, remote } = onSpentFunding(data);
    return funding && remote && { funding, fundingSatoshis, remote };
  }

  /** True unless the opener alone funded the channel and it was never spliced. */
  get hasContributions(): boolean {
    return this.#data !== undefined && (isDualFunded(this.#data) || this.fundings.length > 1);
  }

  get fundings(): AuditedFunding[] {
    return (this.#data === undefined ? [] : fundingLineOf(this.#data)).map((each) => {
      const { funding, shortChannelId, status, localFeeSat } = each;
      const txid = displayTxid(funding.txid);
      const sequence = this.#sequences.get(txid);
      return {
        outpoint: `${txid}:${funding.outputIndex}`,
        ...(shortChannelId !== undefined && { shortChannelId: formatScid(shortChannelId) }),
        status,
        capacitySat: each.capacitySat.toString(),
        nodeContributionSat: each.localContributionSat.toString(),
        peerContributionSat: each.remoteContributionSat.toString(),
        ...(localFeeSat !== undefined && { nodeFeeSat: localFeeSat.toString() }),
        ...(sequence !== undefined && { sequence }),
      };
    });
  }

  /** Returns the facts about the funding outputs that the file cannot prove. */
  get notChecked(): string[] {
    const earlier = this.#numEarlier === 1 ? 'the splice' : `the ${this.#numEarlier} splices`;
    const data = this.#data;
    if (data === undefined) return [];
    return [
      isDualFunded(data) &&
        "that the inputs of the dual-funded transaction exist, and that the peer's witnesses for its own inputs are valid",
      isDualFundingPending(data) &&
        data.localSignatures === undefined &&
        'the contributions and the balances: the two sides have not signed a funding transaction yet',
      this.#wasFundedEarlier &&
        "who contributed what to the dual funding, and its fee: that lies before the first entry. Compare with the peer's own export",
      !isDualFundingPending(data) &&
        this.fundings.length > 1 &&
        "that the splices are confirmed, that their inputs exist, and that the peer's witnesses for its own inputs are valid",
      this.#numEarlier > 0 &&
        `${earlier} before the first entry, and so that the current funding output descends from the one that opened the channel: the chain shows that, and the peer's own export the contributions`,
      ...[...this.#unsigned].map(
        (txid) =>
          `that the peer signed the splice ${txid}: the file lacks its tx_signatures. Unless that transaction is confirmed, the author of the file could have invented it, with the peer's new funding key and all that this key signs`,
      ),
      data.foundSplices !== undefined &&
        "who contributed what to the splices that the node found on chain after it had lost state, and that a new funding key in them is the peer's",
      this.#wasUndone && 'the balances after a reorg removed a locked splice: the peer has not signed them',
    ].filter((fact) => fact !== false);
  }
}

// Lists the funding outputs of a channel from its opening on.

/** The last three are those of attempts that may still lose. A `signing` one lacks the peer's tx_signatures. */
export type FundingStatus = 'former' | 'current' | 'signing' | 'pending' | 'confirmed';

interface ListedFunding {
  readonly funding: Funding;
  readonly shortChannelId: bigint | undefined;
  readonly status: FundingStatus;
  readonly capacitySat: Sat;
  /** Each side added this to the channel, or took it out if it is negative. */
  readonly localContributionSat: Sat;
  readonly remoteContributionSat: Sat;
  /** This node paid this part of the fee of a splice or a dual funding. */
  readonly localFeeSat: Sat | undefined;
}

/** Returns the previous funding outputs, the current one, and the attempts that compete to become the next. */
function fundingLineOf(data: ChannelData): ListedFunding[] {
  const { funding, formerFundings = [], dualFunding } = data;
  if (funding === undefined) return [];
  const first = firstContributions(data);
  const locked = (isDualFundingPending(data) ? [] : [...formerFundings, { ...data, funding }]).map(
    (each, place): ListedFunding => {
      const spent = formerFundings[place - 1];
      return {
        funding: each.funding,
        shortChannelId: each.shortChannelId,
        status: place < formerFundings.length ? 'former' : 'current',
        capacitySat: each.fundingSatoshis,
        localContributionSat: spent?.localContributionSat ?? first.localSat,
        remoteContributionSat: spent?.remoteContributionSat ?? first.remoteSat,
        localFeeSat: (spent ?? dualFunding)?.localFeeSat,
      };
    },
  );
  // The row keeps its splices after another transaction has spent the funding, for the case of a reorg.
  const attempts = isDualFundingPending(data)
    ? openingsOf(data)
    : data.fundingSpend === undefined
      ? attemptsOf(data)
      : [];
  const pending = attempts.map((splice): ListedFunding => ({
    funding: splice.funding,
    shortChannelId: shortChannelIdOf(splice),
    status: statusOf(splice),
    capacitySat: capacityAfter(data, splice),
    localContributionSat: splice.contribution.amountSat,
    remoteContributionSat: splice.remoteContributionSat,
    localFeeSat: feeOf(splice.contribution),
  }));
  return [...locked, ...pending];
}

/** The confirmation of the confirmed attempt is in the row. */
const openingsOf = (data: ChannelData): Splice[] =>
  attemptsOf(data).map((each) =>
    isSameOutpoint(each.funding, data.funding) ? { ...each, confirmation: data.confirmation } : each,
  );

function statusOf({ confirmation, remoteSignatures }: Splice): FundingStatus {
  if (confirmation !== undefined) return 'confirmed';
  return remoteSignatures === undefined ? 'signing' : 'pending';
}

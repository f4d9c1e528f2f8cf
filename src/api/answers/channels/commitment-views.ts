import {
  localCommitment,
  remoteCommitment,
  type CommitmentRequest,
} from '../../../../machines/channel/commitments/requests.ts';
import { negotiated, type PerCommitmentPoint } from '../../../../machines/channel/context.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import {
  buildCommitment,
  type CommitmentOutput,
  type CommitmentParameters,
} from '../../../../machines/commitment/commitment-transaction.ts';
import { FORMATS } from '../../../../machines/commitment/formats.ts';
import type { CommitmentHtlc } from '../../../../machines/commitment/spec.ts';
import type { Side } from '../../../../machines/htlc/htlc-states.ts';
import type { HtlcRows } from '../../../../machines/htlc/htlc-table.ts';
import { displayTxid, hexOf } from '../../../../protocols/hex.ts';
import type { Output } from '../../contract.ts';
import { blocks } from '../closing/pending-view.ts';

type Commitments = NonNullable<Output<'channel'>['commitments']>;
type CommitmentView = Commitments['local'];
type OutputView = CommitmentView['outputs'][number];

/** The latest commitments of both peers, as they would go to the chain; undefined until both first ones are signed. */
export function commitmentsOf(
  data: ChannelData,
  htlcs: HtlcRows,
  localPoint: PerCommitmentPoint,
): Commitments | undefined {
  if (data.localSignatures === undefined || data.remoteCurrentPoint === undefined) return undefined;
  const channel = negotiated(data);
  return {
    local: commitmentView(localCommitment(channel, htlcs, localPoint, 'latest'), 'local'),
    remote: commitmentView(remoteCommitment(channel, htlcs), 'remote'),
  };
}

function commitmentView({ parameters, commitmentNumber, keys, spec }: CommitmentRequest, owner: Side): CommitmentView {
  const built = buildCommitment(parameters, commitmentNumber, keys, spec);
  return {
    commitmentNumber,
    feeratePerKw: spec.feeratePerKw,
    toLocalMsat: spec.toLocalMsat,
    toRemoteMsat: spec.toRemoteMsat,
    numOfferedHtlcs: spec.htlcs.filter(({ direction }) => direction === 'offered').length,
    numReceivedHtlcs: spec.htlcs.filter(({ direction }) => direction === 'received').length,
    txid: displayTxid(built.txid),
    feeSat: built.feeSatoshis,
    numTrimmed: built.trimmedHtlcs.length,
    outputs: built.outputs.map((output) => outputView(output, owner, parameters)),
  };
}

function outputView(output: CommitmentOutput, owner: Side, parameters: CommitmentParameters): OutputView {
  const { index, amountSat } = output;
  const words = wordsOf(output, owner, parameters);
  if (output.kind !== 'htlc') return { index, kind: output.kind, amountSat, words };
  const { direction, id, paymentHash, cltvExpiry } = output.htlc;
  const kind = direction === 'offered' ? 'offered_htlc' : 'received_htlc';
  return { index, kind, amountSat, words, htlcId: id, paymentHash: hexOf(paymentHash), cltvExpiry };
}

interface Party {
  readonly name: string;
  readonly whose: string;
  readonly its: string;
}

const parties: Readonly<Record<Side, Party>> = {
  local: { name: 'we', whose: 'ours', its: 'our' },
  remote: { name: 'the peer', whose: "the peer's", its: 'its' },
};

/** Explains an output's script from this node's point of view: BOLT 3, "Commitment Transaction Outputs". */
function wordsOf(output: CommitmentOutput, side: Side, { format, toSelfDelay }: CommitmentParameters): string {
  const owner = parties[side];
  const other = parties[side === 'local' ? 'remote' : 'local'];
  const byRevocation = `with the revocation secret ${other.name} can spend it at once`;
  switch (output.kind) {
    case 'to_local':
      return `${owner.whose}: ${owner.name} can spend it after ${blocks(toSelfDelay)}; ${byRevocation}`;
    case 'to_remote':
      return `${other.whose}: ${other.name} can spend it ${FORMATS[format].outputDelay === 0 ? 'at once' : 'after 1 block'}`;
    case 'local_anchor':
      return `${owner.whose}, for fee bumping by CPFP: ${owner.name} can spend it at once, anybody after 16 blocks`;
    case 'remote_anchor':
      return `${other.whose}, for fee bumping by CPFP: ${other.name} can spend it at once, anybody after 16 blocks`;
    case 'shared_anchor':
      return 'shared, for paying the fee by CPFP: anybody can spend it at once';
    case 'htlc':
      return `${htlcWords(output.htlc, owner, other, toSelfDelay)}; ${byRevocation}`;
  }
}

/**
 * Explains who can take an HTLC's output. The owner of the commitment needs an HTLC transaction, which both peers have
 * signed and whose output the owner can spend only after a delay.
 */
function htlcWords({ direction, cltvExpiry }: CommitmentHtlc, owner: Party, other: Party, delay: number): string {
  const rests = `whose output is locked for ${blocks(delay)}`;
  return direction === 'offered'
    ? `${other.name} can claim it with the preimage; from height ${cltvExpiry} ${owner.name} can claim it with ` +
        `${owner.its} HTLC-timeout transaction, ${rests}`
    : `${owner.name} can claim it with the preimage and ${owner.its} HTLC-success transaction, ${rests}; from height ` +
        `${cltvExpiry} ${other.name} can reclaim it`;
}

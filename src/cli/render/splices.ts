/** Renders splices and dual-funded opens for people. */
import type { Sat } from '../../../protocols/units.ts';
import { formatSat } from '../../common/amounts.ts';
import { perVbyte } from '../../common/feerates.ts';
import { list, section, table } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';
import { satCell } from './cells.ts';

type Channel = Output<'channel'>;
type PendingSplice = NonNullable<Channel['splice']>;

export function renderBegunSplice(splice: Output<'spliceIn'>): string {
  const facts = list({
    channel: splice.channelId,
    txid: splice.txid,
    amount: formatSat(splice.amountSat),
    to: splice.address,
    fee: formatSat(splice.feeSat),
    'new capacity': formatSat(splice.capacitySat),
    warning: splice.warning,
  });
  return `${facts}\n\nThe channel has its new size once the splice is locked. \`runnel pending\` shows its progress.`;
}

/** Says in a few words, for a column, what a splice does and how far it is. */
export function spliceNote(splice: PendingSplice): string {
  const { state, localChangeSat, remoteChangeSat, confirmations, confirmationsNeeded } = splice;
  const progress = state === 'signing' || state === 'locking' ? state : `${confirmations}/${confirmationsNeeded}`;
  return `splice ${withSign(localChangeSat + remoteChangeSat)}, ${progress}`;
}

const withSign = (changeSat: Sat): string => `${changeSat > 0n ? '+' : ''}${formatSat(changeSat)}`;

const unlessZero = (changeSat: Sat): string | undefined => (changeSat === 0n ? undefined : withSign(changeSat));

export function renderSplice(splice: PendingSplice): string {
  const facts = list({
    progress: splice.text,
    'our balance': unlessZero(splice.localChangeSat),
    "peer's balance": unlessZero(splice.remoteChangeSat),
    'our fee': formatSat(splice.ownFeeSat),
    'to fee-bump': bumpCommand(splice),
  });
  return `${facts}\n\n${renderAttempts(splice, splice.confirmations)}`;
}

export const contributionFacts = (funding: Channel['dualFunding']): Parameters<typeof list>[0] => ({
  'our contribution': satCell(funding?.localContributionSat),
  "peer's contribution": satCell(funding?.remoteContributionSat),
  'our funding fee': satCell(funding?.ownFeeSat),
});

type Attempts = Pick<PendingSplice, 'txid' | 'attempts' | 'leastFeeratePerKw'>;

export const bumpCommand = ({ txid, leastFeeratePerKw }: Attempts): string | undefined =>
  leastFeeratePerKw === undefined
    ? undefined
    : `runnel bumpfee ${txid.slice(0, 16)} --feerate ${Math.ceil(leastFeeratePerKw / 250)}sat/vB`;

export function renderAttempts({ txid, attempts }: Attempts, confirmations: number | undefined): string {
  const rows = attempts.map((attempt) => [
    attempt.txid,
    perVbyte(attempt.feeratePerKw),
    satCell(attempt.feeSat),
    attempt.txid === txid ? confirmations : undefined,
  ]);
  return table(['ATTEMPT', 'FEERATE', 'FEE', 'CONFIRMATIONS'], rows, '');
}

export const renderPendingSplices = (splices: NonNullable<Output<'pending'>['splices']>): string[] =>
  splices.map((splice) => {
    const { shortChannelId, channelId, alias, nodeId } = splice;
    const title = `channel ${shortChannelId ?? channelId.slice(0, 16)} with ${alias ?? nodeId.slice(0, 12)}: splice`;
    return section(title, renderSplice(splice));
  });

/** Each row also says what the splice did that replaced the funding. */
export const renderFormerFundings = (replaced: NonNullable<Channel['formerFundings']>): string =>
  table(
    ['SHORT ID', 'CAPACITY', 'OUR CHANGE', "PEER'S CHANGE", 'OUR FEE', 'FUNDING'],
    replaced.map((each) => [
      each.shortChannelId,
      formatSat(each.capacitySat),
      formatSat(each.localChangeSat),
      formatSat(each.remoteChangeSat),
      formatSat(each.ownFeeSat),
      each.fundingOutpoint,
    ]),
    'none',
  );

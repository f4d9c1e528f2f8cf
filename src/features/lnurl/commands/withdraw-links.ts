/** Renders withdraw links for people. */
import { DESCRIPTION_WIDTH, SHOWN_DIGITS, withTotal } from '../../../cli/render/payments.ts';
import { formatMsat } from '../../../common/amounts.ts';
import { cut, list, table, time } from '../../../common/text.ts';
import type { Output } from '../../all/contract.ts';

type Link = Output<'revokewithdrawlink'>;

const usesOf = ({ paid, uses, inFlight }: Link): string =>
  `${paid} of ${uses}${inFlight === 0 ? '' : `, and ${inFlight} in flight`}`;

export const renderWithdrawLink = (link: Link): string =>
  list({
    link: link.status === 'open' || link.status === 'paying' ? link.link : undefined,
    id: link.linkId.slice(0, SHOWN_DIGITS),
    status: link.status,
    amount: formatMsat(link.amountMsat),
    'max fee': formatMsat(link.maxFeeMsat),
    'uses paid': usesOf(link),
    'refund of': link.refundOf,
    description: link.description,
    label: link.label,
    'made by token': link.tokenId,
    expires: time(link.expiresAt),
    problem: link.problem,
  });

export const renderNewWithdrawLink = (link: Link): string =>
  `${renderWithdrawLink(link)}\n\nAnyone with this link can claim the money, so give it only to the ${link.uses === 1 ? 'payee' : 'payees'}.`;

/** A link does not fit a table, so a list of one shows all of it. */
export function renderWithdrawLinks({ links, total }: Output<'withdrawlinks'>): string {
  if (total === 1 && links[0] !== undefined) return renderWithdrawLink(links[0]);
  const rows = links.map((link) => [
    link.linkId.slice(0, SHOWN_DIGITS),
    link.status,
    formatMsat(link.amountMsat),
    usesOf(link),
    time(link.expiresAt),
    cut(link.description, DESCRIPTION_WIDTH),
    link.label,
  ]);
  const titles = ['LINK ID', 'STATUS', 'AMOUNT', 'USES PAID', 'EXPIRES', 'DESCRIPTION', 'LABEL'];
  const none = 'No such links; `runnel withdrawlink create <amount in sat>` makes one.';
  return withTotal(table(titles, rows, none), rows.length, total);
}

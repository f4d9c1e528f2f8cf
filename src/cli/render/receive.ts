import { formatMsat } from '../../common/amounts.ts';
import { formatPrice } from '../../common/currencies.ts';
import { list, time } from '../../common/text.ts';
import type { Output } from '../../features/all/contract.ts';
import { renderRate } from './rates.ts';

export const renderReceive = (made: Output<'receive'>): string =>
  list({
    link: made.uri,
    amount: made.amountMsat === undefined ? 'any' : formatMsat(made.amountMsat),
    price: made.price && formatPrice(made.price),
    rate: made.price && renderRate(made.price),
    description: made.description,
    label: made.label,
    address: made.address,
    'payment hash': made.paymentHash,
    'no offer': made.offerProblem,
    expires: time(made.expiresAt),
  });

/** The whole text can be pasted into a zone file, where a semicolon begins a comment. */
export const renderDnsRecord = ({ record, offerId }: Output<'dnsrecord'>): string =>
  [
    '; Add this record to a zone that is signed with DNSSEC.',
    `; \`runnel offers ${offerId.slice(0, 16)}\` shows what it has received.`,
    record,
  ].join('\n');

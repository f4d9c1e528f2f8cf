/** Makes the parts of payment links. Without an amount, a code leaves it to the payer. */
import { bech32 } from '@scure/base';
import { encodePrefix } from '../../../../protocols/invoice/prefix.ts';
import { writeOffer } from '../../../../protocols/offer/offer.ts';
import type { Msat } from '../../../../protocols/units.ts';
import { coffee } from '../../protocols/offer/samples.ts';

export const ADDRESS = 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080';

/** The invoice has a checksum, but no fields and no signature. */
export const invoiceFor = (amountMsat?: Msat): string =>
  bech32.encode(encodePrefix('bcrt', amountMsat), Array<number>(120).fill(0), false);

const { offerAmount: _, ...anyAmount } = coffee;

export const offerFor = (offerAmount?: bigint, offerCurrency?: string): string =>
  writeOffer({ ...anyAmount, ...(offerAmount && { offerAmount }), ...(offerCurrency && { offerCurrency }) });

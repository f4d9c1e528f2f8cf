/** Words the terms of a liquidity provider, which invoices show too. */
import { harmless } from '../../../protocols/harmless-text.ts';
import { BLOCKS_A_DAY, type Msat } from '../../../protocols/units.ts';
import { formatMsat } from '../../common/amounts.ts';
import { counted, cut } from '../../common/text.ts';
import type { Output } from '../../features/all/contract.ts';

const NAME_WIDTH = 20;

export const providerName = ({ alias, provider }: { alias?: string | undefined; provider: string }): string =>
  alias === undefined ? provider.slice(0, 16) : `${harmless(cut(alias, NAME_WIDTH))} (${provider.slice(0, 8)})`;

export const blocksText = (blocks: number): string =>
  blocks < 2 * BLOCKS_A_DAY ? counted(blocks, 'block') : `${Math.round(blocks / BLOCKS_A_DAY)} days`;

export const feeText = (minMsat: Msat, feePpm = 0): string =>
  `${feePpm === 0 ? '' : `${feePpm / 10_000}%, at least `}${formatMsat(minMsat)}`;

export const jitNote = (jit: NonNullable<Output<'invoice'>['jit']>): string =>
  `The payment buys a channel from ${providerName(jit)}, leased for ${blocksText(jit.leaseBlocks)}. The LSP deducts ${feeText(jit.priceMsat, jit.feePpm)}.\n`;

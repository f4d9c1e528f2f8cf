/** The commands that buy inbound liquidity. */
import { commands } from '../../cli/command.ts';
import { exitStatus, NotDoneError } from '../../cli/exit.ts';
import { showing } from '../../cli/follow.ts';
import type { Output } from '../all/contract.ts';
import { renderLiquidityPurchase, renderLiquidityPurchases, renderQuotes } from './commands/text.ts';

/** Throws unless the channel is there, so that a script can rely on the exit status. */
function checkPurchase({ state, text }: Output<'liquidityBuy'>): void {
  if (state === 'leased' || state === 'ended') return;
  if (state === 'ordered')
    throw new NotDoneError(exitStatus.inFlight, 'order_under_way', text, 'pay its invoice with any wallet');
  throw new NotDoneError(
    exitStatus.failed,
    'channel_not_bought',
    text,
    '`runnel liquidity quotes` shows other providers',
  );
}

export const buying = commands({
  topic: { word: 'liquidity', title: 'Inbound liquidity', after: 'splicing' },
  groups: { liquidity: 'Buy and sell inbound liquidity' },
  entries: {
    liquidityQuotes: {
      text: renderQuotes,
      answer: ({ client, progress, input }) =>
        showing(progress, 'asking providers …', () => client.liquidityQuotes(input)),
    },
    liquidityBuy: {
      text: renderLiquidityPurchase,
      answer: async (call) => (await import('./commands/buy.ts')).buyLiquidity(call),
      after: checkPurchase,
    },
    liquidityPurchases: { text: renderLiquidityPurchases },
  },
});

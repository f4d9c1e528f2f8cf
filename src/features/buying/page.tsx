import type { Page } from '../../web/dashboard/ui/pages.ts';

export const buying: Page = {
  view: 'liquidity',
  section: 'Channels',
  title: 'Inbound liquidity',
  notForForeign: true,
  load: async () => (await import('./page/liquidity.tsx')).LiquidityPage,
};

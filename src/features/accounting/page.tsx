import type { Page } from '../../web/dashboard/ui/pages.ts';

export const accounting: Page = {
  view: 'income',
  section: 'Income',
  title: 'Income and fees',
  isFirst: true,
  notForForeign: true,
  load: async () => (await import('./page/income.tsx')).Income,
};

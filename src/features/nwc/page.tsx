import type { Page } from '../../web/dashboard/ui/pages.ts';

export const nwc: Page = {
  view: 'connections',
  section: 'Apps',
  title: 'Wallet apps',
  isFirst: true,
  isForOwner: true,
  notInPlayground: true,
  notForForeign: true,
  load: async () => (await import('./page/connections.tsx')).Connections,
};

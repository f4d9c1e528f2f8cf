import type { Page } from '../../web/dashboard/ui/pages.ts';

export const webhooks: Page = {
  view: 'webhooks',
  section: 'Apps',
  title: 'Webhooks',
  isForOwner: true,
  notInPlayground: true,
  notForForeign: true,
  load: async () => (await import('./page/webhooks.tsx')).Webhooks,
};

import type { Output } from '../../api/contract.ts';

export const renderHandover = ({ leader }: Output<'handover'>): string =>
  `${leader} leads now, and this daemon is a standby.`;

export const renderConfirmation = ({ channelIds }: Output<'confirmstate'>): string =>
  channelIds.length === 0
    ? 'No channel was in doubt.'
    : ['These channels may be force closed again:', ...channelIds].join('\n');

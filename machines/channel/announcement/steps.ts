import { negotiated } from '../context.ts';
import { always, step } from '../stepping.ts';
import { announcementViolation } from './rules.ts';

export const announcementActions = {
  sendAnnouncement: always(({ data: { shortChannelId } }) =>
    shortChannelId === undefined
      ? {}
      : { data: { saidAnnouncement: true }, effects: [{ type: 'sendAnnouncementSignatures', shortChannelId }] },
  ),
  forgetBadAnnouncement: always(({ data }) =>
    data.remoteAnnouncement && announcementViolation(negotiated(data), data.remoteAnnouncement)
      ? { data: { remoteAnnouncement: undefined } }
      : {},
  ),
  forgetAnnouncement: always(() => ({ data: { remoteAnnouncement: undefined, saidAnnouncement: false } })),
  keepAnnouncement: step(
    'announcement_signatures',
    (_context, { shortChannelId, nodeSignature, bitcoinSignature }) => ({
      data: { remoteAnnouncement: { shortChannelId, nodeSignature, bitcoinSignature } },
    }),
  ),
  announce: always(({ data: { shortChannelId, remoteAnnouncement: remote } }) =>
    shortChannelId === undefined || remote === undefined
      ? {}
      : { effects: [{ type: 'announceChannel', shortChannelId, remote }] },
  ),
};

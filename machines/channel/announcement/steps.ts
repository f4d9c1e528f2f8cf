import { negotiated } from '../context.ts';
import { isBeforeEdition } from '../policy.ts';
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
  /** A peer that has seen the reorg first may have signed for the new place already, and does not sign again. */
  forgetAnnouncement: always(({ data: { remoteAnnouncement, shortChannelId }, environment: { policy } }) => {
    const isKept = remoteAnnouncement?.shortChannelId !== shortChannelId && !isBeforeEdition(4, policy);
    return { data: { remoteAnnouncement: isKept ? remoteAnnouncement : undefined, saidAnnouncement: false } };
  }),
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

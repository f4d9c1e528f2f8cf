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
  /**
   * The peer's signatures are kept until `forgetBadAnnouncement` checks them. If the peer saw the reorg first, it may
   * already have signed the new short channel id (which can equal the old one), and it will not sign again.
   */
  forgetAnnouncement: always(({ environment: { policy } }) => ({
    data: { saidAnnouncement: false, ...(isBeforeEdition(4, policy) && { remoteAnnouncement: undefined }) },
  })),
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

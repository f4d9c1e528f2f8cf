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
   * Resets the announcement after a reorg, but keeps the peer's signatures because they may still be valid:
   * - The peer may have seen the reorg before we did, and already sent signatures for the new short channel id. The
   *   peer will not resend those signatures.
   * - The new short channel id may equal the old id.
   *
   * If the signatures turn out to be invalid, `forgetBadAnnouncement` drops them later.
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

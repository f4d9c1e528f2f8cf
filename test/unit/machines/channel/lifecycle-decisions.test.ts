import { describe } from 'vitest';
import { decisions } from '../../../harness/channel/decisions.ts';

const OFFLINE = '!connection.offline';
const REFUSED = 'stay: warnOfViolation dropOrFail';

describe('a channel that opens (BOLT 2, "Channel Establishment v1" and "Channel Establishment v2")', () => {
  // prettier-ignore
  decisions('lifecycle', [
    ['tells the peer why it gives up', 'opening.awaitingFunding', 'fail openingTimedOut fundingUnavailable', '', 'abandoned: sendError abandon'],
    ['begins a dual funding with a valid open_channel2', 'opening.idle', 'open_channel2', '!breaksRule', 'opening.fundingTogether: noteOpenChannel2 tellTermsAgreed'],
    ['begins it with a valid accept_channel2', 'opening.awaitingAcceptance', 'accept_channel2', '!breaksRule', 'opening.fundingTogether: noteAcceptChannel2 tellTermsAgreed'],
    ['takes a tx_abort as the refusal of open_channel2', 'opening.awaitingAcceptance', 'tx_abort', 'isDualFundingPending', 'stay: echoAbort failOnPeerError'],
    ['sends channel_ready at the minimum depth', 'confirming', 'fundingDepth', `isDeepEnough ${OFFLINE}`, 'confirming.depth.deep: noteDepth noteReady sendReady'],
    ['keeps channel_ready for the next connection while offline', 'confirming', 'fundingDepth', 'isDeepEnough connection.offline', 'confirming.depth.deep: noteDepth noteReady'],
    ['sends channel_ready at once if it is zero-conf', 'confirming.depth.shallow', 'always', 'isZeroConf', 'confirming.depth.waived: noteReady sendReady'],
    ['is usable after both channel_ready while the peer is online', 'confirming', 'done', OFFLINE, 'normal: settleOnFunding tellUsable'],
    ['may close before it is ready, unless it is dual-funded', 'confirming', 'close', '!isDualFundingPending', 'shuttingDown.requested: noteClose volunteer'],
    ['gets a missing alias while the peer can hear of it', 'confirming normal', 'giveAlias', `hasNoAlias ${OFFLINE}`, 'stay: giveAlias'],
    ['is abandoned with an error if the funding output is not the agreed one', 'confirming normal', 'fundingDepth', 'paysSomethingElse', 'abandoned: sendError abandon'],
    ['is abandoned with an error after a double spend', 'confirming', 'fundingDoubleSpent', 'isUnconfirmed', 'abandoned: sendError abandon'],
    ['is forgotten if it never confirms, unless it holds our money on trust', 'confirming normal', 'fundingTimedOut', 'isUnconfirmed !holdsTrustedMoney', 'abandoned: abandon'],
    ['is forgotten even then once it has failed or closes', 'failed closing.mutual', 'fundingTimedOut', 'isUnconfirmed +holdsTrustedMoney', 'abandoned: abandon'],
    ['fails if an unconfirmed dual funding loses its UTXOs', 'confirming', 'fundingUnavailable', 'hasAttempt isUnconfirmed', 'stay: failUnfunded'],
  ]);
});

describe('an open channel (BOLT 2, "Normal Operation")', () => {
  // prettier-ignore
  decisions('lifecycle', [
    ['offers no HTLC while its funding transaction is missing', 'normal', 'addHtlc', 'announcement.missing', 'stay: refuseHtlcUnfunded'],
    ['offers no HTLC while a lock is deferred', 'normal', 'addHtlc', 'hasDeferredLock', 'stay: refuseHtlcUnfunded'],
    ['proposes a feerate only when it may send updates', 'normal', 'setFeerate', `mayProposeFeerate ${OFFLINE} !quiescence.paused !hasDeferredLock`, 'stay: proposeFeerate'],
    ['is unusable from our request to close', 'normal', 'close', '', 'shuttingDown.requested: noteClose volunteer tellUnusable'],
    ["is unusable from the peer's shutdown", 'normal', 'shutdown', '!breaksRule', 'shuttingDown.replying: receiveShutdown tellUnusable'],
    ["only reconnects for lnd's internal error", 'normal', 'error', 'saysInternalError', 'stay: disconnect dropConnection'],
    ['warns and disconnects for a message out of turn', 'normal', 'closing_sig', 'isPeerMessage', 'stay: warnOfUnexpected dropConnection'],
  ]);
});

describe('a cooperative close (BOLT 2, "Channel Close")', () => {
  // prettier-ignore
  decisions('lifecycle', [
    ['sends shutdown once all is signed and no splice is pending', 'shuttingDown.requested', 'always', `hasNothingToSign ${OFFLINE} !funding.pending`, 'shuttingDown.sent: sendShutdown'],
    ['negotiates a fee once no HTLC is left', 'shuttingDown.draining', 'always', `isDrained ${OFFLINE}`, 'negotiatingClose'],
    ['uses closing_complete if that was negotiated', 'shuttingDown.draining', 'always', `isDrained closesSimply ${OFFLINE}`, 'signingClose'],
    ['refuses an early closing_signed that breaks a rule', 'shuttingDown.draining', 'closing_signed', 'lacksOnlyFeerate breaksRule', REFUSED],
    ['agrees early if only a feerate is left to sign', 'shuttingDown.draining', 'closing_signed', 'lacksOnlyFeerate agreesOnFee', 'closing.mutual: agreeOnFee'],
    ["takes the owner's new feerate, and offers to pay", 'shuttingDown signingClose closing.simple', 'close', 'mayChangeFee', 'stay: noteClosingFeerate volunteer'],
    ["proposes the owner's new feerate while online", 'negotiatingClose', 'close', `mayChangeFee ${OFFLINE}`, 'stay: noteClosingFeerate openNegotiation'],
    ['proposes a new estimate while online', 'negotiatingClose', 'closingFeerate', `followsEstimate ${OFFLINE}`, 'stay: noteClosingFeerate openNegotiation'],
    ['begins again with shutdown on a new connection', 'negotiatingClose', 'reestablished', '', 'stay: sendShutdown openNegotiation'],
    ['goes on with closing_complete on a connection that has it', 'negotiatingClose signingClose', 'reestablished', 'closesSimply', 'signingClose.resuming: restartSigning sendShutdown'],
    ['sends closing_complete when it is to pay', 'signingClose.ready', 'always', `owesClose ${OFFLINE}`, 'signingClose.proposed: proposeClose'],
    ["signs the peer's first close however often it asks", 'signingClose.ready', 'closing_complete', '+asksTooOften !breaksRule', 'closing.simple.ready: signClose'],
    ['limits further RBF attempts', 'closing.simple.ready', 'closing_complete', '!asksTooOften', 'closing.simple.ready: signClose'],
    ['repeats its closing_signed on a new connection', 'closing.mutual', 'reestablished', '!closesSimply', 'stay: sendShutdown repeatClosingSigned'],
    ['is broadcast again after a restart', 'closing.mutual', 'restored', '', 'stay: rebroadcastFunding rebroadcastClosing'],
    ['has all its RBF attempts broadcast again after a restart', 'closing.simple', 'restored', '', 'stay: rebroadcastFunding rebroadcastCloses'],
    ['is broadcast again after a reorg', 'closing.mutual', 'fundingSpent', 'undoesSignedClose', 'closing.simple: noteSpend broadcastSpend'],
    ['must be signed again after a reorg if only the peer had it', 'closing.mutual', 'fundingSpent', 'undoesUnsignedClose', 'signingClose: noteSpend broadcastSpend'],
    ['may give way to a force close', 'closing.mutual closing.simple', 'fail', 'replacesMutualClose !lifecycle.closing.local', 'failed: noteFailure sendError broadcastCommitment'],
  ]);
});

describe('a channel that ends on chain (BOLT 5)', () => {
  // prettier-ignore
  decisions('lifecycle', [
    ['sends an error and broadcasts its commitment when it fails', 'normal', 'fail', '', 'failed: noteFailure sendError broadcastCommitment'],
    ['broadcasts nothing after data loss, and reconnects', 'normal', 'fallBehind', '', 'fallenBehind: noteFailure sendError disconnect'],
    ['broadcasts funding and commitment again after a restart', 'failed', 'restored', '', 'stay: rebroadcastFunding broadcastCommitment'],
    ['broadcasts a spend again that a reorg removed', 'closing.local', 'fundingSpent', 'isUnspent', 'stay: noteSpend broadcastSpend'],
    ['follows a cooperative close that it did not expect', 'normal', 'fundingSpent', 'isMutualClose', 'closing.mutual: noteSpend watchOutputs tellUnusable'],
    ['resolves its own commitment', 'failed', 'fundingSpent', 'isLocalCommitment', 'closing.local: noteSpend endOnChain'],
    ["resolves the peer's commitment", 'normal', 'fundingSpent', 'isCurrentRemoteCommitment', 'closing.remote.current: noteSpend endOnChain'],
    ["resolves the peer's next commitment", 'normal', 'fundingSpent', 'isNextRemoteCommitment', 'closing.remote.next: noteSpend endOnChain'],
    ['resolves a revoked commitment', 'normal', 'fundingSpent', 'isRevokedCommitment', 'closing.revoked: noteSpend endOnChain'],
    ['resolves a commitment from after its data loss', 'fallenBehind', 'fundingSpent', 'isFutureCommitment', 'closing.ahead: noteSpend endOnChain'],
    ['ends its HTLCs even for a spend that it cannot explain', 'normal', 'fundingSpent', '', 'closing.unknown: noteSpend endOnChain'],
    ['takes an unknown splice for data loss', 'normal', 'spliceFound', 'isFoundInBlock', 'fallenBehind: noteFoundSplice tellSplicedUnseen'],
    ['takes an unknown funding transaction for data loss', 'confirming', 'fundingFound', 'isLostFunding', 'fallenBehind: switchToFoundFunding tellFundedUnseen tellFirstDepth'],
    ['takes a supposed splice for a close once that is ruled out', 'fallenBehind', 'outputRuledOut', 'rulesOutSplice', 'stay: tellFundingSpent forgetFoundSplice'],
    ['force closes again when a reorg changes its funding output', 'closing.local', 'fundingChanged', 'hasLatestCommitment', 'failed: forgetResolution broadcastCommitment'],
    ['gives a late preimage to the output of its HTLC', 'closing.local', 'removeHtlc', '', 'stay: rememberRemoval tellPreimage'],
    ['repeats the outcomes of its HTLCs after a restart', 'closing.local', 'restored', '', 'stay: rebroadcastFunding repeatOutcomes'],
  ]);
});

describe('the connection of a channel (BOLT 2, "Message Retransmission")', () => {
  // prettier-ignore
  decisions('connection', [
    ["ends for an update after the peer's stfu", 'online', 'message', 'quiescence.paused.responder', 'stay: warnOfUnexpected dropConnection'],
    ['ends for another message within a batch', 'online', 'message', 'localCommitment.collecting isNoSignature', 'stay: warnOfUnexpected dropConnection'],
    ['ends for an update before channel_reestablish', 'reestablishing', 'message', '!mayPrecedeReestablish', 'stay: warnOfUnexpected dropConnection'],
    ['ends when an answer is overdue', 'online reestablishing', 'answerOverdue', '!isProposalOverdue', 'stay: disconnect dropConnection'],
    ['does not outlive a restart', 'online reestablishing', 'restored', '', 'offline: rollBackUnsigned repeatNotices'],
    ['undoes unsigned updates after a restart while offline too', 'offline', 'restored', '', 'stay: rollBackUnsigned repeatNotices'],
    ['begins with channel_reestablish once the channel is funded', 'offline', 'connected', 'isFunded !isMutualCloseConfirmed', 'reestablishing: noteFeatures sendReestablish'],
    ['begins with it while a dual funding is signed', 'offline', 'connected', 'hasAttempt', 'reestablishing: noteFeatures sendReestablish'],
    ['answers only channel_reestablish after a confirmed close', 'silent', 'message', 'isReestablish', 'reestablishing: sendReestablish deliver'],
    ['repeats no commitment once a closing fee is negotiated', 'reestablishing', 'channel_reestablish', 'lifecycle.negotiatingClose', 'stay: resumeRevocation tellReestablished'],
    ['repeats our commitment first if we revoked last', 'reestablishing', 'channel_reestablish', 'remoteCommitment.awaitingRevocation.revokedLast', 'stay: resumeSplice resumeCommitmentFirst tellReestablished'],
    ['repeats our revocation first otherwise', 'reestablishing', 'channel_reestablish', '!provesDataLoss !breaksRule', 'stay: resumeSplice resumeRevocationFirst tellReestablished'],
    ['carries the error at once in the first edition', 'refusing', 'connected', 'isFirstEdition hasChannelId !lifecycle.closing', 'stay: sendReestablish repeatError'],
    ['asks the peer to force close after data loss', 'refusing', 'connected', 'hasChannelId lifecycle.fallenBehind', 'stay: askToClose'],
  ]);
});

describe('quiescence (BOLT 2, "Channel Quiescence")', () => {
  // prettier-ignore
  decisions('quiescence', [
    ['is asked for only in an open channel with the feature', 'active', 'quiesce', `mayQuiesce ${OFFLINE} !lifecycle.shuttingDown`, 'paused.requested'],
    ["begins with the peer's stfu only in an open channel", 'active', 'stfu', 'asksForQuiescence !lifecycle.shuttingDown', 'paused.replying'],
    ['refuses an stfu that breaks a rule', 'active', 'stfu', 'breaksRule !lifecycle.shuttingDown', REFUSED],
    ['sends stfu once no update of ours is pending', 'paused.requested', 'always', `hasNoPendingUpdate !awaitsGap ${OFFLINE} !lifecycle.shuttingDown`, 'paused.sent: sendStfu'],
    ['answers stfu once no update of ours is pending', 'paused.replying', 'always', `hasNoPendingUpdate ${OFFLINE} !lifecycle.shuttingDown`, 'paused.responder: answerStfu'],
    ['has the opener as its initiator if both ask at once', 'paused.sent', 'stfu', 'asksForQuiescence !isOpener', 'paused.responder'],
    ['ends with the connection, unless a splice is being signed', 'paused.initiator', 'always', 'connection.offline !funding.signing', 'active'],
    ['ends by a disconnect when the channel shuts down', 'paused.initiator', 'always', 'lifecycle.shuttingDown !funding.signing', 'active: disconnectOnQuiescence dropConnection'],
    ['ends by a disconnect when it lasts too long', 'paused.initiator', 'quiescenceTimedOut', OFFLINE, 'stay: disconnectOnQuiescence dropConnection'],
  ]);
});

describe('announcement_signatures (BOLT 7)', () => {
  // prettier-ignore
  decisions('announcement', [
    ['are sent for a public, deep and open channel', 'shallow', 'always', `isAnnounced mayAnnounce ${OFFLINE} !lifecycle.shuttingDown !hasLockedSplice !funding.locked`, 'exchanging: forgetBadAnnouncement sendAnnouncement'],
    ['wait while a splice may be built', 'shallow', 'always', '+isAnnounced +mayAnnounce quiescence.paused knowsSplicing', 'nothing'],
    ['wait while a zero-conf channel is unconfirmed', 'shallow', 'always', 'isZeroConf isUnconfirmed', 'trusted'],
    ['are answered once on each connection', 'exchanging announced', 'announcement_signatures', '!hasSaidAnnouncement !lifecycle.shuttingDown', 'stay: keepAnnouncement sendAnnouncement'],
    ['are repeated when channel_reestablish asks for them', 'announced', 'channel_reestablish', 'connection.reestablishing asksForAnnouncement !lifecycle.shuttingDown', 'stay: sendAnnouncement'],
  ]);
});

describe("the peer's commitment_signed", () => {
  const TAKEN = 'stay: receiveCommitment tellRevocationSent';
  // prettier-ignore
  decisions('localCommitment', [
    ['is answered by a revocation while the channel takes updates', 'current outdated', 'commitment_signed', '!breaksRule !lifecycle.failed !funding.signing !funding.aborting', TAKEN],
    ['is taken after our tx_abort only if it signs a known funding output', 'outdated', 'commitment_signed', '+funding.aborting checksSplices signsKnownFunding !quiescence.paused', TAKEN],
    ['is refused if it breaks a rule', 'outdated', 'commitment_signed', 'breaksRule !funding.signing', REFUSED],
    ['is collected after start_batch', 'outdated', 'start_batch', 'startsBatch !lifecycle.failed', 'collecting: startBatch'],
    ['is collected only while the channel is online and takes updates', 'collecting', 'always', `${OFFLINE} !lifecycle.failed`, 'nothing'],
  ]);
});

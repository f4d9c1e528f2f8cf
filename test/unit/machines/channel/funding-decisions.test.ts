import { describe } from 'vitest';
import { decisions } from '../../../harness/channel/decisions.ts';

const RESPONDER = 'quiescence.paused.responder';
const INITIATOR = 'quiescence.paused.initiator';
const DUAL = 'isDualFundingPending lifecycle.confirming';
const REFUSED = 'stay: warnOfViolation dropOrFail';
const UNSIGNED = 'signing.awaitingCommitment signing.awaitingSignatures';

describe('a channel without an attempt under way (BOLT 2, "Channel Splicing")', () => {
  // prettier-ignore
  decisions('funding', [
    ['asks for quiescence to splice, if it is open, online and not quiescent', 'single pending', 'splice', `isRequestSound !connection.offline !lifecycle.shuttingDown !${RESPONDER}`, 'negotiating.requested: forgetEcho noteRequest askForQuiescence'],
    ['proposes an RBF attempt of a dual funding without quiescence', 'pending', 'splice', `${DUAL} isRequestSound !connection.offline`, 'negotiating.proposed: forgetEcho noteRequest proposeSplice'],
    ['checks a splice that the initiator of quiescence proposes', 'single', 'splice_init', `${RESPONDER} !lifecycle.shuttingDown !breaksRule`, 'negotiating.checking: forgetEcho noteProposal'],
    ['checks an RBF attempt of a pending splice', 'pending', 'tx_init_rbf', RESPONDER, 'negotiating.checking: forgetEcho noteProposal'],
    ['declines a splice by tx_abort', 'single', 'splice_init', `${RESPONDER} declinesSplice`, 'aborting: sendAbort'],
    ['refuses a proposal that breaks a rule', 'single pending', 'splice_init tx_init_rbf', `${RESPONDER} breaksRule`, REFUSED],
    ['checks an RBF attempt of a dual funding until the channel is ready', 'pending', 'tx_init_rbf', `${DUAL} !declinesSplice`, 'negotiating.checking: forgetEcho noteProposal'],
    ['declines one afterwards', 'pending', 'tx_init_rbf', 'isDualFundingPending', 'aborting: sendAbort'],
    ['ends quiescence for a tx_abort', 'single pending', 'tx_abort', `${INITIATOR} !lifecycle.failed`, 'stay: echoAbort endQuiescence'],
    ['does so as the responder too', 'single', 'tx_abort', RESPONDER, 'stay: echoAbort endQuiescence'],
    ['echoes any other tx_abort once', 'single', 'tx_abort', '!hasEchoedAbort !lifecycle.failed', 'stay: echoAbort noteEcho'],
    ['echoes it while a dual funding confirms', 'pending', 'tx_abort', '+lifecycle.confirming hasAttempt', 'stay: echoAbort noteEcho'],
    ['takes valid tx_signatures that come after the confirmation', 'single pending', 'tx_signatures', 'lacksSignatures !breaksRule', 'stay: receiveSpliceSignatures broadcastSplice'],
    ['aborts an unknown splice that channel_reestablish names', 'single pending', 'channel_reestablish', 'connection.reestablishing namesUnknownSplice !lifecycle.failed', 'aborting'],
    ['takes splice_locked once it is funded', 'single pending', 'splice_locked', 'isFunded', 'stay: receiveLock'],
    ['refuses a splice_locked that breaks a rule', 'pending', 'splice_locked', 'isFunded breaksRule', REFUSED],
  ]);
});

describe('the negotiation of a splice or a dual funding', () => {
  // prettier-ignore
  decisions('funding', [
    ['goes on while the channel is open and online', 'negotiating.constructing', 'always', '!connection.offline !lifecycle.shuttingDown', 'nothing'],
    ['goes on while a dual funding confirms', 'negotiating.constructing', 'always', '+lifecycle.confirming isDualFundingPending', 'nothing'],
    ['is aborted once a dual-funded channel is ready', 'negotiating.constructing', 'always', 'isDualFundingPending !connection.offline !lifecycle.confirming', 'aborting: abortNegotiation'],
    ["ends with the peer's tx_abort", 'negotiating.proposed negotiating.checking negotiating.constructing', 'tx_abort', '', 'pending: echoAbort dropNegotiation endQuiescence'],
    ['does not end with a tx_abort from before our proposal', 'negotiating.requested', 'tx_abort', '!hasEchoedAbort', 'stay: echoAbort noteEcho'],
    ['begins when this node is the initiator', 'negotiating.requested', 'always', INITIATOR, 'negotiating.proposed: proposeSplice'],
    ['does not begin once an earlier attempt is confirmed', 'negotiating.requested', 'always', `${INITIATOR} isSpliceConfirmed`, 'aborting: abortNegotiation'],
    ['is aborted for a faulty transaction', 'negotiating.checking negotiating.constructing', 'always', '+checksSplices isConstructionFaulty', 'aborting: abortNegotiation'],
    ['is aborted when an earlier splice confirms', 'negotiating.checking negotiating.constructing', 'always', '+checksSplices isSpliceConfirmed', 'aborting: abortNegotiation'],
    ['is aborted when an earlier funding transaction confirms', 'negotiating.proposed negotiating.checking negotiating.constructing', 'always', '+checksSplices isOpeningDecided', 'aborting: abortNegotiation'],
    ['adds our contribution with the approval that is due', 'negotiating.checking', 'spliceApproved', 'isApprovalDue awaitsOwnPart', 'negotiating.constructing: contribute'],
    ["waits for a check of each of the peer's UTXOs", 'negotiating.constructing', 'tx_add_input', 'checksSplices addsPeerInput', 'negotiating.checking: notePeerInput'],
  ]);
});

describe('the signing of a splice or a dual funding (BOLT 2, "The tx_signatures Message")', () => {
  // prettier-ignore
  decisions('funding', [
    ["ends with the peer's tx_abort until we have signed", `${UNSIGNED} signing.withoutCoins`, 'tx_abort', '', 'pending: echoAbort dropUnsigned endQuiescence'],
    ['is aborted when an earlier funding transaction confirms', UNSIGNED, 'always', 'isOpeningDecided !connection.offline', 'aborting: abortUnsigned'],
    ['is dropped silently if the peer is offline then', `${UNSIGNED} signing.withoutCoins`, 'always', 'isOpeningDecided +connection.offline', 'pending: dropUnsigned'],
    ['is dropped when the channel fails', UNSIGNED, 'always', 'connection.refusing', 'pending: dropUnsigned'],
    ["sends tx_signatures first only after the peer's commitment_signed", 'signing.awaitingCommitment', 'commitment_signed', 'signsFirst !breaksRule', 'signing.signedFirst: receiveSpliceCommitment signSplice'],
    ['answers valid tx_signatures, broadcasts and ends quiescence', 'signing.awaitingSignatures', 'tx_signatures', '!breaksRule !hasFaultyWitnesses', 'pending: receiveSpliceSignatures signSplice broadcastSplice endQuiescence'],
    ['does not sign twice', 'signing.signedFirst', 'tx_signatures', '!breaksRule', 'pending: receiveSpliceSignatures broadcastSplice endQuiescence'],
    ['drops an attempt without UTXOs whose commitment the peer lacks', 'signing.withoutCoins', 'message', 'connection.reestablishing lacksOurCommitment', 'pending: dropUnsigned'],
    ['ends after our signature when the splice confirms', 'signing.signedFirst', 'always', 'isLastSpliceConfirmed', 'pending: endQuiescence'],
    ['ends after our signature when a funding transaction confirms', 'signing.signedFirst', 'always', 'isOpeningDecided', 'pending: endQuiescence'],
    ['ends after our signature when both have locked', 'signing.signedFirst', 'always', 'isLockedByBoth +checksSplices !connection.reestablishing', 'pending: endQuiescence'],
    ['counts a lock in channel_reestablish at once in an earlier edition', 'signing.signedFirst', 'always', '+connection.reestablishing isLockedByBoth !checksSplices', 'pending: endQuiescence'],
    ['declines the next RBF attempt while ours is signed', 'signing.signedFirst', 'tx_init_rbf', 'isDualFundingPending', 'stay: sendAbort noteEcho'],
  ]);
});

describe('a signed splice or dual funding (BOLT 2, "Splice Completion")', () => {
  // prettier-ignore
  decisions('funding', [
    ['sends splice_locked at its depth', 'pending signing.signedFirst', 'always', 'isSpliceDeep !connection.reestablishing', 'stay: sendLock'],
    ['is locked while offline, but not during channel_reestablish', 'pending signing.signedFirst', 'always', 'isSpliceDeep connection.offline !connection.reestablishing', 'stay: noteLock'],
    ['completes when both have locked, unless the channel has failed', 'pending', 'always', 'isLockedByBoth !connection.refusing', 'locked'],
    ['becomes the funding of a failed channel when it confirms', 'pending', 'always', 'connection.refusing isSpliceConfirmed', 'single: switchToSplice tellFundingChanged'],
    ['settles a channel that never became ready on its deep funding', 'pending', 'always', '+lifecycle.failed isDualFundingPending isFundingDeep !lifecycle.confirming', 'stay: settleOnFunding'],
    ['is broadcast again after a reorg, unless the channel has failed', 'pending', 'spliceDepth', 'isSpliceRemoved !connection.refusing', 'stay: noteSpliceDepth broadcastSplice'],
    ['is broadcast again when a reorg removes a dual funding', 'pending', 'fundingDepth', 'hasAttempt isUnfunded !connection.refusing', 'stay: broadcastSplice'],
    ['is broadcast again after a restart', 'pending', 'restored', '!hasNoSplice !connection.refusing', 'stay: broadcastSplice'],
    ['gives a failed channel a commitment at its first confirmation', 'pending', 'fundingDepth', 'hasAttempt connection.refusing isUnconfirmed', 'stay: tellFundingChanged'],
    ['is taken up when it is the first attempt to confirm', 'pending', 'attemptConfirmed', 'isDualFundingPending isUnconfirmed', 'stay: switchToAttempt'],
    ['fails the channel if a reorg confirms another attempt', 'single pending', 'attemptConfirmed', 'isOtherOpening', 'single: leaveAttempt switchToOtherOpening tellFundingChanged failReplaced'],
    ['becomes the funding when its output is spent', 'pending signing', 'fundingSpent', 'spendsSplice', 'single: leaveAttempt switchToSplice repeatSpend'],
    ['is undone when the former funding output is spent otherwise', 'single pending', 'fundingSpent spliceFound', 'spendsFormerFunding', 'single: leaveAttempt undoSplice repeatSpend'],
    ['is pending again if a reorg removes it before the lock', 'single', 'fundingDepth', 'isUnlockedSpliceRemoved', 'pending: undoSplice tellFundingChanged'],
  ]);
});

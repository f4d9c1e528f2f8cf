/** Puts states, events and guards into plain words. A name that is not listed here is split into its words. */
import type { ChartState, ChartTransition } from './model.ts';

type ByChart = Readonly<Record<string, Readonly<Record<string, string>>>>;

/** A key is a state's name, after that of its parent where the name alone is ambiguous. */
export const stateTitles: ByChart = {
  channel: {
    reestablishing: 'Catching up',
    idle: 'Not begun',
    awaitingAcceptance: 'Peer must accept',
    fundingTransaction: 'We make the funding',
    awaitingSignature: 'Peer must sign',
    awaitingFunding: 'Peer must fund',
    depth: 'Our side',
    'depth.shallow': 'Unconfirmed',
    waived: 'Trusted',
    deep: 'Confirmed',
    theirs: "Peer's side",
    awaited: 'Peer waits',
    received: 'Peer ready',
    normal: 'Open for payments',
    requested: 'We will ask',
    replying: 'We must answer',
    sent: 'Peer must answer',
    draining: 'Settling HTLCs',
    negotiatingClose: 'Agreeing on a fee',
    signingClose: 'Signing the close',
    ready: 'Ready',
    proposed: 'Peer must sign',
    failed: 'Force closing',
    fallenBehind: 'State lost',
    closing: 'Closing on chain',
    mutual: 'Cooperative close',
    simple: 'Signed, replaceable',
    local: 'Our force close',
    remote: 'By the peer',
    'remote.current': "Peer's force close",
    next: "Peer's newest",
    revoked: 'Breach: we punish',
    ahead: 'Peer was ahead',
    unknown: 'Unknown spend',
    remoteCommitment: "Peer's commitment",
    signed: 'Up to date',
    readyToSign: 'We must sign',
    awaitingRevocation: 'Peer must revoke',
    signedLast: 'We signed last',
    revokedLast: 'We revoked last',
    localCommitment: 'Our commitment',
    'localCommitment.current': 'Up to date',
    outdated: 'Peer must sign',
    'announcement.shallow': 'Not announced',
    trusted: 'Used on trust',
    missing: 'Funding missing',
    exchanging: 'Peer must sign',
    active: 'Updates allowed',
    initiator: 'Quiescent: we lead',
    responder: 'Quiescent: peer leads',
  },
  htlc: {
    free: 'No HTLC',
    SENT_ADD_HTLC: 'We offered',
    SENT_ADD_COMMIT: 'Added to theirs',
    RCVD_ADD_REVOCATION: 'Locked in theirs',
    RCVD_ADD_ACK_COMMIT: 'Added to both',
    SENT_ADD_ACK_REVOCATION: 'Locked in both',
    RCVD_REMOVE_HTLC: 'Peer settled',
    RCVD_REMOVE_COMMIT: 'Out of ours',
    SENT_REMOVE_REVOCATION: 'Only in theirs',
    SENT_REMOVE_ACK_COMMIT: 'Out of both',
    RCVD_REMOVE_ACK_REVOCATION: 'Gone',
    RCVD_ADD_HTLC: 'Peer offered',
    RCVD_ADD_COMMIT: 'Added to ours',
    SENT_ADD_REVOCATION: 'Locked in ours',
    SENT_ADD_ACK_COMMIT: 'Added to both',
    RCVD_ADD_ACK_REVOCATION: 'Locked in both',
    SENT_REMOVE_HTLC: 'We settled',
    SENT_REMOVE_COMMIT: 'Out of theirs',
    RCVD_REMOVE_REVOCATION: 'Only in ours',
    RCVD_REMOVE_ACK_COMMIT: 'Out of both',
    SENT_REMOVE_ACK_REVOCATION: 'Gone',
  },
};

/** A key is an event or a whole guard. An empty text leaves a guard to the state's details. */
export const phrases: ByChart = {
  channel: {
    onDone: 'both ready',
    open: 'we open',
    close: 'we close',
    fail: 'failure',
    placeNeeded: 'evicted',
    isWorthless: '',
    quiesce: 'we ask',
    disconnected: 'link ends',
    restored: 'link ends',
    dropConnection: 'link ends',
    reestablished: 'caught up',
    fallBehind: 'state is old',
    turnEnded: 'we sign',
    revocationSent: 'we revoke',
    blockConnected: 'block',
    fundingDepth: 'block',
    isIrrevocablyResolved: 'resolved',
    isUnilateralClose: 'force close',
    isSettledTogether: 'closed',
    isAskedWhereItStands: 'peer asks',
    paysSomethingElse: 'bad funding',
    hasUpdatesToSign: 'new updates',
    hasUpdatesToReceive: 'new updates',
    hasNothingToReceive: 'all signed',
    hasNothingToSign: 'none left',
    hasTheirSignatures: 'signed',
    agreesOnFee: 'fee agreed',
    closesSimply: 'simple',
    undoesUnsignedClose: 'reorg',
    undoesSignedClose: 'reorg',
    isZeroConf: 'zero-conf',
    isMutualClose: 'cooperatively',
    isLocalCommitment: 'by us',
    isCurrentRemoteCommitment: 'by the peer',
    isNextRemoteCommitment: 'by its newest',
    isRevokedCommitment: 'revoked',
    isFutureCommitment: 'future state',
    asksForQuiescence: '',
    'not closesSimply': 'legacy',
    'not isUnconfirmed': 'confirmed',
    'not isNormal': 'not open',
    'not in connection.online': 'not online',
    'in connection.online': 'online',
    'in connection.online and hasNothingToSign': 'all signed',
    'in connection.online and isDrained': 'legacy close',
    'in connection.online and isDrained and closesSimply': 'no HTLC left',
    'in connection.online and owesClose': 'we pay a fee',
    'in connection.online and isNormal and mayQuiesce': '',
    'in connection.online and isNormal and hasNoPendingUpdate': 'no update pending',
    'isNormal and asksForQuiescence': '',
    'asksForQuiescence and not isOpener': 'peer wins the tie',
    'lacksOnlyFeerate and agreesOnFee': 'fee agreed',
    lacksOnlyFeerate: '',
    'isMutual and replacesMutualClose': 'cooperative',
    'isZeroConf and isUnconfirmed': 'zero-conf',
    'isAnnounced and mayAnnounce and isNormal and in connection.online': 'public, six blocks',
    'isUnconfirmed and (not holdsTrustedMoney or in lifecycle.failed or isClosing)': 'unconfirmed',
    isUnconfirmed: 'unconfirmed',
    isFunded: '',
    fundingTimedOut: 'timeout',
  },
  htlc: {
    commitSent: 'we sign',
    commitReceived: 'peer signs',
    revocationSent: 'we revoke',
    revocationReceived: 'peer revokes',
    remove: 'fulfill or fail',
    disconnected: 'link lost',
  },
};

const words = (name: string): string =>
  name
    .replaceAll(/\bis(?=[A-Z])/g, '')
    .replaceAll(/(?<=[a-z])(?=[A-Z])/g, ' ')
    .toLowerCase()
    .replaceAll(/\bnot (may|can|must)\b/g, '$1 not')
    .replaceAll('not has ', 'has no ')
    .replaceAll('htlc', 'HTLC');

const chartIn = (id: string): string => id.split('.')[0] ?? '';

export function titleOf({ id, path, label }: Pick<ChartState, 'id' | 'path' | 'label'>): string {
  if (path.length === 0) return label;
  const titles = stateTitles[chartIn(id)];
  const title = titles?.[path.slice(-2).join('.')] ?? titles?.[label] ?? words(label);
  return title.charAt(0).toUpperCase() + title.slice(1);
}

/** Returns a transition's event and its guard in brackets. The peer's messages keep their names of the BOLTs. */
export function phraseOf({ source, event, guard, isElse }: ChartTransition): { event: string; guard: string } {
  const plain = (name: string): string => phrases[chartIn(source)]?.[name] ?? (name.includes('_') ? name : words(name));
  const condition = plain(guard ?? (isElse ? 'else' : ''));
  return {
    event: event === '*' ? 'any other event' : plain(event) || (condition ? '' : 'at once'),
    guard: condition && `[${condition}]`,
  };
}

/** Puts states, events and guards into plain words. A name that is not listed here is split into its words. */
import type { ChartState, ChartTransition } from './model.ts';

type ByChart = Readonly<Record<string, Readonly<Record<string, string>>>>;

/** A key is a state's name, after that of its parent where the name alone is ambiguous. */
export const stateTitles: ByChart = {
  channel: {
    reestablishing: 'Catching up',
    refusing: 'Ended for good',
    idle: 'Not begun',
    awaitingAcceptance: 'Peer must accept',
    fundingTransaction: 'We make the funding',
    awaitingSignature: 'Peer must sign refund',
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
    negotiatingClose: 'Legacy fee talks',
    signingClose: 'Signing the close',
    ready: 'Ready',
    proposed: 'Peer must sign close',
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
    outdated: 'Peer must sign updates',
    'announcement.shallow': 'Not announced',
    trusted: 'Used on trust',
    missing: 'Funding missing',
    exchanging: 'Peer must announce',
    active: 'Not paused',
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
  batch: { accepting: 'Peers must accept', signing: 'Peers must sign' },
  'client-session': { unneeded: 'Not needed', away: 'Not reached' },
  'htlc-output': { claimBuried: 'Claim is deep', takeBuried: "Peer's claim is deep" },
  'light-chain': { awaitingFirst: 'Awaiting first peer', awaitingOthers: 'Awaiting other peers' },
  payment: { waiting: 'In flight' },
  peer: { apart: 'Kept apart', heard: 'Alive' },
  role: { witnessing: 'Following a live leader', yielding: 'Handing over' },
  'peer-copy': { away: 'Peer offline', listening: 'Awaiting the copy', due: 'Update due', current: 'Up to date' },
  'tower-link': { away: 'Not reached', current: 'Up to date' },
};

/** A key is an event or a whole guard. An empty text leaves a guard to the state's details. */
export const phrases: ByChart = {
  channel: {
    onDone: 'both ready',
    open: 'we open',
    close: 'we close',
    fail: 'failure',
    placeNeeded: 'we forget it',
    isWorthless: 'never funded',
    recover: 'from backup',
    outdated: 'state is old',
    isUnfunded: 'reorg',
    quiesce: 'we pause',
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
    'isDeepEnough and in connection.online': 'deep enough',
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
  'client-session': { backlogIs: 'by backlog' },
  invoice: { mppTimeout: 'parts time out', blockHeight: 'block' },
  role: {
    looked: 'reads the log',
    unusable: 'PostgreSQL fails',
    distrusted: 'log rolled back or damaged',
    outrun: 'another was first',
    hasBeaten: 'leader wrote',
    'not isUnbroken': 'after a break',
    'isLevel and isOwnHere': 'led last',
    'isLevel and (isFree or hasExpired)': 'lease over',
    'not isOwn or hasExpired': 'taken, or too late',
  },
  peer: { want: 'wanted', unwant: 'not wanted' },
  'stream-payer': { unexpired: 'expiry undone', unspent: 'spend undone' },
  'stream-payee': { unspent: 'spend undone' },
  'watched-channel': { hasCheaterTaken: 'cheater took it', hasTaken: 'tower took it' },
};

/** These actions of the channel send the message that moves its protocol on. */
export const sentBy: Readonly<Record<string, string>> = {
  sendOpenChannel: 'open_channel',
  acceptChannel: 'accept_channel',
  createFunding: 'funding_created',
  signFunding: 'funding_signed',
  sendReady: 'channel_ready',
  signCommitment: 'commitment_signed',
  sendShutdown: 'shutdown',
  proposeClose: 'closing_complete',
  signClose: 'closing_sig',
  sendStfu: 'stfu',
  answerStfu: 'stfu',
};

/** Tells whether an event is a message of the peer. */
export const isMessage = (event: string): boolean =>
  event.includes('_') || ['shutdown', 'stfu', 'version', 'verack'].includes(event);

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

/** Returns the parts of `event [guard] / send message`. Messages keep their names of the BOLTs. */
export function phraseOf({
  source,
  event,
  guard,
  isElse,
  actions,
}: ChartTransition): Record<'event' | 'guard' | 'sent', string> {
  const plain = (name: string): string =>
    phrases[chartIn(source)]?.[name] ?? (isMessage(name) ? `got ${name}` : words(name));
  // What is sent after a lost connection is only a repetition.
  const sent = event === 'reestablished' ? undefined : actions.map((name) => sentBy[name]).find(Boolean);
  const condition = plain(guard ?? (isElse ? 'else' : ''));
  return {
    event: event === '*' ? 'any other event' : plain(event) || (condition ? '' : 'at once'),
    guard: condition && `[${condition}]`,
    sent: sent ? `/ send ${sent}` : '',
  };
}

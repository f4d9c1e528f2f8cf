/**
 * The first message in each direction between a node and its validating signer. All versions of the link must keep its
 * first four bytes, so that two sides can always tell which of them needs an upgrade.
 */

/** Version 1 had no greeting. */
export const LINK_VERSION = 2;

/** No batch begins like this, since it would have too many requests. */
const MARK = 0xff;

export interface Greeting {
  readonly version: number;
  /** True if the signer's owner has locked the node out. */
  readonly isLockedOut: boolean;
  /**
   * The public key and chain code of the signer's BIP86 account, 65 bytes. A signer without Taproot sends none, and a
   * node without Taproot ignores it.
   */
  readonly taprootAccount?: Uint8Array;
}

export const encodeGreeting = (
  isLockedOut = false,
  version = LINK_VERSION,
  taprootAccount: Uint8Array = new Uint8Array(),
): Uint8Array => Uint8Array.of(MARK, MARK, version >> 8, version & 0xff, Number(isLockedOut), ...taprootAccount);

export function decodeGreeting(message: Uint8Array): Greeting {
  const [first, second, high = 0, low = 0, isLockedOut] = message;
  if (first !== MARK || second !== MARK) return { version: 1, isLockedOut: false };
  const account = message.length >= 70 && { taprootAccount: message.slice(5, 70) };
  return { version: (high << 8) | low, isLockedOut: isLockedOut === 1, ...account };
}

/** Says which side needs an upgrade, or returns undefined if the two understand each other. */
export function versionFault(ofSigner: number, ofClient: number, client = 'the node'): string | undefined {
  if (ofSigner === ofClient) return undefined;
  const older = ofSigner < ofClient ? 'the signer' : client;
  return `the signer speaks version ${ofSigner} of the link, and ${client} version ${ofClient}: upgrade and restart ${older}`;
}

import { assign, setup, type StateValueFrom } from 'xstate';
import type { Msat } from '../../protocols/units.ts';

export interface HtlcDetails {
  readonly direction: 'offered' | 'received';
  readonly id: bigint;
  readonly amountMsat: Msat;
  readonly paymentHash: Uint8Array;
  readonly cltvExpiry: number;
  readonly onionRoutingPacket: Uint8Array;
  /** Set for an HTLC inside a blinded path. The onion cannot be peeled without this key. */
  readonly pathKey?: Uint8Array;
  /** The amount deducted from this HTLC to pay for a just-in-time channel (bLIP 25). */
  readonly extraFeeMsat?: Msat;
}

/**
 * How an HTLC was fulfilled or failed. `attribution` is the 920-byte `attribution_data` of BOLT 4, and
 * `fulfillmentPayload` is the payee's encrypted data for the payer. Both are omitted rather than set to undefined.
 */
export type HtlcRemoval =
  | {
      readonly kind: 'fulfilled';
      readonly paymentPreimage: Uint8Array;
      readonly attribution?: Uint8Array;
      readonly fulfillmentPayload?: Uint8Array;
    }
  | { readonly kind: 'failed'; readonly reason: Uint8Array; readonly attribution?: Uint8Array }
  | { readonly kind: 'malformed'; readonly sha256OfOnion: Uint8Array; readonly failureCode: number };

export interface HtlcContext {
  readonly details: HtlcDetails | undefined;
  readonly removal: HtlcRemoval | undefined;
}

/** The four steps of the exchange of `commitment_signed` and `revoke_and_ack`, as this node sees them. */
export type CommitmentEvent =
  | { type: 'commitSent' }
  | { type: 'revocationReceived' }
  | { type: 'commitReceived' }
  | { type: 'revocationSent' };

export type HtlcEvent =
  | CommitmentEvent
  | { type: 'offer'; details: HtlcDetails }
  | { type: 'receive'; details: HtlcDetails }
  | { type: 'remove'; removal: HtlcRemoval }
  | { type: 'disconnected' }
  | { type: 'signatureRefused' }
  | { type: 'release' };

/**
 * This statechart follows one HTLC through the exchange of commitment_signed and revoke_and_ack. There are ten states
 * for an offered HTLC and ten for a received HTLC. The state names come from Core Lightning, and describe the last
 * message that we sent or received.
 *
 * Whether an HTLC is in a commitment depends only on the tags of its state:
 * - `inLocal`, `inRemote`: the HTLC is in our latest commitment or the peer's, respectively. It may be trimmed.
 * - `goneLocal`, `goneRemote`: the HTLC has been removed from that side's commitment.
 * - `unsigned`: our next `commitment_signed` will add or remove the HTLC.
 * - `uncommitted`: the peer's next `commitment_signed` must add or remove the HTLC.
 *
 * An actor starts in the state `free`, and returns to `free` so that it can be reused for another HTLC. Creating a new
 * actor for each HTLC would leak memory, because XState never forgets an actor id.
 */
export const htlcMachine = setup({
  types: {
    context: {} as HtlcContext,
    events: {} as HtlcEvent,
    tags: {} as 'inLocal' | 'inRemote' | 'goneLocal' | 'goneRemote' | 'unsigned' | 'uncommitted' | 'settled',
  },
  actions: {
    keepDetails: assign(({ event }) =>
      event.type === 'offer' || event.type === 'receive' ? { details: event.details, removal: undefined } : {},
    ),
    keepRemoval: assign(({ event }) => (event.type === 'remove' ? { removal: event.removal } : {})),
    forgetFailure: assign(({ context }) => (context.removal?.kind === 'fulfilled' ? {} : { removal: undefined })),
    clear: assign(() => ({ details: undefined, removal: undefined })),
  },
}).createMachine({
  id: 'htlc',
  description:
    'One HTLC, from update_add_htlc until no valid commitment has it. The name of each state says what this node ' +
    'sent or received last.',
  context: { details: undefined, removal: undefined },
  initial: 'free',
  states: {
    free: {
      description: 'This slot holds no HTLC.',
      on: {
        offer: { target: 'SENT_ADD_HTLC', actions: 'keepDetails' },
        receive: { target: 'RCVD_ADD_HTLC', actions: 'keepDetails' },
      },
    },

    SENT_ADD_HTLC: {
      description:
        'This node offered the HTLC and has to sign it. If the connection is lost before, the HTLC is withdrawn. ' +
        '(BOLT 2, "Adding an HTLC: update_add_htlc")',
      tags: ['unsigned'],
      on: { commitSent: 'SENT_ADD_COMMIT', disconnected: { target: 'free', actions: 'clear' } },
    },
    SENT_ADD_COMMIT: {
      description:
        'This node signed a commitment of the peer with the HTLC. The peer has to revoke the one without it. ' +
        '(BOLT 2, "Committing Updates So Far: commitment_signed")',
      tags: ['inRemote'],
      on: { revocationReceived: 'RCVD_ADD_REVOCATION', signatureRefused: 'SENT_ADD_HTLC' },
    },
    RCVD_ADD_REVOCATION: {
      description:
        "The peer revoked its commitment without the HTLC. It now has to sign this node's commitment with the " +
        'HTLC. ' +
        '(BOLT 2, "Completing the Transition to the Updated State: revoke_and_ack")',
      tags: ['inRemote', 'uncommitted'],
      on: { commitReceived: 'RCVD_ADD_ACK_COMMIT' },
    },
    RCVD_ADD_ACK_COMMIT: {
      description:
        'Both latest commitments have the HTLC. This node has to revoke its old one. ' +
        '(BOLT 2, "Committing Updates So Far: commitment_signed")',
      tags: ['inLocal', 'inRemote'],
      on: { revocationSent: 'SENT_ADD_ACK_REVOCATION' },
    },
    SENT_ADD_ACK_REVOCATION: {
      description:
        'The HTLC is irrevocably committed on both sides. The peer has to fulfill or fail it. ' +
        '(BOLT 2, "Normal Operation")',
      tags: ['inLocal', 'inRemote'],
      on: { remove: { target: 'RCVD_REMOVE_HTLC', actions: 'keepRemoval' } },
    },
    RCVD_REMOVE_HTLC: {
      description:
        'The peer fulfilled or failed the HTLC. It has to sign a commitment of this node without it. ' +
        '(BOLT 2, "Normal Operation")',
      tags: ['inLocal', 'inRemote', 'uncommitted'],
      on: {
        commitReceived: 'RCVD_REMOVE_COMMIT',
        disconnected: { target: 'SENT_ADD_ACK_REVOCATION', actions: 'forgetFailure' },
      },
    },
    RCVD_REMOVE_COMMIT: {
      description:
        'The latest commitment of this node no longer has the HTLC. This node has to revoke its old one. ' +
        '(BOLT 2, "Committing Updates So Far: commitment_signed")',
      tags: ['goneLocal', 'inRemote'],
      on: { revocationSent: 'SENT_REMOVE_REVOCATION' },
    },
    SENT_REMOVE_REVOCATION: {
      description:
        "This node revoked its last commitment with the HTLC. It now has to sign the peer's commitment without " +
        'the HTLC. ' +
        '(BOLT 2, "Completing the Transition to the Updated State: revoke_and_ack")',
      tags: ['goneLocal', 'inRemote', 'unsigned'],
      on: { commitSent: 'SENT_REMOVE_ACK_COMMIT' },
    },
    SENT_REMOVE_ACK_COMMIT: {
      description:
        'Neither latest commitment has the HTLC. The peer has to revoke its old one. ' +
        '(BOLT 2, "Committing Updates So Far: commitment_signed")',
      tags: ['goneLocal', 'goneRemote'],
      on: { revocationReceived: 'RCVD_REMOVE_ACK_REVOCATION' },
    },
    RCVD_REMOVE_ACK_REVOCATION: {
      description: 'The HTLC is irrevocably removed on both sides. Nobody has to act. (BOLT 2, "Normal Operation")',
      tags: ['goneLocal', 'goneRemote', 'settled'],
      on: { release: { target: 'free', actions: 'clear' } },
    },

    RCVD_ADD_HTLC: {
      description:
        'The peer offered the HTLC and has to sign it. If the connection is lost before, the HTLC is forgotten. ' +
        '(BOLT 2, "Adding an HTLC: update_add_htlc")',
      tags: ['uncommitted'],
      on: { commitReceived: 'RCVD_ADD_COMMIT', disconnected: { target: 'free', actions: 'clear' } },
    },
    RCVD_ADD_COMMIT: {
      description:
        'The latest commitment of this node has the HTLC. This node has to revoke its old one. ' +
        '(BOLT 2, "Committing Updates So Far: commitment_signed")',
      tags: ['inLocal'],
      on: { revocationSent: 'SENT_ADD_REVOCATION' },
    },
    SENT_ADD_REVOCATION: {
      description:
        "This node revoked its commitment without the HTLC. It now has to sign the peer's commitment with the " +
        'HTLC. ' +
        '(BOLT 2, "Completing the Transition to the Updated State: revoke_and_ack")',
      tags: ['inLocal', 'unsigned'],
      on: { commitSent: 'SENT_ADD_ACK_COMMIT' },
    },
    SENT_ADD_ACK_COMMIT: {
      description:
        'Both latest commitments have the HTLC. The peer has to revoke its old one. ' +
        '(BOLT 2, "Committing Updates So Far: commitment_signed")',
      tags: ['inLocal', 'inRemote'],
      on: { revocationReceived: 'RCVD_ADD_ACK_REVOCATION' },
    },
    RCVD_ADD_ACK_REVOCATION: {
      description:
        'The HTLC is irrevocably committed on both sides. This node has to forward, fulfill or fail it. ' +
        '(BOLT 2, "Normal Operation")',
      tags: ['inLocal', 'inRemote'],
      on: { remove: { target: 'SENT_REMOVE_HTLC', actions: 'keepRemoval' } },
    },
    SENT_REMOVE_HTLC: {
      description:
        'This node fulfilled or failed the HTLC. It has to sign a commitment of the peer without it, once the peer ' +
        'is connected. ' +
        '(BOLT 2, "Normal Operation")',
      tags: ['inLocal', 'inRemote', 'unsigned'],
      on: { commitSent: 'SENT_REMOVE_COMMIT' },
    },
    SENT_REMOVE_COMMIT: {
      description:
        'This node signed a commitment of the peer without the HTLC. The peer has to revoke its old one. ' +
        '(BOLT 2, "Committing Updates So Far: commitment_signed")',
      tags: ['inLocal', 'goneRemote'],
      on: { revocationReceived: 'RCVD_REMOVE_REVOCATION' },
    },
    RCVD_REMOVE_REVOCATION: {
      description:
        "The peer revoked its last commitment with the HTLC. It now has to sign this node's commitment without " +
        'the HTLC. ' +
        '(BOLT 2, "Completing the Transition to the Updated State: revoke_and_ack")',
      tags: ['inLocal', 'goneRemote', 'uncommitted'],
      on: { commitReceived: 'RCVD_REMOVE_ACK_COMMIT' },
    },
    RCVD_REMOVE_ACK_COMMIT: {
      description:
        'Neither latest commitment has the HTLC. This node has to revoke its old one. ' +
        '(BOLT 2, "Committing Updates So Far: commitment_signed")',
      tags: ['goneLocal', 'goneRemote'],
      on: { revocationSent: 'SENT_REMOVE_ACK_REVOCATION' },
    },
    SENT_REMOVE_ACK_REVOCATION: {
      description: 'The HTLC is irrevocably removed on both sides. Nobody has to act. (BOLT 2, "Normal Operation")',
      tags: ['goneLocal', 'goneRemote', 'settled'],
      on: { release: { target: 'free', actions: 'clear' } },
    },
  },
});

export type HtlcState = StateValueFrom<typeof htlcMachine>;

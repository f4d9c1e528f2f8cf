import { setup, transition, type StateValueFrom } from 'xstate';

export type SignerLinkEvent =
  | { readonly type: 'connected' | 'lost' | 'retry' }
  /** The signer has answered every request from before this connection. */
  | { readonly type: 'caughtUp' }
  /** The signer has refused a step of a channel, or has now accepted all such steps. */
  | { readonly type: 'refused' | 'accepted' };

/** Tracks a node's connection to its validating signer. The signer's channels run the ordinary channel statechart. */
export const signerLinkMachine = setup({
  types: { events: {} as SignerLinkEvent, tags: {} as 'connected' | 'signs' },
}).createMachine({
  id: 'signerLink',
  description: 'Can this node get signatures from its validating signer?',
  initial: 'connecting',
  states: {
    connecting: {
      description: 'The node dials its signer. It holds the messages that need a signature, and starts no payment.',
      on: { connected: 'catchingUp', lost: 'unreachable' },
    },
    unreachable: {
      description:
        'The signer does not answer. The node holds its messages and fails new payments. If the signer is running, ' +
        'it still enforces the channels on chain.',
      on: { retry: 'connecting' },
    },
    catchingUp: {
      description:
        'Both sides compare their channels, and the node repeats the requests for which it has no answer. The ' +
        'signer applies each step only once.',
      tags: ['connected'],
      on: { caughtUp: 'signing', lost: 'unreachable' },
    },
    signing: {
      description: 'The signer checks and stores each step, and only then returns its signature.',
      tags: ['connected', 'signs'],
      on: { refused: 'refusing', lost: 'unreachable' },
    },
    refusing: {
      description:
        'The signer has refused a step of a channel. That channel waits and the node keeps asking, while all other ' +
        'channels go on.',
      tags: ['connected', 'signs'],
      on: { accepted: 'signing', lost: 'unreachable' },
    },
  },
});

export type SignerLinkState = StateValueFrom<typeof signerLinkMachine>;

export const nextSignerLink = (value: SignerLinkState, event: SignerLinkEvent): SignerLinkState =>
  transition(signerLinkMachine, signerLinkMachine.resolveState({ value }), event)[0].value;

export const signerLinkIs = (value: SignerLinkState, tag: 'connected' | 'signs'): boolean =>
  signerLinkMachine.root.states[value]?.tags.includes(tag) === true;

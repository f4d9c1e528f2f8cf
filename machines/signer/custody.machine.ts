import { setup, transition, type StateValueFrom } from 'xstate';

export type CustodyEvent =
  /** The owner suspects a thief. */
  | { readonly type: 'lockOut' }
  /** Whether any channel may still need the wallet to pay a fee. */
  | { readonly type: 'feesNeeded' | 'noFeesNeeded' };

/** Tracks whom a validating signer serves. No event lets the node back in, since a thief keeps the node's key. */
export const custodyMachine = setup({ types: { events: {} as CustodyEvent } }).createMachine({
  id: 'signerCustody',
  description: 'Does the validating signer serve its node, or does it return the funds to its owner?',
  initial: 'serving',
  states: {
    serving: {
      description: 'The signer signs what its node asks for, within the policy.',
      on: { lockOut: 'closing' },
    },
    closing: {
      description:
        'The node is locked out for good. The signer force closes every channel, and moves its wallet to the ' +
        "owner's descriptor, apart from a reserve for the fees.",
      on: { noFeesNeeded: 'sweeping' },
    },
    sweeping: {
      description:
        "No channel needs the wallet any more. The signer moves the rest to the owner's descriptor, and " +
        'all that arrives later.',
      on: { feesNeeded: 'closing' },
    },
  },
});

export type Custody = StateValueFrom<typeof custodyMachine>;

export const nextCustody = (value: Custody, event: CustodyEvent): Custody =>
  transition(custodyMachine, custodyMachine.resolveState({ value }), event)[0].value;

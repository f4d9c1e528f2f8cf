interface Payee {
  readonly blinded?: boolean | undefined;
  readonly destinationAlias?: string | undefined;
}

/**
 * Tells whether a payment's `destination` is to be left out where people read it. The key that signs an invoice with
 * blinded paths is often made for that invoice alone, and counts as a node's only if gossip has a name for it.
 */
export const isPayeeHidden = ({ blinded, destinationAlias }: Payee): boolean =>
  blinded === true && destinationAlias === undefined;

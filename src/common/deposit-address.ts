/**
 * Says where a deposit address comes from, for use in advice. A node with a validating signer is not trusted with funds,
 * so its owner must not take an address from it.
 */
export const depositAddress = (hasSigner: boolean | undefined): string =>
  `an address from ${hasSigner === true ? "`runnel signer status` on the signer's machine" : '`runnel newaddress`'}`;

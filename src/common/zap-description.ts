/** Writes and reads the description of a zap's invoice, which carries sender and comment into every list and export. */

export interface ZapFacts {
  /** The sender's npub, or undefined for an anonymous zap. */
  readonly sender: string | undefined;
  /** The Lightning address that was paid. It has no spaces. */
  readonly address: string;
  readonly comment: string;
}

const ZAP = /^(?:Zap from (npub1\w{58})|Anonymous zap) to (\S+@\S+?)(?:: (.*))?$/s;

const headOf = (sender: string | undefined): string => (sender === undefined ? 'Anonymous zap' : `Zap from ${sender}`);

/** The sender comes first, and other payments to an address begin with that address. So no comment can forge a sender. */
export const zapDescription = ({ sender, address, comment }: ZapFacts): string =>
  `${headOf(sender)} to ${address}${comment && `: ${comment}`}`;

export function zapIn(description: string | undefined): ZapFacts | undefined {
  const [, sender, address, comment = ''] = ZAP.exec(description ?? '') ?? [];
  return address === undefined ? undefined : { sender, address, comment };
}

/** Names the sender in a list. It keeps 80 bits of the npub, too many to imitate with a vanity key. */
export const zapTitle = ({ sender }: ZapFacts): string =>
  headOf(sender && `${sender.slice(0, 13)}…${sender.slice(-8)}`);

/** Shortens the description of a zap so that a list has room for its comment. Returns undefined for other invoices. */
export function zapSummary(description: string | undefined): string | undefined {
  const zap = zapIn(description);
  return zap && `${zapTitle(zap)}${zap.comment && `: ${zap.comment}`}`;
}

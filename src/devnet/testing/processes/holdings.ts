/** Asks a node what it owns, and what it has gained by payments. */
import type { Msat } from '../../../../protocols/units.ts';
import type { Client, Output } from '../../../sdk/client/client.ts';
import type { NodeProcess } from '../../cluster/node-process.ts';

export interface Holdings {
  readonly name: string;
  readonly id: string;
  /** Closed channels are among them. */
  readonly channels: Output<'channels'>['channels'];
  /** Undefined for another implementation, whose books the mesh cannot read. */
  readonly own?: {
    readonly utxos: Output<'utxos'>['utxos'];
    /** What the node was paid and earned by forwarding, less what it paid and lost. */
    readonly gainedMsat: Msat;
  };
}

const PAGE = 1_000;

/** `bridgedMsat` is what a gateway's channels have gained by the HTLCs of the stand-ins. */
export async function holdingsOf(node: NodeProcess, bridgedMsat = 0n): Promise<Holdings> {
  const { name, id, client, implementation } = node;
  const { channels } = await client.channels({ closed: true });
  if (implementation !== undefined) return { name, id, channels };
  const gainedMsat = bridgedMsat + (await gainOf(client));
  return { name, id, channels, own: { utxos: (await client.utxos()).utxos, gainedMsat } };
}

async function gainOf(client: Client): Promise<Msat> {
  const { feeMsat, lostMsat } = await client.forwards({ limit: 1 });
  let gainedMsat = feeMsat - lostMsat;
  for await (const { forwards } of pages((page) => client.forwards(page))) {
    for (const { settledByHook, outgoing } of forwards) if (settledByHook) gainedMsat += outgoing.amountMsat;
  }
  for await (const { invoices } of pages((page) => client.invoices({ status: 'paid', ...page }))) {
    for (const { receivedMsat = 0n } of invoices) gainedMsat += receivedMsat;
  }
  for await (const { payments } of pages((page) => client.payments({ status: 'succeeded', ...page }))) {
    for (const payment of payments) gainedMsat -= payment.amountMsat + payment.feeMsat;
  }
  for await (const { payments } of pages((page) =>
    client.payments({ status: 'succeeded', transfers: true, ...page }),
  )) {
    for (const payment of payments) gainedMsat -= payment.feeMsat;
  }
  return gainedMsat;
}

async function* pages<Page extends { readonly next?: string | undefined }>(
  read: (page: { readonly limit: number; readonly cursor?: string }) => Promise<Page>,
): AsyncGenerator<Page> {
  let page = await read({ limit: PAGE });
  for (yield page; page.next !== undefined; yield page) page = await read({ limit: PAGE, cursor: page.next });
}

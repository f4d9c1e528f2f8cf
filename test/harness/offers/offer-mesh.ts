import { hexOf } from '../../../protocols/hex.ts';
import type { Token } from '../../../src/api/tokens/token.ts';
import type { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import type { Input, NodeApi, Output } from '../../../src/features/all/contract.ts';
import { nodeApi } from '../../../src/features/all/node.ts';

/** Returns the API of a node's present process. Virtual time passes until each call is answered. */
export function apiOf(mesh: Mesh, { node }: MeshNode): NodeApi {
  return new Proxy(nodeApi(node), {
    get:
      (api, name: keyof NodeApi) =>
      (...parameters: unknown[]) =>
        mesh.outcome((api[name] as (...given: unknown[]) => Promise<unknown>)(...parameters)),
  });
}

/** Pays, and returns the payment after its end. */
export async function paid(mesh: Mesh, payer: MeshNode, input: Input<'pay'>, caller?: Token): Promise<Output<'pay'>> {
  const api = apiOf(mesh, payer);
  const { paymentHash } = await api.pay(input, caller);
  await mesh.until('the payment has ended', () =>
    payer.node.payments
      .listPayments({ status: 'inFlight' })
      .payments.every((payment) => hexOf(payment.paymentHash) !== paymentHash),
  );
  return api.payment({ paymentHash });
}

/** Returns what a node has in all its channels. */
export const balanceOf = ({ node }: MeshNode): bigint =>
  [...node.channels.all()].reduce((sum, { data }) => sum + data.toLocalMsat, 0n);

/** Lets a node's process end at an effect boundary of `flow`, and starts it again. Returns whether it has ended. */
export async function killedDuring(
  mesh: Mesh,
  victim: MeshNode,
  boundary: number,
  flow: () => Promise<unknown>,
): Promise<boolean> {
  victim.crashAfter(boundary);
  // The call of a process that has ended is never answered, or fails.
  flow().catch(() => {});
  await mesh.runFor(1_000);
  const wasKilled = !victim.isUp;
  await mesh.settle();
  return wasKilled;
}

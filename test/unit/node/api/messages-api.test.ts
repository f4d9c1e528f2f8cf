import { expect, it } from 'vitest';
import { hexOf } from '../../../../protocols/hex.ts';
import { messagesApi } from '../../../../src/api/answers/messages-api.ts';
import { createSigner } from '../../../../src/bitcoin/keys/signer.ts';
import { contract } from '../../../../src/features/all/contract.ts';
import { someParts } from '../../../harness/api/some-parts.ts';

const signer = createSigner(new Uint8Array(64).fill(5), 'regtest');
const nodeId = hexOf(signer.node.nodeId);
const { input, output } = contract.verifymessage.example;
const stranger = output.nodeId!;

/** The API of a node that knows these nodes from gossip. */
const apiOf = (...known: readonly string[]) =>
  messagesApi(
    someParts({
      nodeId,
      options: { signer },
      graph: { hasNode: (id) => known.includes(id) },
      gossip: { store: { alias: () => undefined } },
    }),
  );

it('a node knows its own signature', async () => {
  const { signature } = await apiOf().signmessage({ message: 'hi' });
  expect(await apiOf().verifymessage({ message: 'hi', signature })).toEqual({ valid: true, nodeId });
});

it('a signature is taken as people paste it', () => {
  const pasted = { ...input, signature: ` "${input.signature}"\n` };
  expect(contract.verifymessage.input.parse(pasted)).toEqual(input);
});

it('a signature is valid if it is of the node that is named, or else of one that is known', async () => {
  const ask = (api: ReturnType<typeof apiOf>, claimed?: string) =>
    api.verifymessage({ ...input, ...(claimed !== undefined && { nodeId: claimed }) });
  expect(await ask(apiOf())).toEqual({ valid: false, nodeId: stranger });
  expect(await ask(apiOf(stranger))).toEqual({ valid: true, nodeId: stranger });
  expect(await ask(apiOf(), stranger)).toEqual({ valid: true, nodeId: stranger });
  expect(await ask(apiOf(stranger), nodeId)).toEqual({ valid: false, nodeId: stranger });
});

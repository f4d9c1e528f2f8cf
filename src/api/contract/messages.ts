/** Methods that sign texts with the node's key, and check such signatures. */
import { z } from 'zod';
import { pastedId } from '../../common/input/clean.ts';
import { nodeId } from '../fields.ts';
import { method } from '../method.ts';

const message = z
  .string()
  .min(1, { error: 'expected a text' })
  .max(65_535)
  .meta({ description: 'Text that is signed; every space and line break counts' });
const signature = z
  .string()
  .overwrite(pastedId)
  .regex(/^[ybndrfg8ejkmcpqxot1uwisza345h769]{104}$/, {
    error: 'expected the 104 letters and digits that `signmessage` prints',
  })
  .meta({ description: 'Signature in zbase32, as lnd and Core Lightning make it' });

/** The signature of a real node, which Core Lightning's tests use. */
const example = {
  message: 'hi',
  signature: 'rnrphcjswusbacjnmmmrynh9pqip7sy5cx695h6mfu64iac6qmcmsd8xnsyczwmpqp9shqkth3h4jmkgyqu5z47jfn1q7gpxtaqpx4xg',
  nodeId: '02de60d194e1ca5947b59fe8e2efd6aadeabfb67f2e89e13ae1a799c1e08e4a43b',
};

export const messagesMethods = {
  signmessage: method({
    summary: "Sign a text with the node's key, to prove who wrote it",
    description: 'lnd, Core Lightning and others can check the signature.',
    http: { method: 'POST', path: '/v1/messages/sign', onlyReads: true, needsChain: false },
    needs: 'all',
    input: z.strictObject({ message }),
    output: z.object({ signature }),
    cli: { args: ['message'], example: 'runnel signmessage hi' },
    example: { input: { message: example.message }, output: { signature: example.signature } },
  }),
  verifymessage: method({
    summary: 'Check which node signed a text',
    description:
      'Without a node id, the signature counts as valid if a node that this one knows from gossip made it. ' +
      'On the command line, the exit status is 1 if the signature is not valid.',
    http: { method: 'POST', path: '/v1/messages/verify', onlyReads: true, needsChain: false },
    needs: ['read'],
    input: z.strictObject({
      message,
      signature,
      nodeId: nodeId.optional().meta({ description: 'Node that is said to have signed the text' }),
    }),
    output: z.object({
      valid: z.boolean().meta({ description: 'Whether the node named, or else any known node, signed the text' }),
      nodeId: nodeId.optional().meta({ description: 'Node id that belongs to the signature; absent if there is none' }),
      alias: z.string().optional(),
    }),
    cli: {
      args: ['message', 'signature', 'nodeId'],
      example: `runnel verifymessage hi ${example.signature}`,
    },
    example: {
      input: { message: example.message, signature: example.signature },
      output: { valid: true, nodeId: example.nodeId },
    },
  }),
};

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
  .meta({ description: 'Signature in zbase32, compatible with lnd and Core Lightning' });

/** The signature of a real node, which Core Lightning's tests use. */
const example = {
  message: 'hi',
  signature: 'rnrphcjswusbacjnmmmrynh9pqip7sy5cx695h6mfu64iac6qmcmsd8xnsyczwmpqp9shqkth3h4jmkgyqu5z47jfn1q7gpxtaqpx4xg',
  nodeId: '02de60d194e1ca5947b59fe8e2efd6aadeabfb67f2e89e13ae1a799c1e08e4a43b',
};

export const messagesMethods = {
  signmessage: method({
    summary: "Sign a message with the node's key",
    description: 'lnd, Core Lightning and others can check the signature.',
    http: { method: 'POST', path: '/v1/messages/sign', onlyReads: true, needsChain: false },
    needs: 'all',
    input: z.strictObject({ message }),
    output: z.object({ signature }),
    cli: { args: ['message'], example: 'runnel signmessage hi' },
    example: { input: { message: example.message }, output: { signature: example.signature } },
  }),
  verifymessage: method({
    summary: 'Verify a signed message, and show which node signed it',
    description:
      "Without a node id, the signature is valid if the signer is in this node's graph. On the command line, the " +
      'exit status is 1 if the signature is not valid.',
    http: { method: 'POST', path: '/v1/messages/verify', onlyReads: true, needsChain: false },
    needs: ['read'],
    input: z.strictObject({
      message,
      signature,
      nodeId: nodeId.optional().meta({ description: 'Node id of the expected signer' }),
    }),
    output: z.object({
      valid: z.boolean().meta({
        description: 'Whether the expected signer signed the message. Without `nodeId`, whether any known node did',
      }),
      nodeId: nodeId.optional().meta({ description: 'Node id recovered from the signature; absent if recovery fails' }),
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

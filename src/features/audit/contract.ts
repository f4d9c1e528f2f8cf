/** Exports a channel for an audit. The answer holds the file's header; the entries come from `journal`. */
import { z } from 'zod';
import { CHANNEL, HASH, SCID } from '../../api/contract/examples.ts';
import { channelId, channelRef, count, hash32, hex } from '../../api/fields.ts';
import { method } from '../../api/method.ts';
import { auditchain } from './on-chain/contract.ts';
import { journalstory } from './story/contract.ts';

export { optionsOf, settings } from './attestation/settings.ts';

export const methods = {
  journalstory,
  auditchain,
  audit: method({
    summary: 'Export a channel to a file that anyone can verify',
    description:
      'The file holds the journal, the parameters and the public keys of the channel. It holds no secret that ' +
      'could move money, but it shows every payment that went through the channel. Without --out it is printed.\n\n' +
      '`runnel audit verify` checks the file on any machine. `runnel audit compare` compares it with the file of ' +
      'the peer.\n\n' +
      'The journal may hold a preimage that the peer does not have yet. The file then ends before that entry: ' +
      'export the channel again once the peer has the preimage.',
    http: { method: 'GET', path: '/v1/channels/{channel}/audit' },
    needs: ['read'],
    input: z.strictObject({ channel: channelRef }),
    output: z.object({
      channelId,
      header: z.string().meta({ description: 'First line of the file, exactly as it is signed' }),
      signatures: z
        .object({ funding: hex, node: hex })
        .meta({ description: 'Signatures of the header, by the funding key and by the node key' }),
      first: count.meta({ description: 'Number of the first journal entry in the file' }),
      numEntries: count.meta({ description: 'Number of journal entries in the file' }),
      headHash: hash32.meta({ description: 'Hash of the last journal entry in the file' }),
      numWithheld: count.meta({
        description: 'Number of later entries that are left out, since they reveal a preimage',
      }),
    }),
    cli: {
      verb: 'audit export',
      args: ['channel'],
      writesFile: 'header',
      example: `runnel audit export ${SCID} --out channel.audit`,
    },
    example: {
      input: { channel: SCID },
      output: {
        channelId: CHANNEL,
        header: '{"format":"runnel-audit"}',
        signatures: { funding: HASH.repeat(2), node: HASH.repeat(2) },
        first: 0,
        numEntries: 127,
        headHash: HASH,
        numWithheld: 0,
      },
    },
  }),
};

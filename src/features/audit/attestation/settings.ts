import { z } from 'zod';
import { toggle, type Tables } from '../../../api/setting-values.ts';

const audit = z
  .strictObject({
    refuseAttestation: toggle.describe(
      "Do not offer option_channel_attestation: the node neither signs a channel's keys and limits for a Runnel " +
        "peer's audit files, nor gets that signature for its own",
    ),
  })
  .describe('Audit files');

export const settings = { audit };

export const optionsOf = (tables: Tables<typeof settings>): { readonly refusesAttestation: boolean } => ({
  refusesAttestation: tables.audit.refuseAttestation,
});

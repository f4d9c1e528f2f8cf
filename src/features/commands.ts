/** Lists the features that have commands. A command line loads only the feature whose command it names. */
export const featureCommands = {
  audit: async () => (await import('./audit/commands.ts')).audit,
  buying: async () => (await import('./buying/commands.ts')).buying,
  cold: async () => (await import('./cold/commands.ts')).cold,
  failover: async () => (await import('./failover/commands.ts')).failover,
  lnd: async () => (await import('./lnd/commands.ts')).lnd,
  lnurl: async () => (await import('./lnurl/commands.ts')).lnurl,
  mail: async () => (await import('./mail/commands.ts')).mail,
  nwc: async () => (await import('./nwc/commands.ts')).nwc,
  selling: async () => (await import('./selling/commands.ts')).selling,
  signer: async () => (await import('./signer/commands.ts')).signer,
  tower: async () => (await import('./tower/commands.ts')).tower,
  webhooks: async () => (await import('./webhooks/commands.ts')).webhooks,
};

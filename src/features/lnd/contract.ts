/** The settings of lnd's API, and the method that gives its clients a macaroon. */
import { z } from 'zod';
import { fromHostPort } from '../../../protocols/gossip/node-address.ts';
import { appInput, token } from '../../api/contract/tokens.ts';
import { hex } from '../../api/fields.ts';
import { method } from '../../api/method.ts';
import { hostOrIp, integer, list, origin, ORIGIN_EXAMPLE, type Tables } from '../../api/setting-values.ts';

export const methods = {
  createmacaroon: method({
    summary: "Create a macaroon with a budget, for an app that uses lnd's API",
    description:
      'Scan the QR code with the app, or paste the `lndconnect:` link. Anyone who has the link can spend the budget. ' +
      'Without a budget, the app cannot pay. `runnel token list` shows what it has spent, and `runnel token revoke` ' +
      'ends the macaroon.',
    http: { method: 'POST', path: '/v1/lnd/macaroons', onlyReads: false, needsChain: false },
    notInPlayground: "serve lnd's API",
    needs: 'all',
    input: appInput(
      {
        what: 'macaroon',
        name: 'Name of its token, such as `phone` (default: lnd and a number)',
        can: 'Permissions, separated by commas (default: read, invoice, and pay if a budget is set)',
      },
      {
        host: hostOrIp
          .optional()
          .meta({ description: "Host in the link (default: the first of lnd.names, or the port's)" }),
        grpc: z.boolean().optional().meta({ description: 'Link to the gRPC port rather than to the REST port' }),
      },
    ),
    output: token.omit({ topics: true, fullAccess: true }).extend({
      macaroon: hex.meta({ description: 'The macaroon: keep it secret' }),
      uri: z.string().meta({ description: '`lndconnect:` link with the address, the certificate and the macaroon' }),
    }),
    cli: {
      args: ['name'],
      verb: 'lnd create',
      qr: 'uri',
      writesFile: 'uri',
      flags: {
        can: '--can <rights>',
        budgetSat: '--budget-sat <sat>',
        expirySeconds: '--expiry <time>',
        host: '--link-host <host>', // `--host` names the node that the command is sent to.
      },
      example: 'runnel lnd create phone --budget-sat 10000 --per day',
    },
    example: {
      input: { name: 'phone', budgetSat: '10000', per: 'day' },
      output: {
        id: 4,
        name: 'phone',
        can: ['read', 'invoice', 'pay'],
        budget: { budgetSat: '10000', per: 'day', spentMsat: '0', leftMsat: '10000000' },
        createdAt: 1_795_000_000,
        expired: false,
        macaroon: '0201036c6e64',
        uri: 'lndconnect://127.0.0.1:8080?cert=MIIB&macaroon=AgEDbG5k',
      },
    },
  }),
};

/** A port alone means loopback. */
const listen = z
  .union([z.string(), z.int()], { error: 'expected a port, or host:port' })
  .transform((value, context) => {
    const text = /^\d+$/.test(String(value)) ? `127.0.0.1:${value}` : String(value);
    if (fromHostPort(text) !== undefined) return text;
    context.issues.push({ code: 'custom', input: value, message: 'expected a port such as 10009, or host:port' });
    return z.NEVER;
  });

/** Apps and browser extensions have origins with schemes of their own, such as `capacitor://localhost`. */
const anyOrigin = z.union([origin, z.string().regex(/^(\*|(?!https?:)[a-z-]+:\/\/[\w.-]+)$/)], {
  error: `expected * or an origin (a URL without a path), such as ${ORIGIN_EXAMPLE}`,
});

export const settings = {
  lnd: z
    .strictObject({
      grpcListen: listen
        .optional()
        .describe("Port of lnd's gRPC API on 127.0.0.1, such as 10009, or host:port (default: off)"),
      restListen: listen
        .optional()
        .describe("Port of lnd's REST API on 127.0.0.1, such as 8080, or host:port (default: off)"),
      names: list(hostOrIp, 64, 'node.example')
        .default([])
        .describe('Host names and IP addresses under which other machines reach these ports, for the TLS certificate'),
      restOrigins: list(anyOrigin, 64, ORIGIN_EXAMPLE)
        .default([])
        .describe("Origins of web pages that may call lnd's REST API (CORS), or * for all"),
      // Some apps store an index in 32 bits, and a mistyped one could never be lowered.
      indexesAfter: integer(0, 1_000_000_000)
        .default(0)
        .describe("New invoices, settlements and payments get indexes above this, such as an old lnd node's highest"),
    })
    .describe('The API for programs that are written for lnd'),
};

export const servesLnd = ({ lnd }: Tables<typeof settings>): boolean =>
  (lnd.grpcListen ?? lnd.restListen) !== undefined;

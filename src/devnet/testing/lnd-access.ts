/** What a program for lnd needs to reach a node. `ln-service` takes it as it is. */
export interface LndAccess {
  /** The gRPC port, as `localhost:port`. grpc-js cannot connect by TLS to an IP address. */
  readonly socket: string;
  /** The URL of the REST API. */
  readonly rest: string;
  /** The TLS certificate: its PEM file, in base64. */
  readonly cert: string;
  /** The admin macaroon, in hex. */
  readonly macaroon: string;
}

/** Adds `lnd` to a node's client. It is made only when a test reads it, which copying the client does not. */
export const withLndAccess = <Client extends object>(
  client: Client,
  get: () => LndAccess,
): Client & { readonly lnd: LndAccess } =>
  Object.defineProperty(client, 'lnd', { get }) as Client & { readonly lnd: LndAccess };

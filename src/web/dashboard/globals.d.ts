/** Declares the module that the build makes from the API's contract (vite.config.ts). */
declare module 'virtual:api-methods' {
  /** The HTTP method and path of each API method, such as `GET /v1/channels/{channel}`. */
  export const routes: unknown;
  /** The rights of which a token needs one, for each API method. */
  export const needs: unknown;
}

export interface PublicPortOption {
  /** The settings `public.url` and `public.names`: where wallets reach this node, and its Lightning addresses there. */
  readonly publicPort?: { readonly url: string | undefined; readonly names: readonly string[] };
}

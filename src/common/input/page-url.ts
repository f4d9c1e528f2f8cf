/** Browsers run a `javascript:` address, and read `//host` and `/\host` as another site, also with a tab between. */
export const isPageUrl = (text: string): boolean =>
  /^(https?:\/\/|\/(?![/\\]))\P{Cc}*$/iu.test(text) && URL.canParse(text, 'https://shop.example');

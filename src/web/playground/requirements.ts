/** Stops the page with a message if the browser lacks something. This runs first, since other modules fail as they load. */
const checks: Readonly<Record<string, () => unknown>> = {
  WebAssembly: () => WebAssembly,
  'web workers': () => Worker,
  'site data (local storage)': () => localStorage && sessionStorage,
  'the JavaScript and CSS of 2024': () => 'groupBy' in Map && CSS.supports('color', 'light-dark(red, red)'),
};

function passes(check: () => unknown): boolean {
  try {
    return Boolean(check());
  } catch {
    return false;
  }
}

const missing = Object.entries(checks).flatMap(([name, check]) => (passes(check) ? [] : name));
if (missing.length > 0) {
  const message = document.createElement('main');
  message.textContent =
    `Runnel's playground needs ${missing.join(' and ')}, which this browser lacks or blocks. ` +
    'Allow it in the settings, or open the file in a current browser.';
  document.body.replaceChildren(message);
  throw new Error(message.textContent);
}

// A User-Agent header also names the browsers and systems that it imitates, so the order matters.
const BROWSERS: readonly (readonly [string, RegExp])[] = [
  ["Edge", /\bEdg(A|iOS)?\//],
  ["Opera", /\bOPR\//],
  ["Samsung Internet", /\bSamsungBrowser\//],
  ["Firefox", /\b(Firefox|FxiOS)\//],
  ["Chrome", /(Chrome|CriOS)\//],
  ["Safari", /\bAppleWebKit\//],
];

const SYSTEMS: readonly (readonly [string, RegExp])[] = [
  ["iPhone", /\biPhone\b/],
  ["iPad", /\biPad\b/],
  ["Android", /\bAndroid\b/],
  ["ChromeOS", /\bCrOS\b/],
  ["Windows", /\bWindows\b/],
  // Safari on an iPad sends the same header as on a Mac.
  ["Mac or iPad", /\bMacintosh\b.*\bVersion\//],
  ["Mac", /\bMacintosh\b/],
  ["Linux", /\bLinux\b/],
];

/**
 * Names a device by its User-Agent header, such as `Safari on iPhone`. The name goes into the audit trail,
 * so it has no text of the caller's choice. Returns undefined if nothing is recognized.
 */
export function deviceName(userAgent: string = ""): string | undefined {
  const known = [BROWSERS, SYSTEMS].flatMap((table) => {
    const found = table.find(([, pattern]) => pattern.test(userAgent));
    return found === undefined ? [] : [found[0]];
  });
  return known.length > 0 ? known.join(" on ") : undefined;
}

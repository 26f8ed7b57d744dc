import { openPage, visit } from "../pages.js";

const DEVICES = { desktop: { width: 1280, height: 800 }, phone: { width: 390, height: 800 } };
/** Longer pages are cut off. */
const HEIGHT_MAX = 2_400;

/** A page's path, or a function that leads to a view which has none. */
type View = string | ((page) => Promise<unknown>);

/** Saves each view at both widths and in both themes, as `PREFIX-VIEW-DEVICE-THEME.png`. */
export async function photograph(
  browser,
  url: string,
  prefix: string,
  views: Record<string, View>,
) {
  for (const [device, viewport] of Object.entries(DEVICES)) {
    const page = await openCalmPage(browser, url, viewport);
    for (const [name, view] of Object.entries(views)) {
      await page.setViewportSize(viewport);
      await (typeof view === "string" ? show(page, view) : view(page));
      await fitWindow(page, viewport);
      for (const colorScheme of ["light", "dark"]) {
        await page.emulateMedia({ colorScheme });
        await page.locator(`html[data-theme=${colorScheme}]`).waitFor();
        await page.screenshot({ path: `${prefix}-${name}-${device}-${colorScheme}.png` });
      }
      await page.keyboard.press("Escape");
    }
    await page.close();
  }
}

/** Opens the dashboard with a low load in its figures. The real load is that of the host, which this script keeps busy. */
export async function openCalmPage(browser, url: string, viewport) {
  const page = await openPage(browser, url, { viewport, reducedMotion: "reduce" });
  await page.route(/\/v1\/reports\b/, async (route) => {
    try {
      const json = await (await route.fetch()).json();
      const reports = json.reports.map((report) => ({ ...report, load: 0.3 }));
      await route.fulfill({ json: { ...json, reports } });
    } catch {
      // The page has been closed, or no longer waits for the response.
    }
  });
  await page.getByRole("heading", { level: 1 }).waitFor();
  await page.reload();
  return page;
}

/** Visits a page, and waits for the parts that load without saying so. */
export async function show(page, path: string): Promise<void> {
  await visit(page, path);
  await page
    .getByText(/^checking…$/i)
    .first()
    .waitFor({ state: "detached" });
  await page
    .locator(".tile .inline strong", { hasText: "–" })
    .first()
    .waitFor({ state: "detached" });
}

/** Makes the window as high as the page, so that the bar at its bottom covers nothing. */
async function fitWindow(page, { width, height }): Promise<void> {
  const needed = await page.evaluate(() =>
    document.querySelector("dialog") ? 0 : document.documentElement.scrollHeight,
  );
  await page.setViewportSize({ width, height: Math.min(HEIGHT_MAX, Math.max(height, needed)) });
}

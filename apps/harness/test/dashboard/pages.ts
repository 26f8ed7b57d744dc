import { mkdirSync } from "node:fs";
import { join } from "node:path";
import axe from "axe-core";
import { expect, onTestFinished } from "vitest";
import { PATIENCE } from "../../src/index.js";

/** Opens a link in a fresh profile. The test fails on a script error, a policy violation or a foreign request. */
export async function openPage(browser, url, options = {}) {
  const context = await browser.newContext({ viewport: { width: 1280, height: 800 }, ...options });
  context.setDefaultTimeout(60_000 * PATIENCE);
  const page = await context.newPage();
  const faults = [];
  page.on("pageerror", (error) => faults.push(error.message));
  page.on("dialog", (dialog) => faults.push(`dialog: ${dialog.message()}`));
  page.on("console", (message) => {
    if (/Content Security Policy|Trusted/.test(message.text())) faults.push(message.text());
  });
  page.on("request", (request) => {
    if (new URL(request.url()).origin !== new URL(url).origin) faults.push(request.url());
  });
  onTestFinished(async () => {
    await context.close();
    expect(faults).toEqual([]);
  });
  await page.goto(url);
  return page;
}

export async function visit(page, path) {
  await page.goto(new URL(`#/${path}`, page.url()).href);
  // Lets the page render before anything waits for its loading states to end.
  await page.evaluate(() => new Promise((done) => requestAnimationFrame(() => setTimeout(done))));
  await page.getByRole("heading", { level: 1 }).waitFor();
  await page.getByText("Loading…").first().waitFor({ state: "detached" });
}

/** The labels of the page's buttons, without those that only hide a warning in this browser. */
export function actionsOf(page) {
  return page.locator("main button:not(.problems *)").allTextContents();
}

/** Clicks an action, waits for a step of its plan, and confirms. */
export async function act(page, verb, subject, { step, amount }) {
  await page.getByRole("button", { name: `${verb} ${subject}`, exact: true }).click();
  const dialog = page.getByRole("dialog");
  if (amount !== undefined) await dialog.getByRole("spinbutton").fill(String(amount));
  await dialog.getByRole("list", { name: "Plan" }).getByText(step).first().waitFor();
  await dialog.getByRole("button", { name: verb, exact: true }).click();
  await dialog.waitFor({ state: "detached" });
}

/** Serious and critical accessibility violations, and sideways scrolling. SCREENSHOTS=DIR saves the page. */
export async function defectsOf(page, name) {
  const directory = process.env["SCREENSHOTS"];
  if (directory) {
    mkdirSync(directory, { recursive: true });
    await page.screenshot({
      path: join(directory, `${name.replaceAll(/\W+/g, "-")}.png`),
      fullPage: true,
    });
  }
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(axe.source);
  const { violations } = await page.evaluate(() =>
    window.axe.run({ resultTypes: ["violations"], preload: false }),
  );
  const isTooWide = await page.evaluate(() => document.documentElement.scrollWidth > innerWidth);
  return [
    ...violations
      .filter(({ impact }) => impact === "serious" || impact === "critical")
      .map(({ id, nodes }) => `${name}: ${id}: ${nodes[0].html}`),
    ...(isTooWide ? [`${name}: wider than the window`] : []),
  ];
}

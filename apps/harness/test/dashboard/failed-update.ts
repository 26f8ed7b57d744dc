import { expect } from "vitest";
import { visit } from "./pages.js";

/**
 * Updates a project whose new image fails, and undoes that, in a page that is logged in. `log` is a text
 * that the failing container prints. `inspect` is called with the name of each state of the dialog.
 */
export async function failUpdateAndUndo(page, { project, log, inspect = async (_state) => {} }) {
  const dialog = page.getByRole("dialog");
  const button = (name) => dialog.getByRole("button", { name, exact: true });
  const plan = dialog.getByRole("list", { name: "Plan" });

  await visit(page, "updates");
  await page.getByRole("button", { name: `Update ${project}`, exact: true }).click();
  await plan.waitFor();
  await inspect("plan");

  await button("Update").click();
  const steps = dialog.getByRole("list", { name: "Steps" }).getByRole("listitem");
  await steps
    .filter({ hasText: /^(Update|Replace|Run) .*(in progress|failed)/ })
    .first()
    .waitFor();
  await inspect("steps");

  await dialog.getByRole("heading", { name: `The update of ${project} has failed` }).waitFor();
  await dialog.getByRole("log").getByText(log).first().waitFor();
  expect(await dialog.getByRole("button").allInnerTexts()).toEqual(["Close", "Undo"]);
  await inspect("failure");

  await button("Undo").click();
  await plan.waitFor();
  await inspect("undo");
  await button("Undo").click();
  await dialog.waitFor({ state: "detached" });
  const row = page.getByRole("table", { name: "Last updates" }).getByRole("row", { name: project });
  await row.getByText("failed and undone").waitFor();
}

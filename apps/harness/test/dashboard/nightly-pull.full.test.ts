import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { CHROMIUM, launchBrowser, startDashboard } from "../../src/dashboard/browser.js";
import { canRunWiki, startWiki } from "../checkpoints/nightly-wiki.js";
import { act, defectsOf, openPage, visit } from "./pages.js";

const PHONE = { viewport: { width: 380, height: 800 }, colorScheme: "dark" };

const cardOf = (page) => page.getByRole("article", { name: "Last update" });
const rowOf = (page) =>
  page.getByRole("table", { name: "Last updates" }).getByRole("row", { name: "wiki" });
const undo = (page) => act(page, "Undo", "the update of wiki", { step: "Restore wiki_data" });

it.runIf(canRunWiki && CHROMIUM)(
  "one button undoes a nightly pull and up -d that has damaged the data",
  { timeout: 1_500_000 },
  async () => {
    const { cluster, wiki, contents, write, nightlyWith } = await startWiki();
    const { FLOTILLA_ENDPOINT } = wiki.env;
    const log = join(cluster.root, "dashboard.log");
    const { url, command } = await startDashboard(log, { FLOTILLA_ENDPOINT });
    onTestFinished(() => command.stop());
    const browser = await launchBrowser();
    onTestFinished(() => browser.close());
    const pages = {
      wide: await openPage(browser, url),
      phone: await openPage(browser, url, PHONE),
    };
    const { wide, phone } = pages;

    /** Both pages show this result at both widths, with this number of Undo buttons. */
    async function expectShown(result: string, buttons: number) {
      for (const [width, page] of Object.entries(pages)) {
        for (const [path, partOf] of Object.entries({ updates: rowOf, "projects/wiki": cardOf })) {
          await visit(page, path);
          await partOf(page).getByText(result, { exact: true }).waitFor();
          expect(await page.getByRole("button", { name: "Undo" }).count()).toBe(buttons);
          expect(await defectsOf(page, `${width} ${path} ${result}`)).toEqual([]);
        }
      }
    }

    // The first release passes its health check, so only the user finds the damage.
    const first = await write();
    await nightlyWith("silent");
    await expectShown("updated", 1);
    await undo(phone);
    expect(await contents()).toBe(first);
    await expectShown("undone", 0);

    // The second fails, and so does the next night's repetition.
    const second = await write();
    await nightlyWith("crashing");
    expect((await wiki.run("flotilla compose pull && flotilla compose up -d")).code).toBe(1);
    await expectShown("failed", 1);

    // The previous revision brings back only the code.
    await visit(wide, "projects/wiki/revisions");
    const revisions = wide.getByRole("table", { name: "Revisions" });
    expect(await revisions.getByText("Image update").count()).toBe(2);
    expect(await defectsOf(wide, "wide revisions of updates")).toEqual([]);
    await act(wide, "Restore", "revision 3 of wiki", { step: "wiki-wiki-1" });
    expect(await contents()).not.toBe(second);
    await expectShown("images rolled back", 1);

    await visit(wide, "updates");
    await undo(wide);
    expect(await contents()).toBe(second);
    await expectShown("failed and undone", 0);
  },
);

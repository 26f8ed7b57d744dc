// Copies the pages and their pictures for VitePress, which would otherwise take every Markdown file of the checkout.
import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/run.mjs";
import { targetOf } from "./links.mjs";
import { findPages } from "./pages.mjs";
import { STAGED_PAGES } from "./settings.mjs";

const stage = (path, name = path) => cpSync(join(root, path), join(STAGED_PAGES, name));

rmSync(STAGED_PAGES, { recursive: true, force: true });
stage("apps/dashboard/src/ui/logo.svg", "public/logo.svg");
for (const [page, { pictures }] of findPages()) {
  stage(page);
  for (const picture of pictures) {
    const target = targetOf(page, picture);
    if (target === undefined) throw new Error(`${page} loads ${picture} from another host`);
    stage(target.path);
  }
}

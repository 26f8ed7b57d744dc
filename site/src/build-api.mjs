// Generates the API reference from the doc comments. One compiler reads all packages, so their types link to each other.
import { join } from "node:path";
import { Application } from "typedoc";
import { root } from "../../scripts/run.mjs";
import { publishedPackages } from "./packages.mjs";
import { BASE, STAGED_API } from "./settings.mjs";

const modules = publishedPackages().flatMap((published) => published.modules);

const typedoc = await Application.bootstrap({
  name: "Flotilla API",
  entryPoints: modules.map(({ source }) => source),
  tsconfig: join(root, "tsconfig.check.json"),
  // `npm run check` does that.
  skipErrorChecking: true,
  readme: "none",
  favicon: join(root, "apps/dashboard/src/ui/logo.svg"),
  navigationLinks: { Manual: `${BASE}docs/` },
  navigation: { includeFolders: false },
  groupOrder: ["Functions", "Classes", "*"],
  useFirstParagraphOfCommentAsSummary: true,
  // Text such as <name> stays text.
  markdownItOptions: { html: false },
  disableSources: true,
  excludeExternals: true,
  excludeInternal: true,
  hideGenerator: true,
});

// TypeDoc would name each module after its file, and not as a program imports it.
const entryPoints = typedoc.getEntryPoints().map((entryPoint) => ({
  ...entryPoint,
  displayName: modules.find(({ source }) => source === entryPoint.sourceFile.fileName).name,
}));
await typedoc.generateDocs(typedoc.converter.convert(entryPoints), STAGED_API);
if (typedoc.logger.hasErrors()) process.exitCode = 1;

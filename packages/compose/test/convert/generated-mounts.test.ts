import { expect, it } from "vitest";
import { convertProject } from "../../src/convert/index.js";
import { loadProject } from "../../src/index.js";
import { convertGenerated, summaryOf } from "./generated-mounts.js";

// The file has the lines that the converter of 0.6.0 wrote. Other lines of mounts would restart deployed services.
it("gives generated projects the recorded mounts and messages", { timeout: 60_000 }, async () => {
  let summaries = "";
  for (let seed = 0; seed < 20; seed++) {
    const results = await convertGenerated(seed, { loadProject, convertProject });
    for (const result of results) summaries += `${seed} ${summaryOf(result)}\n`;
  }
  await expect(summaries).toMatchFileSnapshot("generated-mounts.txt");
});

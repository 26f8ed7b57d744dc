import { it } from "vitest";
import { canFollowTutorial, followTutorial, readSteps } from "./tutorial.js";

// Only the full tier installs restic.
it.runIf(canFollowTutorial)("docs/start/getting-started.md works, without its backup", () =>
  followTutorial(
    readSteps().filter((step) => "file" in step || !step.command.startsWith("flotilla backup")),
  ),
);

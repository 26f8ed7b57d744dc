import { PATIENCE } from "@flotilla/test-support";
import { byDepth } from "@flotilla/test-support/campaign";
import { it } from "vitest";
import { isInstalled } from "../ingress/pebble.js";
import { canFollowTutorial, followTutorial, readSteps } from "./tutorial.js";

const withBackup = byDepth({ small: false, full: true });
const canRun = canFollowTutorial && (!withBackup || isInstalled("restic"));
const timeout = byDepth({ small: 180_000, full: 360_000 }) * PATIENCE;

const isBackup = (step) => "command" in step && step.command.startsWith("flotilla backup");

it.runIf(canRun)(
  `docs/start/getting-started.md works ${withBackup ? "as written" : "without its backup"}`,
  { timeout },
  () => followTutorial(readSteps().filter((step) => withBackup || !isBackup(step))),
);

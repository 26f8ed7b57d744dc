import { PATIENCE } from "@flotilla/test-support";
import { it } from "vitest";
import { isInstalled } from "../ingress/pebble.js";
import { readPage, stepsOf } from "./steps.js";
import { canFollowTutorial, followTutorial } from "./tutorial.js";

it.runIf(canFollowTutorial && isInstalled("restic"))(
  "docs/start/getting-started.md works as written",
  { timeout: 360_000 * PATIENCE },
  () => followTutorial(stepsOf(readPage("docs/start/getting-started.md"))),
);

import { it } from "vitest";
import { isInstalled } from "../ingress/pebble.js";
import { canFollowTutorial, followTutorial, readSteps } from "./tutorial.js";

it.runIf(canFollowTutorial && isInstalled("restic"))(
  "docs/start/getting-started.md works as written",
  () => followTutorial(readSteps()),
);

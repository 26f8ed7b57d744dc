import { withPodContainers } from "@flotilla/units/internal";
import { expect, it } from "vitest";
import { resolveUnit } from "../units/unit-resolver.js";

const REQUIREMENT = "MachineMetadata=flotilla.quadlet-keys=yes";

it.each([
  ["AutoUpdate=registry", true],
  ["Volume=data:/data:z,U", true],
  ["User=$USER", true],
  ["Volume=U:/U:z\nLogDriver=journald\nExec=echo $USER", false],
  ["[X-Compose]\nAutoUpdate=daily", false],
])("makes a container or pod with %j require quadlet-keys: %s", async (lines, isKept) => {
  const alone = await resolveUnit([], "a.service", `[Container]\nImage=web\n${lines}\n`);
  expect(alone.includes(REQUIREMENT)).toBe(isKept);

  const content = `[Container]\nImage=web\nPod=b.pod\n${lines}\n`;
  const pod = withPodContainers("[Pod]\n", [{ file: "a.container", content }]);
  expect((await resolveUnit([], "b-pod.service", pod)).includes(REQUIREMENT)).toBe(isKept);
});

it.each([
  ["ImageVolume=anonymous", true],
  ["PodmanArgs=--init --image-volume=bind", true],
  ["Exec=--image-volume", false],
])("keeps a container with %j away from 0.7.0: %s", async (line, isKept) => {
  const content = await resolveUnit([], "a.service", `[Container]\nImage=web\n${line}\n`);
  expect(content.includes("MachineMetadata=flotilla.image-volume-key=yes")).toBe(isKept);
});

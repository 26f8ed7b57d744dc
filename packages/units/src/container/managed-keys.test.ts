import { expect, it } from "vitest";
import { withPodContainers } from "../pod/bundle.js";
import { withoutManagedKeys } from "./managed-keys.js";

const PLAIN = "[Container]\nImage=nginx\n";
const inPod = (content) => withPodContainers("[Pod]\n", [{ file: "a.container", content }]);

it.each([
  ["\n[X-Flotilla]\nIngress=a.test 80 \\\n  tls=off\nIngress=b.test 80\n", true],
  ["[X-Flotilla]\nVolumePolicy=data max-loss=30s", true],
  ["[X-Compose]\nAutoUpdate=daily\n", true],
  ["[X-Flotilla]\nIngress=a.test 80\nSecret=key\n", false],
  ["AutoUpdate=registry\n", false],
  ["Environment=A=1 \\\nIngress=a.test\n", false],
])("a file with %j describes the same container: %s", (lines, isSame) => {
  expect(withoutManagedKeys(PLAIN + lines) === withoutManagedKeys(PLAIN)).toBe(isSame);
  expect(withoutManagedKeys(inPod(PLAIN + lines)) === withoutManagedKeys(inPod(PLAIN))).toBe(
    isSame,
  );
});

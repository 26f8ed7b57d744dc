import { expect, it } from "vitest";
import { dropAllocatorVariables } from "./allocator.js";
import { serviceUnit } from "./setup/service.js";

it("passes on only the PATH of the service's environment", () => {
  const unit = serviceUnit(["flotillad"], "/bin", "/data/setup.json");
  const settings = [...unit.matchAll(/^Environment="?(\w+)=([^"\n]*)/gm)];
  const environment = Object.fromEntries(settings.map(([, name, value]) => [name, value]));
  expect(environment).toHaveProperty("MALLOC_MMAP_THRESHOLD_");

  dropAllocatorVariables(environment);
  expect(environment).toEqual({ PATH: "/bin" });
});

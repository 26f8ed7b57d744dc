import { constants } from "node:os";
import type { ImageIsolation } from "@flotilla/runtime-api";
import * as v from "valibot";
import { validate } from "../oci/documents.js";
import type { App } from "./manifest.js";

/** The capabilities that a container has unless its unit changes them. */
const DEFAULT_CAPABILITIES = [
  "CHOWN",
  "DAC_OVERRIDE",
  "FOWNER",
  "FSETID",
  "KILL",
  "NET_BIND_SERVICE",
  "SETFCAP",
  "SETGID",
  "SETPCAP",
  "SETUID",
  "SYS_CHROOT",
].map((name) => `CAP_${name}`);

const QUANTITY = /^(\d+(?:\.\d*)?|\.\d+)(?:[eE]([+-]?\d{1,2})|(m|[kKMGTPE]i?))?$/;

/** Parses a quantity such as `123Mi`, `2G`, `300m` or `1e6`. */
function quantityOf(text: string): number {
  const [, digits, exponent = "0", suffix] = QUANTITY.exec(text) ?? [];
  if (suffix === undefined) return Number(`${digits}e${exponent}`);
  if (suffix === "m") return Number(digits) / 1000;
  const power = 1 + "KMGTPE".indexOf(suffix.charAt(0).toUpperCase());
  return Number(digits) * (suffix.endsWith("i") ? 1024 : 1000) ** power;
}

const quantity = v.optional(
  v.pipe(
    v.union([v.string(), v.number()]),
    v.transform(String),
    v.regex(QUANTITY, "not a quantity such as 500m, 2G or 128Mi"),
    v.transform(quantityOf),
    v.maxValue(Number.MAX_SAFE_INTEGER, "too large"),
  ),
);
const resource = v.object({ request: quantity, limit: quantity });
const names = v.pipe(
  v.array(v.pipe(v.string(), v.regex(/^[\w@./-]{1,64}$/, "not a name"))),
  v.maxLength(1000, "more than 1000 names"),
);
const capabilities = v.object({ set: names });
const seccomp = v.object({
  set: v.pipe(names, v.nonEmpty("empty")),
  errno: v.optional(
    v.pipe(
      v.string(),
      v.check((name) => name === "" || Object.hasOwn(constants.errno, name), "not an errno name"),
    ),
  ),
});

/** The restrictions that one isolator adds, and the parts of it that have no effect. */
type Reading = Partial<ImageIsolation>;

function readResource(name: string, value: unknown): Reading {
  const { request, limit } = validate(resource, value, `the isolator ${name}`);
  const notApplied = request && request !== limit ? [`the request of ${name}`] : [];
  if (!limit) return { notApplied };
  return name === "resource/memory"
    ? { notApplied, memoryMaxBytes: Math.ceil(limit) }
    : { notApplied, cpuQuotaPercent: Math.max(1, Math.round(limit * 1000) / 10) };
}

function readCapabilities(name: string, value: unknown): Reading {
  const { set } = validate(capabilities, value, `the isolator ${name}`);
  const retains = name.endsWith("retain-set");
  const extra = retains ? set.filter((each) => !DEFAULT_CAPABILITIES.includes(each)) : [];
  return {
    droppedCapabilities: DEFAULT_CAPABILITIES.filter((each) => set.includes(each) !== retains),
    notApplied: extra.length > 0 ? [`${extra.join(" ")} of ${name} (needs AddCapability=)`] : [],
  };
}

function readSeccomp(name: string, value: unknown): Reading {
  const { set, errno } = validate(seccomp, value, `the isolator ${name}`);
  const retains = name.endsWith("retain-set");
  if (!retains && set.includes("@appc.io/empty")) return {};
  if (retains && set.includes("@appc.io/all")) {
    return { notApplied: [`@appc.io/all of ${name} (needs SeccompProfile=unconfined)`] };
  }
  const groups = set.filter((each) => each.startsWith("@"));
  // An allow list without one of its groups would kill the app.
  if (retains && groups.length > 0) return { notApplied: [`${name} (unknown ${groups[0]})`] };
  return {
    systemCalls: {
      mode: retains ? "allow" : "deny",
      calls: set.filter((each) => !groups.includes(each)),
      outcome: errno ? constants.errno[errno as keyof typeof constants.errno] : "kill",
    },
    notApplied: groups.map((group) => `${group} of ${name}`),
  };
}

function read(name: string, value: unknown): Reading {
  if (/^resource\/(?:memory|cpu)$/.test(name)) return readResource(name, value);
  if (/^os\/linux\/capabilities-re(?:tain|move)-set$/.test(name)) {
    return readCapabilities(name, value);
  }
  if (/^os\/linux\/seccomp-re(?:tain|move)-set$/.test(name)) return readSeccomp(name, value);
  if (name !== "os/linux/no-new-privileges") return { notApplied: [name] };
  // Containers have it by default.
  if (validate(v.boolean(), value, `the isolator ${name}`)) return {};
  return { notApplied: [`${name}=false (needs NoNewPrivileges=false)`] };
}

const distinct = v.pipe(
  v.array(v.string()),
  v.maxLength(100, "more than 100"),
  v.checkItems(
    (name, index, all) => all.indexOf(name) === index,
    ({ input }) => `${input} appears more than once`,
  ),
);

/**
 * Translates an app's isolators. They can only restrict a container: privileges come from its unit.
 * Throws `invalid-manifest` for a malformed isolator, or for two of one kind.
 */
export function readIsolators({
  isolators,
  eventHandlers,
  supplementaryGIDs,
}: App): ImageIsolation {
  const kinds = isolators.map(({ name }) => name.replace(/-re(?:tain|move)-set$/, ""));
  validate(distinct, kinds, "the list of isolators");
  const readings = isolators.map(({ name, value }) => read(name, value));
  return {
    ...Object.assign({}, ...readings),
    ...(supplementaryGIDs && { groups: supplementaryGIDs }),
    notApplied: [
      ...readings.flatMap(({ notApplied = [] }) => notApplied),
      ...eventHandlers.slice(0, 2).map(({ name }) => `the ${name} event handler`),
    ],
  };
}

import { existsSync, readdirSync, realpathSync } from "node:fs";
import { dirname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { conformanceFolder } from "@flotilla/test-support/conformance";
import { beforeAll, describe, expect, it, vi } from "vitest";
import { main } from "../../../../cli/src/main.js";
import { OneMember } from "../../units/one-member.js";
import { KNOWN_DIFFERENCES } from "./differences.js";
import { flotillaFacts } from "./flotilla.js";
import { GENERATOR } from "./generator.js";
import { podmanFacts } from "./podman.js";

// Public applications are only planned: nothing of them is pulled or run.

const FOLDER = conformanceFolder("quadlet");
// The generator resolves symbolic links.
const ROOT = existsSync(FOLDER) ? realpathSync(FOLDER) : FOLDER;
const canRun = existsSync(ROOT) && existsSync(GENERATOR);
if (!canRun) {
  console.warn(
    "skipped: needs `npm run conformance:fetch` and scripts/install-test-tools.sh --full",
  );
}

/** Every directory with a `.container` file counts, also a draft or a template with placeholders. */
function findApplications(): string[] {
  const files = readdirSync(ROOT, { recursive: true }).filter((one) => one.endsWith(".container"));
  const isLink = (name: string) => realpathSync(join(ROOT, name)) !== join(ROOT, name);
  return [...new Set(files.map((file) => dirname(file)))].filter((name) => !isLink(name)).sort();
}

/** Runs the command in this process, which saves minutes over hundreds of folders. */
async function flotilla(...args: string[]): Promise<{ code: number; output: string }> {
  let output = "";
  const spies = [process.stdout, process.stderr].map((stream) =>
    vi.spyOn(stream, "write").mockImplementation((text, done) => {
      output += text;
      if (typeof done === "function") done();
      return true;
    }),
  );
  try {
    const code = await main(args, {});
    return { code, output };
  } finally {
    for (const spy of spies) spy.mockRestore();
  }
}

describe.skipIf(!canRun)("public Quadlet applications", { timeout: 600_000 }, () => {
  const one = OneMember.forThisFile();
  const planned: string[] = [];
  const refused = new Map<string, string>();

  beforeAll(async () => {
    for (const name of findApplications()) {
      const endpoint = `--endpoint=${one.member.socket}`;
      const { code, output } = await flotilla(endpoint, "plan", "start", `${ROOT}/${name}/`);
      if (code === 0) planned.push(name);
      else refused.set(name, output.replaceAll(`${ROOT}/`, ""));
    }
  }, 1_200_000);

  it("plan unchanged in at least 75% of cases", () => {
    const all = findApplications();
    const rates = [...new Set(all.map((name) => name.split("/")[0]))].map((owner) => {
      const count = (names) => names.filter((name) => name.split("/")[0] === owner).length;
      return `${owner}: ${count(planned)} of ${count(all)}`;
    });
    const reasons = [...refused].map(([name, output]) => /.*: error: .*/.exec(output)?.[0] ?? name);
    console.log([...reasons, ...rates, `all: ${planned.length} of ${all.length}`].join("\n"));

    expect(all.length).toBeGreaterThanOrEqual(100);
    expect(planned.length / all.length).toBeGreaterThanOrEqual(0.75);
  });

  it("are refused with a line and a fix for each error", () => {
    const vague = [...refused].filter(([, output]) => {
      const explained = output.match(/:\d+:\d+: error: .*\n\s+hint: \S/g) ?? [];
      return explained.length !== output.match(/: error: /g)?.length;
    });
    expect(vague).toEqual([]);
  });

  it("fail units lint if they are refused", async () => {
    for (const name of refused.keys()) {
      expect.soft((await flotilla("units", "lint", join(ROOT, name))).code, name).toBe(1);
    }
  });

  it("have the mounts, ports, variables, users and networks of Podman's generator", () => {
    const differences = new Map<string, unknown>();
    let compared = 0;
    for (const name of planned) {
      const ours = flotillaFacts(join(ROOT, name));
      if (ours === undefined) continue;
      const theirs = podmanFacts(join(ROOT, name));
      for (const unit of new Set([...ours.keys(), ...theirs.keys()])) {
        const [own, podman] = [ours.get(unit), theirs.get(unit)];
        if (own === undefined || podman === undefined) {
          differences.set(`${name} ${unit}`, own ? "only in Flotilla" : "only in Podman");
          continue;
        }
        compared++;
        for (const key of Object.keys(own)) {
          if (isDeepStrictEqual(own[key], podman[key])) continue;
          differences.set(`${name} ${unit} ${key}`, { own: own[key], podman: podman[key] });
        }
      }
    }
    console.log(`${compared} containers and pods compared, ${differences.size} differences`);

    expect(compared).toBeGreaterThanOrEqual(100);
    const unknown = [...differences].filter(([place]) => !KNOWN_DIFFERENCES.includes(place));
    expect(unknown.map((difference) => JSON.stringify(difference))).toEqual([]);
    expect(KNOWN_DIFFERENCES.filter((place) => !differences.has(place))).toEqual([]);
  });
});

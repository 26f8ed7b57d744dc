import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { importServices, importVolume } from "./from-units.js";

const SOURCE = join(import.meta.dirname, "../../..");
const IMPORTER = "features/projects/declaration/from-units.ts";

/** The text and the names that `flotilla compose` generates, as code would spell them. */
const GENERATED = [
  /flotilla-compose/,
  /\.bind\\?\./,
  /compose\\?\.(?:\$\{|\(|\.\*)/,
  /X-Compose/,
  /Compose service [$.\\"]/,
  /# Recreated/,
  /`\$\{project\}-`/,
];

/** This list may only shrink. New code asks the declaration or one of its listings. */
const EXCEPTIONS = [
  // These run on workers or below the features, where no declaration is at hand.
  "agent/health/first-starts.ts",
  "features/images/layer-ids.ts",
  "features/volumes/controller/homes.ts",
  "features/volumes/controller/host-path-sharers.ts",
  "features/volumes/hook.ts",
  "state/local-data.ts",
  "state/unit-models.ts",
  // These check, compare or rewrite the text that runs.
  "features/deployments/copies/isolate.ts",
  "features/deployments/plan/compare-service.ts",
  "features/deployments/plan/wanted.ts",
  "features/projects/confinement/allowed-keys.ts",
  "features/projects/revisions/changes.ts",
  // These decide which project a name belongs to.
  "features/deployments/copies/plan-copy.ts",
  "features/deployments/plan/project-reader.ts",
  "features/images/project-tags.ts",
  "features/images/routes/run-route.ts",
  "features/projects/adoption.ts",
  "features/projects/resources.ts",
  "features/projects/revisions/deployed-state.ts",
  // These have yet to be switched.
  "features/auto-updates/watches.ts",
  "features/backups/controller/select-restore.ts",
  "features/deployments/controller/dependencies.ts",
  "features/deployments/plan/down-scope.ts",
  "features/docker-api/access/mount.ts",
  "features/docker-api/endpoints/networks.ts",
  "features/ingress/claims.ts",
  "features/ingress/status.ts",
];

describe("generated text and names", () => {
  const sources = readdirSync(SOURCE, { recursive: true }).filter((file) =>
    /(?<!\.test)\.ts$/.test(file),
  );
  const interpreters = sources.filter((file) => {
    const code = readFileSync(join(SOURCE, file), "utf8").replace(/^\s*(?:\/\*|\*|\/\/).*$/gm, "");
    return GENERATED.some((pattern) => pattern.test(code));
  });

  it("are interpreted only by the importer", () => {
    expect(interpreters.filter((file) => !EXCEPTIONS.includes(file))).toEqual([IMPORTER]);
  });

  it("have no exception that is no longer needed", () => {
    const needless = sources.filter((file) => !interpreters.includes(file));
    expect(EXCEPTIONS.filter((file) => needless.includes(file))).toEqual([]);
  });
});

describe("the importer", () => {
  const identity = "[X-Compose]\nProject=shop\nService=web\n";
  const file = (lines: string) => ({
    name: "shop-web@.service",
    content: `[Container]\nImage=localhost/base\n${lines}\n${identity}`,
  });
  const specOf = (...files) => importServices("shop", files)[0]?.spec;

  it.each([
    ["_data", "volume"],
    [".bind.site", "local"],
    [".bind.site.v0123456789abcdef", "shared-upload"],
  ])("gives the volume PROJECT%s the same ID in a copy", (suffix, type) => {
    const [own, copy] = ["shop", "try"].map((project) => importVolume(project, project + suffix));
    expect([own.id, own.source]).toEqual([copy.id, { type, name: `shop${suffix}` }]);
  });

  it("keeps a volume with a name of its own apart from one with that key", () => {
    expect(importVolume("shop", "data").id).not.toBe(importVolume("shop", "shop_data").id);
  });

  it("tells an upload from a path, and reads the container's name", () => {
    const lines = [
      "Volume=%C/flotilla-compose/%n/0/content:/site:ro",
      "Volume=/srv/media:/media",
      "[Unit]\nDescription=Compose service web of project shop, named front",
    ];
    expect(specOf(file(lines.join("\n")))).toMatchObject({
      containerName: "front",
      mounts: [{ data: "upload:web:/site" }, { data: "path:/srv/media" }],
    });
  });

  it("finds a schedule in the service's timer", () => {
    const timer = { name: "shop-web.timer", content: `[Timer]\nOnCalendar=daily\n${identity}` };
    const job = file("[Service]\nType=oneshot");
    expect([specOf(job).kind, specOf(job, timer).kind]).toEqual(["job", "scheduled"]);
  });

  it("takes a recreated file for the same, and another for different", () => {
    const plain = file("");
    const recreated = { ...plain, content: `# Recreated 1f-2e\n${plain.content}` };
    expect(specOf(recreated).sourceHash).toBe(specOf(plain).sourceHash);
    expect(specOf(file("User=1")).sourceHash).not.toBe(specOf(plain).sourceHash);
  });
});

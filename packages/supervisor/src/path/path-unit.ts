import { CHECKS } from "../conditions/checks.js";
import { ListeningUnit } from "../listening-unit.js";
import { makeDirectorySync } from "../make-directory.js";
import type { Listener, ListenerSpec } from "../runtime.js";
import { StartLimit } from "../service/start-limit.js";
import type { SettingValue, UnitSettings } from "../settings/unit-settings.js";
import type { UnitChange, UnitContext, UnitDefinition } from "../unit.js";

/** systemd's TriggerLimitIntervalSec= and TriggerLimitBurst= of path units. */
const TRIGGER_INTERVAL_MS = 2_000;
const TRIGGER_BURST = 200;

/** The listener type that each setting needs from the runtime. */
const WATCHED: Readonly<Record<string, "changes" | "writes">> = {
  PathExists: "changes",
  PathExistsGlob: "changes",
  PathChanged: "changes",
  PathModified: "writes",
  DirectoryNotEmpty: "changes",
};

/** A path unit (systemd.path(5)). It starts another unit when a path exists or changes. */
export class PathUnit extends ListeningUnit {
  protected override readonly limitResult = "unit-start-limit-hit";
  protected readonly waiting = "waiting";
  /** The path that caused the latest trigger. */
  #cause: string | undefined;
  /** The listeners were already reopened, because the triggered unit is about to stop. */
  #isReady = false;

  constructor(definition: UnitDefinition, context: UnitContext) {
    super(definition, context, limitOf);
  }

  get triggers(): string {
    return this.settings.last("Path", "Unit") ?? this.name.replace(/\.path$/, ".service");
  }

  override get causeVariables(): Readonly<Record<string, string>> {
    if (this.sub !== "running" || this.#cause === undefined) return {};
    return { TRIGGER_UNIT: this.name, TRIGGER_PATH: this.#cause };
  }

  /** As in systemd, a waiting path unit applies its new definition immediately. */
  override replace(definition: UnitDefinition): void {
    this.take(definition);
    if (this.sub === this.waiting) super.enterActive();
  }

  protected override enterActive(): void {
    if (this.settings.flag("Path", "MakeDirectory")) this.#makeDirectories();
    super.enterActive();
  }

  /** As in systemd, ignores changes made while the triggered unit ran, but rechecks existence. */
  protected onTriggeredDown(): void {
    if (this.#isReady) this.wait();
    else super.enterActive();
  }

  override async triggeredWillRest(): Promise<void> {
    if (this.sub === "running") this.#isReady = await this.listen();
  }

  protected isServed({ after }: UnitChange): boolean {
    return after === "active";
  }

  /** Triggers at once if a condition is already met, and otherwise waits. */
  protected override wait(): void {
    this.#isReady = false;
    const there = this.#findSatisfied();
    if (there) this.#triggerBy(there);
    else super.wait();
  }

  protected incoming({ id }: Listener): void {
    const watched = this.#watched()[Number(id.slice(this.name.length + 1))];
    const due = watched && isEdgeTriggered(watched.key) ? watched : this.#findSatisfied();
    if (due) this.#triggerBy(due);
    else this.onTriggeredDown();
  }

  #findSatisfied(): SettingValue | undefined {
    return this.#watched().find(({ key, value }) => !isEdgeTriggered(key) && CHECKS[key]?.(value));
  }

  #triggerBy({ value }: SettingValue): void {
    this.#cause = value;
    if (this.limit.admit(this.context.clock.steady())) this.trigger();
    else this.fail("trigger-limit-hit", "Trigger limit hit.");
  }

  protected specs(): readonly ListenerSpec[] {
    return this.#watched().map(({ key, value }, index) => {
      // For a glob, watch the directory before the first wildcard.
      const path = key === "PathExistsGlob" ? value.replace(/\/[^/]*[*?[].*$/, "") || "/" : value;
      const type = WATCHED[key] ?? "changes";
      return { id: `${this.name}#${index}`, type, address: { family: "unix", path } };
    });
  }

  #watched(): readonly SettingValue[] {
    return this.settings.all("Path", Object.keys(WATCHED));
  }

  /** As in systemd, skips the paths of PathExists= and PathExistsGlob=. */
  #makeDirectories(): void {
    const mode = this.settings.number("Path", "DirectoryMode", 0o755, 8);
    for (const { value } of this.#watched().filter(({ key }) => !key.startsWith("PathExists"))) {
      try {
        makeDirectorySync(value, mode);
      } catch (error) {
        this.log(`Failed to create ${value}: ${(error as Error).message}`);
      }
    }
  }
}

/** True for the edge-triggered settings, which have no state to check. */
function isEdgeTriggered(key: string): boolean {
  return key === "PathChanged" || key === "PathModified";
}

function limitOf(settings: UnitSettings): StartLimit {
  return new StartLimit(
    settings.span("Path", "TriggerLimitIntervalSec", TRIGGER_INTERVAL_MS),
    settings.number("Path", "TriggerLimitBurst", TRIGGER_BURST),
  );
}

import { randomUUID } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import type { DeploymentInfo } from "@flotilla/client";
import { isOneOf, messageOf } from "@flotilla/internal";
import type { Caller } from "../../api/auth/caller.js";
import { commit } from "../../engine/commit.js";
import { NodeError } from "../../errors.js";
import { encodeRecord } from "../../state/records.js";
import { parseUnit } from "../../state/units/unit-models.js";
import { deleteOp, putOp } from "../../state/writes/registry.js";
import { type Deployer, type ProjectData, servicesToUpdate } from "../deployments/index.js";
import type { FeatureContext } from "../feature.js";
import type { Images, ImageTags } from "../images/index.js";
import {
  declarationOf,
  deployedGroups,
  type Ownership,
  type Projects,
  settingsOf,
  type UnitGroup,
} from "../projects/index.js";
import { isDue, judge, revisionBefore, type Verdict } from "./decisions.js";
import { availableNotice, blockedNotice, failedNotice, leaveOutHint } from "./findings.js";
import { unselectedUsersOf } from "./folders.js";
import { hasHealthCheck } from "./health-check.js";
import { earlierFailureOf, obstacleOf } from "./obstacles.js";
import { hiddenOptOutOf } from "./opt-outs.js";
import type { Attempt, AutoUpdateRecord, ImageRecord } from "./records.js";
import { type Recourse, recourseOf, weaker } from "./recourse.js";
import { clusterSetting } from "./settings.js";
import { rolledBackDigests, type Watch, watchesOf } from "./watches.js";

/** The parts of the daemon that {@link Updater} uses. */
export interface UpdaterOptions
  extends Pick<FeatureContext, "store" | "keys" | "view" | "models" | "log"> {
  readonly ownership: Ownership;
  readonly revisions: Projects["revisions"];
  readonly tags: ImageTags;
  readonly configOf: Images["configOf"];
  readonly deployer: Pick<Deployer, "plan" | "submit">;
  /** Lists a project's last deployments, oldest first. */
  readonly deploymentsOf: (project: string) => readonly DeploymentInfo[];
  readonly dataOf: (project: string) => ProjectData;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
  readonly signal: AbortSignal;
}

/** A project's services at one moment. */
interface Deployed {
  readonly groups: readonly UnitGroup[];
  /** The last deployment at that moment. An update is refused after a later one, which it would undo. */
  readonly after: string;
}

const TRIED_MAX = 40;
const UNCHECKED = "no health check would show whether it works";

/**
 * Takes the next step of one project's automatic updates. An attempt is stored before anything
 * changes, so a new leader finishes it.
 */
export class Updater {
  readonly #options: UpdaterOptions;
  readonly #project: string;
  readonly #leadership: number;

  constructor(options: UpdaterOptions, project: string, leadership: number) {
    this.#options = options;
    this.#project = project;
    this.#leadership = leadership;
  }

  async step(): Promise<void> {
    const { view, ownership, deploymentsOf, now } = this.#options;
    // An update would deploy, and forget the images of, only the services that it can read.
    if (!view.canReadAll("project", "unit", "autoUpdate", "autoUpdateSettings")) return;
    const createdAt = ownership.project(this.#project)?.createdAt;
    const stored = view.records.autoUpdate.get(this.#project)?.value;
    if (stored && stored.project !== createdAt) return this.#write(undefined);
    if (createdAt === undefined) return;
    if (stored?.attempt) return this.#follow(stored, stored.attempt);
    if (deploymentsOf(this.#project).some(({ phase }) => isOneOf(phase, ["preparing", "running"])))
      return;
    const groups = deployedGroups(this.#project, this.#options);
    const watches = this.#watches(groups);
    const images = Object.fromEntries(
      watches.map(({ reference, pinned, users }) => {
        const { notice, ...rest } = stored?.images[reference] ?? { checkedAt: now(), tried: [] };
        // The hint for a new image does not work for stopped services.
        const isMoot = notice?.code === "image-update-available" && users.length === 0;
        return [reference, { ...rest, ...(notice?.pinned === pinned && !isMoot && { notice }) }];
      }),
    );
    const record = { ...stored, project: createdAt, images };
    const due = watches.find((one) => isDue(one.schedules, images[one.reference]!, now()));
    if (due === undefined) return this.#write(watches.length > 0 ? record : undefined);
    const after = deploymentsOf(this.#project).at(-1)?.id ?? "";
    return this.#check(record, due, { groups, after });
  }

  /** The cluster's setting leaves out copies. */
  #watches(groups: readonly UnitGroup[]): Watch[] {
    const { view, ownership } = this.#options;
    const inherited = ownership.copy(this.#project) ? undefined : clusterSetting(view);
    return watchesOf(groups, view, inherited);
  }

  async #check(record: AutoUpdateRecord, watch: Watch, deployed: Deployed): Promise<void> {
    const { view, tags, revisions, signal, now } = this.#options;
    const { reference, pinned } = watch;
    const { failedAt: _, notice, ...stored } = record.images[reference]!;
    const rejected = rolledBackDigests(await revisions.known(this.#project), reference);
    const tried = [...new Set([...stored.tried, ...rejected])].slice(-TRIED_MAX);
    const known = { ...stored, tried };
    const save = (image: ImageRecord): Promise<void> =>
      this.#write(withImage(record, reference, image));

    const isFailure = notice?.code === "auto-update-failed";
    let digest: string;
    let contents: Record<string, string>;
    try {
      const isLeftOut =
        watch.isInherited &&
        (await tags.isUnrelatedBuild(reference, pinned, this.#caller(watch), signal));
      if (isLeftOut) return save({ ...known, checkedAt: now() });

      digest = await tags.latest(reference, this.#caller(watch), signal);
      contents = await this.#contents(watch, digest, known.contents);
    } catch (error) {
      signal.throwIfAborted();
      const blocked = blockedNotice(watch, `cannot check the tag: ${messageOf(error)}`);
      return save({ ...known, failedAt: now(), notice: isFailure ? notice : blocked });
    }
    const checked = { ...known, contents, checkedAt: now() };
    const content = contents[digest] ?? digest;
    const isTried = known.tried.includes(digest) || known.tried.includes(content);
    // A failed version that is still deployed remains a problem, whatever the registry has.
    const lasting = isFailure && (isTried || notice.digest === pinned) ? { notice } : {};
    if (isTried || content === (contents[pinned] ?? pinned))
      return save({ ...checked, ...lasting });
    if (watch.users.length === 0) return save({ ...checked, ...lasting });

    const report = (reason?: string): Promise<void> =>
      save({ ...checked, notice: availableNotice(this.#project, watch, digest, reason) });
    if (watch.notify) return report();
    const unselected = unselectedUsersOf(watch.users);
    if (unselected !== undefined) return report(unselected);
    if (watch.watchers.length === 0) return report(UNCHECKED);
    const hiddenOptOut = hiddenOptOutOf(watch, declarationOf(this.#project, this.#options).applied);
    if (hiddenOptOut !== undefined) return report(hiddenOptOut);

    let obstacle: string | undefined;
    try {
      if (!(await this.#canJudge(watch, digest))) return await report(UNCHECKED);
      obstacle = obstacleOf(watch, view) ?? earlierFailureOf(watch, digest, view);
    } catch (error) {
      signal.throwIfAborted();
      obstacle = messageOf(error);
    }
    if (obstacle === undefined)
      return this.#update(withImage(record, reference, checked), watch, digest, deployed);
    const blocked = blockedNotice(watch, obstacle);
    return save({ ...known, failedAt: now(), notice: blocked, ...lasting });
  }

  /** Pulls a new image, unless the deployed one has no health check, and tells whether it has one too. */
  async #canJudge(watch: Watch, digest: string): Promise<boolean> {
    const { tags, configOf, signal } = this.#options;
    if (!(await hasHealthCheck(watch, watch.pinned, configOf, signal))) return false;

    await tags.pull(watch.reference, digest, this.#caller(watch), signal);
    return hasHealthCheck(watch, digest, configOf, signal);
  }

  /** Returns what the deployed and the newest digest have for the cluster's platforms. */
  async #contents(
    watch: Watch,
    digest: string,
    known: Readonly<Record<string, string>> = {},
  ): Promise<Record<string, string>> {
    const { tags, signal } = this.#options;
    const { reference, pinned } = watch;
    if (digest === pinned) return {};
    const contentOf = async (one: string): Promise<string> =>
      known[one] ?? tags.contentOf(reference, one, this.#caller(watch), signal);
    // The registry may have deleted the deployed index.
    return {
      [digest]: await contentOf(digest),
      [pinned]: await contentOf(pinned).catch(() => pinned),
    };
  }

  async #update(
    record: AutoUpdateRecord,
    watch: Watch,
    digest: string,
    { groups, after }: Deployed,
  ): Promise<void> {
    const { view, ownership, deployer, deploymentsOf, dataOf, now, signal } = this.#options;
    const { reference, pinned: previous, isConfined } = watch;
    const project = this.#project;
    const { revision = 0 } = ownership.project(project) ?? {};
    const { services: settings } = settingsOf(declarationOf(project, this.#options).applied);
    const images = { [reference]: digest };
    const services = servicesToUpdate(groups, images, settings, view);
    const updated = services.updated.map(({ unit, content, instances, update }) => {
      const isGlobal = parseUnit(unit, content).model?.fleet.global === true;
      return { unit, overlaps: instances.length > 1 || isGlobal || update?.surge === true };
    });
    const at = now();
    const recourse = recourseOf(updated, dataOf(project), at);
    const id = randomUUID();
    const attempt = {
      reference,
      digest,
      previous,
      id,
      revision,
      isConfined,
      updated,
      at,
      recourse,
    };
    await this.#write({ ...record, attempt });

    const stopFirst = recourse.type === "data" ? recourse.stopFirst : [];
    const request = { action: "update", images, isUnattended: true, stopFirst } as const;
    try {
      await deployer.submit(project, id, { request, after }, this.#caller(attempt));
    } catch (error) {
      signal.throwIfAborted();
      await view.refresh();
      if (deploymentsOf(project).some((deployment) => deployment.id === id)) return;
      await this.#finish(record, attempt, { type: "unchanged", cause: messageOf(error) });
    }
  }

  async #follow(record: AutoUpdateRecord, attempt: Attempt): Promise<void> {
    const { view, deployer, deploymentsOf } = this.#options;
    const deployments = deploymentsOf(this.#project);
    const { id } = attempt;
    const update = deployments.find((one) => one.id === id);
    const recourse = this.#recourse(attempt, update);
    const verdict = judge(attempt, deployments, recourse);
    if (verdict.type === "wait") return;
    if (verdict.type !== "restore") return this.#finish(record, attempt, verdict);
    const revision = revisionBefore(attempt, update);
    const request = {
      action: "rollback",
      revision,
      data: verdict.data,
      isUnattended: true,
    } as const;
    try {
      await deployer.submit(
        this.#project,
        `${id}-undo`,
        { request, after: id },
        this.#caller(attempt),
      );
    } catch (error) {
      if (!NodeError.is(error) || error.code === "store-unavailable") throw error;
      await view.refresh();
      if (judge(attempt, deploymentsOf(this.#project), recourse).type !== "restore") return;
      const why = `its rollback was refused: ${error.message}`;
      return this.#finish(record, attempt, { type: "kept", cause: verdict.cause, why });
    }
  }

  async #finish(record: AutoUpdateRecord, attempt: Attempt, verdict: Verdict): Promise<void> {
    const { deploymentsOf, log, now } = this.#options;
    const { reference, digest, previous, id } = attempt;
    const project = this.#project;
    const watches = this.#watches(deployedGroups(project, this.#options));
    const { pinned = previous } = watches.find((one) => one.reference === reference) ?? {};
    const { notice: _notice, ...known } = record.images[reference]!;
    const [update, undo] = [id, `${id}-undo`].map((one) =>
      deploymentsOf(project).find((d) => d.id === one),
    );
    const content = known.contents?.[digest] ?? digest;
    const tried = {
      ...known,
      tried: [...new Set([...known.tried, digest, content])].slice(-TRIED_MAX),
    };
    const facts = { project, reference, digest, pinned, update, undo, attempt };
    const hasNoCheckpoint = update?.failure?.code === "checkpoint-failed";
    const remedy = hasNoCheckpoint ? await this.#wayWithoutData(attempt) : undefined;
    const image =
      verdict.type === "unchanged"
        ? { ...known, failedAt: now(), notice: blockedNotice(facts, verdict.cause, remedy) }
        : { ...tried, ...("cause" in verdict && { notice: failedNotice(facts, verdict) }) };
    const { attempt: _attempt, ...rest } = record;
    await this.#write(withImage(rest, reference, image));
    log.info({ project, reference, digest, result: verdict.type }, "automatic update ended");
  }

  /** Returns the plan's offer to leave data out, if it has one. Only a person may accept it. */
  async #wayWithoutData(attempt: Attempt): Promise<string | undefined> {
    const request = { action: "update", images: { [attempt.reference]: attempt.digest } } as const;
    // The finding reports the update's own failure, whether or not it can be planned again.
    const plan = await this.#options.deployer
      .plan(this.#project, request, this.#caller(attempt))
      .catch(() => undefined);
    const offers = plan?.checkpoint?.offers ?? [];
    const names = offers.filter((offer) => offer.isRequired).map((offer) => offer.name);
    return names.length === 0 ? undefined : leaveOutHint(this.#project, names);
  }

  #recourse(
    { recourse, updated = [], at = 0 }: Attempt,
    update: DeploymentInfo | undefined,
  ): Recourse {
    const started = (update?.services ?? [])
      .filter(({ state }) => state !== "skipped")
      .map(({ service }) => service);
    return weaker(recourse, recourseOf(updated, this.#options.dataOf(this.#project), at, started));
  }

  #caller({ isConfined }: Pick<Watch, "isConfined">): Caller {
    return {
      kind: "local",
      role: "deploy",
      name: "auto-update",
      ...(isConfined && { project: this.#project }),
    };
  }

  async #write(record: AutoUpdateRecord | undefined): Promise<void> {
    const { view, keys } = this.#options;
    const known = view.records.autoUpdate.get(this.#project)?.value;
    if (isDeepStrictEqual(known, record)) return;
    const key = keys.of("autoUpdate", this.#project);
    const success = [record ? putOp(key, encodeRecord("autoUpdate", record)) : deleteOp(key)];
    if ((await commit(this.#options, this.#leadership, { success })).succeeded) return;
    throw new Error("this machine no longer leads");
  }
}

function withImage(
  record: AutoUpdateRecord,
  reference: string,
  image: ImageRecord,
): AutoUpdateRecord {
  return { ...record, images: { ...record.images, [reference]: image } };
}

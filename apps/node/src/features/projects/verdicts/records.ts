import * as v from "valibot";
import { fields } from "../../../state/kinds/kind.js";

const JudgementSchema = fields({
  /**
   * `pending` was never seen to work. `suspect` has worked, has crashed once, and has not recovered
   * yet. `bad` has worked, and then failed before it was proven.
   */
  verdict: v.picklist(["pending", "good", "suspect", "bad"]),
  /** It has been stable for long enough that later failures do not count against it. */
  isProven: v.exactOptional(v.boolean()),
  /** A failed or cancelled deployment has brought it, and no successful one has asked for it. */
  isFromFailure: v.exactOptional(v.boolean()),
});

/** The stored form of a project's verdicts. */
export const VerdictsSchema = fields({
  /** The `createdAt` of its project. An earlier project of that name may have left the record. */
  project: v.number(),
  /** By `versionId`. */
  versions: v.record(v.string(), JudgementSchema),
});

/** The cluster's knowledge of one version of a service. */
export type Judgement = v.InferOutput<typeof JudgementSchema>;

/** The judgements of a project's versions, by `versionId`. */
export type Verdicts = ReadonlyMap<string, Judgement>;

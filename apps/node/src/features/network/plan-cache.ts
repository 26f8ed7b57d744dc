import { isDeepStrictEqual } from "node:util";

/**
 * Returns `plan(facts)` for one part of a whole plan. `plan` must be pure, `facts` must not be changed
 * afterwards, and `key` must always stand for the same function.
 */
export type PlanPart = <Facts, Plan>(
  key: string,
  plan: (facts: Facts) => Plan,
  facts: Facts,
) => Plan;

/** Plans every part again. */
export const PLAN_AGAIN: PlanPart = (_, plan, facts) => plan(facts);

interface Part {
  readonly facts: unknown;
  readonly plan: unknown;
}

/**
 * Reuses the parts of the last plan whose facts are the same. It compares the facts themselves, so no event
 * has to invalidate a part. That is cheap, because the view keeps an unchanged record as the same object.
 */
export class PlanCache {
  #parts = new Map<string, Part>();

  /** Returns the result of `planWhole`, and forgets the parts that it has not asked for. */
  pass<Whole>(planWhole: (planPart: PlanPart) => Whole): Whole {
    const before = this.#parts;
    const parts = new Map<string, Part>();
    const whole = planWhole(<Facts, Plan>(key: string, plan: (of: Facts) => Plan, facts: Facts) => {
      const known = before.get(key);
      const isCurrent = known !== undefined && isDeepStrictEqual(known.facts, facts);
      const part = { facts, plan: isCurrent ? known.plan : plan(facts) };
      parts.set(key, part);
      return part.plan as Plan;
    });
    this.#parts = parts;
    return whole;
  }
}

/** The part of the dialog in which the user accepts each harm of a change. */
import type { Acceptance, Consequence, ConsequenceClass } from "@flotilla/client";
import type { VNode } from "preact";
import { useState } from "preact/hooks";

const HARMS: Readonly<Record<ConsequenceClass, string>> = {
  "loses-data": "Can lose data",
  "opens-access": "Opens access",
  "leaves-undone": "Leaves work undone",
};

/** The consequences of one request, and the user's answers. */
export interface Consent {
  readonly consequences: readonly Consequence[];
  /** The fields for the request. Absent until the user has accepted every consequence. */
  readonly acceptance: Acceptance | undefined;
  isAccepted(consequence: Consequence): boolean;
  toggle(consequence: Consequence): void;
  /** Adds those for which the cluster has refused the request. */
  add(refused: readonly Consequence[]): void;
}

interface Answers {
  readonly request: string;
  readonly refused: readonly Consequence[];
  readonly accepted: readonly string[];
}

/** Keeps the answers for as long as `request` stays the same. A consequence whose text changes needs a new one. */
export function useConsent(request: string, planned: readonly Consequence[] = []): Consent {
  const none: Answers = { request, refused: [], accepted: [] };
  const [stored, setAnswers] = useState(none);
  const answers = stored.request === request ? stored : none;
  const { refused, accepted } = answers;

  const byName = new Map([...planned, ...refused].map((each) => [each.name, each]));
  const consequences = [...byName.values()];
  const keyOf = ({ name, message }: Consequence): string => `${name}\n${message}`;
  const isAccepted = (consequence: Consequence): boolean => accepted.includes(keyOf(consequence));
  const acceptance = byName.size === 0 ? {} : { accept: [...byName.keys()] };
  return {
    consequences,
    acceptance: consequences.every(isAccepted) ? acceptance : undefined,
    isAccepted,
    toggle(consequence) {
      const key = keyOf(consequence);
      const others = accepted.filter((one) => one !== key);
      setAnswers({ ...answers, accepted: isAccepted(consequence) ? others : [...others, key] });
    },
    add: (added) => setAnswers({ ...answers, refused: [...refused, ...added] }),
  };
}

export function Consequences({ consent }: { readonly consent: Consent }): VNode | null {
  if (consent.consequences.length === 0) return null;
  return (
    <fieldset class="choices">
      <legend>Accept each consequence to continue</legend>
      {consent.consequences.map((each) => (
        <label key={each.name} class="note bad">
          <input
            type="checkbox"
            checked={consent.isAccepted(each)}
            onChange={() => consent.toggle(each)}
          />
          <span>
            <strong>{HARMS[each.class] ?? each.class}:</strong> {each.message}
            {each.hint && <span class="muted">Hint: {each.hint}</span>}
          </span>
        </label>
      ))}
    </fieldset>
  );
}

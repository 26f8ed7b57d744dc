/** The checkboxes of the dialog. */
import type { VNode } from "preact";
import { useRef } from "preact/hooks";
import type { Choice } from "./action.js";

/**
 * Returns the choices to show. A plan no longer has one that is declined, and there is no plan while the
 * next is made. But each checkbox must keep its place and its focus.
 */
export function useChoices(
  offered: readonly Choice[] | undefined,
  declined: readonly string[],
): Choice[] {
  const shown = useRef(new Map<string, Choice>()).current;
  if (offered !== undefined) {
    for (const choice of offered) shown.set(choice.key, choice);
    const kept = [...declined, ...offered.map(({ key }) => key)];
    for (const key of shown.keys()) if (!kept.includes(key)) shown.delete(key);
  }
  return [...shown.values()];
}

export function Choices(props: {
  readonly legend: string | undefined;
  readonly choices: readonly Choice[];
  readonly declined: readonly string[];
  readonly onChange: (declined: string[]) => void;
}): VNode | null {
  const { legend, choices, declined, onChange } = props;
  if (choices.length === 0) return null;

  const toggle = (key: string): void =>
    onChange(declined.includes(key) ? declined.filter((one) => one !== key) : [...declined, key]);
  return (
    <fieldset class="choices">
      <legend>{legend}</legend>
      {choices.map(({ key, label, detail, warning }) => {
        const isChecked = !declined.includes(key);
        return (
          <label key={key}>
            <input type="checkbox" checked={isChecked} onChange={() => toggle(key)} />
            <span>
              {label} <span class="muted">{isChecked ? detail : "left out"}</span>
              {isChecked && warning && <span class="reason-to-decline">{warning}</span>}
            </span>
          </label>
        );
      })}
    </fieldset>
  );
}

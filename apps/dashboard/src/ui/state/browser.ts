import { computed, effect, type ReadonlySignal, type Signal, signal } from "@preact/signals";

const THEME_KEY = "flotilla.theme";

/** A hidden tab makes no requests: browsers allow only six connections to one host. */
export const isVisible: Signal<boolean> = signal(!document.hidden);
document.addEventListener("visibilitychange", () => {
  isVisible.value = !document.hidden;
});

/** The current time, updated every five seconds, for texts such as "3 min ago". */
export const now: Signal<number> = signal(Date.now());
setInterval(() => {
  now.value = Date.now();
}, 5_000);

const prefersDark = matchMedia("(prefers-color-scheme: dark)");
const systemIsDark = signal(prefersDark.matches);
prefersDark.addEventListener("change", ({ matches }) => {
  systemIsDark.value = matches;
});
const chosen = signal(localStorage.getItem(THEME_KEY));

export const theme: ReadonlySignal<"light" | "dark"> = computed(() =>
  (chosen.value === null ? systemIsDark.value : chosen.value === "dark") ? "dark" : "light",
);

export function toggleTheme(): void {
  chosen.value = theme.value === "dark" ? "light" : "dark";
  localStorage.setItem(THEME_KEY, chosen.value);
}

effect(() => {
  document.documentElement.dataset["theme"] = theme.value;
});

/** Maximum delay of a Node timer (24.8 days). A timer with a longer delay fires immediately. */
export const TIMER_MS_MAX: number = 2 ** 31 - 1;

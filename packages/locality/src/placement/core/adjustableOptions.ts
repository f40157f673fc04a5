/** The options that may change while the reconciler runs. An agent's reload takes the keys of the same names. */
export const adjustableOptions = [
  "mode",
  "interval",
  "cooldown",
  "persistence",
  "settle",
  "minGain",
  "rttThreshold",
  "preference"
] as const

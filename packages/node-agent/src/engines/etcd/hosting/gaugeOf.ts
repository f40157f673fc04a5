/** The value of a metric without labels, or NaN if the release lacks it. */
export const gaugeOf = (metrics: string, name: string): number =>
  Number(new RegExp(`^${name} (\\S+)$`, "m").exec(metrics)?.[1])
